// Waiting for many futures: for all, for the first, for each as it comes. No value is fetched
// here.
import { checkOptions } from "@acme/protocol";
import { type Future, futuresOf } from "./future.js";
import { type All, refuseOther } from "./known-options.js";
import {
  type IfGivenUp,
  limited,
  limitedWait,
  ofWaiting,
  type WaitOptions,
  waitingNames,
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
  refuseOther("returnWhen", returnWhen, ["ALL_COMPLETED", "FIRST_COMPLETED", "FIRST_EXCEPTION"]);
  const all = futuresOf("wait()", futures);
  // Programs call this in a loop, with nearly the same futures: nothing of a call may stay with them.
  let stop = (): void => {};
  const enough = new Promise<void>((resolve) => {
    if (returnWhen === "ALL_COMPLETED" || all.length === 0) stop = whenAllDone(all, resolve);
    else
      stop = whenOneDone(all, returnWhen === "FIRST_COMPLETED" ? () => true : hasFailed, resolve);
  });
  try {
    await limited(enough, () => `the end of ${all.length} futures`, options);
  } finally {
    stop();
  }
  const result = { done: new Set<F>(), notDone: new Set<F>() };
  for (const future of all) (future.isDone ? result.done : result.notDone).add(future);
  return result;
}

const hasFailed = ({ status }: Future): boolean => status === "error" || status === "cancelled";

/** One after the other: most are done by then, and cost nothing. @returns how to stop it */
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

/** Until one that counts is done, or all are. @returns how to stop it */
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
  /** The next is the last of `#ready`; `shift` of a long array would move all the others. */
  #ready: F[] = [];
  #later: F[] = [];
  #running = 0;
  /** Of all who wait in `next`. */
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
      this.#later.push(future);
      for (const wake of this.#wakes) wake();
      this.#wakes.clear();
    });
  }

  /** Returns the next completed future. @throws WaitTimeoutError after `timeoutMs`; the signal's reason */
  async next(): Promise<IteratorResult<F, undefined>> {
    for (;;) {
      if (this.#ready.length === 0) [this.#ready, this.#later] = [this.#later.reverse(), []];
      const value = this.#ready.pop();
      if (value !== undefined) return { done: false, value };
      if (this.#running === 0) return { done: true, value: undefined };
      const ended = (ifGivenUp: IfGivenUp) =>
        new Promise<void>((resolve) => {
          this.#wakes.add(resolve);
          ifGivenUp(() => this.#wakes.delete(resolve));
        });
      await limitedWait(ended, () => "the end of another future", this.#options);
    }
  }

  /** Returns this object, for use in `for await`. */
  [Symbol.asyncIterator](): this {
    return this;
  }
}
