// The inputs of a growing map: calls that Python submits while the map runs, as for its `Executor`.
import { CallSizes } from "./call-sizes.js";
import type { CallArgs, CallReader, InputChunk } from "./call-source.js";
import { type Inputs, makeInputs } from "./inputs.js";

/** Holds the submitted calls until the map asks for them. */
export class GrowingSource implements CallReader {
  /** How many calls the program had ready when it began. A cluster starts with jobs for those. */
  readonly firstCount: number;
  readonly #sizes = new CallSizes();
  readonly #waiting: (readonly [position: number, CallArgs])[] = [];
  #onChunk: ((chunk: InputChunk) => void) | undefined;
  /** Set by the running map. Resolves to the positions of the calls that it has read, and now gives back. */
  withdrawFromMap: (() => Promise<readonly number[]>) | undefined;
  #requestedCount = 0;
  #isEnded = false;

  constructor(firstCount: number) {
    this.firstCount = firstCount;
  }

  /** The inputs of the map. Each call has two arguments: its labels for display, and the data that Python runs. */
  get inputs(): Inputs {
    const own = [0, 1].map((at) => ({ from: "own", at }) as const);
    return makeInputs({
      count: Number.POSITIVE_INFINITY,
      layout: { ownCount: own.length, arguments: own, isLabelled: true },
      columns: [{ name: "arguments" }, { name: "call" }],
      shared: [],
      description: "arguments: one per submitted call",
      growing: this,
    });
  }

  add(calls: readonly (readonly [position: number, CallArgs])[]): void {
    for (const call of calls) this.#waiting.push(call);
    this.#deliver();
  }

  /** Takes back the calls that have not started, as far as possible. Resolves to their positions. */
  async withdraw(): Promise<number[]> {
    const unread = this.#waiting.splice(0).map(([position]) => position);
    return [...((await this.withdrawFromMap?.()) ?? []), ...unread];
  }

  /** Says that no further call will come. */
  end(): void {
    this.#isEnded = true;
    this.#deliver();
  }

  async read(count: number, onChunk: (chunk: InputChunk) => void): Promise<void> {
    this.#requestedCount += count;
    this.#onChunk = onChunk;
    this.#deliver();
  }

  async close(): Promise<void> {
    this.#onChunk = undefined;
  }

  #deliver(): void {
    if (this.#onChunk === undefined) return;
    const taken = this.#waiting.splice(0, this.#requestedCount);
    const isLast = this.#isEnded && this.#waiting.length === 0;
    if (taken.length === 0 && !isLast) return;
    this.#requestedCount -= taken.length;
    this.#onChunk({
      calls: taken.map(([, call]) => call),
      positions: taken.map(([position]) => position),
      sizes: taken.map(([, call]) => this.#sizes.estimate(call)),
      pulled: taken.length,
      isLast,
    });
  }
}
