// Implements `wait` and `asCompleted`, which wait for futures without fetching their results.
import { checkOptions } from "@acme/protocol";
import { type Future, futuresOf } from "./future.js";
import { type All, requireOneOf } from "./known-options.js";
import {
  limitedWait,
  type OnAbandon,
  ofWaiting,
  type WaitOptions,
  waitingNames,
  withDeadline,
} from "./shell/limited.js";

/** Options of {@link wait}. */
export interface WaitForOptions extends WaitOptions {
  /** When to return: `ALL_COMPLETED` (default), `FIRST_COMPLETED` or `FIRST_EXCEPTION`. */
  readonly returnWhen?: "ALL_COMPLETED" | "FIRST_COMPLETED" | "FIRST_EXCEPTION" | undefined;
}

const waitNames = Object.keys({
  returnWhen: true,
  ...ofWaiting,
} satisfies All<WaitForOptions>);

/** The result of {@link wait}. */
export interface WaitResult<F> {
  /** Futures that have finished, failed or been cancelled. */
  readonly done: Set<F>;
  /** Futures that are still pending. */
  readonly notDone: Set<F>;
}

/**
 * Waits until futures are done, without fetching their values or throwing their errors.
 *
 * @param futures - of one or several clients
 * @throws WaitTimeoutError, or the reason of the signal
 * @example
 * ```ts
 * const { done, notDone } = await wait(futures, { returnWhen: "FIRST_COMPLETED" });
 * ```
 */
export async function wait<F extends Future>(
  futures: F | Iterable<F>,
  options: WaitForOptions = {},
): Promise<WaitResult<F>> {
  checkOptions(waitNames, options);
  const { returnWhen = "ALL_COMPLETED" } = options;
  requireOneOf("returnWhen", returnWhen, ["ALL_COMPLETED", "FIRST_COMPLETED", "FIRST_EXCEPTION"]);
  const all = futuresOf("wait()", futures);
  // Always remove the listeners, because programs call this in a loop with mostly the same futures.
  let stop = (): void => {};
  const enough = new Promise<void>((resolve) => {
    if (returnWhen === "ALL_COMPLETED" || all.length === 0) stop = whenAllDone(all, resolve);
    else
      stop = whenOneDone(all, returnWhen === "FIRST_COMPLETED" ? () => true : hasFailed, resolve);
  });
  try {
    await withDeadline(enough, () => `the end of ${all.length} futures`, options);
  } finally {
    stop();
  }
  const result = { done: new Set<F>(), notDone: new Set<F>() };
  for (const future of all) (future.isDone ? result.done : result.notDone).add(future);
  return result;
}

const hasFailed = ({ status }: Future): boolean => status === "error" || status === "cancelled";

/** Waits for futures one at a time, so that most need no listener. Returns a function that stops waiting. */
function whenAllDone(all: readonly Future[], enough: () => void): () => void {
  let at = 0;
  let stop: (() => void) | undefined;
  const next = (): void => {
    while (all[at]?.isDone) at += 1;
    stop = all[at++]?.whenDone(next);
    if (stop === undefined) enough();
  };
  next();
  return () => stop?.();
}

/** Waits until a matching future is done, or all are. Returns a function that stops waiting. */
function whenOneDone(
  all: readonly Future[],
  counts: (future: Future) => boolean,
  enough: () => void,
): () => void {
  let open = all.length;
  const stops = all.map((future) =>
    future.whenDone(() => {
      open -= 1;
      if (open === 0 || counts(future)) enough();
    }),
  );
  return () => {
    for (const stop of stops) stop();
  };
}

/**
 * Yields futures in the order in which they complete, like Dask's `as_completed`. More can be added during iteration.
 * If several loops share the iterator, each future goes to one of them.
 *
 * @example
 * ```ts
 * for await (const future of asCompleted(futures)) console.log(await future.result());
 * ```
 */
export function asCompleted<F extends Future>(
  futures: F | Iterable<F>,
  options: WaitOptions = {},
): CompletionOrder<F> {
  checkOptions(waitingNames, options);
  const order = new CompletionOrder<F>(options);
  for (const future of futuresOf("asCompleted()", futures)) order.add(future);
  return order;
}

/** An async iterator over futures in completion order; returned by {@link asCompleted}. */
export class CompletionOrder<F extends Future> implements AsyncIterableIterator<F> {
  readonly #options: WaitOptions;
  /** A queue made of two arrays, since `shift` is slow on long arrays. The next future is last in `#ready`. */
  #ready: F[] = [];
  #queued: F[] = [];
  #running = 0;
  /** The callbacks that resume pending `next()` calls. */
  readonly #wakes = new Set<() => void>();

  /** @internal */
  constructor(options: WaitOptions) {
    this.#options = options;
  }

  /** Adds a future to wait for. */
  add(future: F): void {
    this.#running += 1;
    future.whenDone(() => {
      this.#running -= 1;
      this.#queued.push(future);
      for (const wake of this.#wakes) wake();
      this.#wakes.clear();
    });
  }

  /** Returns the next completed future. @throws WaitTimeoutError after `timeoutMs`; the signal's reason */
  async next(): Promise<IteratorResult<F, undefined>> {
    for (;;) {
      if (this.#ready.length === 0) [this.#ready, this.#queued] = [this.#queued.reverse(), []];
      const value = this.#ready.pop();
      if (value !== undefined) return { done: false, value };
      if (this.#running === 0) return { done: true, value: undefined };
      const ended = (onAbandon: OnAbandon) =>
        new Promise<void>((resolve) => {
          this.#wakes.add(resolve);
          onAbandon(() => this.#wakes.delete(resolve));
        });
      await limitedWait(ended, () => "the end of another future", this.#options);
    }
  }

  /** Returns this object, for use in `for await`. */
  [Symbol.asyncIterator](): this {
    return this;
  }
}
