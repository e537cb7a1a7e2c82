// While a JavaScript function runs, hooks record the files, variables and modules that it uses. The code that runs
// calls reaches these records through `nodeRecorder()`. This file loads none of the hooks (see node-hooks.ts), so
// executors that run only programs or Python functions pay nothing.
import type { NodeRecord } from "./node-record-list.js";
import type { OverwriteLogs } from "./overwrites/overwrite-log.js";

/** A change is passed twice: ahead of the operation, and once that has succeeded. */
export type RecordListener = (record: NodeRecord, isAhead: boolean) => void;

/**
 * Modules (`C`), packages (`I`) and addons (`G addon`) are recorded only once in an executor. If that
 * happens in a task but between its calls, they count as outside.
 */
export interface NodeRecorder {
  /** Returns and clears the records made outside calls, for example while modules were loaded. */
  takeOutside(): string;
  /** Between these two, acme runs a map task: nothing is recorded except between `beginCall` and `endCall`. */
  beginTask(): void;
  endTask(): void;
  beginCall(logs: OverwriteLogs): void;
  /** The records since `beginCall`. Empty if the call used nothing, or has already ended. */
  endCall(): string;
  /** The records of the running call so far. */
  peekCall(): string;
  /** Sets the function to call after each record of a call. A timer would not run while the call computes. */
  onRecord(listener: RecordListener | undefined): void;
  /** Runs acme's own synchronous work inside a call without recording. */
  unrecorded<T>(work: () => T): T;
  /** Makes the worker run the current task again in a new executor, without counting an attempt or a crash. */
  replaceExecutor(reason: string): never;
}

// A registered symbol, because a client's copy of this package need not be the one that is already loaded.
const recorderKey = Symbol.for("acme.nodeRecorder");

/** Undefined unless this is an executor that has received a JavaScript function's map with a run folder. */
export const nodeRecorder = (): NodeRecorder | undefined =>
  (globalThis as { [recorderKey]?: NodeRecorder })[recorderKey];

/** Runs acme's own synchronous work, whose files must not count as those of a running call. */
export function unrecorded<T>(work: () => T): T {
  const recorder = nodeRecorder();
  return recorder === undefined ? work() : recorder.unrecorded(work);
}

export function provideNodeRecorder(recorder: NodeRecorder): void {
  Object.defineProperty(globalThis, recorderKey, { value: recorder });
}
