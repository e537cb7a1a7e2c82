// Drives one session (a start or resume) of a map. Validates the options, opens the folder, gets a cluster,
// runs the calls and finishes the container (the HDF5 file with all results), cleaning up if a step fails.
// The caller iterates over the outcomes. call-dispatcher.ts sends the calls.

import { displayAs } from "@acme/cluster";
import { fileNameOf, type HashFiles, stackValues } from "@acme/runs";
import { standardError } from "@acme/runtime";
import type { Client } from "../../client.js";
import { commandSpec, commandWarnings } from "../../command/command.js";
import { InterruptedError } from "../../errors.js";
import { getPacker } from "../../graph/packers.js";
import { getPythonInfo } from "../../python/python-function.js";
import type { MapEnd, MapRules } from "../core/state.js";
import { CallDispatcher } from "../dispatch/call-dispatcher.js";
import { jobGroups } from "../dispatch/job-groups.js";
import { prestartWorkers, withClient } from "../dispatch/map-client.js";
import { localRules } from "../dispatch/map-cluster.js";
import {
  checkCallsPerProcess,
  currentSources,
  resolveInterpreter,
} from "../dispatch/python-route.js";
import { wrapDiskFullError } from "../errors/disk-full.js";
import { ClosedRunError } from "../errors/map-errors.js";
import { callArguments } from "../inputs/inputs.js";
import { clusterNotes } from "../options/cluster-options.js";
import { existingOrigins } from "../options/cluster-origins.js";
import {
  type CallResult,
  type MapDefinition,
  mapRules,
  type Output,
  storageRules,
  writesFiles,
} from "../options/compute-options.js";
import {
  adaptErrorToFrontend,
  storedFunctionText,
  uncheckedInputsWarning,
} from "../report/advice.js";
import { rejectTooManyCalls } from "../report/file-count.js";
import { checkLogfile, LogFile, logPath } from "../report/log-file.js";
import { RunPrinter } from "../report/run-printer.js";
import { type MapReport, MapReportBuilder } from "../report/run-report.js";
import { rewriteValuePath } from "../report/value-path.js";
import { batchIdiomWarnings } from "../rerun/batch-habits.js";
import { assertNeededFilesExist } from "../rerun/call-files.js";
import type { PlanReport, UpdatePlan } from "../rerun/plan-report.js";
import { runsAsStored } from "../rerun/stored-code.js";
import { previewPlan } from "../session/plan-run.js";
import { RunSession } from "../session/run-session.js";
import { hashLocally } from "../session/session-files.js";
import { hashOnCluster } from "./hash-on-cluster.js";
import { handleInterrupts } from "./interrupts.js";
import { isProfiled, MapReporter } from "./map-reporter.js";
import { OutcomeQueue } from "./outcome-queue.js";
import {
  type DeferredError,
  printFinalCounts,
  type RunEnding,
  reportOutcome,
  showWarnings,
} from "./run-ending.js";

/** Where the calls are made. */
interface ClusterLease {
  readonly origin: string;
  readonly scheduler: string;
  /** Undefined if the calls run in this process. */
  readonly client?: Client;
  /** Releases the client, and closes the cluster if it was started for the map. */
  readonly release?: () => Promise<void>;
}

