// Decides whether a use is recorded now, and whether it belongs to a call or to the time outside calls.
import { nodeObserverLimits } from "../limits.js";
import type { Caller } from "./node-callers.js";
import { type NodeRecord, RecordList } from "./node-record-list.js";

export class Recording {
  /** Whether the running code is acme's own, or Node's on behalf of an operation that is already recorded. */
  isSuspended = false;
  isInTask = false;
  /** Changes whenever records begin to go to another list. */
  period = 0;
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
    if (this.#isInCall || !this.isInTask) this.addLasting(record);
  }

  /** Adds a record even between the calls of a task, because what it describes happens only once. */
  addLasting(record: NodeRecord): void {
    this.#list().add(record);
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
    return (hasSucceeded) => {
      if (this.#pending.delete(changes) && hasSucceeded) for (const one of changes) this.add(one);
    };
  }

  #endPeriod(): void {
    this.period += 1;
    if (this.#pending.size === 0) return;
    for (const changes of this.#pending) for (const one of changes) this.addLasting(one);
    this.#pending.clear();
  }

  takeOutside(): string {
    this.#endPeriod();
    const text = this.#outside?.text ?? "";
    this.#outside = undefined;
    return text;
  }

  beginCall(): void {
    this.#endPeriod();
    this.#isInCall = true;
  }

  endCall(): string {
    this.#endPeriod();
    const text = this.#call?.text ?? "";
    this.#call = undefined;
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
