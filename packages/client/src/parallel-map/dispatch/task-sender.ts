// Sends the tasks of one map and tells how each ended, and why one gave nothing; counts the slots that
// there are for them. Packs the function once for the whole map, and holds nothing of a task that is
// over. It does not know what the values are.
import { setTimeout as sleep } from "node:timers/promises";
import { type CallsReport, reportIn, type SentCalls } from "@acme/calls";
import { lostInputsReason, type TaskKey, taskKey, unknownKeyReason } from "@acme/protocol";
import { PythonException } from "@acme/python";
import { assembleArguments } from "@acme/runs";
import { groupBy } from "@acme/runtime/values";
import { isPromise } from "@acme/serialize";
import type { Client } from "../../client.js";
import { CancelledError, KilledWorker, NoClusterError } from "../../errors.js";
import { type PackContext, packCalls, type TemplateCache } from "../../graph/pack.js";
import { packerOf } from "../../graph/packers.js";
import { KeyReference, type RemoteValue } from "../../graph/references.js";
import {
  type PackedTemplate,
  type PackedValue,
  packedBytes,
  type TaskBatch,
} from "../../graph/task-batch.js";
import { lookForTeams } from "../../mpi/look-for-teams.js";
import type { FutureRecord } from "../../shell/future-record.js";
import type { Session } from "../../shell/session.js";
import { packContext } from "../../shell/submit.js";
import { batchOptions, type TaskOptions } from "../../task-options.js";
import { askForValue, failureOf, openValue } from "../../values.js";
import {
  type CallBatch,
  type Fault,
  mayLackMemory,
  noneHeldBack,
  type RemainingTasks,
  type TaskId,
} from "../core/state.js";
import { errorCodeOf } from "../errors/map-errors.js";
import type { OwnArgs } from "../inputs/call-source.js";
import { dispatchLimits } from "./limits.js";
import {
  type CallSender,
  callEnds,
  type FailedCall,
  type MapTask,
  type PythonCallsOfMap,
  type SenderListener,
} from "./map-cluster.js";

export class TaskSender implements CallSender {
  hasGivenUp = false;
  readonly #session: Session;
  readonly #task: MapTask;
  readonly #listener: SenderListener;
  readonly #faults: TaskFaults;
  readonly #over = new AbortController();
  /** All tasks see the captured values of one moment. */
  readonly #templates: TemplateCache = new Map();
  /** Undefined while a task is being packed. */
  readonly #records = new Map<TaskId, SentTask | undefined>();
  #sentCount = 0;
  /** The last task that ended stays while there is no other, so that the scheduler keeps their template. */
  #kept: FutureRecord | undefined;
  #hasToldRemaining = false;
  /** Without the numbers of calls, so that a thousand equal ones are one line. */
  readonly #warnings = new Set<string>();

