// Drives one session (a start or resume) of a map, for `MapRun`. The constructor validates the options. `run` opens
// the folder, gets a cluster, runs the calls and finishes the container (the HDF5 file with all results), cleaning
// up if a step fails. `plan` only reports what an update would do. `call-dispatcher.ts` sends the calls.

import type { HashFiles } from "@acme/changes";
import type { Client } from "@acme/futures";
import { getPacker, getPythonInfo } from "@acme/futures";
import { fileNameOf } from "@acme/runs";
import { standardError } from "@acme/runtime";
import { commandSpec, commandWarnings } from "../command/command.js";
import { awaitInForeground } from "../control/await-stages.js";
import { mapCoreLimits } from "../core/limits.js";
import type { MapEnd, MapRules } from "../core/state.js";
import { assertNeededFilesExist } from "../dependencies/call-files.js";
import { CallDispatcher } from "../dispatch/call-dispatcher.js";
import { jobGroups } from "../dispatch/jobs/job-groups.js";
import { prestartWorkers, withClient } from "../dispatch/map-client.js";
import { localRules } from "../dispatch/map-cluster.js";
import {
  checkCallsPerProcess,
  currentSources,
  resolveInterpreter,
} from "../dispatch/python-route.js";
import { callArguments } from "../inputs/inputs.js";
import { clusterNotes } from "../options/cluster-options.js";
import { existingOrigins } from "../options/cluster-origins.js";
import {
  type MapDefinition,
  mapRules,
  storageRules,
  writesFiles,
} from "../options/compute-options.js";
import { adaptErrorToFrontend, storedFunctionText } from "../report/advice.js";
import { rejectTooManyCalls } from "../report/file-count.js";
import { checkLogfile, LogFile, logPath } from "../report/log-file.js";
import { RunPrinter } from "../report/run-printer.js";
import { MapReportBuilder } from "../report/run-report.js";
import { checkAmbiguities } from "../rerun/ambiguities.js";
import { hashLocally } from "../rerun/hash-files.js";
import type { PlanReport, UpdatePlan } from "../rerun/plan-report.js";
import { previewPlan } from "../session/planning/plan-run.js";
import { RunSession } from "../session/run-session.js";
import { runsBeingRead } from "../status/stages/own-runs.js";
import { runsAsStored } from "../stored/stored-code.js";
import { hashOnCluster } from "./hash-on-cluster.js";
import { isProfiled, MapReporter } from "./map-reporter.js";
import { type DeferredError, type RunEnding, reportOutcome, showWarnings } from "./run-ending.js";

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

type OnResults = (results: readonly object[]) => void;

export class MapComputation {
  definition: MapDefinition;
  readonly #name: string;
  readonly #growth: Growth | undefined;
  #rules: MapRules;
  readonly storage: ReturnType<typeof storageRules>;
  readonly report: MapReportBuilder;
  readonly printer: RunPrinter;
  readonly #onResults: OnResults;
  /** Undefined until the run folder is open, and if results are not written to files. */
  session: RunSession | undefined;
  #dispatcher: CallDispatcher | undefined;
  #consumedCount = 0;
  /** Local workers that were started early. Cleared once they are handed to `withClient`. */
  #prestarted: ReturnType<typeof prestartWorkers> | undefined;

