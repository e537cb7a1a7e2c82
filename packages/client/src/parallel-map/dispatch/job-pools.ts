// The clusters of a map that has started its own batch jobs, one for each size of job: starts them, sends each
// call to its own, and moves the map's workers between them. Why calls were killed is not known here.

import { begunCalls, begunCallsFolder } from "@acme/calls/begun-calls";
import { getOrInsert, groupBy } from "@acme/runtime/values";
import type { Client } from "../../client.js";
import { NoClusterError } from "../../errors.js";
import type { ProvideOptions } from "../../provide-options.js";
import type { BatchJobs } from "../../target.js";
import type { CallBatch, JobSize, RemainingTasks, TaskId } from "../core/state.js";
import type { OwnArgs } from "../inputs/call-source.js";
import { taskNeeds } from "../options/cluster-options.js";
import type { MapDefinition } from "../options/compute-options.js";
import { type DoneCalls, type JobGroup, jobGroups, jobWish } from "./job-groups.js";
import { dispatchLimits } from "./limits.js";
import { startOwn } from "./map-client.js";
import type { MapTask, SenderListener } from "./map-cluster.js";
import { nextLimits } from "./size-classes.js";
import { faultOf, keyOf, TaskSender } from "./task-sender.js";

/** The cluster of one size of job. */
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
  /** Who is told of the tasks on a cluster. */
  readonly listenerFor: (client: Client, jobs: BatchJobs) => SenderListener;
}

/** A pool from the moment at which it is asked for. */
interface Entry {
  readonly pool: Promise<Pool>;
  started?: Pool;
  /** The most workers that it may have, where the map limits the total. */
  limit: number;
  slots: number;
}

export const nameOf = (size: JobSize | undefined): string =>
  size === undefined ? "" : `-${size.memoryBytes ?? 0}-${size.walltimeS ?? 0}`;

export class JobPools {
  readonly first: Pool;
  readonly #parts: PoolParts;
  readonly #listener: SenderListener;
  readonly #groups: readonly [JobGroup, ...JobGroup[]];
  /** By position; a call that is not in it belongs to the first group. */
  readonly #groupOfCall = new Map<number, JobGroup>();
  /** By the end of their names. */
  readonly #entries = new Map<string, Entry>();
  #starting = 0;
  readonly #over = new AbortController();
  readonly #timer = setInterval(() => this.#shareWorkers(), dispatchLimits.shareWorkersMs).unref();