  constructor(client: Client, task: MapTask, listener: SenderListener) {
    this.#session = client.session;
    this.#task = task;
    this.#listener = listener;
    this.#faults = new TaskFaults(client);
    const isPython = task.python !== undefined;
    void watchSlots(client, listener, { isPython, signal: this.#over.signal });
    void lookForTeams(client.session, task.options.ranks);
  }

  /** @param ownArgsOf - the own values of a call */
  send(batches: readonly CallBatch[], ownArgsOf: (index: number) => OwnArgs): void {
    const own = (batch: CallBatch) => ownOptions(this.#task, batch);
    for (const alike of groupBy(batches, (batch) => JSON.stringify(own(batch))).values()) {
      for (const { taskId } of alike) this.#records.set(taskId, undefined);
      const options = { ...this.#task.options, ...own(alike[0]) };
      this.#pack(alike, ownArgsOf, options).catch(this.#listener.onFatal);
    }
  }

  cancel(taskIds: readonly TaskId[]): void {
    this.hasGivenUp ||= taskIds.length > 0;
    const keys: TaskKey[] = [];
    for (const taskId of taskIds) {
      const sent = this.#records.get(taskId);
      if (sent !== undefined) keys.push(sent.record.key);
    }
    if (keys.length > 0 && this.#session.isOpen) this.#session.cancel(keys, false);
    for (const taskId of taskIds) this.#forget(taskId, false);
  }

  tellRemaining({ tasks, slots }: RemainingTasks): void {
    const session = this.#session;
    if (session.isDask || !session.isConnected) return;
    if (tasks === 0 && !this.#hasToldRemaining) return;
    this.#hasToldRemaining = tasks > 0;
    const { prefix, python } = this.#task;
    const work = python ? { name: python.prefix, lang: "py" } : { name: prefix };
    session.say({ op: "remaining-tasks", tasks, slots, ...work });
  }

  /** Lets go of the last result, which would keep the last worker of a cluster from leaving. */
  rest(): void {
    this.#keep(undefined);
  }

  close(): void {
    this.tellRemaining(noneHeldBack);
    this.#over.abort();
    this.cancel([...this.#records.keys()]);
    this.#keep(undefined);
  }

  async #pack(
    batches: readonly CallBatch[],
    ownArgsOf: (index: number) => OwnArgs,
    options: TaskOptions,
  ): Promise<void> {
    const { task, shared, python, idOf, limitsOf } = this.#task;
    const context = packContext(this.#session);
    const before =
      python && (await packPythonCalls(python, batches, { ownArgsOf, idOf, options, context }));
    const ownArgs = batches.map((batch): [SentCalls] => {
      const ownOf = (index: number) => before?.ownArgsOf(batch, index) ?? ownArgsOf(index);
      const calls = batch.indexes.map((index) => [idOf(index), ...ownOf(index)] as const);
      const limits = limitsOf?.(batch.indexes[0] as number);
      return [{ attempt: batch.attempt, rows: calls, ...(limits && { limits }) }];
    });
    const name = (value: RemoteValue) =>
      value instanceof KeyReference ? value.key : context.name(value);
    const { snapshot, stored } = this.#task;
    const ofMap = { ...context, name, snapshot, stored, templates: this.#templates };
    const calls = { fn: task as (...args: never[]) => unknown, ownArgs, shared };
    const { template, packedArgs, warnings } = await packCalls(calls, ofMap);
    for (const { code, message } of warnings) this.#session.warnOnce(code, message);
    this.#session.assertOpen();
    this.#warnOfSize(template);
    this.#tellSize(batches, packedArgs);
    // Where the calls run was the user's choice; their results are stored anywhere.
    const placed = python === undefined ? options : { priority: options.priority };
    const packed = { batches, template, packedArgs, before: before?.tasks, options: placed };
    this.#post(
      packed,
      batches.map((batch) => keyOf(this.#task, batch)),
    );
  }

  #post(packed: PackedBatches, keys: readonly TaskKey[]): void {
    const { batches, template, packedArgs, before, options } = packed;
    const session = this.#session;
    const own = { template, keys, packedArgs, desired: true, options: batchOptions(options) };
    session.graphs.add({
      batches: [...(before === undefined ? [] : [before]), { ...own, reusesTemplate: true }],
      keys,
      onPosted: (records) => {
        const cancelled: TaskKey[] = [];
        for (let i = 0; i < batches.length; i++) {
          const { taskId } = batches[i] as CallBatch;
          const record = records[i] as FutureRecord;
          const sent = { record, connection: session.connectionChanges };
          if (this.#records.has(taskId)) this.#await(batches[i] as CallBatch, sent);
          else {
            cancelled.push(record.key);
            session.release(record);
          }
        }
        if (cancelled.length > 0) session.cancel(cancelled, false);
      },
    });
  }

  #await({ taskId, indexes }: CallBatch, sent: SentTask): void {
    const { record, connection } = sent;
    this.#records.set(taskId, sent);
    this.#sentCount += 1;
    this.#keep(undefined);
    const ended = (report: CallsReport) => {
      for (const { at, text } of report.logs) this.#listener.onLog(indexes[at] as number, text);
      this.#warnOnce(indexes, report);
      callEnds(indexes, report)
        .then((ends) => this.#listener.onEvent({ type: "task-ended", taskId, ends }))
        .catch(this.#listener.onFatal);
    };
    const failed = (error: Error) => {
      const report = reportIn(error);
      // The scheduler has what ran, and may have refused or forgotten what did not.
      if (!this.#forget(taskId, report !== undefined)) return;
      if (report !== undefined) return ended(report);
      const type = this.#isForgotten(error, connection) ? "task-forgotten" : "task-failed";
      this.#gaveNothing(type, { taskId, indexes }, error).catch(this.#listener.onFatal);
    };
    const opened = (report: unknown) => {
      if (this.#forget(taskId, true)) ended(report as CallsReport);
    };
    askForValue(this.#session, record, {
      value: (delivered) => {
        try {
          const value = openValue(delivered);
          if (isPromise(value)) value.then(opened, failed);
          else opened(value);
        } catch (error) {
          failed(error as Error);
        }
      },
      failed: () => failed(failureOf(record)),
    });
  }

  #warnOnce(indexes: readonly number[], { warning }: CallsReport): void {
    if (warning === undefined || this.#warnings.has(warning.text)) return;
    if (this.#warnings.add(warning.text).size > dispatchLimits.programWarnings) return;
    const taskId = this.#task.idOf(indexes[warning.at] as number);
    const message = `call ${taskId}, and perhaps others: ${warning.text}`;
    this.#session.warnOnce("program", message);
    this.#listener.onWarning(message);
  }

  async #gaveNothing(
    type: "task-failed" | "task-forgotten",
    { taskId, indexes }: Pick<CallBatch, "taskId" | "indexes">,
    error: Error,
  ): Promise<void> {
    // Once the client is closed every failure is only that.
    if (!this.#session.isOpen) throw error;
    const shown = error instanceof PythonException ? error.output?.shown : undefined;
    if (shown) this.#listener.onLog(indexes[0] as number, shown);
    this.#listener.onEvent({ type, taskId, fault: await this.#faults.of(error) });
  }

  /** Its calls are not at fault. Of a task that needs others, a new scheduler may miss those alone. */
  #isForgotten(error: Error, connection: number): boolean {
    if (errorCodeOf(error) === "CALL_INTERRUPTED") return true;
    if (!(error instanceof CancelledError)) return false;
    if (error.reason === unknownKeyReason) return true;
    return error.reason === lostInputsReason && connection !== this.#session.connectionChanges;
  }

  /**
   * @param hasRun - so the scheduler has the task, and its template
   * @returns false if it was forgotten before
   */
  #forget(taskId: TaskId, hasRun: boolean): boolean {
    if (!this.#records.has(taskId)) return false;
    const sent = this.#records.get(taskId);
    this.#records.delete(taskId);
    if (sent === undefined) return true;
    this.#sentCount -= 1;
    const isCurrent = sent.connection === this.#session.connectionChanges;
    if (hasRun && isCurrent && this.#sentCount === 0) this.#keep(sent.record);
    else this.#session.release(sent.record);
    return true;
  }

  #keep(record: FutureRecord | undefined): void {
    if (this.#kept !== undefined) this.#session.release(this.#kept);
    this.#kept = record;
  }

  /** It goes to the scheduler once, but to every worker from there. */
  #warnOfSize(template: PackedTemplate): void {
    const bytes = packedBytes(template);
    if (bytes < dispatchLimits.sharedToldBytes) return;
    const size = `${Math.round(bytes / 1e6)} MB`;
    const message =
      `the shared arguments take ${size}, and every worker loads them: ` +
      "if that is slow, put them in a file that the calls read";
    this.#session.warnOnce("large-shared", message);
  }

  #tellSize(batches: readonly CallBatch[], packedArgs: readonly PackedValue[]): void {
    let bytes = 0;
    for (const { frames } of packedArgs) for (const frame of frames) bytes += frame.byteLength;
    const calls = batches.reduce((sum, { indexes }) => sum + indexes.length, 0);
    this.#listener.onEvent({ type: "packed", bytesPerCall: bytes / calls });
  }
}

/** A task that the scheduler has, until it is released. */
interface SentTask {
  readonly record: FutureRecord;
  /** Over which it was sent, as counted by the session. */
  readonly connection: number;
}

interface PackedBatches {
  readonly batches: readonly CallBatch[];
  readonly template: PackedTemplate;
  readonly packedArgs: readonly PackedValue[];
  readonly before: TaskBatch | undefined;
  readonly options: TaskOptions;
}

/** Unique for each call of a run and each of its attempts. */
export function keyOf(
  { prefix, batchMark, idOf }: MapTask,
  { indexes, attempt }: CallBatch,
): TaskKey {
  const several = indexes.length > 1 ? `+${indexes.length - 1}${batchMark}` : "";
  return taskKey(
    `${prefix}-${idOf(indexes[0] as number)}${several}${attempt > 1 ? `-try${attempt}` : ""}`,
  );
}

/** What a task asks for in place of what all tasks of its map do. */
function ownOptions({ optionsOf }: MapTask, { indexes, memoryBytes }: CallBatch): TaskOptions {
  return { ...optionsOf?.(indexes[0] as number), ...(memoryBytes !== null && { memoryBytes }) };
}

interface PythonTasks {
  /** Tasks of Python's, to be posted before those that need them. */
  readonly tasks: TaskBatch;
  /** What stands for the values of a call in the task of the map. */
  readonly ownArgsOf: (batch: CallBatch, index: number) => OwnArgs;
}

/** Packs the Python calls of some tasks of a map. */
async function packPythonCalls(
  { fn, layout, shared, prefix, productsOf }: PythonCallsOfMap,
  batches: readonly CallBatch[],
  given: {
    readonly ownArgsOf: (index: number) => OwnArgs;
    readonly idOf: (index: number) => number;
    readonly options: TaskOptions;
    readonly context: PackContext;
  },
): Promise<PythonTasks> {
  const { ownArgsOf, idOf, context } = given;
  const argumentsOf = (index: number) =>
    assembleArguments(layout, [...ownArgsOf(index), ...shared]);
  const { executor: _, ...options } = given.options;
  const keyOf = ({ taskId }: CallBatch, index: number): TaskKey =>
    taskKey(`${prefix}-python-${taskId}-${index}`);
  const calls = batches.flatMap((batch) => batch.indexes.map((index) => ({ batch, index })));
  const ownArgs = calls.map(({ batch, index }) => [
    idOf(index),
    batch.attempt,
    ...argumentsOf(index),
  ]);
  const { template, packedArgs } = await packerOf(fn).pack({ fn, ownArgs, shared: [] }, context);
  return {
    tasks: {
      template,
      keys: calls.map(({ batch, index }) => keyOf(batch, index)),
      packedArgs,
      desired: false,
      options: batchOptions(options),
    },
    ownArgsOf: (batch, index) => [
      new KeyReference(keyOf(batch, index)),
      productsOf(idOf(index), argumentsOf(index)),
    ],
  };
}

/**
 * Counts the slots of a cluster while a map runs, so that the right amount is sent: clusters grow while
 * calls wait, and shrink. Says once if there is nobody to make the calls.
 */
async function watchSlots(
  client: Client,
  { onEvent, onMissing, onFatal }: SenderListener,
  { isPython, signal }: { readonly isPython: boolean; readonly signal: AbortSignal },
): Promise<void> {
  const { slotsMs, firstSlotsMs, noWorkersMs } = dispatchLimits;
  const { session } = client;
  const startMs = performance.now();
  let missing: Missing;
  let workers: number | undefined;
  let waitMs: number = firstSlotsMs;
  while (!signal.aborted) {
    const threads = await threadsOf(client, isPython ? "py" : "js");
    const isEmpty = threads?.length === 0;
    const ofPython = isPython && isEmpty ? session.cluster?.pythonFailure : undefined;
    const failure = session.cluster?.failure ?? ofPython;
    if (failure !== undefined) onFatal(new NoClusterError(failure));
    if (missing === undefined && performance.now() - startMs > noWorkersMs) {
      missing = await whoIsMissing(client, isPython, isEmpty);
      if (signal.aborted) return;
      if (missing !== undefined) onMissing(missing);
      // What the scheduler says of workers of another language the map has said already.
      if (missing) session.mapsThatWait += 1;
    }
    if (threads !== null) {
      onEvent({ type: "slots", count: threads.reduce((sum, one) => sum + one, 0) });
    }
    // Workers seldom come alone.
    waitMs = isEmpty || threads?.length !== workers ? firstSlotsMs : Math.min(2 * waitMs, slotsMs);
    workers = threads?.length;
    await sleep(waitMs, undefined, { ref: false, signal }).catch(() => {});
  }
  if (missing) session.mapsThatWait -= 1;
}

/** Whom calls wait for: for any worker (null), for nobody (undefined). */
type Missing = "Python" | "JavaScript" | null | undefined;

/** What Python gives is stored by workers of ours. */
async function whoIsMissing(client: Client, isPython: boolean, isEmpty: boolean): Promise<Missing> {
  if (isPython && isEmpty) return "Python";
  if (isPython) return (await threadsOf(client, "js"))?.length === 0 ? "JavaScript" : undefined;
  if (!isEmpty) return undefined;
  return (await threadsOf(client, "py"))?.length === 0 ? null : "JavaScript";
}

/** Of each worker of a language; null: the scheduler cannot be asked just now. */
async function threadsOf(client: Client, lang: "py" | "js"): Promise<number[] | null> {
  const { session } = client;
  try {
    const threads = session.isDask
      ? await client.ncores()
      : ((await session.call({ op: "ncores_running", lang })) as Map<string, number>);
    return [...threads.values()];
  } catch {
    return null;
  }
}

export function faultOf(error: Error, worker = ""): Fault {
  // `10.0.0.7` of `tls://10.0.0.7:40001`.
  const host = /^\w+:\/\/(.+):\d+$/.exec(worker)?.[1] ?? "";
  const logTail = error instanceof PythonException ? (error.output?.tail ?? "") : "";
  const payload: FailedCall = { error, worker, host, jobId: "", logTail };
  return { code: errorCodeOf(error), death: null, memory: null, payload };
}

/** Finds out why tasks gave nothing; asks for the memory of workers where that matters. */
export class TaskFaults {
  readonly #client: Client;
  #asking: Promise<ReadonlyMap<string, number>> | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  async of(error: Error): Promise<Fault> {
    const killed = error instanceof KilledWorker ? error : undefined;
    const death = killed?.death ?? null;
    const memory = mayLackMemory(death) ? await this.#memoryOf(killed as KilledWorker) : null;
    return { ...faultOf(error, killed?.lastWorker), death, memory };
  }

  async #memoryOf({ lastWorker, memoryLimitBytes }: KilledWorker): Promise<Fault["memory"]> {
    // What fails together asks together.
    this.#asking ??= memoryLimits(this.#client).finally(() => {
      this.#asking = undefined;
    });
    // A scheduler that is gone just then is no reason to give the map up.
    const limits = await this.#asking.catch(() => null);
    if (limits === null) return null;
    const all = [...limits.values()];
    // The one that died is often gone; at least it had what the smallest of the others has.
    const smallest = all.length === 0 ? 0 : Math.min(...all);
    const workerBytes = memoryLimitBytes ?? limits.get(lastWorker) ?? smallest;
    return { workerBytes, largestBytes: Math.max(0, ...all) };
  }
}

async function memoryLimits(client: Client): Promise<ReadonlyMap<string, number>> {
  const { workers } = await client.schedulerInfo();
  const limits = Object.entries(workers).map(([address, { memory_limit: bytes }]) => {
    return [address, Number(bytes ?? 0)] as const;
  });
  return new Map(limits);
}
