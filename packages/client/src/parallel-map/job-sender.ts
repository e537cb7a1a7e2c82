// Sends the calls of a map that has started its own batch jobs. It finds out which calls were killed for
// memory or time, and starts a further cluster for each larger size of job that they are tried again in.
import { parseBytes } from "@acme/config";
import { interruptionsTopic, type WireMap } from "@acme/protocol";
import type { Wording } from "@acme/runtime/text";
import { formatClock } from "@acme/runtime/text";
import { getOrInsert, groupBy } from "@acme/runtime/values";
import type { Client } from "../client.js";
import type { CallInterruptedError } from "../errors.js";
import { mapLimits } from "../limits.js";
import type { BatchJobs } from "../target.js";
import type { OwnArgs } from "./call-source.js";
import { sizeText } from "./call-usages.js";
import { clusterWish, taskNeeds } from "./cluster-options.js";
import { type MapPlan, mapRules } from "./compute-options.js";
import type { CallBatch, Fault, JobSize, MapEvent, RemainingTasks, TaskId } from "./core/state.js";
import {
  type CallSender,
  type FailedCall,
  type MapTask,
  type SenderListener,
  startOwn,
} from "./map-cluster.js";
import { CallKilledError, errorCodeOf, isOutOfMemory } from "./map-errors.js";
import { faultOf, keyOf, TaskSender } from "./task-sender.js";

/** The cluster of one size of job. */
interface Pool {
  readonly client: Client;
  readonly jobs: BatchJobs;
  readonly sender: TaskSender;
}

/** How a call was cut short, as the scheduler or its worker tells it. */
interface Cut {
  readonly worker: string;
  readonly ranMs: number;
  /** It is known that no other call ran on that worker. */
  readonly isAlone: boolean;
}

const nameOf = (size: JobSize | undefined): string =>
  size === undefined ? "" : `-${size.memoryBytes ?? 0}-${size.walltimeS ?? 0}`;

export class JobSender implements CallSender {
  hasGivenUp = false;
  readonly #plan: MapPlan;
  readonly #task: MapTask;
  readonly #listener: SenderListener;
  readonly #first: Pool;
  readonly #larger = new Map<string, Promise<Pool>>();
  readonly #batches = new Map<TaskId, CallBatch>();
  readonly #over = new AbortController();

  constructor(client: Client, plan: MapPlan, task: MapTask, listener: SenderListener) {
    this.#plan = plan;
    this.#task = task;
    this.#listener = listener;
    this.#first = this.#poolOf(client, true);
  }

