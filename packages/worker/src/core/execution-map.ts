// A map keyed by execution id, kept in two sorted arrays. It replaces `Map` for speed: a `Map` with high turnover
// leaves old hash tables that still reference deleted entries, so V8 promotes the allocations of short tasks to the
// old generation, where collecting them is expensive.
import { assert } from "@acme/protocol";
import type { ExecutionId } from "./events.js";

/** Like a `Map`, but keys must be added in ascending order. */
export class ExecutionMap<Value extends object> {
  readonly #ids: ExecutionId[] = [];
  /** Deleted entries are undefined. */
  readonly #values: (Value | undefined)[] = [];
  /** `#first` and `#end` delimit the used part of both arrays. */
  #first = 0;
  #end = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: ExecutionId): Value | undefined {
    const at = this.#indexOf(id);
    return at < 0 ? undefined : this.#values[at];
  }

  has(id: ExecutionId): boolean {
    return this.get(id) !== undefined;
  }

  set(id: ExecutionId, value: Value): void {
    if (this.#end > 2 * this.#size) this.#compact();
    assert(
      this.#end === 0 || this.#ids[this.#end - 1]! < id,
      "executions are numbered as they come",
    );
    this.#ids[this.#end] = id;
    this.#values[this.#end++] = value;
    this.#size += 1;
  }

  delete(id: ExecutionId): void {
    const at = this.#indexOf(id);
    if (at < 0 || this.#values[at] === undefined) return;
    this.#values[at] = undefined;
    this.#size -= 1;
    while (this.#first < this.#end && this.#values[this.#first] === undefined) this.#first += 1;
  }

  /** The oldest value. */
  get first(): Value | undefined {
    return this.#size === 0 ? undefined : this.#values[this.#first];
  }

  /** Returns a copy of the values, oldest first. */
  values(): Value[] {
    return this.#values.slice(this.#first, this.#end).filter((value) => value !== undefined);
  }

  #indexOf(id: ExecutionId): number {
    const ids = this.#ids;
    let low = this.#first;
    let high = this.#end;
    // Most executions finish in order, so the binary search tries the oldest first.
    for (let at = low; low < high; at = (low + high) >>> 1) {
      if (ids[at] === id) return at;
      if (ids[at]! < id) low = at + 1;
      else high = at;
    }
    return -1;
  }

  #compact(): void {
    const values = this.#values;
    let end = 0;
    for (let at = this.#first; at < this.#end; at++) {
      const value = values[at];
      if (value === undefined) continue;
      values[at] = undefined;
      this.#ids[end] = this.#ids[at]!;
      values[end++] = value;
    }
    this.#first = 0;
    this.#end = end;
  }
}
