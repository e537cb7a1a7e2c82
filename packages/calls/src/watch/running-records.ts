// `RunningRecords` polls the file accesses of a running call, and passes them to a `write` callback when there are
// new ones. It limits the time spent on this, and skips quick calls. `trails.ts` covers the time between two polls.

import type { CallRecords } from "@acme/changes/records";
import { orElse } from "@acme/runtime/values";
import { runningRecordLimits } from "../limits.js";
import { type NodeRecorder, type RecordListener, unrecorded } from "../observe/node-records.js";

/** The records of one process of a call, as last read. */
interface Source {
  read: (() => CallRecords) | undefined;
  records: CallRecords | undefined;
}

export class RunningRecords {
  /** For how long nothing is written, so that quick calls cost nothing. */
  quietMs: number = runningRecordLimits.quietMs;
  readonly #write: (processRecords: readonly CallRecords[]) => boolean;
  readonly #sources: Source[] = [];
  #recorder: NodeRecorder | undefined;
  #timer: NodeJS.Timeout | undefined;
  #startMs = 0;
  #spentMs = 0;
  #hasUnwritten = true;

  /** @param write - returns false if the call has not begun */
  constructor(write: (processRecords: readonly CallRecords[]) => boolean) {
    this.#write = write;
  }

  /** Does nothing if it has started. @param recorder - present if the call is a JavaScript function */
  start(recorder: NodeRecorder | undefined, listener: RecordListener): void {
    if (this.#timer !== undefined) return;
    this.#startMs = Date.now();
    this.#recorder = recorder;
    this.#timer = setInterval(() => this.#writeIfDue(), runningRecordLimits.tickMs).unref();
    recorder?.onRecord((record, isAhead) => {
      listener(record, isAhead);
      if (isAhead) return;
      this.#hasUnwritten = true;
      this.#writeIfDue();
    });
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#recorder?.onRecord(undefined);
  }

  /** Adds a process of the call. Returns the function to call at its end, while `read` still works. */
  follow(read: () => CallRecords): () => void {
    const source: Source = { read, records: undefined };
    this.#sources.push(source);
    return () => {
      // A JavaScript function goes on after its program has ended, and a start may be stopped just then.
      if (this.#recorder !== undefined || this.quietMs === 0) unrecorded(() => this.#read(source));
      source.read = undefined;
    };
  }

  writeNow(): void {
    const beforeMs = Date.now();
    // A full disk must not fail the call. The next tick tries again.
    orElse(() => unrecorded(() => this.#writeUnwritten()), undefined);
    this.#spentMs += Date.now() - beforeMs;
  }

  #writeIfDue(): void {
    const { allowedMs, allowedShare } = runningRecordLimits;
    const ageMs = Date.now() - this.#startMs;
    if (ageMs >= this.quietMs && this.#spentMs <= allowedMs + allowedShare * ageMs) this.writeNow();
  }

  #writeUnwritten(): void {
    for (const source of this.#sources) this.#read(source);
    if (this.#hasUnwritten)
      this.#hasUnwritten = !this.#write(this.#sources.flatMap(({ records }) => records ?? []));
  }

  /** Rereads a process's records. Python erases them when it answers, so a shorter text is ignored. */
  #read(source: Source): void {
    const records = source.read?.();
    if (records === undefined || records.text.length <= (source.records?.text.length ?? -1)) return;
    source.records = records;
    this.#hasUnwritten = true;
  }
}
