// Manages the clusters of a map that submits its own batch jobs, one cluster per job size. Starts the
// clusters, routes each call to the right one, and divides the allowed workers among them.

import { readStartedCalls, startedCallsFolder } from "@acme/calls/begun-calls";
import type { BatchJobs, Client, ProvideOptions } from "@acme/futures";
import { NoClusterError } from "@acme/futures";
import { getOrInsert, groupBy } from "@acme/runtime/values";
import type { CallBatch, JobSize, RemainingTasks, TaskId } from "../../core/state.js";
import type { CallArgs } from "../../inputs/call-source.js";
import { taskResources } from "../../options/cluster-options.js";
import type { MapDefinition } from "../../options/compute-options.js";
import { dispatchLimits } from "../limits.js";
import { startOwnedClient } from "../map-client.js";
import type { MapTask, SenderListener } from "../map-cluster.js";
import { toFault } from "../task-faults.js";
import { batchTaskKey } from "../task-packing.js";
import { TaskSender } from "../task-sender.js";
import { type DoneCalls, groupClusterRequest, type JobGroup, jobGroups } from "./job-groups.js";
import { nextLimits } from "./size-classes.js";

/** The cluster for one job size. */
export interface Pool {
  readonly client: Client;
  readonly jobs: BatchJobs;
  readonly sender: TaskSender;
}

interface PoolParts {
  readonly definition: MapDefinition;
  readonly task: MapTask;
  readonly done: DoneCalls | undefined;
  /** The tasks that have not ended. */
  readonly batches: Map<TaskId, CallBatch>;
  /** Creates the listener for the tasks on a cluster. */
  readonly listenerFor: (client: Client, jobs: BatchJobs) => SenderListener;
}

/** A pool that has been requested and may still be starting. */
interface PoolEntry {
  readonly pool: Promise<Pool>;
  started?: Pool;
  /** The pool's worker limit, if the map limits the total. */
  limit: number;
  slots: number;
}

/** The part of a cluster's name that identifies a larger job size. Empty for the usual size. */
export const sizeSuffix = (size: JobSize | undefined): string =>
  size === undefined ? "" : `-${size.memoryBytes ?? 0}-${size.walltimeS ?? 0}`;

/**
 * Owned by a `JobSender`. The first pool wraps the caller's client. Pools for the other planned sizes start in the
 * constructor, and pools of larger jobs when a killed call needs one. `close` ends all but the first.
 */
export class JobPools {
  readonly first: Pool;
  readonly #parts: PoolParts;
  readonly #listener: SenderListener;
  readonly #groups: readonly [JobGroup, ...JobGroup[]];
  /** The group of each call, by position. Calls that are not listed belong to the first group. */
  readonly #groupOfCall = new Map<number, JobGroup>();
  /** The pools, by the suffix of their cluster's name. */
  readonly #entries = new Map<string, PoolEntry>();
  #startingCount = 0;
  readonly #stopped = new AbortController();
  readonly #timer = setInterval(() => this.#shareWorkers(), dispatchLimits.shareWorkersMs).unref();