  #poolOf(client: Client, isFirst: boolean): Pool {
    const jobs = client.session.cluster?.batchJobs as BatchJobs;
    const onEvent = (event: MapEvent) => {
      if (isFirst || event.type !== "slots") this.#listener.onEvent(this.#judged(event, jobs));
    };
    // Jobs come and go here; the cluster reports those that cannot start.
    const listener = { ...this.#listener, onEvent, onMissing: () => {} };
    client.session.subscribe(interruptionsTopic, (event) => this.#interrupted(event, jobs));
    return { client, jobs, sender: new TaskSender(client, this.#task, listener) };
  }

  send(batches: readonly CallBatch[], ownArgsOf: (index: number) => OwnArgs): void {
    for (const batch of batches) this.#batches.set(batch.taskId, batch);
    for (const [name, alike] of groupBy(batches, ({ size }) => nameOf(size))) {
      const [{ size }] = alike;
      if (size === undefined) this.#first.sender.send(alike, ownArgsOf);
      else {
        const wanted = () => alike.filter(({ taskId }) => this.#batches.has(taskId));
        getOrInsert(this.#larger, name, () => this.#start(size, alike.length)).then(
          ({ sender }) => sender.send(wanted(), ownArgsOf),
          (error: Error) => this.#refused(wanted(), error),
        );
      }
    }
  }

  async #start(size: JobSize, calls: number): Promise<Pool> {
    const { options, coordinator, estimateMemory } = this.#plan;
    const { memoryBytes, walltimeS: walltime = options.walltime } = size;
    const memory = memoryBytes && { memPerCall: memoryBytes, memPerWorker: undefined };
    const sized = { ...options, ...memory, walltime, nWorkers: undefined };
    sized.batchSystem ??= coordinator?.batchSystem;
    const kept = coordinator && { ...coordinator.kept, name: coordinator.kept.name + nameOf(size) };
    const wish = { ...clusterWish(sized, calls, estimateMemory), kept, interactive: false };
    // Only these calls may be left, for hours.
    this.#first.jobs.releaseIdle({ minimum: 0 });
    const { client } = await startOwn({ wish, signal: this.#over.signal });
    const pool = this.#poolOf(client, false);
    pool.jobs.releaseIdle({ minimum: 0, maximum: options.nWorkers ?? mapLimits.largerJobs });
    return pool;
  }

  #refused(batches: readonly CallBatch[], error: Error): void {
    for (const { taskId } of batches) {
      this.#batches.delete(taskId);
      this.#listener.onEvent({ type: "task-failed", taskId, fault: faultOf(error) });
    }
  }

  /** The same event; calls that ran out of memory get a larger job if they may have one. */
  #judged(event: MapEvent, jobs: BatchJobs): MapEvent {
    const batch = "taskId" in event ? this.#batches.get(event.taskId) : undefined;
    if (batch === undefined || !("taskId" in event)) return event;
    this.#batches.delete(batch.taskId);
    const judge = (fault: Fault): Fault => {
      if (!isOutOfMemory((fault.payload as FailedCall).error)) return fault;
      return { ...fault, larger: this.#moreMemory(batch, jobs) };
    };
    if (event.type === "task-ended") {
      const ends = event.ends.map((end) => (end.ok ? end : { ...end, fault: judge(end.fault) }));
      return { ...event, ends };
    }
    const { error } = event.fault.payload as FailedCall;
    if (errorCodeOf(error) === "CALL_INTERRUPTED") {
      const { worker, ranMs } = error as CallInterruptedError;
      void this.#askWhy(batch, jobs, { worker, ranMs, isAlone: false });
    }
    return { ...event, fault: judge(event.fault) };
  }

  #interrupted(event: WireMap, jobs: BatchJobs): void {
    const key = event.get("key");
    const batch = [...this.#batches.values()].find((one) => keyOf(this.#task, one) === key);
    if (batch === undefined) return;
    const [worker, death] = [String(event.get("worker")), event.get("death")];
    if (death === "memory" || death === "killed") this.#killed(batch, jobs, worker);
    if (death !== undefined) return;
    const cut = {
      worker,
      ranMs: Number(event.get("ran_ms")),
      isAlone: event.get("alone") === true,
    };
    void this.#askWhy(batch, jobs, cut);
  }

  /** The call is tried again meanwhile, as after a preemption or the crash of a node. */
  async #askWhy(batch: CallBatch, jobs: BatchJobs, { worker, ranMs, isAlone }: Cut): Promise<void> {
    const beganMs = Date.now() - ranMs;
    const end = await jobs.endOf(worker);
    if (end?.limit === "memory" && isAlone) this.#killed(batch, jobs, worker);
    if (end?.limit !== "time") return;
    // One that began late in its job may well fit into the next one.
    const { jobStartMs, jobStartShare } = mapLimits;
    if (beganMs - end.startMs > jobStartMs + jobStartShare * end.walltimeMs) return;
    this.#killed(batch, jobs, worker, end.walltimeMs);
  }

  /** @param walltimeMs - the time limit that it has reached; undefined: it ran out of memory */
  #killed(batch: CallBatch, jobs: BatchJobs, worker: string, walltimeMs?: number): void {
    const [index, other] = batch.indexes;
    if (index === undefined || other !== undefined) return;
    const isTime = walltimeMs !== undefined;
    const bytes = this.#memoryOf(batch, jobs);
    const text: Wording = (spell) =>
      isTime
        ? `the call was killed at the time limit of its job, ${formatClock(Math.round(walltimeMs / 1_000))}: ` +
          `raise ${spell("walltime")}, or ${spell("maxWalltime")} for such calls alone`
        : `the call was killed for using more memory than ${bytes ? sizeText(bytes) : "its job had"}: ` +
          `raise ${spell("memPerCall")}, or ${spell("maxMem")} for such calls alone`;
    const fault = faultOf(new CallKilledError(isTime ? "time" : "memory", text), worker);
    const larger = isTime ? this.#moreTime(batch, jobs, walltimeMs) : this.#moreMemory(batch, jobs);
    this.#listener.onEvent({
      type: "killed",
      index,
      size: batch.size,
      fault: { ...fault, larger },
    });
  }

  #memoryOf({ size }: CallBatch, jobs: BatchJobs): number | undefined {
    return size?.memoryBytes ?? taskNeeds(this.#plan.options).memoryBytes ?? jobs.memoryBytes;
  }

  /** Undefined at the ceiling, and without one. */
  #moreMemory(batch: CallBatch, jobs: BatchJobs): JobSize | undefined {
    const { options } = this.#plan;
    const had = this.#memoryOf(batch, jobs) ?? 0;
    const wanted = had * mapRules(options).retries.memoryFactor || Number.POSITIVE_INFINITY;
    const memoryBytes = Math.ceil(Math.min(wanted, parseBytes(options.maxMem ?? 0)));
    return memoryBytes > had ? { ...batch.size, memoryBytes } : undefined;
  }

  #moreTime({ size }: CallBatch, jobs: BatchJobs, hadMs: number): JobSize | undefined {
    const { maxWalltime } = this.#plan.options;
    const ms = Math.min(2 * hadMs, maxWalltime === undefined ? 0 : jobs.walltimeMs(maxWalltime));
    return ms > hadMs ? { ...size, walltimeS: Math.ceil(ms / 1_000) } : undefined;
  }

  cancel(taskIds: readonly TaskId[]): void {
    this.hasGivenUp ||= taskIds.length > 0;
    for (const taskId of taskIds) this.#batches.delete(taskId);
    this.#first.sender.cancel(taskIds);
    for (const pool of this.#larger.values())
      pool.then(({ sender }) => sender.cancel(taskIds), noop);
  }

  tellRemaining(remaining: RemainingTasks): void {
    this.#first.sender.tellRemaining(remaining);
  }

  async close(): Promise<void> {
    this.hasGivenUp = this.#batches.size > 0 || this.hasGivenUp;
    this.#first.sender.close();
    this.#over.abort();
    const close = ({ sender, client }: Pool) => {
      sender.close();
      return client.close();
    };
    await Promise.allSettled([...this.#larger.values()].map((pool) => pool.then(close)));
  }
}

/** A cluster that did not start has failed its calls already. */
const noop = (): void => {};