/** @internal What a map asks of its submitter, if its calls are submitted while it runs. */
export interface Growth {
  /** Resolves to true once a call lacks a stored result, and to false if the map ends or stops before. */
  needsWorkers(session: RunSession | undefined, stop: AbortSignal): Promise<boolean>;
  /** The client of workers that another map has started for both. */
  sharedClient(): Promise<Client | undefined>;
  onClient(client: Client): void;
}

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
  #definition: MapDefinition;
  readonly #name: string;
  readonly #growth: Growth | undefined;
  #rules: MapRules;
  readonly #storage: ReturnType<typeof storageRules>;
  readonly #report: MapReportBuilder;
  readonly #printer: RunPrinter;
  readonly #queue = new OutcomeQueue<CallResult<R, O>>();
  readonly #outcomes = this.#queue.read(() => this.#dispatcher?.onConsumed());
  readonly #closing = new AbortController();
  readonly #interrupt = new AbortController();
  #runPromise: Promise<void> | undefined;
  #session: RunSession | undefined;
  #dispatcher: CallDispatcher | undefined;
  /** Local workers that were started early. Cleared once they are handed to `withClient`. */
  #prestarted: ReturnType<typeof prestartWorkers> | undefined;

  /** @internal @throws ArgumentError for invalid options, or a command that cannot be run with these inputs */
  constructor(definition: MapDefinition, growth?: Growth) {
    const { fn, inputs, options, isHere } = definition;
    const argumentsOf = inputs.isLazy ? undefined : (i: number) => callArguments(inputs, i);
    this.#definition = definition;
    this.#growth = growth;
    this.#name = fn.name || "anonymous";
    try {
      this.#storage = storageRules(options);
      checkCallsPerProcess(definition);
      this.#rules = { ...mapRules(options), ...(isHere && localRules), hasRounds: !!growth };
      // Do not batch the calls of a batch script, since each may have to move to another job on its own.
      if (commandSpec(fn)?.script) this.#rules = { ...this.#rules, neverBatch: true };
      if (this.#storage.kind !== undefined) rejectTooManyCalls(inputs.count);
      // The submitting process has checked a detached map. A coordinator's job may have other variables.
      if (definition.coordinator === undefined)
        getPacker(fn).checkMap?.({ count: inputs.count, argumentsOf, areNumbered: true });
    } catch (error) {
      throw adaptErrorToFrontend(error, options.advice);
    }
    this.#report = new MapReportBuilder(inputs.count);
    this.#printer = new RunPrinter(this.#name, this.#report, {
      prints: !isHere && options.progress !== false,
      verbose: options.verbose,
      frontend: options.advice,
    });
  }

  /** The current progress and failures of the run. */
  get report(): MapReport {
    return this.#report;
  }

  /** Path of the HDF5 container; undefined before it exists, and with `output: "memory"`. */
  get resultsContainer(): string | undefined {
    return this.#session?.container.path;
  }

  /** @internal The cluster's dashboard, once the map has run long enough to show it. */
  get dashboard(): RunPrinter["dashboard"] {
    return this.#printer.dashboard;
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

  /** @internal Creates a new `MapRun` with the same snapshot of inputs and options. */
  clone(): MapRun<R, O> {
    return new MapRun(this.#definition);
  }

  /** @internal Builds the return value of `compute` from the results of all calls, in input order. */
  async buildResult(results: readonly unknown[]): Promise<unknown> {
    const { output } = this.#definition.options;
    const { layout } = this.#storage;
    if (output === "none") return undefined;
    if (this.#definition.options.resume?.plan) return [];
    if (output === "packed") return this.resultsContainer;
    if (output === "single") return [this.resultsContainer];
    if (output !== "memory" || layout === null) return results;
    return stackValues(layout, results as Parameters<typeof stackValues>[1]);
  }

  /** @internal What an update would do. Nothing is computed or changed. */
  async computePlan(): Promise<UpdatePlan> {
    const pythonError = await this.#choosePython();
    const { options } = this.#definition;
    const { signal = new AbortController().signal } = options;
    return (await this.#planOnly(pythonError, hashOnCluster(options, this.#printer, signal))).plan;
  }

  /** Computes the plan. Throws the deferred Python error if the plan has calls to run. */
  async #planOnly(pythonError: DeferredError, hash: HashFiles): Promise<PlanReport> {
    const report = await previewPlan(this.#definition, hash);
    const hasCalls = report.plan.kept < this.#definition.inputs.count;
    if (pythonError !== undefined && hasCalls) throw pythonError.error;
    return report;
  }

  /**
   * Runs the whole session, with signal handling.
   *
   * @throws the errors of `ParallelMap.compute`
   */
  async #drive(): Promise<void> {
    const { isHere, options } = this.#definition;
    const { signal, handleSignals } = options;
    signal?.throwIfAborted();
    const signals = [this.#closing.signal, this.#interrupt.signal, ...(signal ? [signal] : [])];
    const stop = AbortSignal.any(signals);
    if (!this.#growth) this.#prestarted = prestartWorkers(this.#definition, stop);
    const computation = this.#compute(stop).finally(async () =>
      (await this.#prestarted)?.release(),
    );
    const interrupt = async (name: string) => {
      this.#printer.printInterrupted(name);
      this.#interrupt.abort(new InterruptedError(name));
      await computation.catch(() => {});
      await printFinalCounts(this.#ending);
    };
    const removeHandler =
      isHere || handleSignals === false ? undefined : handleInterrupts(interrupt);
    try {
      await computation;
    } catch (thrown) {
      // When calls run in this process, their errors are not converted to `DiskFullError`.
      const cause = isHere ? thrown : wrapDiskFullError(thrown, this.#session?.paths.folder);
      const error = adaptErrorToFrontend(rewriteValuePath(cause, this.#definition), options.advice);
      this.#printer.thrown(error);
      if (!this.#interrupt.signal.aborted) throw error;
    } finally {
      removeHandler?.();
      this.#printer.end();
      await this.#printer.log?.written();
    }
    // The process is about to exit. Never resolve, so that the caller does not continue as if the map had
    // finished.
    if (this.#interrupt.signal.aborted) await new Promise<never>(() => {});
  }

  async #compute(stop: AbortSignal): Promise<void> {
    const pythonError = await this.#choosePython();
    const { fn, inputs, options, isHere } = this.#definition;
    const logfile = isHere ? false : options.logfile;
    await checkLogfile(logfile);
    const hash = isHere ? hashLocally : hashOnCluster(options, this.#printer, stop);
    if (options.resume?.plan) {
      const { plan, lines } = await this.#planOnly(pythonError, hash);
      for (const line of [...plan.warnings, ...lines]) standardError.write(`acme: ${line}\n`);
      return this.#report.end("complete");
    }
    if (writesFiles(options.output ?? "files"))
      this.#session = await RunSession.open(this.#definition, hash);
    else assertNeededFilesExist(this.#definition);
    this.#report.total -= this.#session?.skipped.size ?? 0;
    const calls = this.#createDispatcher();
    this.#dispatcher = calls;
    try {
      this.#announceStart(logfile);
      if (runsAsStored(fn) && !this.#definition.coordinator)
        this.#printer.print(storedFunctionText(fn, options.advice));
      if ((this.#session?.settled.size ?? 0) === inputs.count)
        return await this.#deliverStored(calls);
      if (this.#growth && !(await this.#growth.needsWorkers(this.#session, stop)))
        return await this.#deliverStored(calls).then(() => stop.throwIfAborted());
      if (pythonError !== undefined) throw pythonError.error;
      if (isHere)
        await this.#runCalls(calls, { origin: existingOrigins.here, scheduler: "" }, stop);
      else await this.#runOnCluster(calls, stop);
    } catch (error) {
      if (this.#report.status === "waiting") this.#report.end("failed");
      // No call was sent, so leave the folder as it was before this session.
      if (!calls.hasStarted) await this.#session?.discard();
      throw error;
    }
  }

  /**
   * Chooses where a Python function runs. This must happen before the options are recorded.
   *
   * @returns the error if it cannot run, which is thrown later only if calls remain
   */
  async #choosePython(): Promise<DeferredError> {
    const { fn, options, coordinator } = this.#definition;
    // A coordinator skips the check: the interpreter was chosen at submission, and the files may have been
    // edited since.
    if (getPythonInfo(fn) === undefined || coordinator) return undefined;
    try {
      const python = await resolveInterpreter(this.#definition);
      // On Dask's workers each call is a separate task.
      if (python === undefined) this.#rules = { ...this.#rules, neverBatch: true };
      else {
        // The user may edit them while the workers start.
        const sources = writesFiles(options.output ?? "files") ? undefined : currentSources(fn);
        this.#definition = { ...this.#definition, sources, options: { ...options, python } };
      }
      return undefined;
    } catch (error) {
      return { error };
    }
  }

  #createDispatcher(): CallDispatcher {
    return new CallDispatcher({
      definition: this.#definition,
      rules: this.#rules,
      report: this.#report,
      printer: this.#printer,
      folder: this.#session,
      // Results for a stacked array arrive as slices of that array, not as pickles.
      isPickled: getPythonInfo(this.#definition.fn) !== undefined && this.#storage.layout === null,
      onResults: (results) => this.#queue.push(results as readonly CallResult<R, O>[]),
    });
  }

  /** Reports the container's path, sets up the log, and prints the plan and its warnings. */
  #announceStart(logfile: MapDefinition["options"]["logfile"]): void {
    const { fn, inputs, options, onContainer } = this.#definition;
    onContainer?.(this.resultsContainer);
    const { folder, name = fileNameOf(fn) } = this.#session?.paths ?? {};
    const log = logPath({ logfile, folder, name });
    if (log !== undefined) this.#printer.log = new LogFile(log);
    const keptCount = this.#session?.keptCount ?? 0;
    showWarnings(this.#ending);
    const idiomWarnings = this.#session?.idiomWarnings ?? batchIdiomWarnings(this.#definition);
    for (const text of idiomWarnings) this.#printer.warnOfResults(text);
    const { shown = [], details = [] } = this.#session?.planLines ?? {};
    for (const line of shown) this.#printer.print(line);
    for (const line of details) this.#printer.printDetail(line);
    if (inputs.isLazy && !inputs.growing && keptCount > 0) {
      this.#printer.print(uncheckedInputsWarning(keptCount, options.advice), "WARNING");
    }
  }

  /** Finishes without a cluster, when all results already exist or there are no calls. */
  async #deliverStored(calls: CallDispatcher): Promise<void> {
    if (this.#definition.inputs.count === 0) {
      this.#printer.print("there are no calls to make: an input list is empty");
      this.#report.end("complete");
      return this.#close("complete");
    }
    await this.#session?.accept();
    this.#report.begin();
    let closeError: DeferredError;
    try {
      if (!this.#growth) calls.deliverStored();
    } finally {
      this.#report.end("complete");
      closeError = await this.#tryToClose("complete");
    }
    reportOutcome(this.#ending, closeError);
  }

  async #runOnCluster(calls: CallDispatcher, stop: AbortSignal): Promise<void> {
    const { fn, inputs, options, estimateMemory, note, coordinator } = this.#definition;
    if (note !== undefined) this.#printer.print(note);
    const estimate = inputs.isLazy ? undefined : estimateMemory;
    const storedResults = this.#session?.keptCount ?? 0;
    const loggedEstimate = estimate && this.#printer.withEstimateMessages(estimate);
    const [{ clusterRequest }] = jobGroups(
      this.#definition,
      this.#session?.settled,
      loggedEstimate,
    );
    const { kept, batchSystem } = coordinator ?? clusterRequest;
    const local = coordinator ? batchSystem === undefined : options.local;
    const request = { ...clusterRequest, kept, batchSystem };
    const shared = await this.#growth?.sharedClient();
    const given = shared && { client: shared };
    const cluster = { ...options, ...given, local, clusterRequest: request, signal: stop };
    const start = { definition: this.#definition, started: await this.#prestarted };
    this.#prestarted = undefined;
    await withClient({ ...cluster, ...start }, async (client, { origin, isOwn }, release) => {
      this.#growth?.onClient(client);
      const scheduler = client.schedulerAddress;
      const { cluster: handle } = client.session;
      // Do not manage the jobs of a cluster that stays open, since it may get more work later.
      if (isOwn && options.stopClient !== false) calls.ownJobs = handle?.batchJobs;
      const notes = [
        ...[...this.#storage.notes, ...(this.#session?.notes ?? [])],
        ...(shared ? [] : clusterNotes(options, handle, isOwn ? undefined : origin)),
        ...commandWarnings(fn, inputs.count),
      ];
      await coordinator?.onBegin(client.session.dashboard);
      const startInfo = { location: origin, cluster: client.session, inJobs: !!handle?.batchJobs };
      this.#printer.begin(inputs, { ...startInfo, notes, storedResults });
      await this.#runCalls(calls, { origin, scheduler, client, release }, stop);
    });
  }

  async #runCalls(calls: CallDispatcher, lease: ClusterLease, stop: AbortSignal): Promise<void> {
    const { client, release, ...location } = lease;
    const session = this.#session;
    const stopOrLost = session === undefined ? stop : AbortSignal.any([stop, session.lost]);
    this.#report.begin();
    await session?.begin(location, client);
    const hasProfile = isProfiled(this.#definition);
    const run = { name: this.#name, hasProfile, report: this.#report, calls, folder: session };
    const reporter = client && new MapReporter(client.session, run);
    let end: MapEnd | undefined;
    let closeError: DeferredError;
    try {
      end = await calls.run(client, stopOrLost);
    } finally {
      this.#report.end(end ?? "failed");
      await reporter?.end();
      this.#printer.end();
      if (calls.hasStarted || end === "complete") {
        // Stop the workers first, so that no result arrives after the container is written. `withClient`
        // reports any error later.
        if (calls.hasAbandonedCalls) await release?.().catch(() => {});
        closeError = await this.#tryToClose(end);
      }
    }
    if (end === "cancelled") throw stopOrLost.reason;
    // Call failures take precedence over a container error, which may have the same cause, such as a full
    // disk.
    reportOutcome(this.#ending, closeError);
  }

  /** Closes the session, which finishes the container and then releases the run to other processes. */
  async #close(end: MapEnd | undefined): Promise<void> {
    this.#printer.log?.startWriting();
    const { failed, total } = this.#report;
    const outcome = failed > 0 ? "failed" : "done";
    const continues = this.#dispatcher?.hasAbandonedCalls === true;
    const count = total + (this.#session?.skipped.size ?? 0);
    await this.#session?.close(end === "complete" ? outcome : "cancelled", count, {
      continues,
    });
  }

  /** Like `#close`, but returns the error, since throwing in a `finally` block would hide an earlier error. */
  #tryToClose(end: MapEnd | undefined): Promise<DeferredError> {
    return this.#close(end).then(
      () => undefined,
      (error: unknown) => ({ error }),
    );
  }

  get #ending(): RunEnding {
    const { onError } = this.#rules;
    const parts = { report: this.#report, printer: this.#printer, session: this.#session };
    return { ...parts, definition: this.#definition, dispatcher: this.#dispatcher, onError };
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