  /** @param client - the client of the first group's cluster */
  constructor(client: Client, parts: PoolParts, listener: SenderListener) {
    this.#parts = parts;
    this.#listener = listener;
    const { definition, done } = parts;
    this.#groups = jobGroups(definition, done, definition.estimateMemory);
    const [first, ...others] = this.#groups;
    this.first = this.#createPool(client, first, "");
    // A map's only cluster may use all the workers.
    const limit =
      others.length === 0 ? (definition.options.nWorkers ?? 0) : this.first.jobs.workers;
    const pool = Promise.resolve(this.first);
    this.#entries.set("", { pool, started: this.first, limit, slots: 0 });
    // A coordinator abandons its run by itself once its only cluster has given up.
    if (others.length > 0 || definition.coordinator === undefined)
      this.#waitForStartFailure(this.first, first.clusterRequest).then(listener.onFatal);
    if (others.length === 0) return;
    this.#setWorkerLimit(this.first.jobs, limit, undefined);
    for (const group of others) {
      for (const index of group.indexes ?? []) this.#groupOfCall.set(index, group);
      // An earlier coordinator may have left jobs of a group whose calls are done.
      if (group.indexes?.length === 0 && definition.coordinator === undefined) continue;
      const entry = this.#start(group, undefined, group.clusterRequest);
      this.#entries.set(group.suffix, entry);
      entry.pool
        .then((started) => this.#waitForStartFailure(started, group.clusterRequest))
        .then(listener.onFatal, listener.onFatal);
    }
    this.#awaitFirstWorker().catch(listener.onFatal);
  }

  /** The pools whose clusters have started. */
  get started(): Pool[] {
    return [...this.#entries.values()].flatMap(({ started }) => started ?? []);
  }

  /** The memory that a call has in its job, if the map has asked for any. */
  memoryOf(batch: CallBatch): number | undefined {
    const options = { ...this.#parts.definition.options, ...this.#groupOf(batch).request };
    return batch.size?.memoryBytes ?? taskResources(options).memoryBytes;
  }

  #groupOf({ indexes }: CallBatch): JobGroup {
    return this.#groupOfCall.get(indexes[0] as number) ?? this.#groups[0];
  }

  /** Returns the name suffix of the cluster that should run a task. */
  suffixOf(batch: CallBatch): string {
    return this.#groupOf(batch).suffix + sizeSuffix(batch.size);
  }

  send(batches: readonly CallBatch[], callArgsOf: (index: number) => CallArgs): void {
    for (const [suffix, poolBatches] of groupBy(batches, (batch) => this.suffixOf(batch))) {
      const openBatches = () => poolBatches.filter(({ taskId }) => this.#parts.batches.has(taskId));
      const entry = getOrInsert(this.#entries, suffix, () => this.#startLarger(poolBatches));
      if (entry.started?.jobs.withoutWorkers.length === 0) {
        entry.started.sender.send(poolBatches, callArgsOf);
        continue;
      }
      entry.pool.then(
        async ({ sender, jobs }) => {
          await this.#reserveStartedCalls(jobs, poolBatches);
          sender.send(openBatches(), callArgsOf);
        },
        (error: Error) => poolBatches[0].size && this.#failBatches(openBatches(), error),
      );
    }
  }

  /**
   * Reserves calls for the suspended or unreachable job that began them under an earlier coordinator, since
   * that job may still finish them.
   */
  async #reserveStartedCalls(jobs: BatchJobs, batches: readonly CallBatch[]): Promise<void> {
    const { definition, task } = this.#parts;
    if (definition.coordinator === undefined) return;
    for (const job of jobs.withoutWorkers) {
      const ids = readStartedCalls(startedCallsFolder(definition.coordinator.kept.folder, job));
      const started = batches.filter(({ indexes }) =>
        indexes.some((at) => ids.includes(task.idOf(at))),
      );
      const keys = started.map((batch) => batchTaskKey(task, batch));
      if (keys.length > 0) await jobs.reserve(job, keys);
    }
  }

  /** Starts a pool of larger jobs for calls that were killed. If those jobs cannot run, only these calls fail. */
  #startLarger(batches: readonly [CallBatch, ...CallBatch[]]): PoolEntry {
    const { definition } = this.#parts;
    const { nWorkers } = definition.options;
    const [batch] = batches;
    const group = this.#groupOf(batch);
    const { memoryBytes, walltimeS: walltime = definition.options.walltime } = batch.size ?? {};
    const memory = memoryBytes && { memPerCall: memoryBytes, memPerWorker: undefined };
    const poolRequest = { ...group.request, ...memory, walltime };
    const sizedRequest = groupClusterRequest(
      definition,
      poolRequest,
      batches.length,
      definition.estimateMemory,
    );
    // If `nWorkers` is set, the pool starts empty and waits for another pool to release a worker.
    const clusterRequest = { ...sizedRequest, workers: nWorkers && 0, isOneOfSeveral: true };
    // Release idle jobs, since the retried calls may be the only work for hours.
    this.first.jobs.releaseIdle({ minimum: 0 });
    const entry = this.#start(group, batch.size, clusterRequest);
    const closeOnFailure = async (pool: Pool) => {
      const error = await this.#waitForStartFailure(pool, clusterRequest);
      const suffix = this.suffixOf(batch);
      const failedBatches = [...this.#parts.batches.values()].filter(
        (one) => this.suffixOf(one) === suffix,
      );
      pool.sender.cancel(failedBatches.map(({ taskId }) => taskId));
      this.#failBatches(failedBatches, error);
      // The next call that needs this size starts a new pool.
      this.#entries.delete(suffix);
      await closePool(pool);
    };
    entry.pool.then(closeOnFailure).catch(noop);
    return entry;
  }

  #start(group: JobGroup, size: JobSize | undefined, sizedRequest: ProvideOptions): PoolEntry {
    const { coordinator } = this.#parts.definition;
    const suffix = group.suffix + sizeSuffix(size);
    const kept = coordinator && { ...coordinator.kept, name: coordinator.kept.name + suffix };
    const batchSystem = sizedRequest.batchSystem ?? coordinator?.batchSystem;
    const clusterRequest = { ...sizedRequest, kept, batchSystem, interactive: false };
    this.#startingCount += 1;
    const starting = startOwnedClient({ clusterRequest, signal: this.#stopped.signal }).finally(
      () => {
        this.#startingCount -= 1;
      },
    );
    const pool = starting.then(({ client }) => {
      const started = this.#createPool(client, group, suffix);
      const { jobs } = started;
      Object.assign(entry, { started, limit: jobs.workers });
      this.#setWorkerLimit(jobs, entry.limit, size);
      return started;
    });
    const entry: PoolEntry = { pool, limit: 0, slots: 0 };
    return entry;
  }

  /**
   * Sets a pool's worker limit. Without `nWorkers`, a group may grow to its requested size, even if it
   * adopted fewer jobs.
   */
  #setWorkerLimit(jobs: BatchJobs, limit: number, size: JobSize | undefined): void {
    const isLimited = this.#parts.definition.options.nWorkers !== undefined;
    const maximum = isLimited ? limit : size && dispatchLimits.largerJobs;
    jobs.releaseIdle({ minimum: 0, ...(maximum !== undefined && { maximum }) });
  }

  #createPool(client: Client, { request }: JobGroup, suffix: string): Pool {
    const { definition, task, listenerFor } = this.#parts;
    const jobs = client.session.cluster?.batchJobs as BatchJobs;
    const listener = listenerFor(client, jobs);
    const onEvent: SenderListener["onEvent"] = (event) =>
      listener.onEvent(event.type === "slots" ? this.#totalSlotsEvent(suffix, event.count) : event);
    // Each call requests as much as the largest call of its group, since the workers were sized for that
    // call.
    const options = { ...task.options, ...taskResources({ ...definition.options, ...request }) };
    const sender = new TaskSender(client, { ...task, options }, { ...listener, onEvent });
    return { client, jobs, sender };
  }

  #totalSlotsEvent(suffix: string, slots: number) {
    Object.assign(this.#entries.get(suffix) ?? {}, { slots });
    const count = [...this.#entries.values()].reduce((sum, entry) => sum + entry.slots, 0);
    return { type: "slots", count } as const;
  }

  /** Resolves only if the cluster gives up, so that no worker can come. */
  async #waitForStartFailure({ jobs }: Pool, { neededBy }: ProvideOptions): Promise<Error> {
    const reason = await jobs.failedStart;
    return new NoClusterError(
      `no job could be started${neededBy ? ` for ${neededBy}` : ""}: ${reason}`,
    );
  }

  #failBatches(batches: readonly CallBatch[], error: Error): void {
    for (const { taskId } of batches) {
      this.#parts.batches.delete(taskId);
      this.#listener.onEvent({ type: "task-failed", taskId, fault: toFault(error) });
    }
  }

