// Buffers the outcomes of a map's calls until the user's loop takes them. The map's `maxInFlight` limits
// how many can wait here.

export class OutcomeQueue<T> {
  readonly #batches: (readonly T[])[] = [];
  /** Set once no more outcomes will come. An error is thrown after the last outcome. */
  #endState: { readonly error?: unknown } | undefined;
  #wake = () => {};

  push(batch: readonly T[]): void {
    this.#batches.push(batch);
    this.#wake();
  }

  end(outcome: { readonly error?: unknown }): void {
    this.#endState = outcome;
    this.#wake();
  }

  /** Yields the outcomes one by one, and calls `onConsumed` for each. There may be only one reader. */
  async *read(onConsumed: () => void): AsyncGenerator<T, undefined> {
    for (;;) {
      for (const outcome of this.#batches.splice(0).flat()) {
        onConsumed();
        yield outcome;
      }
      if (this.#batches.length > 0) continue;
      if (this.#endState !== undefined) break;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if ("error" in this.#endState) throw this.#endState.error;
  }
}
