// Runs the calls of a session (one start or resume of a map) once its folder and cluster are ready. Reads
// their arguments, sends them as the core (the state machine in `core/step.ts`) decides, and passes each
// outcome to `outcome-recorder.ts`.

import { FileOverwrittenError, ScriptEditedError, type SubmittedScripts } from "@acme/calls";
import { InProcessCluster } from "@acme/cluster";
import { TurnLoop } from "@acme/comm";
import type { BatchJobs, Client } from "@acme/futures";
import { getPythonInfo } from "@acme/futures";
import { mapOfKey } from "@acme/protocol";
import { type Deferred, deferred } from "@acme/runtime";
import {
  type MapEnd,
  type MapEvent,
  MapOutbox,
  type MapRules,
  MapState,
  type Outcome,
  validate,
} from "../core/state.js";
import { step } from "../core/step.js";
import { RepeatedDrawsError } from "../errors/map-errors.js";
import { hasPerCallSizes } from "../inputs/call-requests.js";
import type { CallArgs, InputChunk } from "../inputs/call-source.js";
import type { MapDefinition } from "../options/compute-options.js";
import { adaptErrorToFrontend } from "../report/advice.js";
import { watchStarts } from "../report/continued-calls.js";
import type { RunPrinter } from "../report/run-printer.js";
import type { MapReportBuilder } from "../report/run-report.js";
import type { RunSession } from "../session/run-session.js";
import { arrivalEvents } from "./arrivals.js";
import { CallWarnings } from "./call-warnings.js";
import type { DispatchParts } from "./dispatch-parts.js";
import { FullDiskGuard } from "./full-disk.js";
import { placeCalls } from "./jobs/call-placement.js";
import { JobSender } from "./jobs/job-sender.js";
import {
  buildMapTask,
  type CallSender,
  type FailedCall,
  LocalSender,
  type MapTask,
} from "./map-cluster.js";
import { MemoryShortage } from "./memory-shortage.js";
import { OutcomeRecorder } from "./outcome-recorder.js";
import { watchEdits } from "./script-edits.js";
import { TaskDescriptions } from "./task-descriptions.js";
import { TaskSender } from "./task-sender.js";

/** Serves one session, which calls `run`, or `deliverStored` if all results exist already. */
export class CallDispatcher {
  /** Whether a call has been sent or a stored result delivered. If so, the run folder must be kept. */
  hasStarted = false;
  #checkedInputs: Promise<void> | undefined;
  /** The id shared by the keys of this map's tasks. Set when dispatching starts. */
  mapId: string | undefined;
  /** What the dashboard shows of the tasks. Set when dispatching to acme's scheduler starts. */
  descriptions: TaskDescriptions | undefined;
  /** The batch jobs that were started for this map and end with it. */
  ownJobs: BatchJobs | undefined;
  /** Set if values that a growing map has delivered turn out to be doubtful. The map must end with it. */
  lateError: Error | undefined;
  readonly recorder: OutcomeRecorder;
  readonly #warnings: CallWarnings;
  readonly #definition: MapDefinition;
  readonly #rules: MapRules;
  readonly #report: MapReportBuilder;
  readonly #printer: RunPrinter;
  readonly #folder: RunSession | undefined;
  readonly #onResults: DispatchParts["onResults"];
  #sender: CallSender | undefined;
  #withdrawal: Deferred<readonly number[]> | undefined;
  #shortage: MemoryShortage | undefined;
  #loop: TurnLoop<MapEvent, MapOutbox> | undefined;
  /** Why the calls were cancelled: a script was edited and not restored, or they repeat random numbers. */
  #stopError: ScriptEditedError | RepeatedDrawsError | undefined;
  readonly #fullDisk: FullDiskGuard | undefined;

