// Runs the calls of one task in sequence on a worker, stores their results and builds the task's report. A failed
// call does not affect the others. Start at `TaskCalls.run`.
//
// A Python process runs the calls of a batch on its own. Only a call whose answer has not arrived is waited for,
// with its time limit and listeners. The others are handled without any promise or timer.
import { isAcmeError } from "@acme/protocol";
import type { CallUsage } from "@acme/runs";
import { runningTask } from "@acme/runtime/task";
import { isPromise } from "@acme/serialize";
import { recordCallStart } from "../begun-calls.js";
import { checkOutputsWritten, type FilePattern } from "../command/declared-files.js";
import { explainFailure } from "../errors.js";
import { type PythonReport, resultToStore } from "../python/python-result.js";
import { TaskWatch } from "../watch/call-watch.js";
import { watchGenerators } from "../watch/copied-generators.js";
import { ScriptWatch } from "../watch/edited-scripts.js";
import type { CallJob, ResultStore, SentCalls } from "./call-job.js";
import { callOnce } from "./call-once.js";
import { CallQueue, type QueuedCall } from "./call-queue.js";
import { type CallsReport, type Measured, reportHeldUp } from "./calls-report.js";
import { type ContextRules, CurrentCall } from "./current-call.js";
import { ResultCommit } from "./result-commit.js";
import { SlowCalls } from "./slow-calls.js";
import { TaskReport } from "./task-report.js";
import { threadCpuMs, threadUsage } from "./thread-usage.js";

/** Runs the calls of one task and builds their report. */
export class TaskCalls {
  readonly #job: CallJob;
  readonly #queue: CallQueue;
  readonly #store: ResultStore | undefined;
  readonly #watch: TaskWatch | undefined;
  readonly #watchGenerators;
  readonly #report = new TaskReport();
  readonly #commit: ResultCommit;
  /** The time of the calls that have ended, with the storing of their results. */
  #elapsedMs = 0;
  readonly #slowCalls: SlowCalls;

