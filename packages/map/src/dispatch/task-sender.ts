// Submits the tasks of a map to a scheduler, and reports their results and failures. The function is
// serialized once per map, and finished tasks are released.

import { type CallsReport, type HeldUpEvent, reportIn, type SentCalls } from "@acme/calls";
import type { Client, FutureRecord, Session } from "@acme/futures";
import {
  batchOptions,
  CancelledError,
  checkTeams,
  decodeResult,
  getFailure,
  KeyReference,
  type PackedTemplate,
  type PackedValue,
  packCalls,
  packContext,
  packedBytes,
  type RemoteValue,
  requestValue,
  type TaskOptions,
  type TemplateCache,
} from "@acme/futures";
import { lostInputsReason, type TaskKey, unknownKeyReason } from "@acme/protocol";
import { PythonException } from "@acme/python";
import { groupBy } from "@acme/runtime/values";
import { decodeValue, isPromise } from "@acme/serialize";
import {
  type CallBatch,
  noRemainingTasks,
  type RemainingTasks,
  type TaskId,
} from "../core/state.js";
import { getErrorCode } from "../errors/map-errors.js";
import type { CallArgs } from "../inputs/call-source.js";
import { watchSlots } from "./cluster-slots.js";
import { dispatchLimits } from "./limits.js";
import { type CallSender, callOutcomes, type MapTask, type SenderListener } from "./map-cluster.js";
import { TaskFaults } from "./task-faults.js";
import {
  batchTaskKey,
  type PackedBatches,
  packPythonCalls,
  perTaskOptions,
} from "./task-packing.js";

/**
 * Sends one map's tasks to one cluster, until `close`. A task passes through `send`, `#pack`, `#post` and
 * `#trackTask`, which reports its outcome to the listener.
 */
export class TaskSender implements CallSender {
  hasAbandonedCalls = false;
  readonly #session: Session;
  readonly #task: MapTask;
  readonly #listener: SenderListener;
  readonly #faults: TaskFaults;
  readonly #stopped = new AbortController();
  /** Caches the serialized function, so that all tasks see the same captured values. */
  readonly #templates: TemplateCache = new Map();
  /** The unfinished tasks. The value is undefined while a task is being serialized. */
  readonly #records = new Map<TaskId, SentTask | undefined>();
  #sentCount = 0;
  /**
   * The last finished task. It is held while no other task exists, so that the scheduler keeps the template
   * (the serialized function and shared arguments).
   */
  #retainedTask: FutureRecord | undefined;
  #hasReportedRemaining = false;
  /** Set once the map listens for batches that are held up. */
  #unsubscribe: (() => void) | undefined;
  /** Set once a worker has found that its threads cannot have the program's directory or time zone. */
  #executor: Pick<TaskOptions, "executor"> | undefined;
  /** The warning texts seen so far. They exclude call numbers, so that a repeated warning is printed once. */
  readonly #warnings = new Set<string>();

