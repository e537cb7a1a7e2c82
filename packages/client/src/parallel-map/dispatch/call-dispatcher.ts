// Runs the calls of a session (one start or resume of a map) once its folder and cluster are ready. Reads
// their arguments, sends them as the core (the state machine in `core/step.ts`) decides, and records each
// outcome in the report and the run folder.

import {
  isOutOfMemory,
  type PythonResult,
  ScriptEditedError,
  type SubmittedScripts,
} from "@acme/calls";
import { TurnLoop } from "@acme/comm";
import { mapOfKey } from "@acme/protocol";
import { otherTaskId, parseCategories, taskIdAt, type WrittenResult } from "@acme/runs";
import { callName, formatWalltime, sizeText, spellingFor } from "@acme/runtime/text";
import type { Client } from "../../client.js";
import { getPythonInfo } from "../../python/python-function.js";
import type { BatchJobs } from "../../target.js";
import {
  type MapEnd,
  type MapEvent,
  MapOutbox,
  type MapRules,
  MapState,
  type Outcome,
  type Retry,
  validate,
} from "../core/state.js";
import { step } from "../core/step.js";
import {
  type CallKilledError,
  getErrorCode,
  type MapFailure,
  RepeatedDrawsError,
} from "../errors/map-errors.js";
import { hasPerCallSizes } from "../inputs/call-requests.js";
import type { CallArgs, InputChunk } from "../inputs/call-source.js";
import { allArguments } from "../inputs/inputs.js";
import type { MapDefinition } from "../options/compute-options.js";
import { memorySetting } from "../options/per-call-options.js";
import { adaptErrorToFrontend, showWarningsHint, warningsLogHint } from "../report/advice.js";
import { makeCallsFormatter, scriptArrayIndices } from "../report/call-names.js";
import { CallUsages } from "../report/call-usages.js";
import { watchStarts } from "../report/continued-calls.js";
import { requestAdvice } from "../report/request-advice.js";
import type { RunPrinter } from "../report/run-printer.js";
import type { MapReportBuilder } from "../report/run-report.js";
import { type ShownArguments, toShownArguments } from "../report/shown-arguments.js";
import { rewriteValuePath } from "../report/value-path.js";
import { WarnedCalls } from "../report/warned-calls.js";
import type { RunSession } from "../session/run-session.js";
import { arrivalEvents } from "./arrivals.js";
import { placeCalls } from "./call-placement.js";
import { FullDiskGuard } from "./full-disk.js";
import { JobSender } from "./job-sender.js";
import {
  buildMapTask,
  type CallSender,
  type DoneCall,
  type FailedCall,
  LocalSender,
  type MapTask,
} from "./map-cluster.js";
import { pythonValue } from "./python-route.js";
import { watchEdits } from "./script-edits.js";
import { TaskSender } from "./task-sender.js";

interface RunParts {
  readonly definition: MapDefinition;
  readonly rules: MapRules;
  readonly report: MapReportBuilder;
  readonly printer: RunPrinter;
  readonly folder: RunSession | undefined;
  /** Whether results arrive as Python pickles. */
  readonly isPickled: boolean;
  readonly onResults: (results: readonly object[]) => void;
}

export class CallDispatcher {
  /** Whether a call has been sent or a stored result delivered. If so, the run folder must be kept. */
  hasStarted = false;
  /** The id shared by the keys of this map's tasks. Set when dispatching starts. */
  mapId: string | undefined;
  /** The batch jobs that were started for this map and end with it. */
  ownJobs: BatchJobs | undefined;
  readonly usages: CallUsages;
  /** The kinds of warnings that have been given, such as the limits at which calls were killed. */
  readonly #warnedKinds = new Set<string>();
  readonly #warnedCalls = new WarnedCalls();
  readonly #definition: MapDefinition;
  readonly #rules: MapRules;
  readonly #report: MapReportBuilder;
  readonly #printer: RunPrinter;
  readonly #folder: RunSession | undefined;
  /** The array indices of a batch script's calls, by position. */
  readonly #arrayIndices: readonly number[] | undefined;
  readonly #isPickled: boolean;
  readonly #onResults: RunParts["onResults"];
  /** The per-call arguments of the calls in flight, by position. */
  readonly #callArgs = new Map<number, CallArgs>();
  #sender: CallSender | undefined;
  #loop: TurnLoop<MapEvent, MapOutbox> | undefined;
  /** Why the calls were cancelled: a script was edited and not restored, or they repeat random numbers. */
  #stopError: ScriptEditedError | RepeatedDrawsError | undefined;
  readonly #fullDisk: FullDiskGuard | undefined;