  /** @throws ArgumentError for invalid options, or a command that cannot be run with these inputs */
  constructor(definition: MapDefinition, growth: Growth | undefined, onResults: OnResults) {
    this.#onResults = onResults;
    const { fn, inputs, options, isHere } = definition;
    const argumentsOf = inputs.isLazy ? undefined : (i: number) => callArguments(inputs, i);
    this.definition = definition;
    this.#growth = growth;
    this.#name = fn.name || "anonymous";
    try {
      this.storage = storageRules(options);
      checkCallsPerProcess(definition);
      this.#rules = { ...mapRules(options), ...(isHere && localRules), hasRounds: !!growth };
      // Do not batch the calls of a batch script, since each may have to move to another job on its own.
      if (commandSpec(fn)?.script) this.#rules = { ...this.#rules, neverBatch: true };
      // The calls of a growing map that stores nothing are leases, which must run side by side.
      if (growth && this.storage.kind === undefined)
        this.#rules = { ...this.#rules, neverBatch: true };
      if (this.storage.kind !== undefined) rejectTooManyCalls(inputs.count);
      // The submitting process has checked a detached map. A coordinator's job may have other variables.
      if (definition.coordinator === undefined)
        getPacker(fn).checkMap?.({ count: inputs.count, argumentsOf, areNumbered: true });
    } catch (error) {
      throw adaptErrorToFrontend(error, options.advice);
    }
    this.report = new MapReportBuilder(inputs.count);
    this.printer = new RunPrinter(this.#name, this.report, {
      prints: !isHere && options.progress !== false,
      verbose: options.verbose,
      frontend: options.advice,
    });
  }

  /** Reports that the user has consumed an outcome. */
  onConsumed(): void {
    this.#consumedCount += 1;
    this.#dispatcher?.onConsumed();
  }

  /** Returns what an update would do. */
  async plan(): Promise<UpdatePlan> {
    const pythonError = await this.#choosePython();
    const { options } = this.definition;
    const { signal = new AbortController().signal } = options;
    return (await this.#planOnly(pythonError, hashOnCluster(options, this.printer, signal))).plan;
  }

  /** Computes the plan. Throws the deferred Python error if the plan has calls to run. */
  async #planOnly(pythonError: DeferredError, hash: HashFiles): Promise<PlanReport> {
    const report = await previewPlan(this.definition, hash);
    const hasCalls = report.plan.kept < this.definition.inputs.count;
    if (pythonError !== undefined && hasCalls) throw pythonError.error;
    return report;
  }

  /** @throws the errors of `ParallelMap.compute` */
  async run(stop: AbortSignal): Promise<void> {
    try {
      await this.#compute(stop);
    } finally {
      if (this.session !== undefined) runsBeingRead.delete(this.session.paths.records);
      await (await this.#prestarted)?.release();
    }
  }

  async #compute(stop: AbortSignal): Promise<void> {
    const pythonError = await this.#choosePython();
    if (!this.#growth && !pythonError) this.#prestarted = prestartWorkers(this.definition, stop);
    const { fn, inputs, options, isHere } = this.definition;
    const logfile = isHere ? false : options.logfile;
    await checkLogfile(logfile);
    const hash = isHere ? hashLocally : hashOnCluster(options, this.printer, stop);
    if (options.resume?.plan) {
      const { plan, lines } = await this.#planOnly(pythonError, hash);
      for (const line of [...plan.warnings, ...lines]) standardError.write(`acme: ${line}\n`);
      return this.report.end("complete");
    }
    await this.#open(hash, stop);
    this.report.total -= this.session?.skipped.size ?? 0;
    const calls = this.#createDispatcher();
    this.#dispatcher = calls;
    try {
      this.#announceStart(logfile);
      await this.#warnOfStages();
      if (runsAsStored(fn) && !this.definition.coordinator)
        this.printer.print(storedFunctionText(fn, options.advice));
      if ((this.session?.settled.size ?? 0) === inputs.count)
        return await this.#deliverStored(calls);
      if (this.#growth && !(await this.#growth.needsWorkers(this.session, stop)))
        return await this.#deliverStored(calls).then(() => stop.throwIfAborted());
      if (pythonError !== undefined) throw pythonError.error;
      if (isHere)
        await this.#runCalls(calls, { origin: existingOrigins.here, scheduler: "" }, stop);
      else await this.#runOnCluster(calls, stop);
    } catch (error) {
      if (this.report.status === "waiting") this.report.end("failed");
      // No call was sent, so leave the folder as it was before this session.
      if (!calls.hasStarted) await this.session?.discard();
      throw error;
    }
  }

  /** Waits for earlier stages, and opens the run folder if the map has one. */
  async #open(hash: HashFiles, stop: AbortSignal): Promise<void> {
    const { options, coordinator } = this.definition;
    const foreground = { print: (text: string) => this.printer.print(text), stop };
    if (!writesFiles(options.output ?? "files")) {
      await awaitInForeground(this.definition, foreground);
      return assertNeededFilesExist(this.definition);
    }
    const definition = coordinator ? this.definition : { ...this.definition, foreground };
    this.session = await RunSession.open(definition, hash);
    runsBeingRead.set(this.session.paths.records, () => {
      const room = options.maxInFlight ?? mapCoreLimits.inFlight;
      const { done, total } = this.report;
      const read = this.#consumedCount;
      return done > read && total - read > room ? read : undefined;
    });
  }

  async #warnOfStages(): Promise<void> {
    for (const text of (await this.session?.files.stageWarnings()) ?? [])
      this.printer.warnOfResults(text);
  }

  /**
   * Chooses where a Python function runs. This must happen before the options are recorded.
   *
   * @returns the error if it cannot run, which is thrown later only if calls remain
   */
  async #choosePython(): Promise<DeferredError> {
    const { fn, options, coordinator } = this.definition;
    // A coordinator skips the check: the interpreter was chosen at submission, and the files may have been
    // edited since.
    if (getPythonInfo(fn) === undefined || coordinator) return undefined;
    try {
      const python = await resolveInterpreter(this.definition);
      // On Dask's workers each call is a separate task.
      if (python === undefined) this.#rules = { ...this.#rules, neverBatch: true };
      else {
        // Read the modules now, since the user may edit them while the workers start.
        const sources = writesFiles(options.output ?? "files") ? undefined : currentSources(fn);
        this.definition = { ...this.definition, sources, options: { ...options, python } };
      }
      return undefined;
    } catch (error) {
      return { error };
    }
  }

  #createDispatcher(): CallDispatcher {
    return new CallDispatcher({
      definition: this.definition,
      rules: this.#rules,
      report: this.report,
      printer: this.printer,
      folder: this.session,
      // Results for a stacked array arrive as slices of that array, not as pickles.
      isPickled: getPythonInfo(this.definition.fn) !== undefined && this.storage.layout === null,
      onResults: this.#onResults,
    });
  }

  /** Reports the container's path, sets up the log, and prints the plan and its warnings. */
  #announceStart(logfile: MapDefinition["options"]["logfile"]): void {
    const { fn, onContainer } = this.definition;
    onContainer?.(this.session?.container.path);
    const { folder, name = fileNameOf(fn) } = this.session?.paths ?? {};
    const continuesWith = this.session?.container.isPacked ? this.definition.options : undefined;
    const log = logPath({ logfile, folder, name, continuesWith });
    if (log !== undefined) this.printer.log = new LogFile(log, this.definition.options);
    showWarnings(this.ending);
    const codeWarnings = this.session?.codeWarnings ?? checkAmbiguities(this.definition);
    for (const text of codeWarnings) this.printer.warnOfResults(text);
    const { shown = [], details = [] } = this.session?.planLines ?? {};
    for (const line of shown) this.printer.print(line);
    for (const line of details) this.printer.printDetail(line);
  }

  /** Finishes without a cluster, when all results already exist or there are no calls. */
  async #deliverStored(calls: CallDispatcher): Promise<void> {
    if (this.definition.inputs.count === 0) {
      this.printer.print("there are no calls to make: an input list is empty");
      this.report.end("complete");
      return this.#close("complete");
    }
    await this.session?.accept();
    this.report.begin();
    let closeError: DeferredError;
    try {
      if (!this.#growth) calls.deliverStored();
    } finally {
      this.report.end("complete");
      closeError = await this.#tryToClose("complete");
    }
    await reportOutcome(this.ending, closeError);
  }

  async #runOnCluster(calls: CallDispatcher, stop: AbortSignal): Promise<void> {
    const { fn, inputs, options, estimateMemory, note, coordinator } = this.definition;
    if (note !== undefined) this.printer.print(note);
    const estimate = inputs.isLazy ? undefined : estimateMemory;
    const storedResults = this.session?.keptCount ?? 0;
    const loggedEstimate = estimate && this.printer.withEstimateMessages(estimate);
    const [{ clusterRequest }] = jobGroups(this.definition, this.session?.settled, loggedEstimate);
    const { kept, batchSystem } = coordinator ?? clusterRequest;
    const local = coordinator ? batchSystem === undefined : options.local;
    const request = { ...clusterRequest, kept, batchSystem };
    const shared = await this.#growth?.sharedClient();
    const reused = shared && { client: shared };
    const cluster = { ...options, ...reused, local, clusterRequest: request, signal: stop };
    const start = { definition: this.definition, started: await this.#prestarted };
    this.#prestarted = undefined;
    await withClient({ ...cluster, ...start }, async (client, { origin, isOwn }, release) => {
      this.#growth?.onClient(client);
      const { cluster: handle, dashboard } = client.session;
      const scheduler = handle?.publicAddress ?? client.schedulerAddress;
      // Do not manage the jobs of a cluster that stays open, since it may get more work later.
      if (isOwn && options.stopClient !== false) calls.ownJobs = handle?.batchJobs;
      const notes = [
        ...[...this.storage.notes, ...(this.session?.notes ?? [])],
        ...(shared ? [] : clusterNotes(options, handle, isOwn ? undefined : origin)),
        ...commandWarnings(fn, inputs.count),
      ];
      await coordinator?.onBegin(dashboard);
      const startInfo = { location: origin, inJobs: !!handle?.batchJobs, notes, storedResults };
      this.printer.begin(inputs, { ...startInfo, cluster: { address: scheduler, dashboard } });
      await this.#runCalls(calls, { origin, scheduler, client, release }, stop);
    });
  }

  async #runCalls(calls: CallDispatcher, lease: ClusterLease, stop: AbortSignal): Promise<void> {
    const { client, release, ...location } = lease;
    const session = this.session;
    const stopOrLost = session === undefined ? stop : AbortSignal.any([stop, session.lost]);
    this.report.begin();
    await session?.begin(location, client);
    const hasProfile = isProfiled(this.definition);
    const run = { name: this.#name, hasProfile, report: this.report, calls, folder: session };
    const reporter = client && new MapReporter(client.session, run);
    let end: MapEnd | undefined;
    let closeError: DeferredError;
    try {
      const { lines } = this.definition.options;
      const runCalls = () => calls.run(client, stopOrLost);
      end = await (lines && client ? lines.during(client, stopOrLost, runCalls) : runCalls());
    } finally {
      this.report.end(end ?? "failed");
      await reporter?.end();
      this.printer.end();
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
    await reportOutcome(this.ending, closeError);
  }

  /** Closes the session, which finishes the container and then releases the run to other processes. */
  async #close(end: MapEnd | undefined): Promise<void> {
    this.printer.log?.startWriting();
    const { failed, total } = this.report;
    const outcome = failed > 0 ? "failed" : "done";
    const continues = this.#dispatcher?.hasAbandonedCalls === true;
    const count = total + (this.session?.skipped.size ?? 0);
    await this.session?.close(end === "complete" ? outcome : "cancelled", count, {
      continues,
      revoke: (positions) => this.#dispatcher?.revoke(positions),
    });
    if (end === "complete") await this.#warnOfStages();
    if (this.#dispatcher?.lateError) throw this.#dispatcher.lateError;
  }

  /** Like `#close`, but returns the error, since throwing in a `finally` block would hide an earlier error. */
  #tryToClose(end: MapEnd | undefined): Promise<DeferredError> {
    return this.#close(end).then(
      () => undefined,
      (error: unknown) => ({ error }),
    );
  }

  get ending(): RunEnding {
    const { onError } = this.#rules;
    const parts = { report: this.report, printer: this.printer, session: this.session };
    return { ...parts, definition: this.definition, dispatcher: this.#dispatcher, onError };
  }
}
