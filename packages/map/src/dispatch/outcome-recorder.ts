// Records the outcomes and retries of calls in the report and the run folder, and sums up their usage.
import { FileOverwrittenError, type PythonResult } from "@acme/calls";
import { otherTaskId, taskIdAt } from "@acme/changes";
import { logReader, parseCategories, type WrittenResult } from "@acme/runs";
import type { Outcome, Retry } from "../core/state.js";
import type { MapFailure } from "../errors/map-errors.js";
import type { CallArgs } from "../inputs/call-source.js";
import { allArguments } from "../inputs/inputs.js";
import type { MapDefinition } from "../options/compute-options.js";
import { adaptErrorToFrontend, showWarningsHint, warningsLogHint } from "../report/advice.js";
import { makeCallsFormatter, scriptArrayIndices } from "../report/call-names.js";
import { CallUsages } from "../report/call-usages.js";
import { messageLimits } from "../report/limits.js";
import { requestAdvice } from "../report/request-advice.js";
import type { MapReportBuilder } from "../report/run-report.js";
import { shownArgumentsText, toShownArguments } from "../report/shown-arguments.js";
import { rewriteValuePath } from "../report/value-path.js";
import { WarnedCalls, warningIn } from "../report/warned-calls.js";
import type { RunSession } from "../session/run-session.js";
import type { CallWarnings } from "./call-warnings.js";
import type { DispatchParts } from "./dispatch-parts.js";
import type { DoneCall, FailedCall } from "./map-cluster.js";
import { pythonValue } from "./python-route.js";

/** Serves one session. The dispatcher fills `callArgs` as inputs arrive, and calls `record` once for each call. */
export class OutcomeRecorder {
  readonly usages: CallUsages;
  /** The per-call arguments of the calls in flight, by position. An outcome removes its entry. */
  readonly callArgs = new Map<number, CallArgs>();
  readonly #warnedCalls = new WarnedCalls();
  readonly #warnings: CallWarnings;
  readonly #definition: MapDefinition;
  readonly #report: MapReportBuilder;
  readonly #folder: RunSession | undefined;
  /** The array indices of a batch script's calls, by position. */
  readonly #arrayIndices: readonly number[] | undefined;
  readonly #isPickled: boolean;

  constructor({ definition, report, folder, isPickled }: DispatchParts, warnings: CallWarnings) {
    this.#warnings = warnings;
    this.#definition = definition;
    this.#report = report;
    this.#folder = folder;
    this.#arrayIndices = scriptArrayIndices(definition);
    this.#isPickled = isPickled;
    this.usages = folder?.usages ?? new CallUsages();
  }

  /** Names calls by their numbers, for a message. */
  get nameCalls(): ReturnType<typeof makeCallsFormatter> {
    return makeCallsFormatter(
      this.#arrayIndices,
      this.#folder?.calls,
      this.#definition.options.advice,
    );
  }

  /** A summary of the resources that the calls used, with advice on what to request next time. */
  get resourceAdvice(): string | undefined {
    const { options, inputs } = this.#definition;
    const calls = this.#folder?.calls;
    return requestAdvice(this.usages, options, inputs.requests, { calls, named: this.nameCalls });
  }

  /** The line about the calls that warned, including those of earlier sessions. Undefined if none did. */
  async warnedText(): Promise<string | undefined> {
    const { options } = this.#definition;
    const folder = this.#folder;
    const { example } = this.#warnedCalls;
    if (example === undefined) return undefined;
    const lastBytes = messageLimits.warningLogBytes;
    const log = folder && logReader(folder.opened.storedRun, { lastBytes })(example.id);
    const warning = warningIn((await log?.catch(() => "")) ?? "", example.category);
    const quote = warning === undefined ? "" : `the first says "${warning}"; `;
    const readHint = (id: number) =>
      folder === undefined
        ? showWarningsHint(options)
        : quote + warningsLogHint(id, folder.paths.folder, options.advice, folder.nameInFolder);
    const { total, done, failed } = this.#report;
    const calls = Number.isFinite(total) ? total : done + failed;
    return this.#warnedCalls.text(calls, readHint, options.advice === "python");
  }

  /** Formats the inputs of the call at a position, if it is in flight. */
  inputsAt(index: number, error?: Error): string | undefined {
    const callArgs = this.callArgs.get(index);
    return callArgs && shownArgumentsText(toShownArguments(this.#definition, callArgs, error));
  }

  /** @returns the outcome as the map's iterator yields it */
  record(outcome: Outcome): object {
    return outcome.status === "done" ? this.#recordSuccess(outcome) : this.#recordFailure(outcome);
  }

  /** Turns a success into a failure. @returns the outcome as the map's iterator yields it */
  revoke(index: number): object {
    const { inputs } = this.#definition;
    this.#report.done -= 1;
    if (this.#folder?.opened.kept.has(index)) this.#report.resumed -= 1;
    if (!inputs.isLazy) this.callArgs.set(index, inputs.row(index));
    const error = new FileOverwrittenError(undefined, false);
    const payload = { error, worker: "", host: "", jobId: "", logTail: "" } satisfies FailedCall;
    return this.#recordFailure({ index, status: "failed", attempts: 1, payload });
  }

  recordRetry({ index, attempt, larger, isCrowdedOut }: Retry): void {
    this.#report.retried += 1;
    if (isCrowdedOut) this.#warnings.ofCrowdedOut(index);
    if (larger === undefined) return;
    this.#folder?.recordLargerJob(index, attempt, larger);
    this.usages.kills.grown(this.#folder ? taskIdAt(this.#folder.calls, index) : index, larger);
    this.#warnings.ofLargerJob(index, larger);
  }

  /** Removes and returns the per-call arguments of a finished call. */
  #releaseArgs(index: number): CallArgs | undefined {
    const callArgs = this.callArgs.get(index);
    this.callArgs.delete(index);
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
    this.#warnings.ofKill(failure);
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