  /** @param client - of the cluster of the first group */
  constructor(client: Client, parts: PoolParts, listener: SenderListener) {
    this.#parts = parts;
    this.#listener = listener;
    const { definition, done } = parts;
    this.#groups = jobGroups(definition, done, definition.estimateMemory);
    const [first, ...others] = this.#groups;
    this.first = this.#poolOf(client, first, "");
    // A cluster that is alone may have all workers.
    const limit =
      others.length === 0 ? (definition.options.nWorkers ?? 0) : this.first.jobs.workers;
    const pool = Promise.resolve(this.first);
    this.#entries.set("", { pool, started: this.first, limit, slots: 0 });
    if (others.length === 0) return;
    this.#bound(this.first.jobs, limit, undefined);
    this.#failureOf(this.first, first.wish).then(listener.onFatal);
    for (const group of others) {
      for (const index of group.indexes ?? []) this.#groupOfCall.set(index, group);
      // An earlier coordinator may have left jobs of a group whose calls are done.
      if (group.indexes?.length === 0 && definition.coordinator === undefined) continue;
      const entry = this.#start(group, undefined, group.wish);
      this.#entries.set(group.suffix, entry);
      entry.pool
        .then((started) => this.#failureOf(started, group.wish))
        .then(listener.onFatal, listener.onFatal);
    }
    this.#awaitFirstWorker().catch(listener.onFatal);
  }

  /** Those whose clusters are there. */
  get started(): Pool[] {
    return [...this.#entries.values()].flatMap(({ started }) => started ?? []);
  }

  /** The memory that a call has in its job, if the map has asked for any. */
  memoryOf(batch: CallBatch): number | undefined {
    const options = { ...this.#parts.definition.options, ...this.#groupOf(batch).request };
    return batch.size?.memoryBytes ?? taskNeeds(options).memoryBytes;
  }

  #groupOf({ indexes }: CallBatch): JobGroup {
    return this.#groupOfCall.get(indexes[0] as number) ?? this.#groups[0];
  }

  /** The end of the name of the cluster that a task belongs on. */
  suffixOf(batch: CallBatch): string {
    return this.#groupOf(batch).suffix + nameOf(batch.size);
  }

  send(batches: readonly CallBatch[], ownArgsOf: (index: number) => OwnArgs): void {
    for (const [suffix, alike] of groupBy(batches, (batch) => this.suffixOf(batch))) {
      const wanted = () => alike.filter(({ taskId }) => this.#parts.batches.has(taskId));
      const entry = getOrInsert(this.#entries, suffix, () => this.#startLarger(alike));
      if (entry.started?.jobs.withoutWorkers.length === 0) {
        entry.started.sender.send(alike, ownArgsOf);
        continue;
      }
      entry.pool.then(
        async ({ sender, jobs }) => {
          await this.#reserveBegun(jobs, alike);
          sender.send(wanted(), ownArgsOf);
        },
        (error: Error) => alike[0].size && this.#refuse(wanted(), error),
      );
    }
  }

  /** A suspended or unreachable job may still finish the calls that it began for an earlier coordinator. */
  async #reserveBegun(jobs: BatchJobs, batches: readonly CallBatch[]): Promise<void> {
    const { definition, task } = this.#parts;
    if (definition.coordinator === undefined) return;
    for (const job of jobs.withoutWorkers) {
      const ids = begunCalls(begunCallsFolder(definition.coordinator.kept.folder, job));
      const begun = batches.filter(({ indexes }) =>
        indexes.some((at) => ids.includes(task.idOf(at))),
      );
      const keys = begun.map((batch) => keyOf(task, batch));
      if (keys.length > 0) await jobs.reserve(job, keys);
    }
  }

  /** For calls that were killed. If such jobs cannot run, only these calls fail. */
  #startLarger(batches: readonly [CallBatch, ...CallBatch[]]): Entry {
    const { definition } = this.#parts;
    const { nWorkers } = definition.options;
    const [batch] = batches;
    const group = this.#groupOf(batch);
    const { memoryBytes, walltimeS: walltime = definition.options.walltime } = batch.size ?? {};
    const memory = memoryBytes && { memPerCall: memoryBytes, memPerWorker: undefined };
    const own = { ...group.request, ...memory, walltime };
    const sized = jobWish(definition, own, batches.length, definition.estimateMemory);
    // Under a limit, its first worker has to wait until another cluster has given one up.
    const wish = { ...sized, workers: nWorkers && 0, isOneOfSeveral: true };
    // Only these calls may be left, for hours.
    this.first.jobs.releaseIdle({ minimum: 0 });
    const entry = this.#start(group, batch.size, wish);
    const giveUp = async (pool: Pool) => {
      const error = await this.#failureOf(pool, wish);
      const suffix = this.suffixOf(batch);
      const open = [...this.#parts.batches.values()].filter((one) => this.suffixOf(one) === suffix);
      pool.sender.cancel(open.map(({ taskId }) => taskId));
      this.#refuse(open, error);
      // The next call that needs this size tries anew.
      this.#entries.delete(suffix);
      await closePool(pool);
    };
    entry.pool.then(giveUp).catch(noop);
    return entry;
  }

  #start(group: JobGroup, size: JobSize | undefined, sized: ProvideOptions): Entry {
    const { coordinator } = this.#parts.definition;
    const suffix = group.suffix + nameOf(size);
    const kept = coordinator && { ...coordinator.kept, name: coordinator.kept.name + suffix };
    const batchSystem = sized.batchSystem ?? coordinator?.batchSystem;
    const wish = { ...sized, kept, batchSystem, interactive: false };
    this.#starting += 1;
    const starting = startOwn({ wish, signal: this.#over.signal }).finally(() => {
      this.#starting -= 1;
    });
    const pool = starting.then(({ client }) => {
      const started = this.#poolOf(client, group, suffix);
      const { jobs } = started;
      Object.assign(entry, { started, limit: jobs.workers });
      this.#bound(jobs, entry.limit, size);
      return started;
    });
    const entry: Entry = { pool, limit: 0, slots: 0 };
    return entry;
  }

  /** Without a limit on the total, a group may grow to what it has asked for, however few jobs it has adopted. */
  #bound(jobs: BatchJobs, limit: number, size: JobSize | undefined): void {
    const isLimited = this.#parts.definition.options.nWorkers !== undefined;
    const maximum = isLimited ? limit : size && dispatchLimits.largerJobs;
    jobs.releaseIdle({ minimum: 0, ...(maximum !== undefined && { maximum }) });
  }

  #poolOf(client: Client, { request }: JobGroup, suffix: string): Pool {
    const { definition, task, listenerFor } = this.#parts;
    const jobs = client.session.cluster?.batchJobs as BatchJobs;
    const listener = listenerFor(client, jobs);
    const onEvent: SenderListener["onEvent"] = (event) =>
      listener.onEvent(event.type === "slots" ? this.#allSlots(suffix, event.count) : event);
    // A call takes as much of a worker as the largest of its group, for which the worker was sized.
    const options = { ...task.options, ...taskNeeds({ ...definition.options, ...request }) };
    const sender = new TaskSender(client, { ...task, options }, { ...listener, onEvent });
    return { client, jobs, sender };
  }

  #allSlots(suffix: string, slots: number) {
    Object.assign(this.#entries.get(suffix) ?? {}, { slots });
    const count = [...this.#entries.values()].reduce((sum, entry) => sum + entry.slots, 0);
    return { type: "slots", count } as const;
  }

  /** Resolves only if the cluster gives up before it has had a worker. */
  async #failureOf({ jobs }: Pool, { neededBy }: ProvideOptions): Promise<Error> {
    const why = await jobs.failedStart;
    return new NoClusterError(
      `no job could be started${neededBy ? ` for ${neededBy}` : ""}: ${why}`,
    );
  }

  #refuse(batches: readonly CallBatch[], error: Error): void {
    for (const { taskId } of batches) {
      this.#parts.batches.delete(taskId);
      this.#listener.onEvent({ type: "task-failed", taskId, fault: faultOf(error) });
    }
  }

