// Makes the calls of one task, one after the other, where tasks run, and tells of each how it
// ended. A call that fails harms no other. Sent by reference; loads nothing that writes files, and
// does not know who asked.

import { hostname } from "node:os";
import { isAcmeError } from "@acme/protocol";
import {
  type ArrayHolder,
  type CallLayout,
  copyOf,
  type ResultLayout,
  ResultValueError,
  type RunIdentity,
  refuseOtherRun,
  resultArrays,
} from "@acme/runs/write";
import { runningTask } from "@acme/runtime/task";
import { encodeError, encodeValue, exportsOf, isPromise } from "@acme/serialize";
import { type CallShare, setCallVariables } from "../call-variables.js";
import { checkProducts, type DeclaredFiles, type FilePattern } from "../command/declared-files.js";
import { CallInterruptedError } from "../errors.js";
import { pythonProcessLimits } from "../limits.js";
import { type PythonReport, resultToStore } from "../python/python-result.js";
import { noteBegun } from "./begun-calls.js";
import { type Callable, callOnce } from "./call-once.js";
import { CallQueue, type CallRow, type QueuedCall } from "./call-queue.js";
import { TaskWatch, type WatchRules } from "./call-watch.js";
import {
  type CallLocation,
  type CallsReport,
  type Measured,
  reportOrThrow,
} from "./calls-report.js";
import { type ContextRules, CurrentCall } from "./current-call.js";
import { ScriptWatch, type SubmittedScripts } from "./edited-scripts.js";
import { threadCpuMs, threadUsage } from "./thread-usage.js";

/** What all calls of a run have in common where they run. */
export interface CallJob extends Callable {
  readonly calls: CallLayout;
  /** A task makes no further call once its calls have taken this long; undefined: it makes all. */
  readonly handBackMs?: number | undefined;
  /** The same once what goes back takes this share of the memory of its slot. */
  readonly handBackShare?: number | undefined;
  /** What a call is told that asks. */
  readonly context?: ContextRules | undefined;
  /** What a call throws is thrown as it is, and ends the task. */
  readonly throws?: boolean | undefined;
  /** What each call needs and makes, and the folder in which relative paths begin. */
  readonly declared?: (DeclaredFiles & { readonly folder: string }) | undefined;
  /** The working directory for the calls, if the worker's own may be another. */
  readonly cwd?: string | undefined;
  /** The CPUs and GPUs of each call, if the map has said. */
  readonly share?: CallShare | undefined;
  /** `fn` gives a {@link PythonReport}: of a process of its own, or the one that it gets from Dask's worker. */
  readonly python?: "process" | "dask" | undefined;
  /** Whose usage is that of a call; undefined: the work is done elsewhere. */
  readonly measures?: "thread" | "process" | undefined;
  /** What is recorded of the files of the calls; undefined: nothing. */
  readonly watch?: WatchRules | undefined;
  /** Calls wait while one of these differs, and run again if it was edited under them. */
  readonly scripts?: SubmittedScripts | undefined;
  /** The run whose folder the results go into. They are dropped if that holds another run by now. */
  readonly run?: RunIdentity | undefined;
  /** Its coordinator may be killed together with a call. */
  readonly notesBegun?: boolean | undefined;
}

/** The calls of one task: the number of each, then its own values. */
export interface SentCalls {
  /** Counted from 1. */
  readonly attempt: number;
  readonly rows: readonly CallRow[];
  /** In place of the job's, for the one call of a task whose map has calls that differ in them. */
  readonly limits?: Pick<CallJob, "share" | "timeLimitMs"> | undefined;
}

/** What becomes of values before they are sent back. */
export interface ResultStore {
  /** What is there of the call already; undefined: it is to be made. */
  find?(index: number): unknown;
  /** @param holder - has the elements of the value's large arrays; only with `takesHeldArrays` */
  put(index: number, value: unknown, holder?: ArrayHolder): unknown;
  readonly takesHeldArrays?: boolean;
  /** Of what it has given for values, where that is large. */
  readonly bytes?: number;
  /** Of a store that holds values up: enough is waiting, or it has waited long enough. */
  readonly isDue?: boolean;
  /** What became of each value since the last time, in the order of `put`. */
  flush?(): Promise<readonly PromiseSettledResult<unknown>[]>;
  /** Drops what it holds up. */
  discard?(): Promise<void>;
}

