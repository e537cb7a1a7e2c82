// What belongs to each execution while it is under way. A `Map` would do, but one whose entries come and go
// leaves old tables behind that still point to them. V8 then moves all that a short task has allocated
// into its old generation, and collects it only there.
import { assert } from "@acme/protocol";
import type { ExecutionId } from "./events.js";

/** Like a `Map` whose keys are added in ascending order. */
export class ExecutionMap<Value extends object> {
  readonly #ids: ExecutionId[] = [];
  /** Undefined where one was deleted. */
  readonly #values: (Value | undefined)[] = [];
  /** The part of both lists that is in use. */
  #first = 0;
  #end = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: ExecutionId): Value | undefined {
    const at = this.#placeOf(id);
    return at < 0 ? undefined : this.#values[at];
  }

  has(id: ExecutionId): boolean {
    return this.get(id) !== undefined;
  }

  set(id: ExecutionId, value: Value): void {
    if (this.#end > 2 * this.#size) this.#closeGaps();
    assert(
      this.#end === 0 || this.#ids[this.#end - 1]! < id,
      "executions are numbered as they come",
    );
    this.#ids[this.#end] = id;
    this.#values[this.#end++] = value;
    this.#size += 1;
  }

  delete(id: ExecutionId): void {
    const at = this.#placeOf(id);
    if (at < 0 || this.#values[at] === undefined) return;
    this.#values[at] = undefined;
    this.#size -= 1;
    while (this.#first < this.#end && this.#values[this.#first] === undefined) this.#first += 1;
  }

  /** The oldest. */
  get first(): Value | undefined {
    return this.#size === 0 ? undefined : this.#values[this.#first];
  }

  /** As they are now, the oldest first. */
  values(): Value[] {
    return this.#values.slice(this.#first, this.#end).filter((value) => value !== undefined);
  }

  #placeOf(id: ExecutionId): number {
    const ids = this.#ids;
    let low = this.#first;
    let high = this.#end;
    // Most executions end in their turn, so the search begins with the oldest.
    for (let at = low; low < high; at = (low + high) >>> 1) {
      if (ids[at] === id) return at;
      if (ids[at]! < id) low = at + 1;
      else high = at;
    }
    return -1;
  }

  #closeGaps(): void {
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
