// Fetches the values of records, one or many at a time, tells why a record has none, and opens
// what came, without a copy where nobody else has the bytes.

import { inflateSync } from "node:zlib";
import {
  deaths,
  type Inflate,
  isAcmeError,
  plainErrorFields,
  Serialized,
  WireFormatError,
} from "@acme/protocol";
import { readPython, readPythonException } from "@acme/python";
import { decodeError, decodeValue, isPromise } from "@acme/serialize";
import type { RemoteBytes } from "./core/index.js";
import { CancelledError, KilledWorker, LostDataError, TaskError } from "./errors.js";
import { clientLimits } from "./limits.js";
import type { DeliveredValue, FutureRecord, ValueWaiter } from "./shell/future-record.js";
import type { IfGivenUp } from "./shell/limited.js";

/** Who brings values: the session of a client. */
interface ValueSource {
  /** @throws ClientClosedError */
  assertOpen(): void;
  /** Somebody waits for a task that has not ended. */
  waits(): void;
  want(records: readonly FutureRecord[]): void;
}

/** @throws what the task threw, CancelledError, LostDataError, ClientClosedError */
export function valueOfRecord(
  session: ValueSource,
  record: FutureRecord,
  ifGivenUp: IfGivenUp,
): Promise<DeliveredValue> {
  return new Promise((resolve, reject) => {
    const waiter = { value: resolve, failed: () => reject(failureOf(record)) };
    askForValue(session, record, waiter);
    ifGivenUp(() => record.removeWaiters((one) => one === waiter));
  });
}

/** Has the waiter told, now or later. */
export function askForValue(session: ValueSource, record: FutureRecord, waiter: ValueWaiter): void {
  if (startWaiting(session, record, waiter)) session.want([record]);
}

/** @returns whether the value is still to be asked for */
function startWaiting(session: ValueSource, record: FutureRecord, waiter: ValueWaiter): boolean {
  if (record.status === "error" || record.status === "cancelled") {
    waiter.failed();
    return false;
  }
  // Nobody would fetch it any more.
  session.assertOpen();
  if (!record.isSettled) session.waits();
  return record.addWaiter(waiter);
}

/** Why there is no value; for a record that is not finished. */
export function failureOf(record: FutureRecord): Error {
  const { key, failure, cancelled, lostBecause, givenUp } = record;
  if (givenUp !== null) return givenUp;
  if (failure !== null) return remoteError(key, failure.exception, failure.traceback);
  if (cancelled !== null) return new CancelledError(key, cancelled.reason, cancelled.message);
  return new LostDataError(key, lostBecause ?? "no reason is known");
}

/** The value itself: each caller's own. A promise only if a module must be loaded for it. */
export function openValue({ value, isShared }: DeliveredValue): unknown {
  const { frames } = value;
  if (!value.isAcme) return openPython(value, isShared);
  const isOurs = !isShared && frames.every((frame, at) => at === 0 || isAlone(frame));
  return decodeValue(frames, { copyBuffers: !isOurs });
}

/** Arrays may be views of what came, if nobody else has it. */
function openPython(value: Serialized, isShared: boolean): unknown {
  const own = value.frames.map((frame) => (!isShared && isAlone(frame) ? frame : frame.slice()));
  return readPython(new Serialized(value.header, own), inflate);
}

/** Received by itself: not one of many in a buffer, and too large to be kept with its future. */
function isAlone({ byteLength, buffer }: Uint8Array): boolean {
  return byteLength === buffer.byteLength && byteLength > clientLimits.keptValueBytes;
}

// Brings the values of many records, each as it comes: one request and one promise for all of them,
// since a promise for each costs more than the rest of its way through the client.

/** Is told of each record by its place; what it throws ends the waiting. */
export interface Collector {
  value(index: number, value: unknown): void;
  /** The task has no value. */
  failed(index: number, error: Error): void;
  /** There is a value, but it cannot be opened here. */
  unreadable(index: number, error: Error): void;
}

/**
 * Resolves when the collector was told of every record.
 *
 * @throws what the collector threw, ClientClosedError
 */