  constructor(client: Client, task: MapTask, listener: SenderListener) {
    this.#session = client.session;
    this.#task = task;
    this.#listener = listener;
    this.#faults = new TaskFaults(client);
    const isPython = task.python !== undefined;
    void watchSlots(client, listener, { isPython, signal: this.#stopped.signal });
    void checkTeams(client.session, task.options.ranks);
  }

  send(batches: readonly CallBatch[], callArgsOf: (index: number) => CallArgs): void {
    // Calls that lacked disk space are resent under their old key, which must not lead to their old report.
    const retainedKey = this.#retainedTask?.key;
    if (retainedKey && batches.some((batch) => batchTaskKey(this.#task, batch) === retainedKey))
      this.#retain(undefined);
    if (this.#unsubscribe === undefined && batches.some(({ indexes }) => indexes.length > 1)) {
      this.#unsubscribe = this.#session.subscribe(this.#task.prefix, (frames) => {
        this.#onHeldUp(frames as unknown as Uint8Array[]).catch(this.#listener.onFatal);
      });
    }
    const optionsFor = (batch: CallBatch) => perTaskOptions(this.#task, batch);
    for (const group of groupBy(batches, (batch) => JSON.stringify(optionsFor(batch))).values()) {
      for (const { taskId } of group) this.#records.set(taskId, undefined);
      const options = { ...this.#task.options, ...optionsFor(group[0]), ...this.#executor };
      this.#pack(group, callArgsOf, options).catch(this.#listener.onFatal);
    }
  }

  cancel(taskIds: readonly TaskId[]): void {
    this.hasAbandonedCalls ||= taskIds.length > 0;
    const keys: TaskKey[] = [];
    for (const taskId of taskIds) {
      const sent = this.#records.get(taskId);
      if (sent !== undefined) keys.push(sent.record.key);
    }
    if (keys.length > 0 && this.#session.isOpen) this.#session.cancel(keys, false);
    for (const taskId of taskIds) this.#forget(taskId, false);
  }

  reportRemaining({ tasks, slots }: RemainingTasks): void {
    const session = this.#session;
    if (session.isDask || !session.isConnected) return;
    if (tasks === 0 && !this.#hasReportedRemaining) return;
    this.#hasReportedRemaining = tasks > 0;
    const { prefix, python } = this.#task;
    const work = python ? { name: python.prefix, lang: "py" } : { name: prefix };
    session.say({ op: "remaining-tasks", tasks, slots, ...work });
  }

  /** Releases the last finished task, whose result would prevent the cluster's last worker from retiring. */
  releaseRetained(): void {
    this.#retain(undefined);
  }

  close(): void {
    this.reportRemaining(noRemainingTasks);
    this.#stopped.abort();
    this.#unsubscribe?.();
    this.cancel([...this.#records.keys()]);
    this.#retain(undefined);
  }

  async #pack(
    batches: readonly CallBatch[],
    callArgsOf: (index: number) => CallArgs,
    options: TaskOptions,
  ): Promise<void> {
    const { task, shared, python, idOf, limitsOf } = this.#task;
    const context = packContext(this.#session);
    const pythonTasks =
      python && (await packPythonCalls(python, batches, { callArgsOf, idOf, options, context }));
    const callArgs = batches.map((batch): [SentCalls] => {
      const argsFor = (index: number) => pythonTasks?.callArgsOf(batch, index) ?? callArgsOf(index);
      const calls = batch.indexes.map((index) => [idOf(index), ...argsFor(index)] as const);
      const limits = limitsOf?.(batch.indexes[0] as number);
      return [{ attempt: batch.attempt, rows: calls, ...(limits && { limits }) }];
    });
    const name = (value: RemoteValue) =>
      value instanceof KeyReference ? value.key : context.name(value);
    const { saved, stored, setUp } = this.#task;
    const mapContext = { ...context, name, saved, stored, setUp, templates: this.#templates };
    const calls = { fn: task as (...args: never[]) => unknown, callArgs, shared };
    const { template, packedArgs, warnings } = await packCalls(calls, mapContext);
    for (const { code, message } of warnings) this.#session.warnOnce(code, message);
    this.#session.assertOpen();
    this.#warnOfSize(template);
    this.#reportArgumentSize(batches, packedArgs);
    // The user's placement options apply to the Python calls. The tasks that store their results may run
    // anywhere.
    const placementOptions = python === undefined ? options : { priority: options.priority };
    const packed = {
      batches,
      template,
      packedArgs,
      before: pythonTasks?.tasks,
      options: placementOptions,
    };
    this.#post(
      packed,
      batches.map((batch) => batchTaskKey(this.#task, batch)),
    );
  }

  #post(packed: PackedBatches, keys: readonly TaskKey[]): void {
    const { batches, template, packedArgs, before, options } = packed;
    const session = this.#session;
    const taskBatch = { template, keys, packedArgs, desired: true, options: batchOptions(options) };
    session.graphs.add({
      batches: [...(before === undefined ? [] : [before]), { ...taskBatch, reusesTemplate: true }],
      keys,
      onPosted: (records) => {
        const cancelled: TaskKey[] = [];
        for (let i = 0; i < batches.length; i++) {
          const record = records[i] as FutureRecord;
          const batch = batches[i] as CallBatch;
          const sent = { batch, record, connection: session.connectionChanges };
          if (this.#records.has(batch.taskId)) this.#trackTask(sent);
          else {
            cancelled.push(record.key);
            session.release(record);
          }
        }
        if (cancelled.length > 0) session.cancel(cancelled, false);
      },
    });
  }

  #trackTask(sent: SentTask): void {
    const { record, connection } = sent;
    const { taskId, indexes } = sent.batch;
    this.#records.set(taskId, sent);
    this.#sentCount += 1;
    this.#retain(undefined);
    const onReport = (report: CallsReport) => {
      this.#outcomesIn(report, sent)
        .then((ends) => this.#listener.onEvent({ type: "task-ended", taskId, ends }))
        .catch(this.#listener.onFatal);
    };
    const onError = (error: Error) => {
      const report = reportIn(error);
      // Only a task that ran is certain to be on the scheduler. Others may have been rejected or forgotten.
      if (!this.#forget(taskId, report !== undefined)) return;
      if (report !== undefined) return onReport(report);
      if (getErrorCode(error) === "NEEDS_PROCESS") this.#executor = { executor: "process" };
      const type = this.#isForgotten(error, connection) ? "task-forgotten" : "task-failed";
      this.#reportNoResult(type, { taskId, indexes }, error).catch(this.#listener.onFatal);
    };
    const onValue = (report: unknown) => {
      if (this.#forget(taskId, true)) onReport(report as CallsReport);
    };
    requestValue(this.#session, record, {
      value: (delivered) => {
        try {
          const value = decodeResult(delivered);
          if (isPromise(value)) value.then(onValue, onError);
          else onValue(value);
        } catch (error) {
          onError(error as Error);
        }
      },
      failed: () => onError(getFailure(record)),
    });
  }

  /** Shows the output of a report's calls, and returns the outcomes that the task still owes. */
  async #outcomesIn(report: CallsReport, { batch: { indexes }, kept }: SentTask) {
    const isOwed = (index: number) => kept?.has(index) ?? true;
    for (const { at, text } of report.logs)
      if (isOwed(indexes[at] as number)) this.#listener.onLog(indexes[at] as number, text);
    this.#warnOnce(indexes, report);
    const ends = await callOutcomes(indexes, report);
    return kept ? ends.filter(({ index }) => isOwed(index)) : ends;
  }

  /** Reports the successes before a slow call. Failures wait for the end of the task, whose listeners examine them. */
  async #onHeldUp(frames: readonly Uint8Array[]): Promise<void> {
    const { key, report } = (await decodeValue(frames)) as HeldUpEvent;
    const sent = [...this.#records.values()].find((one) => one?.record.key === key);
    if (sent === undefined) return;
    const { taskId, indexes } = sent.batch;
    const all = await callOutcomes(indexes, report);
    // The task may have ended meanwhile, or be running for the second time after its worker was lost.
    if (!this.#records.has(taskId) || sent.kept !== undefined) return;
    const failed = all.flatMap(({ ok, index }) => (ok ? [] : index));
    const kept = [...failed, indexes[all.length] as number];
    sent.kept = new Set(kept);
    for (const { at, text } of report.logs)
      if (all[at]?.ok) this.#listener.onLog(indexes[at] as number, text);
    const ends = all.filter(({ ok }) => ok);
    this.#listener.onEvent({ type: "task-held-up", taskId, ends, kept });
  }

  #warnOnce(indexes: readonly number[], { warnings = [] }: CallsReport): void {
    for (const { at, text } of warnings) {
      if (this.#warnings.has(text) || this.#warnings.size >= dispatchLimits.programWarnings)
        continue;
      this.#warnings.add(text);
      this.#listener.onWarning(text, indexes[at] as number);
    }
  }

  async #reportNoResult(
    type: "task-failed" | "task-forgotten",
    { taskId, indexes }: Pick<CallBatch, "taskId" | "indexes">,
    error: Error,
  ): Promise<void> {
    // If the client is closed, that is the cause of the failure, and it ends the whole map.
    if (!this.#session.isOpen) throw error;
    const shownLog = error instanceof PythonException ? error.output?.shown : undefined;
    if (shownLog) this.#listener.onLog(indexes[0] as number, shownLog);
    this.#listener.onEvent({ type, taskId, fault: await this.#faults.fromError(error) });
  }

  /**
   * Whether the task was lost through no fault of its calls. A restarted scheduler may lack the task or
   * just its dependencies.
   */
  #isForgotten(error: Error, connection: number): boolean {
    if (["CALL_INTERRUPTED", "NEEDS_PROCESS"].includes(getErrorCode(error) ?? "")) return true;
    if (!(error instanceof CancelledError)) return false;
    if (error.reason === unknownKeyReason) return true;
    return error.reason === lostInputsReason && connection !== this.#session.connectionChanges;
  }

  /**
   * Stops tracking a task.
   *
   * @param hasRun - whether the task ran, which proves that the scheduler has it and its template
   * @returns false if the task was no longer tracked
   */
  #forget(taskId: TaskId, hasRun: boolean): boolean {
    if (!this.#records.has(taskId)) return false;
    const sent = this.#records.get(taskId);
    this.#records.delete(taskId);
    if (sent === undefined) return true;
    this.#sentCount -= 1;
    const isCurrent = sent.connection === this.#session.connectionChanges;
    if (hasRun && isCurrent && this.#sentCount === 0) this.#retain(sent.record);
    else this.#session.release(sent.record);
    return true;
  }

  #retain(record: FutureRecord | undefined): void {
    if (this.#retainedTask !== undefined) this.#session.release(this.#retainedTask);
    this.#retainedTask = record;
  }

  /** Warns about large shared arguments, which the scheduler forwards to every worker. */
  #warnOfSize(template: PackedTemplate): void {
    const bytes = packedBytes(template);
    if (bytes < dispatchLimits.sharedWarningBytes) return;
    const size = `${Math.round(bytes / 1e6)} MB`;
    const message =
      `the shared arguments take ${size}, and every worker loads them: ` +
      "if that is slow, put them in a file that the calls read";
    this.#session.warnOnce("large-shared", message);
  }

  #reportArgumentSize(batches: readonly CallBatch[], packedArgs: readonly PackedValue[]): void {
    let bytes = 0;
    for (const { frames } of packedArgs) for (const frame of frames) bytes += frame.byteLength;
    const calls = batches.reduce((sum, { indexes }) => sum + indexes.length, 0);
    this.#listener.onEvent({ type: "packed", bytesPerCall: bytes / calls });
  }
}

/** A task that the scheduler has, until it is released. */
interface SentTask {
  readonly batch: CallBatch;
  /** The calls whose outcome the task still owes, once one of them has held it up. */
  kept?: ReadonlySet<number>;
  readonly record: FutureRecord;
  /** The value of `connectionChanges` when the task was sent. */
  readonly connection: number;
}