  constructor(
    job: CallJob,
    { rows, attempt }: SentCalls,
    shared: readonly unknown[],
    store: ResultStore | undefined,
  ) {
    this.#job = job;
    this.#store = store;
    const isJavaScript = job.python === undefined && job.watch?.command === undefined;
    const watch = job.watch && new TaskWatch(job.watch, { isJavaScript, sharedArgs: shared });
    this.#watch = watch;
    if (job.measures === "thread") this.#watchGenerators = () => watchGenerators(job, shared);
    const { context = defaultContext, timeLimitMs, declared, calls: layout } = job;
    const mayHoldArrays = store?.takesHeldArrays;
    this.#queue = new CallQueue(rows, {
      ...{ layout, shared, declared, watch },
      find: (index) => store?.find?.(index),
      createContext: (index) =>
        new CurrentCall(context, { index, attempt, timeLimitMs, mayHoldArrays }),
      remaining: () => this.#remaining(),
    });
    const elapsedMs = () => this.#elapsedMs;
    this.#commit = new ResultCommit({ job, store, watch, report: this.#report, elapsedMs });
    const announce = () => reportHeldUp(job.heldUpTopic, this.report);
    this.#slowCalls = new SlowCalls(this.#queue, this.#commit, announce);
  }

  get report(): CallsReport {
    return this.#report.content;
  }

  /**
   * Runs all calls in a single async function. Node runs the async context hooks for every promise, which
   * costs more than a quick call does.
   */
  async run(): Promise<void> {
    const { context = defaultContext, python } = this.#job;
    const [queue, report] = [this.#queue, this.#report];
    // Skip measuring if the task has several calls (which means they are short) and the run has no journal
    // in which to record their usage.
    const measures = context.logs !== null || queue.isSingle ? this.#job.measures : undefined;
    const scripts = this.#job.scripts && new ScriptWatch(this.#job.scripts);
    // A call that is to run again adds nothing to the report.
    while (report.length < queue.length) {
      const queued = queue.select(report.length);
      const call = queued.context;
      if (scripts) await scripts.begin(runningTask()?.signal, () => this.#commit.flush());
      const startCpuMs = measures === "thread" ? threadCpuMs() : 0;
      const startMs = performance.now();
      let returnedMs: number | undefined;
      let usage: Measured | undefined;
      let value: unknown;
      try {
        value = this.#begin(queued);
        if (isPromise(value)) value = await value;
        if (value !== undefined) usage = "found";
        else {
          const draws = this.#watchGenerators?.();
          value = this.#invoke(queued);
          // Awaiting lets a function's microtasks run, so that their output is shown too.
          if (isPromise(value) || (context.isShown && python === undefined)) value = await value;
          returnedMs = performance.now();
          // A cancelled function may have returned early with a partial result, which must not be stored.
          throwIfCancelled();
          if (scripts?.hasOverlapped(call)) throw new Error("a script was edited during the call");
          call.files?.succeed(this.#returnedValue(value));
          if (measures === "thread") usage = threadUsage(threadCpuMs() - startCpuMs, call.usage);
          else if (measures || call.usage?.copiedStates) usage = call.usage;
          const copiedStates = draws?.();
          if (copiedStates) usage = { ...(usage as CallUsage | undefined), copiedStates };
          value = this.#storeResult(call, value);
          if (isPromise(value)) value = await value;
          this.#commit.add(call.logTail);
        }
      } catch (error) {
        const disturbance = call.files?.fail();
        if (scripts?.hasOverlapped(call)) continue;
        this.#recordFailure(call, explainFailure(error, disturbance));
        value = null;
      } finally {
        call.close();
      }
      report.addCall(call, value, this.#ownMs(queued, startMs, returnedMs), usage ?? null);
      if (this.#endsAfter(queued, startMs)) return;
      if (this.#commit.isDue) await this.#commit.flush();
    }
  }

  /** Returns the result that an earlier attempt has stored, or undefined, or a promise of either. */
  #begin(queued: QueuedCall): unknown {
    const { taskId } = queued.context;
    runningTask()?.beginCall?.(taskId);
    if (this.#job.notesBegun) recordCallStart(taskId);
    return queued.find();
  }

  /** Returns the time of a call without our work around it, since it sizes the map's batches. */
  #ownMs(queued: QueuedCall, startMs: number, returnedMs = performance.now()): number {
    if (this.#job.python === "dask") return daskOutcome(queued).durationMs;
    return queued.context.pythonMs || returnedMs - startMs - queued.context.setUpMs;
  }

  /** Whether the task hands back its remaining calls. @throws Error if it was cancelled meanwhile */
  #endsAfter({ context }: QueuedCall, startMs: number): boolean {
    this.#elapsedMs += Math.max(performance.now() - startMs - context.setUpMs, context.pythonMs);
    throwIfCancelled();
    if (this.#slowCalls.hasFailed) return true;
    // Do not stop during a Python batch, whose finished calls would be lost. Python enforces the same
    // limits itself.
    if (this.#queue.running !== undefined) return false;
    const { ms, answerBytes } = this.#remaining();
    return ms <= 0 || answerBytes <= 0;
  }

  /** Returns what a function has returned. Undefined for nothing, and for a program's output. */
  #returnedValue(result: unknown): unknown {
    if (this.#job.watch?.command !== undefined) return undefined;
    if (this.#job.python === undefined) return result ?? undefined;
    const [kind, value] = result as PythonReport;
    const isPickledNone = kind === "pickle" && value instanceof Uint8Array && isNone(value);
    return isPickledNone ? undefined : (value ?? undefined);
  }

  #remaining() {
    const { handBackMs = Number.POSITIVE_INFINITY, handBackShare = Number.POSITIVE_INFINITY } =
      this.#job;
    const handBackBytes = handBackShare * (runningTask()?.slotBytes ?? Number.POSITIVE_INFINITY);
    const answerBytes = handBackBytes - this.#report.bytes - (this.#store?.bytes ?? 0);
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
    const { running } = this.#queue;
    const result = running?.hasAnswer()
      ? running.takeAnswer(call, inputs)
      : this.#runCall(call, inputs);
    if (checkOutputs === undefined) return result;
    return Promise.resolve(result).then((value) => {
      checkOutputs();
      return value;
    });
  }

  #runCall(call: CurrentCall, inputs: readonly unknown[]): unknown {
    const result = call.run(() => callOnce(this.#job, call, inputs));
    return isPromise(result) && !this.#queue.isSingle ? this.#slowCalls.waitFor(result) : result;
  }

  async close(): Promise<void> {
    try {
      await this.#queue.close().finally(() => this.#slowCalls.close());
      await this.#commit.flush();
    } finally {
      this.#watch?.close();
    }
  }

  /** Stores a call's result, or encodes it separately. Returns its entry in `values`, or a promise of that. */
  #storeResult(call: CurrentCall, result: unknown): unknown {
    const store = this.#store;
    let value = result;
    if (this.#job.python !== undefined) {
      const [kind, payload, shownLog = ""] = result as PythonReport;
      call.show(shownLog);
      value = store === undefined ? [kind, payload] : resultToStore([kind, payload]);
    }
    if (store !== undefined)
      return call.held ? this.#storeHeld(store, call, value) : store.put(call.taskId, value);
    return this.#queue.isSingle || isPrimitive(value) ? value : this.#report.encode(value);
  }

  /** Stores a result whose arrays Python writes, and gives Python the layouts of the calls that follow. */
  async #storeHeld(store: ResultStore, { taskId, held }: CurrentCall, value: unknown) {
    const entry = await store.put(taskId, value, held);
    if (held?.wantedLayouts && store.layOut) {
      const ids = this.#queue.followingIds(held.wantedLayouts);
      held.layOutAhead(await store.layOut(ids, value, held));
    }
    return entry;
  }

  /** Records a call's failure, or rethrows the error if it must end the whole task. */
  #recordFailure({ logTail }: CurrentCall, error: unknown): void {
    // The task must run elsewhere if the call asked to be rescheduled or its executor was lost.
    const mustReschedule = isAcmeError(error, "RESCHEDULE") || isAcmeError(error, "EXECUTOR_LOST");
    if (mustReschedule || this.#job.throws) throw error;
    this.#report.addFailure(error, logTail);
  }
}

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

/** Python's `None` is pickled as a protocol number, `N` and a full stop. */
const isNone = (pickle: Uint8Array): boolean => pickle.length === 4 && pickle[2] === 0x4e;
