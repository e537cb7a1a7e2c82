// Numbers the slots of a cluster from 1, always with the lowest numbers that are free. Python programs pick a GPU or
// the position of a progress bar by the number of their process.

/** A worker's further slots get no number, so that a wild claim costs no memory. */
const mostPerOwner = 4096;

export class SlotNumbers<Owner> {
  readonly #taken = new Map<Owner, readonly number[]>();
  /** The free numbers up to `#highest`, in descending order once sorted. */
  readonly #free: number[] = [];
  #highest = 0;

  take(owner: Owner, count: number): readonly number[] {
    this.#free.sort((one, other) => other - one);
    const length = Math.min(count, mostPerOwner);
    const numbers = Array.from({ length }, () => this.#free.pop() ?? ++this.#highest);
    this.#taken.set(owner, numbers);
    return numbers;
  }

  release(owner: Owner): void {
    this.#free.push(...(this.#taken.get(owner) ?? []));
    this.#taken.delete(owner);
  }
}