  /** @throws NoClusterError if no cluster has a worker within `setupTimeout` */
  async #awaitFirstWorker(): Promise<void> {
    const { setupTimeout } = this.#parts.definition.options;
    if (setupTimeout === undefined) return;
    const limits = { timeoutMs: setupTimeout * 1_000, signal: this.#stopped.signal };
    const waits = [...this.#entries.values()].map(async ({ pool }) =>
      (await pool).client.waitForWorkers(1, limits),
    );
    await Promise.any(waits).catch((cause: unknown) => {
      throw new NoClusterError(
        (spell) =>
          `no worker started within ${setupTimeout} s: raise ${spell("setupTimeout")}, or choose another partition`,
        { cause },
      );
    });
  }

  /** Redistributes the allowed workers among the pools. A worker that is removed finishes its calls first. */
  #shareWorkers(): void {
    if (this.#entries.size === 1) return;
    for (const { sender } of this.started) sender.releaseRetained();
    const { nWorkers } = this.#parts.definition.options;
    // A cluster that is starting may adopt jobs, which count too.
    if (nWorkers === undefined || this.#startingCount > 0) return;
    const batchesByPool = groupBy([...this.#parts.batches.values()], (batch) =>
      this.suffixOf(batch),
    );
    const entries = [...this.#entries];
    const loads = entries.map(([suffix, { started, limit }]) => {
      const calls = batchesByPool.get(suffix)?.length ?? 0;
      return { calls, workers: started?.jobs.workers ?? 0, limit };
    });
    const limits = nextLimits(nWorkers, loads);
    for (const [at, [, entry]] of entries.entries()) {
      if (entry.started === undefined || limits[at] === entry.limit) continue;
      entry.limit = limits[at] as number;
      entry.started.jobs.releaseIdle({ minimum: 0, maximum: entry.limit });
    }
  }

  cancel(taskIds: readonly TaskId[]): void {
    for (const { sender } of this.started) sender.cancel(taskIds);
  }

  /**
   * Reports the remaining work only if the map has a single job size, since the sizes of unsent calls are
   * not known.
   */
  reportRemaining(remaining: RemainingTasks): void {
    if (this.#groups.length === 1) this.first.sender.reportRemaining(remaining);
  }

  /** Closes all clusters except the first, which belongs to the caller. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.first.sender.close();
    this.#stopped.abort();
    const others = [...this.#entries].filter(([suffix]) => suffix !== "");
    await Promise.allSettled(others.map(([, { pool }]) => pool.then(closePool)));
  }
}

function closePool({ sender, client }: Pool): Promise<void> {
  sender.close();
  return client.close();
}

/** Ignores the error of a cluster that did not start, since its calls have already been failed. */
const noop = (): void => {};
