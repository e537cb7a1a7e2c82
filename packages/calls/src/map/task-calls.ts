// Runs the calls of one task in sequence on a worker, stores their results and builds the task's report. A failed
// call does not affect the others. Start at `TaskCalls.run`.
import { hostname } from "node:os";
import { isAcmeError } from "@acme/protocol";
import type { CallUsage } from "@acme/runs";
import { assertSameRun, copyArrayData } from "@acme/runs/write";
import { runningTask } from "@acme/runtime/task";
import { encodeError, encodeValue, isPromise } from "@acme/serialize";
import { recordCallStart } from "../begun-calls.js";
import { checkOutputsWritten, type FilePattern } from "../command/declared-files.js";
import { CallInterruptedError, explainFailure } from "../errors.js";
import { pythonProcessLimits } from "../limits.js";
import { type PythonReport, resultToStore } from "../python/python-result.js";
import type { CallJob, ResultStore, SentCalls } from "./call-job.js";
import { callOnce } from "./call-once.js";
import { CallQueue, type QueuedCall } from "./call-queue.js";
import { TaskWatch } from "./call-watch.js";
import type { CallLocation, CallsReport, Measured } from "./calls-report.js";
import { watchGenerators } from "./copied-generators.js";
import { type ContextRules, CurrentCall } from "./current-call.js";
import { ScriptWatch } from "./edited-scripts.js";
import { threadCpuMs, threadUsage } from "./thread-usage.js";

/** A mutable version of a report. */
type Mutable<T> = { -readonly [K in keyof T]: T[K] extends readonly (infer E)[] ? E[] : T[K] };

/** Runs the calls of one task and builds their report. */
export class TaskCalls {
  readonly report: Mutable<CallsReport> & { usages: Measured[] };
  readonly #job: CallJob;
  readonly #queue: CallQueue;
  readonly #store: ResultStore | undefined;
  readonly #watch: TaskWatch | undefined;
  readonly #watchGenerators;
  /** Calls whose results are written but not yet durable. They are reported only after a flush. */
  #unflushed: { readonly at: number; readonly logTail: string }[] = [];
  #elapsedMs = 0;
  /** The signal that interrupted the job, if any. Results since the last flush may then be incomplete. */
  #interruption: string | undefined;
  /** The total size of the frames and strings in the report. */
  #bytes = 0;
  /** Flushes finished results while Python is busy with a slow call. */
  #flushTimer: NodeJS.Timeout | undefined;
  #isWaiting = false;
  #flushing: Promise<void> | undefined;

