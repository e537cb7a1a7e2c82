// Sends the calls of a map that submits its own batch jobs. Detects calls that were killed at a memory or
// time limit, and chooses a larger job size for their retry.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { type CallInterruptedError, isOutOfMemory, noteScriptKill } from "@acme/calls";
import { parseBytes } from "@acme/config";
import type { BatchJobs, Client, JobTime } from "@acme/futures";
import { interruptionsTopic, type WireMap } from "@acme/protocol";
import { formatWalltime, sizeText, type Wording } from "@acme/runtime/text";
import type {
  CallBatch,
  Fault,
  JobSize,
  MapEvent,
  RemainingTasks,
  TaskId,
} from "../../core/state.js";
import { CallKilledError, getErrorCode } from "../../errors/map-errors.js";
import type { CallArgs } from "../../inputs/call-source.js";
import { type MapDefinition, mapRules } from "../../options/compute-options.js";
import { memorySetting } from "../../options/per-call-options.js";
import { readJson, writeJson } from "../../status/records.js";
import { dispatchLimits } from "../limits.js";
import type { CallSender, FailedCall, MapTask, SenderListener } from "../map-cluster.js";
import { toFault } from "../task-faults.js";
import { batchTaskKey } from "../task-packing.js";
import type { DoneCalls } from "./job-groups.js";
import { JobPools, type Pool, sizeSuffix } from "./job-pools.js";
import {
  assessCutoff,
  countAsAttempt,
  isNearEnd,
  outcomeAtJobEnd,
  type TimeLimitCutoff,
} from "./time-limit-cuts.js";

/** An interruption of a call, as reported by the scheduler or the worker. */
interface Interruption {
  readonly worker: string;
  readonly ranMs: number;
  /** True if the call is known to have been the only one on its worker. */
  readonly isAlone: boolean;
}

interface SentRun {
  readonly definition: MapDefinition;
  readonly done: DoneCalls | undefined;
  /** The position of a call that was killed for memory together with the last coordinator. */
  readonly killedBefore: number | undefined;
}

/** Returns the key of a task in `#cutoffs`, which is the same for all coordinators of a run. */
const cutoffKey = ({ indexes, size }: CallBatch): string => `${indexes}${sizeSuffix(size)}`;

/**
 * Serves one session. `JobPools` does the sending; this class watches the events that come back. A "cutoff" records
 * that a call was running near its job's time limit; see `time-limit-cuts.ts`.
 */
export class JobSender implements CallSender {
  hasAbandonedCalls = false;
  readonly #definition: MapDefinition;
  readonly #task: MapTask;
  readonly #listener: SenderListener;
  readonly #pools: JobPools;
  readonly #batches = new Map<TaskId, CallBatch>();
  readonly #stopped = new AbortController();
  readonly #cutoffs: Record<string, TimeLimitCutoff>;
  /** When to next check whether a job that is near its time limit has ended, by job name. */
  readonly #recheckAtMs = new Map<string, number>();
  #killedBefore: number | undefined;