/** @param store - default: the value itself goes back */
export async function runEach(
  ofMap: CallJob,
  sent: SentCalls,
  shared: readonly unknown[],
  store?: ResultStore,
): Promise<CallsReport> {
  const job = sent.limits === undefined ? ofMap : { ...ofMap, ...sent.limits };
  const calls = new TaskCalls(job, sent, shared, store);
  const before = job.cwd === undefined ? undefined : process.cwd();
  const resetVariables = job.share && setCallVariables(job.share);
  try {
    if (job.cwd !== undefined) process.chdir(job.cwd);
    await calls.make(sent);
  } finally {
    resetVariables?.();
    if (before !== undefined) process.chdir(before);
    // Also of a task that ends early: what it has done is not to be done again.
    await calls.close();
  }
  return calls.report;
}

/** A report while it grows. */
type Growing<T> = { -readonly [K in keyof T]: T[K] extends readonly (infer E)[] ? E[] : T[K] };

/** The calls of one task, and what there is to tell of them so far. */
class TaskCalls {
  readonly report: Growing<CallsReport> & { usages: Measured[] };
  readonly #job: CallJob;
  readonly #queue: CallQueue;
  readonly #store: ResultStore | undefined;
  readonly #watch: TaskWatch | undefined;
  /** Calls whose results are written but not yet safe: they are told of only when they are. */
  #unflushed: { readonly at: number; readonly logTail: string }[] = [];
  #spentMs = 0;
  /** The signal that has made everything since the last flush doubtful. */
  #interruption: string | undefined;
  /** Of the frames and texts in the report. */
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
    this.#watch = job.watch && new TaskWatch(job.watch);
    const { context = nobody, timeLimitMs, declared, calls: layout } = job;
    const mayHoldArrays = store?.takesHeldArrays;
    this.#queue = new CallQueue(rows, {
      ...{ layout, shared, declared, watch: this.#watch },
      find: (index) => store?.find?.(index),
      contextOf: (index) =>
        new CurrentCall(context, { index, attempt, timeLimitMs, mayHoldArrays }),
      remaining: () => this.#remaining(),
    });
    const where = callLocation();
    this.report = {
      where,
      durationsMs: [],
      usages: [],
      values: [],
      encoded: [],
      failures: [],
      logs: [],
    };
  }

  /**
   * One async function for all calls: node runs the hooks that tell calls apart for each promise, which
   * costs more than a quick call does.
   */
  async make({ rows }: SentCalls): Promise<void> {
    const { context = nobody, python } = this.#job;
    const store = this.#store;
    // Calls that share a task are short, and without a journal nobody asks what they used.
    const measures = context.logs !== null || rows.length === 1 ? this.#job.measures : undefined;
    const scripts = this.#job.scripts && new ScriptWatch(this.#job.scripts);
    // A call that is to run again adds nothing to the report.
    while (this.report.values.length < rows.length) {
      const queued = this.#queue.take(this.report.values.length);
      const call = queued.context;
      if (scripts) await scripts.begin(runningTask()?.signal, () => this.flush());
      const startCpuMs = measures === "thread" ? threadCpuMs() : 0;
      let usage: Measured | undefined;
      const startMs = performance.now();
      runningTask()?.beginCall?.(call.taskId);
      if (this.#job.notesBegun) noteBegun(call.taskId);
      let value: unknown;
      try {
        const found = queued.find();
        value = isPromise(found) ? await found : found;
        if (value !== undefined) usage = "found";
        else {
          value = this.#call(queued);
          if (python === "process") value = this.#flushWhile(value);
          // What microtasks of the call print is shown with the rest.
          if (isPromise(value) || context.isShown) value = await value;
          // A function that heeds its signal returns early, with a part of its result.
          throwIfCancelled();
          if (scripts?.hasOverlapped(call)) throw new Error("a script was edited during the call");
          call.files?.end(true);
          if (measures === "thread") usage = threadUsage(threadCpuMs() - startCpuMs, call.usage);
          else if (measures || call.usage?.randomStates) usage = call.usage;
          value = this.#keep(call, value, rows.length);
          if (isPromise(value)) value = await value;
          this.#unflushed.push({ at: this.report.values.length, logTail: call.logTail });
        }
      } catch (error) {
        call.files?.end(false);
        if (scripts?.hasOverlapped(call)) continue;
        this.#fail(call, error);
        value = null;
      } finally {
        call.close();
      }
      this.report.usages.push(usage ?? null);
      const daskMs = python === "dask" ? daskOutcome(queued).durationMs : 0;
      const elapsedMs = daskMs + performance.now() - startMs - call.setUpMs;
      this.#end(call, value, Math.max(elapsedMs, call.pythonMs));
      if (this.#flushing !== undefined) return;
      // Python keeps to the same limits, and the calls that it has made meanwhile must not be lost.
      const { ms, answerBytes } = this.#remaining();
      if ((ms <= 0 || answerBytes <= 0) && this.#queue.stop === undefined) return;
      if (store?.isDue) await this.flush();
    }
  }

  #remaining() {
    const { handBackMs = Number.POSITIVE_INFINITY, handBackShare = Number.POSITIVE_INFINITY } =
      this.#job;
    const handBackBytes = handBackShare * (runningTask()?.slotBytes ?? Number.POSITIVE_INFINITY);
    const answerBytes = handBackBytes - this.#bytes - (this.#store?.bytes ?? 0);
    return { ms: handBackMs - this.#spentMs, answerBytes };
  }

  #call(queued: QueuedCall): unknown {
    const { python } = this.#job;
    // Python has made the call already; the client has filled in its products.
    if (python === "dask") checkProducts(daskOutcome(queued).products);
    queued.prepare();
    const { context: call, inputs, checkMade } = queued;
    // A Python process says so itself, once it has imported the function.
    if (python === undefined) call.files?.start();
    const returned = call.run(() => callOnce(this.#job, call, inputs));
    if (checkMade === undefined) return returned;
    return Promise.resolve(returned).then((value) => {
      checkMade();
      return value;
    });
  }

  /** Waits for a call, and does not let the results before it wait for long. */
  async #flushWhile(running: unknown): Promise<unknown> {
    this.#flushTimer ??= setInterval(() => {
      if (!this.#isWaiting || this.#flushing) return;
      if (this.#store?.isDue) this.#flushing = this.flush();
      this.#flushing?.catch(() => {});
      if (this.#flushing || this.#unflushed.length === 0) this.#stopFlushTimer();
    }, pythonProcessLimits.flushMs);
    this.#isWaiting = true;
    try {
      return await running;
    } finally {
      this.#isWaiting = false;
      // After a rejection this stays set, so that `close` ends the task with that error.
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
    await this.#queue.close();
    await this.#flushing;
    await this.flush();
  }

  /**
   * Stores what a call gave, or encodes it by itself.
   *
   * @param calls - how many the task has
   * @returns what stands for it among the values of the report, or a promise of that
   */
  #keep(call: CurrentCall, returned: unknown, calls: number): unknown {
    let value = returned;
    if (this.#job.python !== undefined) {
      const [kind, given, shown] = returned as PythonReport;
      call.show(shown);
      value = this.#store === undefined ? [kind, given] : resultToStore([kind, given]);
    }
    if (this.#store !== undefined) return this.#store.put(call.taskId, value, call.held);
    if (calls === 1 || isPlain(value)) return value;
    return encodeValue(value, { isResult: true }).then(({ frames }) => {
      this.report.encoded.push({ at: this.report.values.length, frames: this.#hold(frames) });
      return null;
    });
  }

  #hold(frames: readonly Uint8Array[]): Uint8Array[] {
    for (const frame of frames) this.#bytes += frame.byteLength;
    return frames.map(copyOf);
  }

  /** @throws the error, if it is to end the task */
  #fail({ logTail }: CurrentCall, error: unknown): void {
    // The task is to run elsewhere: the call asks for that, or what ran it is gone.
    const isOthers = isAcmeError(error, "RESCHEDULE") || isAcmeError(error, "EXECUTOR_LOST");
    if (isOthers || this.#job.throws) throw error;
    const { failures, values } = this.report;
    // The error of a program shows the end of what it wrote.
    const { errorTail } = (error ?? {}) as { errorTail?: string };
    const own = errorTail && logTail.trimEnd().endsWith(errorTail) ? "" : logTail;
    failures.push({
      at: values.length,
      error: this.#hold(encodeError(error).frames),
      logTail: own,
    });
  }

  /** @throws Error if the task was cancelled meanwhile */
  #end({ shownLog, warning }: CurrentCall, value: unknown, durationMs: number): void {
    const { logs, values, durationsMs } = this.report;
    if (shownLog !== "") logs.push({ at: values.length, text: shownLog });
    if (warning !== undefined) this.report.warning ??= { at: values.length, text: warning };
    values.push(value);
    durationsMs.push(durationMs);
    this.#spentMs += durationMs;
    this.#bytes += shownLog.length + (typeof value === "string" ? value.length : 0);
    throwIfCancelled();
  }

  /** Makes safe what was stored, and tells of it. @throws CallInterruptedError */
  async flush(): Promise<void> {
    const unflushed = this.#unflushed;
    this.#unflushed = [];
    this.#interruption ??= await runningTask()?.interruption?.();
    const unrecorded = this.#recordFiles(unflushed.length > 0);
    if (this.#interruption !== undefined) {
      await this.#store?.discard?.();
      throw new CallInterruptedError(this.#interruption, this.report.where.worker, this.#spentMs);
    }
    // A result that does not say what it was made from would never be outdated.
    if (unrecorded !== undefined) await this.#store?.discard?.();
    const outcomes = unrecorded ? unflushed.map(() => unrecorded) : await this.#store?.flush?.();
    for (const [k, outcome] of outcomes?.entries() ?? []) {
      const { at, logTail } = unflushed[k] as (typeof unflushed)[number];
      this.report.values[at] = outcome.status === "fulfilled" ? outcome.value : null;
      if (outcome.status === "fulfilled") continue;
      this.report.failures.push({ at, error: encodeError(outcome.reason).frames, logTail });
    }
  }

  /** @returns why that was not possible */
  #recordFiles(hasResults: boolean): PromiseRejectedResult | undefined {
    try {
      // The results have their temporary files by now, which vanish with a folder that is replaced later.
      if (this.#job.run && hasResults) refuseOtherRun(this.#job.run);
      this.#watch?.flush();
      return undefined;
    } catch (reason) {
      return { status: "rejected", reason };
    }
  }
}

/** Names the values that replace the arguments of a call which a Dask worker has already made. */
function daskOutcome({ own }: QueuedCall) {
  const [report, products] = own as readonly [PythonReport, (readonly FilePattern[] | null)?];
  const [_kind, _value, _shown, durationMs] = report;
  return { durationMs: durationMs ?? 0, products: products ?? [] };
}

function throwIfCancelled(): void {
  if (runningTask()?.isCancelled) throw new Error("the task was cancelled");
}

/** For calls that were sent without a word about their run. */
const nobody: ContextRules = { name: "", seed: 0, outputDir: null, logs: null, isShown: false };

/** Can be sent for sure. */
function isPlain(value: unknown): boolean {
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

export interface ReturnJob extends CallJob {
  /** Arrays of this shape go back instead of what was returned. */
  readonly layout: ResultLayout | null;
  /** False: nothing does. */
  readonly returns: boolean;
}

/** @param shared - values that all calls share */
export function returnResults(
  job: ReturnJob,
  sent: SentCalls,
  ...shared: unknown[]
): Promise<CallsReport> {
  const { layout, returns } = job;
  const store = returns ? layout && asArrays(layout, sent.rows.length) : { put: () => null };
  return reportOrThrow(runEach(job, sent, shared, store ?? undefined), returns);
}

/** @param calls - how many the task has */
function asArrays(layout: ResultLayout, calls: number): ResultStore {
  const store = {
    bytes: 0,
    put(index: number, value: unknown) {
      const arrays = resultArrays(value, { index, layout, dtype: layout.dtype });
      if (!arrays) {
        throw new ResultValueError(
          index,
          (spell) => `it is not an array, which ${spell("resultShape")} requires`,
          undefined,
        );
      }
      if (calls === 1) return arrays;
      for (const { data } of arrays)
        store.bytes += ArrayBuffer.isView(data) ? data.byteLength : data.join().length;
      return arrays.map((array) => ({ ...array, data: copyOf(array.data) }));
    },
  };
  return store;
}

exportsOf(import.meta.url, { returnResults });