  constructor(
    job: CallJob,
    { rows, attempt }: SentCalls,
    shared: readonly unknown[],
    store: ResultStore | undefined,
  ) {
    this.#job = job;
    this.#store = store;
    const isJavaScript = job.python === undefined && job.watch?.command === undefined;
    this.#watch = job.watch && new TaskWatch(job.watch, { isJavaScript, sharedArgs: shared });
    if (job.measures === "thread") this.#watchGenerators = () => watchGenerators(job, shared);
    const { context = defaultContext, timeLimitMs, declared, calls: layout } = job;
    const mayHoldArrays = store?.takesHeldArrays;
    this.#queue = new CallQueue(rows, {
      ...{ layout, shared, declared, watch: this.#watch },
      find: (index) => store?.find?.(index),
      createContext: (index) =>
        new CurrentCall(context, { index, attempt, timeLimitMs, mayHoldArrays }),
      remaining: () => this.#remaining(),
    });
    const location = callLocation();
    this.report = {
      where: location,
      durationsMs: [],
      usages: [],
      values: [],
      encoded: [],
      failures: [],
      logs: [],
    };
  }

  /**
   * Runs all calls in a single async function. Node runs the async context hooks for every promise, which
   * costs more than a quick call does.
   */
  async run({ rows }: SentCalls): Promise<void> {
    const { context = defaultContext, python } = this.#job;
    const store = this.#store;
    // Skip measuring if the task has several calls (which means they are short) and the run has no journal
    // in which to record their usage.
    const measures = context.logs !== null || rows.length === 1 ? this.#job.measures : undefined;
    const scripts = this.#job.scripts && new ScriptWatch(this.#job.scripts);
    // A call that is to run again adds nothing to the report.
    while (this.report.values.length < rows.length) {
      const queued = this.#queue.select(this.report.values.length);
      const call = queued.context;
      if (scripts) await scripts.begin(runningTask()?.signal, () => this.flush());
      const startCpuMs = measures === "thread" ? threadCpuMs() : 0;
      let usage: Measured | undefined;
      const startMs = performance.now();
      runningTask()?.beginCall?.(call.taskId);
      if (this.#job.notesBegun) recordCallStart(call.taskId);
      let value: unknown;
      try {
        const storedResult = queued.find();
        value = isPromise(storedResult) ? await storedResult : storedResult;
        if (value !== undefined) usage = "found";
        else {
          const draws = this.#watchGenerators?.();
          value = this.#invoke(queued);
          if (python === "process") value = this.#flushWhile(value);
          // Awaiting lets the call's microtasks run, so that their output is shown too.
          if (isPromise(value) || context.isShown) value = await value;
          // A cancelled function may have returned early with a partial result, which must not be stored.
          throwIfCancelled();
          if (scripts?.hasOverlapped(call)) throw new Error("a script was edited during the call");
          call.files?.succeed(this.#returnedValue(value));
          if (measures === "thread") usage = threadUsage(threadCpuMs() - startCpuMs, call.usage);
          else if (measures || call.usage?.copiedStates) usage = call.usage;
          const copiedStates = draws?.();
          if (copiedStates) usage = { ...(usage as CallUsage | undefined), copiedStates };
          value = this.#storeResult(call, value, rows.length);
          if (isPromise(value)) value = await value;
          this.#unflushed.push({ at: this.report.values.length, logTail: call.logTail });
        }
      } catch (error) {
        const disturbance = call.files?.fail();
        if (scripts?.hasOverlapped(call)) continue;
        this.#recordFailure(call, explainFailure(error, disturbance));
        value = null;
      } finally {
        call.close();
      }
      this.report.usages.push(usage ?? null);
      const daskMs = python === "dask" ? daskOutcome(queued).durationMs : 0;
      const elapsedMs = daskMs + performance.now() - startMs - call.setUpMs;
      this.#recordOutcome(call, value, Math.max(elapsedMs, call.pythonMs));
      if (this.#flushing !== undefined) return;
      // Do not stop during a Python batch, whose finished calls would be lost. Python enforces the same
      // limits itself.
      const { ms, answerBytes } = this.#remaining();
      if ((ms <= 0 || answerBytes <= 0) && this.#queue.stop === undefined) return;
      if (store?.isDue) await this.flush();
    }
  }

  /** Returns what a function has returned, or undefined for nothing and for the output of a program. */
  #returnedValue(result: unknown): unknown {
    if (this.#job.watch?.command !== undefined) return undefined;
    return (this.#job.python === undefined ? result : (result as PythonReport)[1]) ?? undefined;
  }

  #remaining() {
    const { handBackMs = Number.POSITIVE_INFINITY, handBackShare = Number.POSITIVE_INFINITY } =
      this.#job;
    const handBackBytes = handBackShare * (runningTask()?.slotBytes ?? Number.POSITIVE_INFINITY);
    const answerBytes = handBackBytes - this.#bytes - (this.#store?.bytes ?? 0);
    return { ms: handBackMs - this.#elapsedMs, answerBytes };
  }

  #invoke(queued: QueuedCall): unknown {
    const { python } = this.#job;
    // A Dask worker has already run the call, and the client has resolved the paths of its declared
    // outputs.
    if (python === "dask") checkOutputsWritten(daskOutcome(queued).products);
    queued.prepare();
    const { context: call, inputs, checkOutputs } = queued;
    // For Python, watching starts later, after the process has imported the function.
    if (python === undefined) call.files?.start();
    const result = call.run(() => callOnce(this.#job, call, inputs));
    if (checkOutputs === undefined) return result;
    return Promise.resolve(result).then((value) => {
      checkOutputs();
      return value;
    });
  }

  /** Waits for a call, and meanwhile flushes earlier results when they are due. */
  async #flushWhile(pendingCall: unknown): Promise<unknown> {
    this.#flushTimer ??= setInterval(() => {
      if (!this.#isWaiting || this.#flushing) return;
      if (this.#store?.isDue) this.#flushing = this.flush();
      this.#flushing?.catch(() => {});
      if (this.#flushing || this.#unflushed.length === 0) this.#stopFlushTimer();
    }, pythonProcessLimits.flushMs);
    this.#isWaiting = true;
    try {
      return await pendingCall;
    } finally {
      this.#isWaiting = false;
      // If the flush fails, `#flushing` stays set, so that `close` ends the task with that error.
      if (this.#flushing) await this.#flushing;
      this.#flushing = undefined;
    }
  }

  #stopFlushTimer(): void {
    clearInterval(this.#flushTimer);
    this.#flushTimer = undefined;
  }

  async close(): Promise<void> {
    this.#stopFlushTimer();
    try {
      await this.#queue.close();
      await this.#flushing;
      await this.flush();
    } finally {
      this.#watch?.close();
    }
  }

  /**
   * Stores a call's result, or encodes it separately.
   *
   * @param callCount - the number of calls in the task
   * @returns the entry for the report's `values`, or a promise of it
   */
  #storeResult(call: CurrentCall, result: unknown, callCount: number): unknown {
    let value = result;
    if (this.#job.python !== undefined) {
      const [kind, payload, shownLog] = result as PythonReport;
      call.show(shownLog);
      value = this.#store === undefined ? [kind, payload] : resultToStore([kind, payload]);
    }
    if (this.#store !== undefined) return this.#store.put(call.taskId, value, call.held);
    if (callCount === 1 || isPrimitive(value)) return value;
    return encodeValue(value, { isResult: true }).then(({ frames }) => {
      this.report.encoded.push({ at: this.report.values.length, frames: this.#copyFrames(frames) });
      return null;
    });
  }

  #copyFrames(frames: readonly Uint8Array[]): Uint8Array[] {
    for (const frame of frames) this.#bytes += frame.byteLength;
    return frames.map(copyArrayData);
  }

  /** Records a call's failure, or rethrows the error if it must end the whole task. */
  #recordFailure({ logTail }: CurrentCall, error: unknown): void {
    // The task must run elsewhere if the call asked to be rescheduled or its executor was lost.
    const mustReschedule = isAcmeError(error, "RESCHEDULE") || isAcmeError(error, "EXECUTOR_LOST");
    if (mustReschedule || this.#job.throws) throw error;
    const { failures, values } = this.report;
    // A program's error already includes the end of its output, so do not repeat it.
    const { errorTail } = (error ?? {}) as { errorTail?: string };
    const uniqueTail = errorTail && logTail.trimEnd().endsWith(errorTail) ? "" : logTail;
    failures.push({
      at: values.length,
      error: this.#copyFrames(encodeError(error).frames),
      logTail: uniqueTail,
    });
  }

  /** @throws Error if the task was cancelled meanwhile */
  #recordOutcome(
    { shownLog, warning, warned }: CurrentCall,
    value: unknown,
    durationMs: number,
  ): void {
    const { logs, values, durationsMs } = this.report;
    if (shownLog !== "") logs.push({ at: values.length, text: shownLog });
    if (warning !== undefined) this.report.warning ??= { at: values.length, text: warning };
    if (warned !== undefined) {
      this.report.warned ??= [];
      this.report.warned.push({ at: values.length, categories: warned });
    }
    values.push(value);
    durationsMs.push(durationMs);
    this.#elapsedMs += durationMs;
    this.#bytes += shownLog.length + (typeof value === "string" ? value.length : 0);
    throwIfCancelled();
  }

  /**
   * Makes the stored results durable and adds them to the report.
   *
   * @throws CallInterruptedError
   */
  async flush(): Promise<void> {
    const unflushed = this.#unflushed;
    this.#unflushed = [];
    this.#interruption ??= await runningTask()?.interruption?.();
    const recordFailure = this.#recordFiles(unflushed.length > 0);
    if (this.#interruption !== undefined) {
      await this.#store?.discard?.();
      throw new CallInterruptedError(this.#interruption, this.report.where.worker, this.#elapsedMs);
    }
    // Discard results whose input files could not be recorded, because they would never be detected as
    // outdated.
    if (recordFailure !== undefined) await this.#store?.discard?.();
    const outcomes = recordFailure
      ? unflushed.map(() => recordFailure)
      : await this.#store?.flush?.();
    for (const [k, outcome] of outcomes?.entries() ?? []) {
      const { at, logTail } = unflushed[k] as (typeof unflushed)[number];
      this.report.values[at] = outcome.status === "fulfilled" ? outcome.value : null;
      if (outcome.status === "fulfilled") continue;
      this.report.failures.push({ at, error: encodeError(outcome.reason).frames, logTail });
    }
  }

  /** Writes the file observations. Returns a rejection if that fails. */
  #recordFiles(hasResults: boolean): PromiseRejectedResult | undefined {
    try {
      // This check cannot race: the results' temporary files already exist, and vanish if the folder is
      // replaced later.
      if (this.#job.run && hasResults) assertSameRun(this.#job.run);
      this.#watch?.flush();
      return undefined;
    } catch (reason) {
      return { status: "rejected", reason };
    }
  }
}

/**
 * Returns the report and declared outputs of a call that a Dask worker has already run. They are sent in
 * place of the call's arguments.
 */
function daskOutcome({ callArgs }: QueuedCall) {
  const [report, products] = callArgs as readonly [PythonReport, (readonly FilePattern[] | null)?];
  const [_kind, _value, _shown, durationMs] = report;
  return { durationMs: durationMs ?? 0, products: products ?? [] };
}

function throwIfCancelled(): void {
  if (runningTask()?.isCancelled) throw new Error("the task was cancelled");
}

/** The default context for calls that were sent without one. */
const defaultContext: ContextRules = {
  name: "",
  seed: 0,
  outputDir: null,
  logs: null,
  isShown: false,
};

/** Whether a value is a primitive that can always be serialized. */
function isPrimitive(value: unknown): boolean {
  if (value === null || value === undefined) return true;
  return ["number", "string", "boolean", "bigint"].includes(typeof value);
}

function callLocation(): CallLocation {
  const { SLURM_JOB_ID, PBS_JOBID, JOB_ID } = process.env;
  return {
    worker: runningTask()?.workerAddress ?? "",
    host: hostname(),
    jobId: SLURM_JOB_ID ?? PBS_JOBID ?? JOB_ID ?? "",
  };
}