  constructor(parts: RunParts) {
    this.#definition = parts.definition;
    this.#rules = parts.rules;
    this.#report = parts.report;
    this.#printer = parts.printer;
    this.#folder = parts.folder;
    this.#arrayIndices = scriptArrayIndices(parts.definition);
    this.#isPickled = parts.isPickled;
    this.#onResults = parts.onResults;
    this.usages = parts.folder?.usages ?? new CallUsages();
    const post = (event: MapEvent) => this.#loop?.post(event);
    this.#fullDisk =
      parts.folder && new FullDiskGuard(parts.folder, post, () => this.#callArgs.keys());
  }

  /** Whether cancelled calls may still be running. */
  get hasAbandonedCalls(): boolean {
    return this.#sender?.hasAbandonedCalls === true;
  }

  /** A summary of the resources that the calls used, with advice on what to request next time. */
  get resourceAdvice(): string | undefined {
    const { options, inputs } = this.#definition;
    const calls = this.#folder?.calls;
    const named = makeCallsFormatter(this.#arrayIndices, calls);
    return requestAdvice(this.usages, options, inputs.requests, { calls, named });
  }

  /** The line about the calls that warned, including those of earlier sessions. Undefined if none did. */
  get warnedText(): string | undefined {
    const { options } = this.#definition;
    const folder = this.#folder;
    const readHint = (id: number) =>
      folder === undefined
        ? showWarningsHint(options)
        : warningsLogHint(id, folder.paths.folder, options.advice, folder.nameInFolder);
    const { total, done, failed } = this.#report;
    const calls = Number.isFinite(total) ? total : done + failed;
    return this.#warnedCalls.text(calls, readHint, options.advice === "python");
  }

  /** Returns the arguments of the call with this number, or undefined if the call is not in flight. */
  argumentsOf(taskId: number): ShownArguments | undefined {
    const callArgs = this.#callArgs.get(this.#folder?.calls.ids?.indexOf(taskId) ?? taskId);
    return callArgs && toShownArguments(this.#definition, callArgs);
  }

  /** Delivers the results of earlier sessions without running any call. */
  deliverStored(): void {
    this.hasStarted = true;
    const done = [...(this.#folder?.done ?? [])].map(([index, value]): Outcome => {
      return { index, status: "done", attempts: 0, payload: { value } };
    });
    this.#deliver(done);
    if (this.#stopError === undefined) return;
    this.#folder?.setWaitReason(this.#stopError.message);
    throw this.#stopError;
  }

  /**
   * Runs the core and carries out its actions until the map ends.
   *
   * @throws ScriptEditedError, DiskFullError, RepeatedDrawsError
   */
  async run(client: Client | undefined, signal: AbortSignal): Promise<MapEnd> {
    const task = await this.#buildTask(client, signal);
    this.mapId = mapOfKey(task.prefix);
    const source = this.#definition.inputs.open();
    // Calls with individual requests cannot be batched, since a task has one size and one time limit.
    const rules = this.#definition.inputs.requests
      ? { ...this.#rules, neverBatch: true }
      : this.#rules;
    const state = new MapState(rules, this.#report.total - (this.#folder?.done.size ?? 0));
    const shouldValidate = process.env.ACME_VALIDATE === "1";
    const cancel = () => this.#loop?.post({ type: "cancel" });
    const unwatch = task.scripts && this.#watchEdits(task.scripts);
    const unwatchStarts = watchStarts(this.#definition, this.#folder, this.#printer);
    try {
      return await new Promise<MapEnd>((resolve, reject) => {
        const sender = this.#createSender(task, client, reject);
        this.#sender = sender;
        this.#loop = new TurnLoop({
          step: (events, nowMs) => {
            const out = new MapOutbox();
            step(state, events, nowMs, out);
            if (shouldValidate) validate(state);
            return out;
          },
          act: (out) => {
            if (out.cancel.length > 0) sender.cancel(out.cancel);
            if (out.send.length > 0)
              sender.send(out.send, (index) => this.#callArgs.get(index) as CallArgs);
            if (out.remaining !== null) sender.reportRemaining?.(out.remaining);
            for (const retry of out.retries) this.#onRetry(retry);
            if (out.outcomes.length > 0) this.#deliver(out.outcomes);
            if (out.pull > 0) source.read(out.pull, this.#onInputs).catch(reject);
            if (out.end === null) return;
            const cause = this.#fullDisk?.error ?? this.#stopError;
            // The last call may be the one that repeats another.
            const hasFailed = out.end === "cancelled" || cause instanceof RepeatedDrawsError;
            if (hasFailed && cause !== undefined) reject(cause);
            else resolve(out.end);
          },
          onCrash: reject,
        });
        signal.addEventListener("abort", cancel, { once: true });
        if (signal.aborted) cancel();
        this.#loop.wake();
      });
    } finally {
      signal.removeEventListener("abort", cancel);
      unwatch?.();
      unwatchStarts?.();
      this.#folder?.setWaitReason(this.#stopError?.message);
      this.#loop?.stop();
      await this.#sender?.close();
      await source.close();
    }
  }

  /** @throws NoClusterError if a call fits on no worker */
  async #buildTask(client: Client | undefined, signal: AbortSignal): Promise<MapTask> {
    const task = await buildMapTask(this.#definition, this.#folder);
    // Placement is unnecessary on the map's own batch jobs, which are sized for their calls.
    if (!client || this.ownJobs || !hasPerCallSizes(this.#definition.inputs.requests)) return task;
    const onWaiting = () => this.#warnOfMissingLanguage(null);
    const placementContext = { client, task, done: this.#folder?.settled, signal, onWaiting };
    try {
      return { ...task, optionsOf: await placeCalls(this.#definition, placementContext) };
    } catch (error) {
      // The core ends a cancelled map before it sends anything.
      if (signal.aborted) return task;
      throw error;
    }
  }

  #watchEdits(scripts: SubmittedScripts): () => void {
    // Clear any reason for waiting that an earlier coordinator recorded, since it may no longer apply.
    this.#folder?.setWaitReason(undefined);
    return watchEdits(scripts, {
      onWaiting: (text) => {
        this.#folder?.setWaitReason(text);
        if (text === undefined) this.#printer.print("the edit was undone: calls resume");
        else this.#printer.print(text, "WARNING");
      },
      onTimeout: (path) => this.#stop(new ScriptEditedError(path)),
    });
  }

  #stop(error: ScriptEditedError | RepeatedDrawsError): void {
    this.#stopError ??= error;
    adaptErrorToFrontend(error, this.#definition.options.advice);
    this.#loop?.post({ type: "cancel" });
  }

  #createSender(
    task: MapTask,
    client: Client | undefined,
    onFatal: (error: unknown) => void,
  ): CallSender {
    const onEvent = (event: MapEvent) => {
      if (event.type === "packed") {
        if (!this.hasStarted) this.ownJobs?.releaseIdle();
        this.hasStarted = true;
        this.#printer.log?.startWriting();
      }
      // A worker timed out waiting for an edit to be undone; it may have started waiting under an earlier
      // coordinator. Stop the run without failing its calls.
      if (event.type === "task-failed" && event.fault.code === "SCRIPT_EDITED") {
        const { path } = (event.fault.payload as FailedCall).error as ScriptEditedError;
        this.#stop(new ScriptEditedError(path));
      }
      if (event.type === "task-ended" && this.#fullDisk) this.#fullDisk.pass(event).catch(onFatal);
      else this.#loop?.post(event);
    };
    const onLog = (index: number, text: string) => {
      // Check the options here too: with `output: "packed"`, Dask's workers always return a call's printed
      // output.
      const { verbose, progress } = this.#definition.options;
      if (this.#definition.onOutput) this.#definition.onOutput(text);
      else if (verbose === true && progress !== false)
        this.#printer.printCallLog(task.idOf(index), text);
    };
    const onMissing = (language: string | null) => this.#warnOfMissingLanguage(language);
    const onWarning = (warning: string, index: number) => {
      const call = makeCallsFormatter(this.#arrayIndices, this.#folder?.calls)([task.idOf(index)]);
      const text = `${call}, and perhaps others: ${warning}`;
      // A notebook keeps only the messages that the printer marks as warnings.
      if (this.#definition.options.advice === "python") this.#printer.warnOfResults(text);
      else client?.session.warnOnce("program", text);
      this.#folder?.warn(text);
    };
    const listener = { onEvent, onLog, onWarning, onFatal, onMissing };
    if (client === undefined) return new LocalSender(task, listener);
    if (this.ownJobs === undefined) return new TaskSender(client, task, listener);
    const run = {
      definition: this.#definition,
      done: this.#folder?.settled,
      killedBefore: this.#findKilledCall(),
    };
    return new JobSender(client, run, task, listener);
  }

  /**
   * Returns the position of the call that exhausted the memory of the last coordinator's job, if it ran
   * there alone.
   */
  #findKilledCall(): number | undefined {
    const folder = this.#folder;
    const { taskIds = [] } = this.#definition.coordinator?.memoryKill ?? {};
    const unfinished = taskIds
      .map((id) => folder?.calls.ids?.indexOf(id) ?? id)
      .filter(
        (index) => !folder?.done.has(index) && !("error" in (folder?.earlierFailure(index) ?? {})),
      );
    return unfinished.length === 1 ? unfinished[0] : undefined;
  }

  #warnOfMissingLanguage(language: string | null): void {
    const worker = language === null ? "worker" : `${language} worker`;
    const optionText = spellingFor(this.#definition.options.advice)(
      "python: true",
      "--python python3",
    );
    const pythonHint =
      language === "Python" ? `; with ${optionText} acme's own workers run them` : "";
    const text = `there is no ${worker} yet: the calls wait for the first one${pythonHint}`;
    this.#printer.print(text, "WARNING");
  }

  #onRetry({ index, attempt, larger }: Retry): void {
    this.#report.retried += 1;
    if (larger === undefined) return;
    this.#folder?.recordLargerJob(index, attempt, larger);
    this.usages.kills.grown(this.#folder ? taskIdAt(this.#folder.calls, index) : index, larger);
    const { memoryBytes, walltimeS } = larger;
    const sizes = [memoryBytes && sizeText(memoryBytes), walltimeS && formatWalltime(walltimeS)];
    const job = `a job with ${sizes.filter(Boolean).join(" and ")}`;
    this.#warnOnce(job, index, `was killed at a limit, and runs again in ${job}`);
  }

  #warnOnce(kind: string, index: number, text: string): void {
    if (this.#warnedKinds.has(kind)) return;
    this.#warnedKinds.add(kind);
    const taskId = this.#folder ? taskIdAt(this.#folder.calls, index) : index;
    const isPython = this.#definition.options.advice === "python";
    const call = { index, taskId, arrayIndex: this.#arrayIndices?.[index] };
    this.#printer.print(`${callName(call, isPython)} ${text}`, "WARNING");
  }

  /**
   * Warns immediately about a killed call, since the user may want to stop a run in which every call would
   * be killed.
   */
  #warnOfKill({ index, error }: MapFailure): void {
    if (getErrorCode(error) === "CALL_KILLED") {
      this.#warnOnce((error as CallKilledError).limit, index, `failed: ${error.message}`);
    } else if (isOutOfMemory(error)) {
      const spell = spellingFor(this.#definition.options.advice);
      const maxMemHint = this.ownJobs ? `, or ${spell("maxMem")} for such calls alone` : "";
      const setting = memorySetting(this.#definition.inputs, index, spell);
      const text = `was killed, probably out of memory: raise ${setting}${maxMemHint}`;
      this.#warnOnce("memory", index, text);
    }
  }

  /** Results stay stored, so the same calls fail a resumed map too. */
  #stopIfDrawsRepeat(): void {
    const { repeat } = this.usages.draws;
    if (repeat === undefined || this.#stopError !== undefined) return;
    const calls = makeCallsFormatter(this.#arrayIndices, this.#folder?.calls)(repeat.ids);
    const isPython = getPythonInfo(this.#definition.fn) !== undefined;
    this.#stop(new RepeatedDrawsError(repeat.generator, calls, isPython));
  }

  readonly #onInputs = (chunk: InputChunk): void => {
    for (const [at, index] of chunk.positions.entries()) {
      if (!this.#folder?.skipped.has(index)) this.#callArgs.set(index, chunk.calls[at] as CallArgs);
    }
    for (const event of arrivalEvents(chunk, this.#folder)) this.#loop?.post(event);
  };

  /** Reports that the user has consumed an outcome, which makes room for another call. */
  onConsumed(): void {
    const lastEvent = this.#loop?.last;
    if (lastEvent?.type === "taken") lastEvent.count += 1;
    else this.#loop?.post({ type: "taken", count: 1 });
  }

  #deliver(outcomes: readonly Outcome[]): void {
    const results = outcomes.map((one) =>
      one.status === "done" ? this.#recordSuccess(one) : this.#recordFailure(one),
    );
    this.#stopIfDrawsRepeat();
    this.#onResults(results);
    this.#printer.update();
    const { done, failed, resumed, total } = this.#report;
    this.#definition.options.onProgress?.({ done: done + failed, failed, resumed, total });
  }

  /** Removes and returns the per-call arguments of a finished call. */
  #releaseArgs(index: number): CallArgs | undefined {
    const callArgs = this.#callArgs.get(index);
    this.#callArgs.delete(index);
    if (callArgs !== undefined)
      this.#folder?.recordArguments(index, () => allArguments(this.#definition.inputs, callArgs));
    return callArgs;
  }

  #countWarnings(index: number, warned: unknown): void {
    if (warned === undefined) return;
    const taskIdField = this.#folder && otherTaskId(this.#folder.calls, index);
    this.#warnedCalls.add({ index, ...taskIdField, categories: parseCategories(warned) });
  }

  #recordFailure({ index, attempts, payload }: Outcome): object {
    const callArgs = this.#releaseArgs(index);
    const { error } = payload as FailedCall;
    const shownArguments = callArgs
      ? toShownArguments(this.#definition, callArgs, error)
      : { args: [] };
    const taskIdField = this.#folder && otherTaskId(this.#folder.calls, index);
    const failure: MapFailure = {
      index,
      ...taskIdField,
      ...(this.#arrayIndices && { arrayIndex: this.#arrayIndices[index] }),
      ...shownArguments,
      attempts,
      ...(payload as FailedCall),
    };
    adaptErrorToFrontend(
      rewriteValuePath(failure.error, this.#definition),
      this.#definition.options.advice,
    );
    this.#warnOfKill(failure);
    const { name, message } = failure.error;
    this.usages.kills.failed(failure.taskId ?? index, `${name}: ${message}`);
    this.#countWarnings(index, failure.warned);
    this.#report.recordFailure(failure);
    this.#folder?.recordFailure(failure);
    return { status: "failed", ...failure };
  }

  #recordSuccess({ index, attempts, payload }: Outcome): object {
    const { value, durationMs, where, usage, warned } = payload as DoneCall;
    this.#releaseArgs(index);
    this.#report.done += 1;
    if (attempts === 0) this.#report.resumed += 1;
    this.#countWarnings(index, attempts === 0 ? this.#folder?.keptEntry(index)?.warned : warned);
    const measured = (usage !== "found" && usage) || {};
    if (this.#folder !== undefined) {
      const written = value as WrittenResult;
      const { worker, host, jobId: job } = where ?? {};
      // If the worker found an existing result, the measured time is not the call's duration.
      const attemptInfo =
        usage === "found"
          ? { attempt: attempts }
          : { attempt: attempts, worker, host, job, ms: durationMs, ...measured, warned };
      if (attempts > 0) this.#folder.recordResult(index, written, attemptInfo);
      return { index, status: "done", attempts, durationMs, path: this.#folder.path(written) };
    }
    const details = { index, status: "done", attempts, durationMs };
    if (usage && usage !== "found")
      this.usages.set(index, { ...usage, ms: durationMs, job: where?.jobId });
    if (this.#definition.options.output === "none") return details;
    return { ...details, value: this.#isPickled ? pythonValue(value as PythonResult) : value };
  }
}