export function collect(
  session: ValueSource,
  records: readonly FutureRecord[],
  collector: Collector,
  ifGivenUp: IfGivenUp,
): Promise<void> {
  if (records.length === 0) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const due: Tell[] = [];
    let open = records.length;
    let hasFailed = false;
    const tellAll = () => {
      try {
        for (const tell of due.splice(0)) {
          if (hasFailed) return;
          tell(collector);
          open -= 1;
        }
        if (open === 0) resolve();
      } catch (error) {
        hasFailed = true;
        reject(error);
      }
    };
    // The collector is told after the batch that brought a value: it may ask the client for more.
    const later = (tell: Tell) => {
      if (due.push(tell) === 1) queueMicrotask(tellAll);
    };
    const unasked = records.filter((record, index) =>
      startWaiting(session, record, new Place(later, record, index)),
    );
    if (unasked.length > 0) session.want(unasked);
    const isOurs = (waiter: ValueWaiter) => waiter instanceof Place && waiter.later === later;
    ifGivenUp(() => {
      for (const record of records) record.removeWaiters(isOurs);
    });
  });
}

type Tell = (collector: Collector) => void;

/** Waits for one record. */
class Place implements ValueWaiter {
  readonly later: (tell: Tell) => void;
  readonly #record: FutureRecord;
  readonly #index: number;

  constructor(later: (tell: Tell) => void, record: FutureRecord, index: number) {
    this.later = later;
    this.#record = record;
    this.#index = index;
  }

  value(delivered: DeliveredValue): void {
    const opened = (value: unknown) => this.later((to) => to.value(this.#index, value));
    const unreadable = (error: Error) => this.later((to) => to.unreadable(this.#index, error));
    try {
      const value = openValue(delivered);
      if (isPromise(value)) value.then(opened, unreadable);
      else opened(value);
    } catch (error) {
      unreadable(error as Error);
    }
  }

  failed(): void {
    const error = failureOf(this.#record);
    this.later((to) => to.failed(this.#index, error));
  }
}

function remoteError(key: string, exception: RemoteBytes, traceback: RemoteBytes | null): Error {
  if (!(exception instanceof Serialized)) return pythonError(key, exception, traceback);
  if (exception.isAcme) return decodeError(exception.frames);
  const fields = plainErrorFields(exception);
  return fields === undefined ? pythonError(key, exception, traceback) : plainError(key, fields);
}

/** What Python raised, or that it cannot be read. */
function pythonError(key: string, exception: RemoteBytes, traceback: RemoteBytes | null): Error {
  try {
    return readPythonException(exception, traceback);
  } catch (cause) {
    if (!isAcmeError(cause)) throw cause;
    return new TaskError(
      key,
      `Python raised an exception that cannot be decoded: ${cause.message}`,
    );
  }
}

/** An error that a scheduler or worker made itself: code, message and perhaps a stack. */
function plainError(key: string, fields: ReadonlyMap<unknown, unknown>): Error {
  const message = String(fields.get("message") ?? "no message");
  const code = fields.get("code");
  if (code === "KILLED_WORKER") {
    const count = Number(fields.get("deaths") ?? 0);
    const worker = String(fields.get("worker") ?? "");
    const death = deaths.find((one) => one === fields.get("death"));
    const limit = fields.get("memory_limit");
    const memoryLimitBytes = limit === undefined ? undefined : Number(limit);
    return new KilledWorker(key, message, { worker, deaths: count, death, memoryLimitBytes });
  }
  const error = new TaskError(key, message, typeof code === "string" ? code : undefined);
  const stack = fields.get("stack");
  if (typeof stack === "string" && stack !== "") error.stack = stack;
  return error;
}

/**
 * Undoes the compression that Python peers may have been told to use. We ask for none, so that only
 * values that were compressed on the way to somebody else come so.
 */
const inflate: Inflate = (compression, bytes, maxOutputLength) => {
  if (compression === "zlib") return inflateSync(bytes, { maxOutputLength });
  throw new WireFormatError(
    `a value is compressed with ${compression}, which is not read here: set ` +
      "distributed.comm.compression to zlib or null in Python",
  );
};