  constructor(parts: DispatchParts) {
    this.#definition = parts.definition;
    this.#rules = parts.rules;
    this.#report = parts.report;
    this.#printer = parts.printer;
    this.#folder = parts.folder;
    this.#onResults = parts.onResults;
    this.#warnings = new CallWarnings(parts, () => this.ownJobs !== undefined);
    this.recorder = new OutcomeRecorder(parts, this.#warnings);
    const post = (event: MapEvent) => this.#loop?.post(event);
    this.#fullDisk =
      parts.folder && new FullDiskGuard(parts.folder, post, parts.definition.coordinator);
  }

  /** Whether cancelled calls may still be running. */
  get hasAbandonedCalls(): boolean {
    return this.#sender?.hasAbandonedCalls === true;
  }

  /** Formats the inputs of the call with this number. Returns undefined if the call is not in flight. */
  inputsOf(taskId: number): string | undefined {
    return this.recorder.inputsAt(this.#folder?.calls.ids?.indexOf(taskId) ?? taskId);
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
    const inputsOf = (index: number, error?: Error) => this.recorder.inputsAt(index, error) ?? "";
    if (client && !client.session.isDask)
      this.descriptions = new TaskDescriptions({ idOf: task.idOf, inputsOf });
    const source = this.#definition.inputs.open();
    const sharesMemory = Object(client?.session.cluster).sharesMemory === true;
    this.#shortage = sharesMemory ? new MemoryShortage() : undefined;
    // Calls with individual requests cannot be batched, since a task has one size and one time limit.
    const rules = {
      ...this.#rules,
      ...(this.#definition.inputs.requests && { neverBatch: true }),
      isInProcess: client?.session.cluster instanceof InProcessCluster,
      sharesMemory,
    };
    const state = new MapState(rules, this.#report.total - (this.#folder?.done.size ?? 0));
    const shouldValidate = process.env.ACME_VALIDATE === "1";
    const cancel = () => this.#loop?.post({ type: "cancel" });
    const { growing } = this.#definition.inputs;
    if (growing) growing.withdrawFromMap = () => this.#withdraw();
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
            this.descriptions?.onSent(out.send);
            this.#shortage?.onSent(out.send);
            if (out.send.length > 0)
              sender.send(out.send, (index) => this.recorder.callArgs.get(index) as CallArgs);
            if (out.remaining !== null) sender.reportRemaining?.(out.remaining);
            for (const retry of out.retries) this.recorder.recordRetry(retry);
            if (out.outcomes.length > 0) this.#deliver(out.outcomes);
            if (out.withdrawn !== null) this.#onWithdrawn(out.withdrawn);
            if (out.pull > 0)
              source.read(out.pull, (chunk) => this.#checkInputs(chunk, reject)).catch(reject);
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
      if (growing) growing.withdrawFromMap = undefined;
      this.#onWithdrawn([]);
      await this.#sender?.close();
      await source.close();
    }
  }

  #withdraw(): Promise<readonly number[]> {
    this.#withdrawal ??= deferred();
    this.#loop?.post({ type: "withdraw" });
    return this.#withdrawal.promise;
  }

  #onWithdrawn(positions: readonly number[]): void {
    for (const position of positions) this.recorder.callArgs.delete(position);
    this.#withdrawal?.resolve(positions);
    this.#withdrawal = undefined;
  }

  /** @throws NoClusterError if a call fits on no worker */
  async #buildTask(client: Client | undefined, signal: AbortSignal): Promise<MapTask> {
    const task = await buildMapTask(this.#definition, this.#folder);
    // Placement is unnecessary on the map's own batch jobs, which are sized for their calls.
    if (!client || this.ownJobs || !hasPerCallSizes(this.#definition.inputs.requests)) return task;
    const onWaiting = () => this.#warnings.ofMissingLanguage(null);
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
    const onEvent = (reported: MapEvent) => {
      const event = this.#shortage?.explain(reported) ?? reported;
      this.descriptions?.onEvent(event);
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
      if (verbose === true && progress !== false)
        this.#printer.printCallLog(task.idOf(index), text);
    };
    const onMissing = (language: string | null) => this.#warnings.ofMissingLanguage(language);
    const onWarning = (warning: string, index: number) => {
      const call = this.recorder.nameCalls([task.idOf(index)]);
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

  /** Stops the map if two calls drew the same random numbers. Their results stay stored, so a resume fails too. */
  #stopIfDrawsRepeat(): void {
    const { repeat } = this.recorder.usages.draws;
    if (repeat === undefined || this.#stopError !== undefined) return;
    const calls = this.recorder.nameCalls(repeat.ids);
    const isPython = getPythonInfo(this.#definition.fn) !== undefined;
    this.#stop(new RepeatedDrawsError(repeat.generator, calls, isPython));
  }

  /** Passes inputs on, in their order, once they have been compared with the stored results. */
  #checkInputs(chunk: InputChunk, onError: (error: unknown) => void): void {
    const check = this.#folder?.checkArguments(chunk);
    if (check === undefined) this.#onInputs(chunk);
    else {
      this.#checkedInputs = Promise.all([this.#checkedInputs, check]).then(() =>
        this.#onInputs(chunk),
      );
      this.#checkedInputs.catch(onError);
    }
  }

  #onInputs(chunk: InputChunk): void {
    for (const [at, index] of chunk.positions.entries()) {
      if (!this.#folder?.skipped.has(index))
        this.recorder.callArgs.set(index, chunk.calls[at] as CallArgs);
    }
    for (const event of arrivalEvents(chunk, this.#folder)) this.#loop?.post(event);
  }

  /** Reports that the user has consumed an outcome, which makes room for another call. */
  onConsumed(): void {
    const lastEvent = this.#loop?.last;
    if (lastEvent?.type === "taken") lastEvent.count += 1;
    else this.#loop?.post({ type: "taken", count: 1 });
  }

  /** Fails calls whose results turn out to come from a file that another call was writing. */
  revoke(positions: readonly number[]): void {
    const failures = positions.map((index) => this.recorder.revoke(index));
    if (!this.#definition.inputs.growing) this.#onResults(failures);
    else this.lateError = revokedFuturesError(this.recorder.nameCalls(positions));
  }

  #deliver(outcomes: readonly Outcome[]): void {
    const results = outcomes.map((one) => this.recorder.record(one));
    this.#stopIfDrawsRepeat();
    this.#onResults(results);
    this.#printer.update();
    const { done, failed, resumed, total } = this.#report;
    this.#definition.options.onProgress?.({ done: done + failed, failed, resumed, total });
  }
}

function revokedFuturesError(calls: string): Error {
  const error = new FileOverwrittenError(undefined, false);
  const pythonMessage = `do not use what the futures of ${calls} have returned: ${error.pythonMessage}`;
  return Object.defineProperty(error, "pythonMessage", { value: pythonMessage });
}