  /** @throws NoClusterError if no cluster has a worker within `setupTimeout` */
  async #awaitFirstWorker(): Promise<void> {
    const { setupTimeout } = this.#parts.definition.options;
    if (setupTimeout === undefined) return;
    const limits = { timeoutMs: setupTimeout * 1_000, signal: this.#over.signal };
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

  /** A worker that is taken from a cluster finishes its calls first. */
  #shareWorkers(): void {
    if (this.#entries.size === 1) return;
    for (const { sender } of this.started) sender.rest();
    const { nWorkers } = this.#parts.definition.options;
    // A cluster that is starting may adopt jobs, which count too.
    if (nWorkers === undefined || this.#starting > 0) return;
    const open = groupBy([...this.#parts.batches.values()], (batch) => this.suffixOf(batch));
    const entries = [...this.#entries];
    const loads = entries.map(([suffix, { started, limit }]) => {
      const calls = open.get(suffix)?.length ?? 0;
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

  /** What the core holds back may be of any size, so only a map of one size can tell it. */
  tellRemaining(remaining: RemainingTasks): void {
    if (this.#groups.length === 1) this.first.sender.tellRemaining(remaining);
  }

  /** The first cluster is left to whoever has started it. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.first.sender.close();
    this.#over.abort();
    const others = [...this.#entries].filter(([suffix]) => suffix !== "");
    await Promise.allSettled(others.map(([, { pool }]) => pool.then(closePool)));
  }
}

function closePool({ sender, client }: Pool): Promise<void> {
  sender.close();
  return client.close();
}

/** A cluster that did not start has failed its calls already. */
const noop = (): void => {};
