// Implements `wait` and `asCompleted`, which wait for futures without fetching their results.
import { checkOptions } from "@acme/protocol";
import { type Future, toFutureList } from "./future.js";
import { type AllOptions, requireOneOf } from "./known-options.js";
import {
  type OnAbandon,
  type WaitOptions,
  waitOptionKeys,
  waitOptionNames,
  waitWithCleanup,
  withDeadline,
} from "./shell/limited.js";

/** Options of {@link wait}. */
export interface WaitForOptions extends WaitOptions {
  /** When to return: `ALL_COMPLETED` (default), `FIRST_COMPLETED` or `FIRST_EXCEPTION`. */
  readonly returnWhen?: "ALL_COMPLETED" | "FIRST_COMPLETED" | "FIRST_EXCEPTION" | undefined;
}

const waitForOptionNames = Object.keys({
  returnWhen: true,
  ...waitOptionKeys,
} satisfies AllOptions<WaitForOptions>);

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
  checkOptions(waitForOptionNames, options);
  const { returnWhen = "ALL_COMPLETED" } = options;
  requireOneOf("returnWhen", returnWhen, ["ALL_COMPLETED", "FIRST_COMPLETED", "FIRST_EXCEPTION"]);
  const futureList = toFutureList("wait()", futures);
  // Always remove the listeners, because programs call this in a loop with mostly the same futures.
  let stop = (): void => {};
  const condition = new Promise<void>((resolve) => {
    if (returnWhen === "ALL_COMPLETED" || futureList.length === 0)
      stop = whenAllDone(futureList, resolve);
    else
      stop = whenOneDone(
        futureList,
        returnWhen === "FIRST_COMPLETED" ? () => true : hasFailed,
        resolve,
      );
  });
  try {
    await withDeadline(condition, () => `the end of ${futureList.length} futures`, options);
  } finally {
    stop();
  }
  const result = { done: new Set<F>(), notDone: new Set<F>() };
  for (const future of futureList) (future.isDone ? result.done : result.notDone).add(future);
  return result;
}

const hasFailed = ({ status }: Future): boolean => status === "error" || status === "cancelled";

/** Waits for futures one at a time, so that most need no listener. Returns a function that stops waiting. */
function whenAllDone(futureList: readonly Future[], onDone: () => void): () => void {
  let at = 0;
  let stop: (() => void) | undefined;
  const next = (): void => {
    while (futureList[at]?.isDone) at += 1;
    stop = futureList[at++]?.whenDone(next);
    if (stop === undefined) onDone();
  };
  next();
  return () => stop?.();
}

/** Waits until a matching future is done, or all are. Returns a function that stops waiting. */
function whenOneDone(
  futureList: readonly Future[],
  matches: (future: Future) => boolean,
  onDone: () => void,
): () => void {
  let remainingCount = futureList.length;
  const stops = futureList.map((future) =>
    future.whenDone(() => {
      remainingCount -= 1;
      if (remainingCount === 0 || matches(future)) onDone();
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
  checkOptions(waitOptionNames, options);
  const order = new CompletionOrder<F>(options);
  for (const future of toFutureList("asCompleted()", futures)) order.add(future);
  return order;
}

/** An async iterator over futures in completion order; returned by {@link asCompleted}. */
export class CompletionOrder<F extends Future> implements AsyncIterableIterator<F> {
  readonly #options: WaitOptions;
  /** A queue made of two arrays, since `shift` is slow on long arrays. The next future is last in `#ready`. */
  #ready: F[] = [];
  #queued: F[] = [];
  #pendingCount = 0;
  /** The callbacks that resume pending `next()` calls. */
  readonly #waiters = new Set<() => void>();

  /** @internal */
  constructor(options: WaitOptions) {
    this.#options = options;
  }

  /** Adds a future to wait for. */
  add(future: F): void {
    this.#pendingCount += 1;
    future.whenDone(() => {
      this.#pendingCount -= 1;
      this.#queued.push(future);
      for (const wake of this.#waiters) wake();
      this.#waiters.clear();
    });
  }

  /** Returns the next completed future. @throws WaitTimeoutError after `timeoutMs`; the signal's reason */
  async next(): Promise<IteratorResult<F, undefined>> {
    for (;;) {
      if (this.#ready.length === 0) [this.#ready, this.#queued] = [this.#queued.reverse(), []];
      const value = this.#ready.pop();
      if (value !== undefined) return { done: false, value };
      if (this.#pendingCount === 0) return { done: true, value: undefined };
      const waitForNext = (onAbandon: OnAbandon) =>
        new Promise<void>((resolve) => {
          this.#waiters.add(resolve);
          onAbandon(() => this.#waiters.delete(resolve));
        });
      await waitWithCleanup(waitForNext, () => "the end of another future", this.#options);
    }
  }

  /** Returns this object, for use in `for await`. */
  [Symbol.asyncIterator](): this {
    return this;
  }
}
