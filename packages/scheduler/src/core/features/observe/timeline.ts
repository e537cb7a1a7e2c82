// Records the dashboard's task stream over the scheduler's lifetime. Each time span that a worker reports
// becomes a bar in a "lane", a row that usually stands for one worker thread. timeline-bars.ts stores and
// merges the bars.
//
// `recordBars` adds the bars of an ended task, `recordRunning` notes the tasks in a heartbeat, and `endLanes`
// handles a worker that has left. `compactIfFull` keeps the size bounded.
import { isInternalKey, type TaskKey, taskKey } from "@acme/protocol";
import type { TimelineLane } from "@acme/protocol/dashboard";
import { getOrInsert } from "@acme/runtime/values";
import type { Task, WorkerState } from "../../engine/model.js";
import type { Heartbeat, RunEnd, TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { type Bar, Bars, barKindCodes, Compaction, nextResolutionMs } from "./timeline-bars.js";

type Turn = TurnWith<{ timeline: Timeline }>;

export class Timeline {
  /** Incremented whenever the bars are rebuilt. */
  epoch = 0;
  bars = new Bars(coreLimits.timelineResolutionMs);
  compaction: Compaction | null = null;
  lanes: TimelineLane[] = [];
  workers: Map<string, WorkerLanes> = new Map();
  functions: Map<string, number> = new Map();
  /** Who submitted each function: the index of the submitting function, or −1 for a client. */
  submitters: number[] = [];
  /** Run counts and total times, indexed by function and kind. */
  counts: number[] = [];
  spentMs: number[] = [];
  /** The number of runs that have no bar. */
  leftOut = 0;
}

/** A worker's interchangeable lanes for one kind of activity. */
interface LaneGroup {
  lanes: number[];
  /** The maximum number of lanes. */
  most: number;
  /** The first lane's thread number. Each further lane adds `step`. */
  readonly first: number;
  readonly step: number;
}

/**
 * A worker's lanes: one per thread (numbered from 0), one for time spent moving data (-1), and some for seceded
 * tasks that are waiting (from -2 down).
 */
class WorkerLanes {
  readonly threads: LaneGroup = { lanes: [], most: 1, first: 0, step: 1 };
  readonly moves: LaneGroup = { lanes: [], most: 1, first: -1, step: 0 };
  readonly waiting: LaneGroup = {
    lanes: [],
    most: coreLimits.timelineWaiting,
    first: -2,
    step: -1,
  };
  /** The tasks running at the last heartbeat, with their lanes. */
  running: RunningTask[] = [];
  /** The current call of each map task, if the worker reports it. */
  calls: Heartbeat["calls"];
  hasLeft = false;
  readonly address: string;
  readonly name: string;

  constructor({ address, name }: WorkerState) {
    this.address = address;
    this.name = String(name).slice(0, coreLimits.statusText);
  }
}

export interface RunningTask {
  readonly lane: number;
  readonly task: Task;
  /** Relative to the scheduler's start. */
  readonly startMs: number;
}

const kindCount = Object.keys(barKindCodes).length;

/** Adds bars for the time spans that a worker reports when a run ends. */
export function recordBars(turn: Turn, task: Task, worker: WorkerState, message: RunEnd): void {
  if (isInternalKey(task.key)) return;
  const { timeline, settings } = turn.state;
  const { startstops } = message;
  const lanes = ensureWorkerLanes(timeline, worker);
  const index = registerFunction(timeline, task.group.prefix.name);
  const shiftMs = clockErrorMs(startstops, turn.nowMs) - settings.startedMs;
  const failed = message.op === "task-erred" ? 1 : 0;
  for (const span of startstops) {
    const kind = kindOfSpan(span.get("action"), failed);
    const startMs = Number(span.get("start")) * 1000 + shiftMs;
    const busyMs = Math.max(0, Number(span.get("stop")) * 1000 + shiftMs - startMs);
    if (kind < 0 || !(busyMs <= coreLimits.longestDurationMs)) continue;
    const { key } = task;
    const stopMs = startMs + busyMs;
    const bar = { lane: 0, startMs, stopMs, busyMs, function: index, kind, count: 1, failed, key };
    if (kind > barKindCodes.failed) addBar(timeline, lanes.moves, lanes, bar);
    else if (task.processing?.longRunning === true) {
      addWaiting(timeline, lanes, bar, task.processing.secededAtMs - settings.startedMs);
    } else addBar(timeline, lanes.threads, lanes, bar);
  }
}

/** Splits a seceded task's bar into the time on its thread and the time spent waiting. */
function addWaiting(timeline: Timeline, lanes: WorkerLanes, bar: Bar, secededAtMs: number): void {
  const atMs = Math.min(Math.max(bar.startMs, secededAtMs), bar.stopMs);
  const computePart = {
    stopMs: atMs,
    busyMs: atMs - bar.startMs,
    kind: barKindCodes.compute,
    failed: 0,
  };
  addBar(timeline, lanes.threads, lanes, { ...bar, ...computePart });
  const waitingPart = { startMs: atMs, busyMs: bar.stopMs - atMs, kind: barKindCodes.waiting };
  addBar(timeline, lanes.waiting, lanes, { ...bar, ...waitingPart });
}

function addBar(timeline: Timeline, group: LaneGroup, worker: WorkerLanes, bar: Bar): void {
  const { counts, spentMs, bars } = timeline;
  const slot = bar.function * kindCount + bar.kind;
  counts[slot] = (counts[slot] as number) + 1;
  spentMs[slot] = (spentMs[slot] as number) + bar.busyMs;
  bar.lane = pickFreeLane(timeline, group, bar.startMs);
  if (bar.lane < 0) bar.lane = newLane(timeline, worker, group);
  if (bar.lane < 0) timeline.leftOut += 1;
  else bars.add(bar);
}

/**
 * Picks a lane for a run, since workers need not report the thread. Of the lanes free at `startMs`, takes
 * the most recently used. Returns −1 if none is free and the group may still grow.
 */
function pickFreeLane({ bars }: Timeline, { lanes, most }: LaneGroup, startMs: number): number {
  if (most === 1 && lanes.length === 1) return lanes[0] as number;
  let best = -1;
  let bestMs = Number.NEGATIVE_INFINITY;
  let soonest = -1;
  let soonestMs = Number.POSITIVE_INFINITY;
  for (const lane of lanes) {
    const stopMs = bars.growing[lane]?.stopMs ?? 0;
    if (stopMs > startMs + coreLimits.threadClockMs) {
      if (stopMs >= soonestMs) continue;
      soonest = lane;
      soonestMs = stopMs;
    } else if (stopMs > bestMs) {
      best = lane;
      bestMs = stopMs;
    }
  }
  return best < 0 && lanes.length >= most ? soonest : best;
}

/** Adds a lane and returns its index, or −1 if the lane limit has been reached. */
function newLane({ lanes }: Timeline, { address, name }: WorkerLanes, group: LaneGroup): number {
  if (lanes.length >= coreLimits.timelineLanes) return -1;
  group.lanes.push(lanes.length);
  const thread = group.first + (group.lanes.length - 1) * group.step;
  return lanes.push({ worker: address, name, thread }) - 1;
}

function ensureWorkerLanes({ workers }: Timeline, worker: WorkerState): WorkerLanes {
  const lanes = getOrInsert(workers, worker.address, () => new WorkerLanes(worker));
  lanes.hasLeft = false;
  lanes.threads.most = Math.max(1, worker.nthreads);
  return lanes;
}

const otherFunctions = "other functions";

/** Returns the index of a function that has already been registered. */
export const functionIndexOf = ({ functions }: Timeline, prefix: string): number =>
  functions.get(prefix) ?? (functions.get(otherFunctions) as number);

/** Registers a function and returns its index. Functions beyond the limit share the last index. */
function registerFunction(timeline: Timeline, prefix: string): number {
  const { functions, submitters, counts, spentMs } = timeline;
  const existing = functions.get(prefix);
  if (existing !== undefined) return existing;
  const isLast = functions.size + 1 >= coreLimits.timelineFunctions;
  const index = isLast ? (functions.get(otherFunctions) ?? functions.size) : functions.size;
  if (index < functions.size) return index;
  functions.set(isLast ? otherFunctions : prefix, index);
  submitters.push(-1);
  for (let kind = 0; kind < kindCount; kind++) {
    counts.push(0);
    spentMs.push(0);
  }
  return index;
}

/** Returns the bar kind for an action, or −1 if the action is not displayed. */
function kindOfSpan(action: unknown, failed: number): number {
  if (action === "compute") return failed === 1 ? barKindCodes.failed : barKindCodes.compute;
  const kind =
    typeof action === "string" ? (barKindCodes as Record<string, number>)[action] : undefined;
  return kind !== undefined && kind > barKindCodes.waiting ? kind : -1;
}

/** Estimates a worker's clock skew. A run that ends in the future or long ago is shifted to end now. */
function clockErrorMs(startstops: RunEnd["startstops"], nowMs: number): number {
  // The spans are in chronological order.
  const lateMs = nowMs - Number(startstops.at(-1)?.get("stop")) * 1000;
  return lateMs < 0 || lateMs > coreLimits.clockErrorMs ? lateMs : 0;
}

/** Assigns lanes to the running tasks in a heartbeat, so that long tasks are shown before they end. */
export function recordRunning(
  turn: Turn,
  worker: WorkerState,
  { executing, calls }: Heartbeat,
): void {
  const { timeline, settings, tasks } = turn.state;
  if (executing === undefined || executing.size === 0) {
    const lanes = timeline.workers.get(worker.address);
    if (lanes !== undefined) lanes.running = [];
    return;
  }
  const lanes = ensureWorkerLanes(timeline, worker);
  lanes.calls = calls;
  const previousRuns = new Map(lanes.running.map((one) => [one.task, one]));
  const usedLanes = new Set(lanes.running.map(({ lane }) => lane));
  lanes.running = [];
  for (const [wire, seconds] of executing) {
    const task = tasks.get(taskKey(wire));
    const processing = task?.processing;
    if (task === undefined || processing?.worker !== worker || !(seconds >= 0)) continue;
    if (isInternalKey(task.key)) continue;
    const group = processing.longRunning ? lanes.waiting : lanes.threads;
    const sinceMs = processing.longRunning ? processing.secededAtMs : turn.nowMs - seconds * 1000;
    const previous = previousRuns.get(task);
    if (previous !== undefined && group.lanes.includes(previous.lane)) {
      lanes.running.push(previous);
      continue;
    }
    const startMs = sinceMs - settings.startedMs;
    const freeGroup = { ...group, lanes: group.lanes.filter((lane) => !usedLanes.has(lane)) };
    let lane = pickFreeLane(timeline, freeGroup, startMs);
    if (lane < 0 && group.lanes.length < group.most) lane = newLane(timeline, lanes, group);
    if (lane < 0) continue;
    usedLanes.add(lane);
    registerFunction(timeline, task.group.prefix.name);
    lanes.running.push({ lane, task, startMs });
  }
}

/** Records which function submitted these tasks, so that users can see what it is waiting for. */
export function recordSubmitter(
  turn: Turn,
  tasks: readonly Task[],
  submittedBy: TaskKey | null,
): void {
  const { timeline, tasks: allTasks } = turn.state;
  const parent = submittedBy === null ? undefined : allTasks.get(submittedBy);
  if (parent === undefined) return;
  const parentIndex = registerFunction(timeline, parent.group.prefix.name);
  let lastPrefix = "";
  for (const { group } of tasks) {
    if (group.prefix.name === lastPrefix) continue;
    lastPrefix = group.prefix.name;
    const index = registerFunction(timeline, lastPrefix);
    // Ignore recursion, which would hide the original submitter.
    if (index !== parentIndex) timeline.submitters[index] = parentIndex;
  }
}

/** Records the running tasks of a removed worker as failed. */
export function endLanes({ state, nowMs }: Turn, worker: WorkerState): void {
  const { timeline, settings } = state;
  const lanes = timeline.workers.get(worker.address);
  if (lanes === undefined) return;
  for (const { task, startMs } of lanes.running) {
    const { processing, group, key } = task;
    if (processing?.worker !== worker) continue;
    const stopMs = Math.max(startMs, nowMs - settings.startedMs);
    const times = { startMs, stopMs, busyMs: stopMs - startMs };
    const index = registerFunction(timeline, group.prefix.name);
    const bar = { lane: 0, ...times, function: index, count: 1, failed: 1, key };
    if (processing.longRunning)
      addBar(timeline, lanes.waiting, lanes, { ...bar, kind: barKindCodes.waiting });
    else addBar(timeline, lanes.threads, lanes, { ...bar, kind: barKindCodes.failed });
  }
  lanes.hasLeft = true;
  lanes.running = [];
}

/** Merges bars when there are too many, spreading the work over several steps. */
export function compactIfFull({ state: { timeline } }: Turn): void {
  const { bars, lanes, compaction } = timeline;
  const { timelineParts, timelineLanes } = coreLimits;
  if (compaction === null) {
    if (bars.parts.length <= timelineParts && lanes.length < timelineLanes) return;
    const laneMapping = lanes.length < timelineLanes ? null : planLaneRenumbering(timeline);
    const isFull = bars.parts.length > timelineParts;
    if (!isFull && laneMapping === null) return;
    const resolutionMs = isFull ? nextResolutionMs(bars) : bars.resolutionMs;
    timeline.compaction = new Compaction(bars, resolutionMs, laneMapping);
    return;
  }
  const isDone = compaction.advance(coreLimits.timelinePartsPerStep);
  const { to } = compaction;
  if (to.parts.length > timelineParts / 2) {
    timeline.compaction = new Compaction(bars, to.resolutionMs * 2, compaction.lanes);
  } else if (isDone) {
    timeline.bars = to;
    timeline.compaction = null;
    timeline.epoch += 1;
    timeline.leftOut += compaction.leftOut;
    if (compaction.lanes !== null) applyLaneRenumbering(timeline, compaction.lanes);
  }
}

/**
 * Renumbers the lanes, dropping those of the older half of the departed workers. Returns each lane's new
 * index (−1 if dropped), or null if no worker has departed.
 */
function planLaneRenumbering({ workers, lanes }: Timeline): Int32Array | null {
  const removed = [...workers.values()].filter(({ hasLeft }) => hasLeft);
  if (removed.length === 0) return null;
  const newIndices = new Int32Array(lanes.length);
  for (const { threads, moves, waiting } of removed.slice(0, Math.ceil(removed.length / 2))) {
    for (const group of [threads, moves, waiting])
      for (const lane of group.lanes) newIndices[lane] = -1;
  }
  let next = 0;
  for (let lane = 0; lane < newIndices.length; lane++)
    if (newIndices[lane] === 0) newIndices[lane] = next++;
  return newIndices;
}

function applyLaneRenumbering(timeline: Timeline, newIndices: Int32Array): void {
  const isKept = (lane: number) => (newIndices[lane] as number) >= 0;
  const newIndex = (lane: number) => newIndices[lane] as number;
  timeline.lanes = timeline.lanes.filter((_, lane) => isKept(lane));
  for (const [address, worker] of timeline.workers) {
    const { threads, moves, waiting } = worker;
    for (const group of [threads, moves, waiting])
      group.lanes = group.lanes.filter(isKept).map(newIndex);
    worker.running = worker.running.flatMap((one) =>
      isKept(one.lane) ? [{ ...one, lane: newIndex(one.lane) }] : [],
    );
    if (worker.hasLeft && threads.lanes.length + waiting.lanes.length === 0) {
      timeline.workers.delete(address);
    }
  }
}
