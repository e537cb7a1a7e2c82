// Fetches the results of futures, and decodes them into JavaScript values or errors. `awaitRecordValue` waits for
// one future's record, and `collect` for many. A result's buffers are copied only if they are shared.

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
import type { OnAbandon } from "./shell/limited.js";

/** The session methods needed to fetch results. */
interface ValueSource {
  /** @throws ClientClosedError */
  assertOpen(): void;
  /** Called before waiting for an unfinished task. */
  waits(): void;
  want(records: readonly FutureRecord[]): void;
}

/** @throws what the task threw, CancelledError, LostDataError, ClientClosedError */
export function awaitRecordValue(
  session: ValueSource,
  record: FutureRecord,
  onAbandon: OnAbandon,
): Promise<DeliveredValue> {
  return new Promise((resolve, reject) => {
    const waiter = { value: resolve, failed: () => reject(getFailure(record)) };
    requestValue(session, record, waiter);
    onAbandon(() => record.removeWaiters((one) => one === waiter));
  });
}

/** Requests a record's result. The waiter may be called synchronously. */
export function requestValue(
  session: ValueSource,
  record: FutureRecord,
  waiter: ValueWaiter,
): void {
  if (startWaiting(session, record, waiter)) session.want([record]);
}

/** Registers a waiter. Returns true if the caller must request the result. */
function startWaiting(session: ValueSource, record: FutureRecord, waiter: ValueWaiter): boolean {
  if (record.status === "error" || record.status === "cancelled") {
    waiter.failed();
    return false;
  }
  // A closed client would never deliver the result.
  session.assertOpen();
  if (!record.isSettled) session.waits();
  return record.addWaiter(waiter);
}

/** Returns the error that explains why a record has no result. */
export function getFailure(record: FutureRecord): Error {
  const { key, failure, cancelled, lostBecause, givenUp } = record;
  if (givenUp !== null) return givenUp;
  if (failure !== null) return remoteError(key, failure.exception, failure.traceback);
  if (cancelled !== null) return new CancelledError(key, cancelled.reason, cancelled.message);
  return new LostDataError(key, lostBecause ?? "no reason is known");
}

/** Decodes a result into a value that the caller owns. Returns a promise only if a module must be loaded. */
export function decodeResult({ value, isShared }: DeliveredValue): unknown {
  const { frames } = value;
  if (!value.isAcme) return decodePythonResult(value, isShared);
  const ownsFrames = !isShared && frames.every((frame, at) => at === 0 || ownsBuffer(frame));
  return decodeValue(frames, { copyBuffers: !ownsFrames });
}

/** Decodes a Python result. Its arrays may be views of the received frames, unless those are shared. */
function decodePythonResult(value: Serialized, isShared: boolean): unknown {
  const ownedFrames = value.frames.map((frame) =>
    !isShared && ownsBuffer(frame) ? frame : frame.slice(),
  );
  return readPython(new Serialized(value.header, ownedFrames), inflate);
}

/** Whether a frame needs no copy: it fills its whole buffer, and is too large to be cached in its future. */
function ownsBuffer({ byteLength, buffer }: Uint8Array): boolean {
  return byteLength === buffer.byteLength && byteLength > clientLimits.keptValueBytes;
}

// `collect` waits for many records with one request and one promise, since a promise per result would cost
// more than all the client's other work for that result.

/** Receives each record's outcome with its index. Throwing from a method ends the wait. */
export interface Collector {
  value(index: number, value: unknown): void;
  /** The task has no value. */
  failed(index: number, error: Error): void;
  /** The task has a result, but it cannot be decoded here. */
  unreadable(index: number, error: Error): void;
}

/**
 * Passes the outcome of every record to the collector, then resolves.
 *
 * @throws any error from the collector; ClientClosedError
 */
export function collect(
  session: ValueSource,
  records: readonly FutureRecord[],
  collector: Collector,
  onAbandon: OnAbandon,
): Promise<void> {
  if (records.length === 0) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const pendingNotifies: Notify[] = [];
    let remainingCount = records.length;
    let hasFailed = false;
    const notifyAll = () => {
      try {
        for (const notify of pendingNotifies.splice(0)) {
          if (hasFailed) return;
          notify(collector);
          remainingCount -= 1;
        }
        if (remainingCount === 0) resolve();
      } catch (error) {
        hasFailed = true;
        reject(error);
      }
    };
    // Call the collector after the current batch, because it may call back into the client.
    const deferNotify = (notify: Notify) => {
      if (pendingNotifies.push(notify) === 1) queueMicrotask(notifyAll);
    };
    const recordsToRequest = records.filter((record, index) =>
      startWaiting(session, record, new ValueSlot(deferNotify, record, index)),
    );
    if (recordsToRequest.length > 0) session.want(recordsToRequest);
    const isFromThisCall = (waiter: ValueWaiter) =>
      waiter instanceof ValueSlot && waiter.defer === deferNotify;
    onAbandon(() => {
      for (const record of records) record.removeWaiters(isFromThisCall);
    });
  });
}

type Notify = (collector: Collector) => void;

/** Waits for one record. */
class ValueSlot implements ValueWaiter {
  readonly defer: (notify: Notify) => void;
  readonly #record: FutureRecord;
  readonly #index: number;

  constructor(deferNotify: (notify: Notify) => void, record: FutureRecord, index: number) {
    this.defer = deferNotify;
    this.#record = record;
    this.#index = index;
  }

  value(delivered: DeliveredValue): void {
    const onDecoded = (value: unknown) => this.defer((to) => to.value(this.#index, value));
    const onUnreadable = (error: Error) => this.defer((to) => to.unreadable(this.#index, error));
    try {
      const value = decodeResult(delivered);
      if (isPromise(value)) value.then(onDecoded, onUnreadable);
      else onDecoded(value);
    } catch (error) {
      onUnreadable(error as Error);
    }
  }

  failed(): void {
    const error = getFailure(this.#record);
    this.defer((to) => to.failed(this.#index, error));
  }
}

function remoteError(key: string, exception: RemoteBytes, traceback: RemoteBytes | null): Error {
  if (!(exception instanceof Serialized)) return pythonError(key, exception, traceback);
  if (exception.isAcme) return decodeError(exception.frames);
  const fields = plainErrorFields(exception);
  return fields === undefined
    ? pythonError(key, exception, traceback)
    : decodeSystemError(key, fields);
}

/** Decodes a Python exception, or returns a TaskError if that fails. */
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

/** Decodes an error that the scheduler or a worker raised itself, rather than user code. */
function decodeSystemError(key: string, fields: ReadonlyMap<unknown, unknown>): Error {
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
 * Decompresses a Python value. This client requests no compression, but may receive values that were
 * already compressed for another peer.
 */
const inflate: Inflate = (compression, bytes, maxOutputLength) => {
  if (compression === "zlib") return inflateSync(bytes, { maxOutputLength });
  throw new WireFormatError(
    `a value is compressed with ${compression}, which is not read here: set ` +
      "distributed.comm.compression to zlib or null in Python",
  );
};