  constructor(
    client: Client,
    { definition, done, killedBefore }: SentRun,
    task: MapTask,
    listener: SenderListener,
  ) {
    this.#definition = definition;
    this.#task = task;
    this.#killedBefore = killedBefore;
    this.#listener = listener;
    const path =
      definition.coordinator && join(definition.coordinator.kept.folder, "time-limits.json");
    this.#cutoffs = (path && readJson(path)) || {};
    const listenerFor = this.#listenerFor.bind(this);
    const parts = { definition, task, done, batches: this.#batches, listenerFor };
    this.#pools = new JobPools(client, parts, listener);
    if (path !== undefined && !definition.options.checkpoints)
      void this.#watchJobEnds(path).catch(noop);
  }

  #listenerFor(client: Client, jobs: BatchJobs): SenderListener {
    const onEvent = (event: MapEvent) => this.#listener.onEvent(this.#withLargerJob(event, jobs));
    client.session.subscribe(interruptionsTopic, (event) => this.#onInterrupted(event, jobs));
    // Do not warn about missing workers: that is normal with batch jobs, and the cluster reports jobs that
    // cannot start.
    return { ...this.#listener, onEvent, onMissing: () => {} };
  }

  send(batches: readonly CallBatch[], callArgsOf: (index: number) => CallArgs): void {
    for (const batch of batches) this.#batches.set(batch.taskId, batch);
    const killed = batches.find((batch) => this.#wasKilledBefore(batch));
    // Do not resend the call that killed the last coordinator, since it would kill this coordinator too.
    const others = batches.filter((batch) => batch !== killed);
    const cutOffBatches = others.filter((batch) => this.#cutoffs[cutoffKey(batch)]?.isFinal);
    this.#pools.send(
      others.filter((batch) => !cutOffBatches.includes(batch)),
      callArgsOf,
    );
    if (cutOffBatches.length > 0) void this.#sendUnlessTimedOut(cutOffBatches, callArgsOf);
    if (killed === undefined) return;
    this.#killedBefore = undefined;
    // Report the killed call as sent, since it may be the only call left.
    this.#listener.onEvent({ type: "packed", bytesPerCall: 0 });
    const { job = "" } = this.#definition.coordinator?.memoryKill ?? {};
    this.#reportKill(killed, this.#pools.first.jobs, job);
  }

  /**
   * Sends calls that were running near the end of a job, unless that job has timed out. The job may have
   * ended before this coordinator started.
   */
  async #sendUnlessTimedOut(
    batches: readonly CallBatch[],
    callArgsOf: (index: number) => CallArgs,
  ): Promise<void> {
    this.#listener.onEvent({ type: "packed", bytesPerCall: 0 });
    const timedOut = await this.#reportTimedOutCalls(batches);
    const shouldSend = (batch: CallBatch) =>
      this.#batches.has(batch.taskId) && !timedOut.includes(batch);
    if (!this.#stopped.signal.aborted) this.#pools.send(batches.filter(shouldSend), callArgsOf);
  }

  #wasKilledBefore(batch: CallBatch): boolean {
    const { kept, memoryKill } = this.#definition.coordinator ?? {};
    if (batch.indexes.length > 1 || batch.indexes[0] !== this.#killedBefore) return false;
    // If the cluster differs, the kill was already counted and the call has moved to a larger job.
    return memoryKill?.cluster === `${kept?.name}${this.#pools.suffixOf(batch)}`;
  }

  /** Returns the event with a larger job size added for calls that ran out of memory, if the options allow it. */
  #withLargerJob(event: MapEvent, jobs: BatchJobs): MapEvent {
    const batch = "taskId" in event ? this.#batches.get(event.taskId) : undefined;
    if (batch === undefined || !("taskId" in event) || event.type === "task-held-up") return event;
    this.#batches.delete(batch.taskId);
    const addRetrySize = (fault: Fault): Fault => {
      const { error, worker } = fault.payload as FailedCall;
      if (!isOutOfMemory(error)) return fault;
      if (worker) jobs.noteKill(worker);
      return { ...fault, larger: this.#sizeWithMoreMemory(batch, jobs) };
    };
    if (event.type === "task-ended") {
      delete this.#cutoffs[cutoffKey(batch)];
      const ends = event.ends.map((end) =>
        end.ok ? end : { ...end, fault: addRetrySize(end.fault) },
      );
      return { ...event, ends };
    }
    const { error } = event.fault.payload as FailedCall;
    if (getErrorCode(error) === "CALL_INTERRUPTED") {
      const { worker, ranMs } = error as CallInterruptedError;
      void this.#queryInterruption(batch, jobs, { worker, ranMs, isAlone: false });
    }
    return { ...event, fault: addRetrySize(event.fault) };
  }

  #findBatch(key: unknown): CallBatch | undefined {
    return [...this.#batches.values()].find((one) => batchTaskKey(this.#task, one) === key);
  }

  #onInterrupted(event: WireMap, jobs: BatchJobs): void {
    const batch = this.#findBatch(event.get("key"));
    if (batch === undefined) return;
    const worker = String(event.get("worker"));
    const death = event.get("death");
    if (death === "memory" || death === "killed") {
      jobs.noteKill(worker);
      this.#reportKill(batch, jobs, worker);
    }
    if (death !== undefined) return;
    const interruption = {
      worker,
      ranMs: Number(event.get("ran_ms")),
      isAlone: event.get("alone") === true,
    };
    void this.#queryInterruption(batch, jobs, interruption);
  }

  /**
   * Asks the batch system whether an interrupted call hit a job limit. Meanwhile the call is retried, as
   * after a preemption or node crash.
   */
  async #queryInterruption(
    batch: CallBatch,
    jobs: BatchJobs,
    { worker, ranMs, isAlone }: Interruption,
  ): Promise<void> {
    const startedMs = Date.now() - ranMs;
    const end = await jobs.endOf(worker);
    if (end?.limit === "memory" && isAlone) this.#reportKill(batch, jobs, worker);
    // The workers decide whether a call with checkpoints goes on.
    if (end?.limit !== "time" || this.#definition.options.checkpoints) return;
    const { isFinal } = this.#recordCutoff(batch, worker, startedMs, end);
    if (isFinal) this.#reportKill(batch, jobs, worker, end.walltimeMs);
  }

  #recordCutoff(
    batch: CallBatch,
    worker: string,
    startedMs: number,
    job: JobTime,
  ): TimeLimitCutoff {
    const cutoff = assessCutoff(this.#cutoffs[cutoffKey(batch)], { worker, startedMs }, job);
    this.#cutoffs[cutoffKey(batch)] = cutoff;
    return cutoff;
  }

  /**
   * Periodically saves which calls are running near the end of their jobs. The next coordinator needs this,
   * since a coordinator usually has the same walltime as its workers and exits just before them.
   */
  async #watchJobEnds(path: string): Promise<void> {
    while (true) {
      await sleep(dispatchLimits.jobEndPollMs, undefined, { signal: this.#stopped.signal });
      for (const pool of this.#pools.started) void this.#recordCallsNearEnd(pool, path).catch(noop);
      const nowMs = Date.now();
      const dueBatches = [...this.#batches.values()].filter((batch) => {
        const cutoff = this.#cutoffs[cutoffKey(batch)];
        return (
          cutoff?.isFinal && nowMs >= Math.max(cutoff.endMs, this.#recheckAtMs.get(cutoff.job) ?? 0)
        );
      });
      if (dueBatches.length > 0) await this.#reportTimedOutCalls(dueBatches);
    }
  }

  /** Reports the calls whose jobs have timed out as killed, and returns their tasks. */
  async #reportTimedOutCalls(batches: readonly CallBatch[]): Promise<CallBatch[]> {
    const jobs = await this.#definition.coordinator?.listJobs().catch(() => undefined);
    return batches.filter((batch) => {
      const cutoff = this.#cutoffs[cutoffKey(batch)];
      if (cutoff?.job === undefined) return false;
      const job = jobs?.find(({ name }) => name === cutoff.job);
      this.#recheckAtMs.set(
        cutoff.job,
        Math.max(job?.endMs ?? 0, Date.now() + dispatchLimits.jobOverrunMs),
      );
      const outcome = jobs === undefined ? "may-run" : outcomeAtJobEnd(job);
      if (outcome === "interrupted")
        this.#cutoffs[cutoffKey(batch)] = { ...cutoff, isFinal: false };
      if (outcome !== "timed-out") return false;
      this.#reportKill(batch, this.#pools.first.jobs, cutoff.worker, cutoff.walltimeMs);
      return true;
    });
  }

  async #recordCallsNearEnd({ client, jobs }: Pool, path: string): Promise<void> {
    const running = await client.session.call({ op: "running_tasks" });
    for (const [key, worker, ranMs] of running as [string, string, number][]) {
      const job = jobs.timeOf(worker);
      if (job === undefined) continue;
      const isNear = isNearEnd(job, Date.now());
      const wasNear = !isNear && Object.values(this.#cutoffs).some((cut) => cut.worker === worker);
      const batch = isNear || wasNear ? this.#findBatch(key) : undefined;
      if (batch === undefined) continue;
      if (isNear) this.#recordCutoff(batch, worker, Date.now() - ranMs, job);
      // The job's end has moved, because the job was extended or suspended.
      else if (this.#cutoffs[cutoffKey(batch)]?.worker === worker)
        delete this.#cutoffs[cutoffKey(batch)];
    }
    if (!isDeepStrictEqual(this.#cutoffs, readJson(path) ?? {}))
      await writeJson(path, this.#cutoffs);
  }

  /**
   * Reports to the core that a call was killed at a job limit.
   *
   * @param walltimeMs - the time limit that was reached, or undefined if the call ran out of memory
   */
  #reportKill(batch: CallBatch, jobs: BatchJobs, worker: string, walltimeMs?: number): void {
    const [index, secondIndex] = batch.indexes;
    const isTimeLimit = walltimeMs !== undefined;
    const canSplit = isTimeLimit && this.#batches.has(batch.taskId);
    if (index === undefined || (secondIndex !== undefined && !canSplit)) return;
    const cutoff = isTimeLimit ? this.#cutoffs[cutoffKey(batch)] : undefined;
    const counted = cutoff && countAsAttempt(cutoff);
    if (counted) this.#cutoffs[cutoffKey(batch)] = counted;
    const kept = this.#definition.coordinator?.kept;
    if (kept)
      noteScriptKill(kept.folder, this.#task.idOf(index), worker, isTimeLimit ? "time" : "memory");
    const bytes = this.#memoryOf(batch, jobs);
    const text: Wording = (spell) =>
      isTimeLimit
        ? `the call was killed at the time limit of its job, ${formatWalltime(walltimeMs / 1_000)}: ` +
          `raise ${spell("walltime")}, or ${spell("maxWalltime")} for such calls alone; if it continues ` +
          `from its own files, give ${spell("checkpoints: true", "--checkpoints")}`
        : `the call was killed for using more memory than ${bytes ? sizeText(bytes) : "its job had"}: ` +
          `raise ${memorySetting(this.#definition.inputs, index, spell)}, or ${spell("maxMem")} for such calls alone`;
    const fault = toFault(new CallKilledError(isTimeLimit ? "time" : "memory", text), worker);
    const larger = isTimeLimit
      ? this.#sizeWithMoreTime(batch, jobs, walltimeMs)
      : this.#sizeWithMoreMemory(batch, jobs);
    this.#listener.onEvent({
      type: "killed",
      index,
      size: batch.size,
      lostAttempts: counted?.lostAttempts,
      fault: { ...fault, larger },
    });
  }

  #memoryOf(batch: CallBatch, jobs: BatchJobs): number | undefined {
    return this.#pools.memoryOf(batch) ?? jobs.memoryBytes;
  }

  /** Returns a job size with more memory, or undefined if `maxMem` is unset or already reached. */
  #sizeWithMoreMemory(batch: CallBatch, jobs: BatchJobs): JobSize | undefined {
    const { options } = this.#definition;
    const currentBytes = this.#memoryOf(batch, jobs) ?? 0;
    const wantedBytes =
      currentBytes * mapRules(options).retries.memoryFactor || Number.POSITIVE_INFINITY;
    const memoryBytes = Math.ceil(Math.min(wantedBytes, parseBytes(options.maxMem ?? 0)));
    return memoryBytes > currentBytes ? { ...batch.size, memoryBytes } : undefined;
  }

  #sizeWithMoreTime({ size }: CallBatch, jobs: BatchJobs, grantedMs: number): JobSize | undefined {
    const { maxWalltime } = this.#definition.options;
    // A site may grant less time than requested. Double the larger of the two, or the same request would be
    // repeated.
    const lastMs = Math.max(grantedMs, 1_000 * (size?.walltimeS ?? 0));
    const ms = Math.min(2 * lastMs, maxWalltime === undefined ? 0 : jobs.walltimeMs(maxWalltime));
    return ms > lastMs ? { ...size, walltimeS: Math.ceil(ms / 1_000) } : undefined;
  }

  cancel(taskIds: readonly TaskId[]): void {
    this.hasAbandonedCalls ||= taskIds.length > 0;
    for (const taskId of taskIds) this.#batches.delete(taskId);
    this.#pools.cancel(taskIds);
  }

  reportRemaining(remaining: RemainingTasks): void {
    this.#pools.reportRemaining(remaining);
  }

  async close(): Promise<void> {
    this.hasAbandonedCalls = this.#batches.size > 0 || this.hasAbandonedCalls;
    this.#stopped.abort();
    await this.#pools.close();
  }
}

/** Ignores the error of a failed poll, since polling continues. */
const noop = (): void => {};
