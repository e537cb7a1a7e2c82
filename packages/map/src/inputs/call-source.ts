// Reads the per-call arguments of a running map on demand, from lists, generators and streams.

import type { TypedArray } from "@acme/hdf5";
import { ArgumentError } from "@acme/protocol";
import { pluralize } from "@acme/runtime/text";
import type { SavedValues } from "@acme/serialize";
import type { CallSize } from "../core/state.js";
import { CallSizes } from "./call-sizes.js";
import { inputLimits } from "./limits.js";
import type { Lazy } from "./markers.js";

/** The arguments that are specific to one call, as opposed to shared by all calls. */
export type CallArgs = readonly unknown[];

/** An argument with one value per call. Exactly one of `values` and `lazy` is set. */
export interface Column {
  /** The name used in messages, such as `"x"` or `"options.order"`. */
  readonly name: string;
  readonly values?: readonly unknown[] | TypedArray | undefined;
  readonly lazy?: Lazy<unknown> | undefined;
  /** True if `values` is this session's private copy, whose entries can be freed as they are read. */
  readonly isOwn?: boolean | undefined;
}

/** Whether a value is mutable, and so could change before it is sent. */
export const isMutable = (value: unknown): boolean =>
  typeof value === "object" ? value !== null : typeof value === "function";

type ReadNext = () => IteratorResult<unknown> | Promise<IteratorResult<unknown>>;

interface Reader {
  readonly name: string;
  readonly isLazy: boolean;
  readonly next: ReadNext;
  readonly close: () => unknown;
}

/** Iterators that have been started and cannot be read again. */
const consumedIterators = new WeakSet<object>();

/** Calls that were read together. */
export interface InputChunk {
  readonly calls: CallArgs[];
  readonly positions: number[];
  /** The size of each call. An entry is undefined if the call has no large values. */
  readonly sizes: (CallSize | undefined)[];
  /** How many requested calls this chunk answers. Any beyond `calls.length` must be requested again. */
  pulled: number;
  /** True if the inputs are exhausted. */
  readonly isLast: boolean;
}

const newChunk = (): InputChunk => ({
  calls: [],
  positions: [],
  sizes: [],
  pulled: 0,
  isLast: false,
});

export type CallReader = Pick<CallSource, "read" | "close">;

/** Reads all columns in step, once, from the first call. `read` requests more calls, and `close` ends reading. */
export class CallSource {
  readonly #isAsync: boolean;
  readonly #sizes = new CallSizes();
  readonly #readers: readonly Reader[];
  readonly #count: number;
  readonly #saved: SavedValues | undefined;
  #deliveredCount = 0;
  #requestedCount = 0;
  #isReading = false;

  /**
   * @param count - the number of calls, or Infinity to read until the inputs end
   * @param saved - copies lazy values as they are read
   * @throws ArgumentError for a generator that was read before
   */
  constructor(columns: readonly Column[], count: number, saved?: SavedValues) {
    this.#count = count;
    this.#saved = saved;
    let isAsync = false;
    this.#readers = columns.map((column) => {
      const { name, values, lazy } = column;
      if (values !== undefined) return listReader(name, values, column.isOwn);
      const reader = openLazy(name, lazy as Lazy<unknown>);
      isAsync ||= reader.isAsync;
      return reader;
    });
    this.#isAsync = isAsync;
  }

  /**
   * Reads `count` more calls, or fewer if they are large.
   *
   * @param onChunk - receives the calls as soon as they are available
   */
  async read(count: number, onChunk: (chunk: InputChunk) => void): Promise<void> {
    this.#requestedCount += count;
    if (this.#isReading) return;
    this.#isReading = true;
    let chunk = newChunk();
    let bytes = 0;
    while (this.#requestedCount > 0) {
      const next = this.#next();
      const callArgs = next instanceof Promise ? await next : next;
      if (callArgs === undefined) return onChunk({ ...chunk, isLast: true });
      const size = this.#sizes.estimate(callArgs);
      chunk.sizes.push(size);
      chunk.calls.push(callArgs);
      chunk.positions.push(this.#deliveredCount - 1);
      bytes += size?.newBytes ?? 0;
      const answeredCount = bytes < inputLimits.lotBytes ? 1 : this.#requestedCount;
      chunk.pulled += answeredCount;
      this.#requestedCount -= answeredCount;
      if (this.#isAsync || this.#requestedCount === 0) {
        onChunk(chunk);
        chunk = newChunk();
      }
    }
    this.#isReading = false;
  }

  /** Stops reading and closes the iterators, as leaving a `for…of` loop would. */
  async close(): Promise<void> {
    this.#requestedCount = 0;
    for (const { close } of this.#readers) await close();
  }

  /** The next call; undefined if there is none. */
  #next(): CallArgs | undefined | Promise<CallArgs | undefined> {
    if (this.#deliveredCount === this.#count) return undefined;
    const results = this.#readers.map(({ next }) => next());
    if (this.#isAsync) return Promise.all(results).then((all) => this.#toCallArgs(all));
    return this.#toCallArgs(results as IteratorResult<unknown>[]);
  }

  #toCallArgs(results: readonly IteratorResult<unknown>[]): CallArgs | undefined {
    const names = this.#readers.filter((_, at) => results[at]?.done).map(({ name }) => name);
    if (names.length === 0) {
      this.#deliveredCount += 1;
      return results.map(({ value }, at) => {
        const { isLazy } = this.#readers[at] as Reader;
        return isLazy && isMutable(value) ? (this.#saved?.take(value) ?? value) : value;
      });
    }
    // The inputs may end only if they all end together and the number of calls was not fixed.
    if (names.length === results.length && this.#count === Number.POSITIVE_INFINITY) {
      return undefined;
    }
    throw new ArgumentError(
      `${names.join(", ")} ended after ${pluralize(this.#deliveredCount, "call")}, but more were expected: make all ` +
        "inputs equally long, or wrap values meant for every call in shared()",
    );
  }
}

function listReader(
  name: string,
  values: NonNullable<Column["values"]>,
  isCopied: boolean | undefined,
): Reader {
  let at = 0;
  const next: ReadNext = () => {
    if (at >= values.length) return { done: true, value: undefined };
    const value = values[at];
    if (isCopied) (values as unknown[])[at] = undefined;
    at += 1;
    return { done: false, value };
  };
  return { name, isLazy: false, next, close: () => {} };
}

function openLazy(name: string, lazy: Lazy<unknown>): Reader & { readonly isAsync: boolean } {
  const iterable = typeof lazy === "function" ? lazy() : lazy;
  const isAsync = Symbol.asyncIterator in iterable;
  const iterator = isAsync ? iterable[Symbol.asyncIterator]() : iterable[Symbol.iterator]();
  if (consumedIterators.has(iterator)) {
    throw new ArgumentError(
      `${name} was read by an earlier run and cannot be read again: give each() a function that ` +
        "recreates it, as in each(() => generate())",
    );
  }
  consumedIterators.add(iterator);
  const close = () => iterator.return?.();
  return { name, isLazy: true, isAsync, next: () => iterator.next(), close };
}
