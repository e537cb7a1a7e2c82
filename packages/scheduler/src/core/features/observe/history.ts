// Time series of cluster and worker metrics, sampled at heartbeats. Each has a fixed capacity. When it is
// full, pairs of samples are merged, so that it always covers the whole lifetime.
//
// `takeDueSamples` records them, and `clusterHistory` or `Samples.since` reads them.
import type { History } from "@acme/protocol/dashboard";
import { getOrInsert } from "@acme/runtime/values";
import type { WorkerState } from "../../engine/model.js";
import type { EngineState } from "../../engine/state.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { readNumber, residentBytes } from "./activities.js";
import type { Outcomes } from "./outcomes.js";

/** A time series with one column per metric. */
export class Samples<Name extends string> {
  everyMs: number = coreLimits.historyEveryMs;
  length = 0;
  readonly #names: readonly Name[];
  readonly #atMs: Float64Array;
  readonly #columns: readonly Float64Array[];

  constructor(names: readonly Name[], capacity: number) {
    this.#names = names;
    this.#atMs = new Float64Array(capacity);
    this.#columns = names.map(() => new Float64Array(capacity));
  }

  /** The time of the latest sample, or −Infinity if there is none. */
  get lastMs(): number {
    return this.length === 0 ? Number.NEGATIVE_INFINITY : (this.#atMs[this.length - 1] as number);
  }

  isDue(nowMs: number): boolean {
    return nowMs - this.lastMs >= this.everyMs;
  }

  add(nowMs: number, values: Readonly<Record<Name, number>>): void {
    if (this.length === this.#atMs.length) this.#halve();
    this.#atMs[this.length] = nowMs;
    for (const [i, name] of this.#names.entries()) {
      (this.#columns[i] as Float64Array)[this.length] = values[name];
    }
    this.length += 1;
  }

  /** Replaces each pair of samples with their average, at the time of the second. */
  #halve(): void {
    this.everyMs *= 2;
    this.length = Math.floor(this.length / 2);
    for (let i = 0; i < this.length; i++) {
      this.#atMs[i] = this.#atMs[2 * i + 1] as number;
      for (const column of this.#columns) {
        column[i] = ((column[2 * i] as number) + (column[2 * i + 1] as number)) / 2;
      }
    }
  }

  /** Returns the samples taken after a time. */
  since(afterMs: number): History {
    const times = this.#atMs.subarray(0, this.length);
    const firstIndex = times.findIndex((atMs) => atMs > afterMs);
    const from = firstIndex < 0 ? this.length : firstIndex;
    const sliceColumn = (column: Float64Array) => Array.from(column.subarray(from, this.length));
    const columns = this.#names.map((name, i) => [
      name,
      sliceColumn(this.#columns[i] as Float64Array),
    ]);
    return { atMs: sliceColumn(this.#atMs), columns: Object.fromEntries(columns) };
  }
}

const clusterMetricNames = [
  "tasksPerSecond",
  "busyThreads",
  "threads",
  "memoryBytes",
  "cpuPercent",
  "spilledBytes",
  "schedulerBusy",
] as const;

const workerMetricNames = ["cpuPercent", "memoryBytes", "busyThreads"] as const;

export class Histories {
  /** Null until the first heartbeat. */
  cluster: Samples<(typeof clusterMetricNames)[number]> | null = null;
  workers: Map<WorkerState, Samples<(typeof workerMetricNames)[number]>> = new Map();
  /** The count of ended tasks and calls, and the scheduler's busy time, as of the last sample. */
  ended = 0;
  busyMs = 0;
  /** The scheduler's busy time, from the latest `measured` event. */
  measuredBusyMs = 0;
}

type Turn = TurnWith<{ histories: Histories; outcomes: Outcomes }>;

/** Takes any samples that are due when a heartbeat arrives. */
export function takeDueSamples(turn: Turn, worker: WorkerState): void {
  const { histories } = turn.state;
  const samples = getOrInsert(
    histories.workers,
    worker,
    () => new Samples(workerMetricNames, coreLimits.historyOfWorker),
  );
  if (samples.isDue(turn.nowMs)) samples.add(turn.nowMs, workerMetrics(worker));
  histories.cluster ??= new Samples(clusterMetricNames, coreLimits.historyOfCluster);
  if (histories.cluster.isDue(turn.nowMs)) sampleCluster(turn, histories.cluster);
}

function sampleCluster({ state, nowMs }: Turn, samples: NonNullable<Histories["cluster"]>): void {
  const { histories, outcomes, totalThreads: threads } = state;
  const endedCount = outcomes.done + outcomes.failed - outcomes.reused;
  const sinceMs = Math.max(samples.lastMs, state.settings.startedMs);
  const elapsedMs = Math.max(1, nowMs - sinceMs);
  const sum = { busyThreads: 0, memoryBytes: 0, cpuPercent: 0, spilledBytes: 0 };
  for (const worker of state.workers.values()) {
    const { busyThreads, memoryBytes, cpuPercent } = workerMetrics(worker);
    sum.busyThreads += busyThreads;
    sum.memoryBytes += memoryBytes;
    sum.cpuPercent += cpuPercent;
    sum.spilledBytes += readNumber(worker.metrics.get("spilled_bytes"), "disk") ?? 0;
  }
  samples.add(nowMs, {
    ...sum,
    threads,
    tasksPerSecond: ((endedCount - histories.ended) * 1000) / elapsedMs,
    schedulerBusy: Math.min(1, (histories.measuredBusyMs - histories.busyMs) / elapsedMs),
  });
  histories.ended = endedCount;
  histories.busyMs = histories.measuredBusyMs;
}

const workerMetrics = (worker: WorkerState) => ({
  cpuPercent: readNumber(worker.metrics, "cpu") ?? 0,
  memoryBytes: residentBytes(worker) ?? 0,
  busyThreads: Math.min(worker.nthreads, worker.busySlots),
});

export function endHistory({ state }: Turn, worker: WorkerState): void {
  state.histories.workers.delete(worker);
}

const emptyHistory: History = { atMs: [], columns: {} };

/** Returns the cluster's samples taken after `afterMs`. */
export const clusterHistory = (
  { histories }: EngineState & { histories: Histories },
  afterMs = 0,
): History => histories.cluster?.since(afterMs) ?? emptyHistory;
