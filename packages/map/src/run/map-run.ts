// The public handle of a running map: an iterator over its outcomes, which also handles cancellation and
// Ctrl-C. `map-computation.ts` does the work.

import { displayAs } from "@acme/cluster";
import { InterruptedError } from "@acme/futures";
import { stackValues } from "@acme/runs";
import { wrapDiskFullError } from "../errors/disk-full.js";
import { ClosedRunError } from "../errors/map-errors.js";
import type { CallResult, MapDefinition, Output } from "../options/compute-options.js";
import { adaptErrorToFrontend } from "../report/advice.js";
import type { RunPrinter } from "../report/run-printer.js";
import type { MapReport } from "../report/run-report.js";
import { rewriteValuePath } from "../report/value-path.js";
import type { UpdatePlan } from "../rerun/plan-report.js";
import { handleInterrupts } from "./interrupts.js";
import { type Growth, MapComputation } from "./map-computation.js";
import { OutcomeQueue } from "./outcome-queue.js";
import { printFinalCounts } from "./run-ending.js";

/**
 * An async iterator over the outcomes of a map, in completion order; returned by {@link ParallelMap.run}.
 *
 * @example
 * ```ts
 * const run = new ParallelMap(simulate, seeds).run({ output: "memory", onError: "continue" });
 * for await (const call of run) {
 *   if (call.status === "done") console.log(call.index, call.value);
 * }
 * console.log(run.report.failed, "failed");
 * ```
 */
export class MapRun<R, O extends Output = "files">
  implements AsyncIterableIterator<CallResult<R, O>, undefined>
{
  readonly #computation: MapComputation;
  readonly #queue = new OutcomeQueue<CallResult<R, O>>();
  readonly #outcomes = this.#queue.read(() => this.#computation.onConsumed());
  readonly #closing = new AbortController();
  readonly #interrupt = new AbortController();
  #runPromise: Promise<void> | undefined;

  /** @internal @throws ArgumentError for invalid options, or a command that cannot be run with these inputs */
  constructor(definition: MapDefinition, growth?: Growth) {
    const onResults = (results: readonly object[]) =>
      this.#queue.push(results as readonly CallResult<R, O>[]);
    this.#computation = new MapComputation(definition, growth, onResults);
  }

  /** The current progress and failures of the run. */
  get report(): MapReport {
    return this.#computation.report;
  }

  /** Path of the HDF5 container; undefined before it exists, and with `output: "memory"`. */
  get resultsContainer(): string | undefined {
    return this.#computation.session?.container.path;
  }

  /** @internal The cluster's dashboard, once the map has run long enough to show it. */
  get dashboard(): RunPrinter["dashboard"] {
    return this.#computation.printer.dashboard;
  }

  /**
   * Returns the next outcome. The first call starts the run.
   *
   * @throws MapError after the last outcome, if calls failed and `onError` is not `"continue"`; the
   *   signal's reason; what `ParallelMap.compute` throws
   */
  next(): Promise<IteratorResult<CallResult<R, O>, undefined>> {
    this.#runPromise ??= this.#drive().then(
      () => this.#queue.end({}),
      (error: unknown) => this.#queue.end({ error }),
    );
    return this.#outcomes.next();
  }

  /** Cancels the unfinished calls and waits for cleanup. Leaving a `for await` loop calls this. */
  async return(): Promise<IteratorResult<CallResult<R, O>, undefined>> {
    this.#closing.abort(new ClosedRunError());
    await this.#runPromise;
    this.#runPromise ??= Promise.resolve();
    this.#queue.end({});
    return { done: true, value: undefined };
  }

  /** Cancels the unfinished calls at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  /** Returns this object, for use in `for await`. */
  [Symbol.asyncIterator](): this {
    return this;
  }

  /** @internal Creates a new `MapRun` with the same copy of inputs and options. */
  clone(): MapRun<R, O> {
    return new MapRun(this.#computation.definition);
  }

  /** @internal Builds the return value of `compute` from the results of all calls, in input order. */
  async buildResult(results: readonly unknown[]): Promise<unknown> {
    const { output } = this.#computation.definition.options;
    const { layout } = this.#computation.storage;
    if (output === "none") return undefined;
    if (this.#computation.definition.options.resume?.plan) return [];
    if (output === "packed") return this.resultsContainer;
    if (output === "single") return [this.resultsContainer];
    if (output !== "memory" || layout === null) return results;
    return stackValues(layout, results as Parameters<typeof stackValues>[1]);
  }

  /** @internal What an update would do. Nothing is computed or changed. */
  computePlan(): Promise<UpdatePlan> {
    return this.#computation.plan();
  }

  /**
   * Runs the whole session, with signal handling.
   *
   * @throws the errors of `ParallelMap.compute`
   */
  async #drive(): Promise<void> {
    const { definition, printer } = this.#computation;
    const { isHere, options } = definition;
    const { signal, handleSignals } = options;
    signal?.throwIfAborted();
    const signals = [this.#closing.signal, this.#interrupt.signal, ...(signal ? [signal] : [])];
    const stop = AbortSignal.any(signals);
    const computation = this.#computation.run(stop);
    const interrupt = async (name: string) => {
      printer.printInterrupted(name);
      this.#interrupt.abort(new InterruptedError(name));
      await computation.catch(() => {});
      await printFinalCounts(this.#computation.ending);
    };
    const removeHandler =
      isHere || handleSignals === false ? undefined : handleInterrupts(interrupt);
    try {
      await computation;
    } catch (thrown) {
      // When calls run in this process, their errors are not converted to `DiskFullError`.
      const cause = isHere
        ? thrown
        : wrapDiskFullError(thrown, this.#computation.session?.paths.folder);
      const error = adaptErrorToFrontend(
        rewriteValuePath(cause, this.#computation.definition),
        options.advice,
      );
      printer.thrown(error);
      if (!this.#interrupt.signal.aborted) throw error;
    } finally {
      removeHandler?.();
      printer.end();
      await printer.log?.written();
    }
    // The process is about to exit. Never resolve, so that the caller does not continue as if the map had
    // finished.
    if (this.#interrupt.signal.aborted) await new Promise<never>(() => {});
  }
}

displayAs(MapRun, ({ report, resultsContainer: results = "in the program" }) => {
  const { status, done, failed, total } = report;
  const ofTotal = Number.isFinite(total) ? ` of ${total}` : "";
  const failures = failed === 0 ? "" : `, ${failed} failed`;
  return {
    name: "MapRun",
    summary: `${status}, ${done}${ofTotal} done${failures}`,
    rows: { results },
  };
});
