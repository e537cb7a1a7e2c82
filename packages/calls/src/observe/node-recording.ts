// Hooks in an executor report which files, variables and modules JavaScript code uses. `Recording` collects these
// records in two lists: one for the running call, and one for the time outside calls, as when modules load.
// Recording is suspended while acme's own code runs.
import { nodeObserverLimits } from "../limits.js";
import type { Caller } from "./node-callers.js";
import { type NodeRecord, RecordList } from "./node-record-list.js";
import type { RecordListener } from "./node-records.js";
import type { NodeMarks } from "./overwrites/node-marks.js";

export class Recording {
  /** Whether the running code is acme's own, or Node's on behalf of an operation that is already recorded. */
  isSuspended = false;
  isInTask = false;
  /** Changes whenever records begin to go to another list. */
  period = 0;
  /** Set during a call. */
  marks: NodeMarks | undefined;
  /** The files that the operation which is about to run will read. */
  readonly reads: string[] = [];
  onCallRecord: RecordListener | undefined;
  #isInCall = false;
  #call: RecordList | undefined;
  #outside: RecordList | undefined;
  /** The changes that asynchronous operations have begun. */
  readonly #pending = new Set<readonly NodeRecord[]>();

  get isOn(): boolean {
    return !this.isSuspended && (this.#isInCall || !this.isInTask);
  }

  /** A use without any caller, as in `promise.then(readFile)`, can be attributed only during a call. */
  counts(caller: Caller): boolean {
    return caller === "user" || caller === "package" || (caller === "nobody" && this.#isInCall);
  }

  has(kind: string, path: string): boolean {
    return (this.#isInCall ? this.#call : this.#outside)?.has(kind, path) === true;
  }

  add(record: NodeRecord): void {
    if (this.#isInCall || !this.isInTask) this.addPersistent(record);
  }

  /** Adds a record even between the calls of a task, because what it describes happens only once. */
  addPersistent(record: NodeRecord): void {
    const list = this.#list();
    const charsBefore = list.text.length;
    list.add(record);
    if (this.#isInCall && list.text.length > charsBefore) this.onCallRecord?.(record, false);
  }

  get callText(): string {
    return this.#call?.text ?? "";
  }

  #list(): RecordList {
    if (this.#isInCall) {
      this.#call ??= new RecordList(nodeObserverLimits.callChars);
      return this.#call;
    }
    this.#outside ??= new RecordList(nodeObserverLimits.outsideChars);
    return this.#outside;
  }

  /**
   * Announces changes, and returns a function that takes whether they succeeded. A call that does not wait
   * for its changes gets them anyway, so that the next call does not.
   */
  beginChanges(changes: readonly NodeRecord[]): (hasSucceeded: boolean) => void {
    this.#pending.add(changes);
    for (const one of this.#isInCall ? changes : [])
      if (one.kind === "M" || !this.has(one.kind, one.path)) this.onCallRecord?.(one, true);
    return (hasSucceeded) => {
      if (this.#pending.delete(changes) && hasSucceeded) for (const one of changes) this.add(one);
    };
  }

  /** Writes the notes and marks before an operation, and returns the function for those after its success. */
  beginMarks(changes: readonly NodeRecord[]): (() => void) | undefined {
    const { marks, period } = this;
    const reads = this.reads.splice(0);
    if (marks === undefined || reads.length + changes.length === 0) return undefined;
    const markChanges = this.quietly(() => marks.beforeChanges(changes));
    return () => {
      if (this.period !== period) return;
      // Another call may overwrite a file while it is read, so reads are marked afterwards.
      for (const path of reads) this.quietly(() => marks.read(path));
      if (markChanges !== undefined) this.quietly(markChanges);
    };
  }

  #endPeriod(): void {
    this.period += 1;
    if (this.#pending.size === 0) return;
    for (const changes of this.#pending) for (const one of changes) this.addPersistent(one);
    this.#pending.clear();
  }

  takeOutside(): string {
    this.#endPeriod();
    const text = this.#outside?.text ?? "";
    this.#outside = undefined;
    return text;
  }

  beginCall(marks?: NodeMarks): void {
    this.#endPeriod();
    this.marks = marks;
    this.#isInCall = true;
  }

  endCall(): string {
    this.#endPeriod();
    const text = this.#call?.text ?? "";
    this.#call = undefined;
    this.marks = undefined;
    this.#isInCall = false;
    return text;
  }

  unrecorded<T>(work: () => T): T {
    const { isSuspended } = this;
    this.isSuspended = true;
    try {
      return work();
    } finally {
      this.isSuspended = isSuspended;
    }
  }

  /** Runs a hook's own work, which must never fail the user's operation: that reports its errors itself. */
  quietly<T>(work: () => T): T | undefined {
    try {
      return this.unrecorded(work);
    } catch {
      return undefined;
    }
  }
}
