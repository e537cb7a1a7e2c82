// Tracks how many of the tasks needed for a set of keys are done, for progress bars. The unfinished tasks
// are polled periodically. Corresponds to Dask's Progress and MultiProgress.
//
// `watch` adds a subscriber, and `reportProgress` polls in each step where a report is due. The counting itself is
// in `beginProgress` and `updateProgress`.
import { keySplit, type TaskKey, type WireKey } from "@acme/protocol";
import { itemsOf } from "../../engine/collections.js";
import type { Task } from "../../engine/model.js";
import type { EngineState } from "../../engine/state.js";
import { type TurnWith, wakeBy } from "../../engine/turn.js";
import type { FeatureEvent, WatchRequest } from "../../events.js";
import { coreLimits } from "../../limits.js";

type Turn = TurnWith<{ watches: Watches }>;

interface Watch {
  readonly request: WatchRequest;
  /** Null until the graph with the watched keys has arrived. */
  progress: Progress | null;
  nextMs: number;
}

export class Watches {
  open: Map<number, Watch> = new Map();
  nextMs = Number.POSITIVE_INFINITY;
}

type WatchEvent = Extract<FeatureEvent, { type: "watched" }>;

/** Adds a watcher. Reports begin once its keys are known. */
export function watch({ state, nowMs }: Turn, { watchId, request }: WatchEvent): void {
  state.watches.open.set(watchId, { request, progress: null, nextMs: nowMs });
  state.watches.nextMs = nowMs;
}

export function unwatch({ state }: Turn, { watchId }: Pick<WatchEvent, "watchId">): void {
  state.watches.open.delete(watchId);
}

/** Sends the progress reports that are due. */
export function reportProgress(turn: Turn): void {
  const { watches } = turn.state;
  if (watches.open.size === 0) return;
  if (watches.nextMs <= turn.nowMs) {
    watches.nextMs = Number.POSITIVE_INFINITY;
    for (const [watchId, watcher] of watches.open) {
      if (watcher.nextMs <= turn.nowMs) pollWatch(turn, watchId, watcher);
      watches.nextMs = Math.min(watches.nextMs, watcher.nextMs);
    }
  }
  wakeBy(turn, watches.nextMs);
}

function pollWatch(turn: Turn, watchId: number, watcher: Watch): void {
  const { request } = watcher;
  watcher.progress ??= beginProgress(
    turn.state,
    request.keys,
    request.complete,
    request.groups === "spans",
  );
  // Poll large graphs less often, so that polling does not dominate the scheduler's time.
  const remainingCount = watcher.progress?.remaining.size ?? 0;
  watcher.nextMs =
    turn.nowMs + Math.max(request.everyMs, remainingCount * coreLimits.watchPausePerTaskMs);
  if (watcher.progress === null) return;
  updateProgress(turn.state, watcher.progress);
  turn.out.progress.push({ watchId, report: buildReport(watcher.progress, request.groups) });
  if (watcher.progress.status === null) return;
  turn.state.watches.open.delete(watchId);
  watcher.nextMs = Number.POSITIVE_INFINITY;
}

function buildReport(progress: Progress, groups: WatchRequest["groups"]): object {
  return { ...progressCounts(progress, groups), status: progress.status, ...progress.error };
}

function progressCounts(progress: Progress, groups: WatchRequest["groups"]): object {
  const { all, total, remaining, spans } = progress;
  if (groups === "all") return { all: total, remaining: remaining.size };
  const remainingCounts = remainingByGroup(progress);
  if (groups === "prefix") return { all: new Map(all), remaining: remainingCounts };
  const keyBySpan = (counts: ReadonlyMap<string, number>) =>
    new Map(Array.from(counts, ([id, count]) => [spans.get(id) ?? id, count]));
  return { all: keyBySpan(all), remaining: keyBySpan(remainingCounts) };
}

export interface Progress {
  /** The number of tracked tasks per prefix or span. */
  all: Map<string, number>;
  total: number;
  remaining: Set<TaskKey>;
  /** Each task's span id, or null when grouping by prefix. */
  spanOf: ReadonlyMap<TaskKey, string> | null;
  /** The name and id of each tracked span. */
  spans: ReadonlyMap<string, Span>;
  /** The watched keys. If one of them is forgotten, the watch ends with an error. */
  targets: ReadonlySet<TaskKey>;
  status: "finished" | "error" | null;
  /** The task that failed or was cancelled. For a cancelled task, `exception` is `true`. */
  error: { key: WireKey; exception: unknown } | null;
}

type Span = readonly [name: string, id: string];

/** Dask's span for tasks created outside any span. */
const noSpan: Span = ["default", "default"];

/** Reads a task's span from its annotations, which list the names and ids of all enclosing spans. */
function readSpan(task: Task): Span {
  const annotations: unknown = task.extras?.annotations;
  const span = annotations instanceof Map ? (annotations.get("span") as unknown) : undefined;
  if (!(span instanceof Map)) return noSpan;
  const [names, ids] = [span.get("name"), span.get("ids")] as unknown[];
  if (!Array.isArray(names) || !Array.isArray(ids)) return noSpan;
  return [names.join(", "), String(ids.at(-1))];
}

/**
 * Starts tracking the tasks that the keys need. Returns null if any key is still unknown.
 *
 * @param complete - whether to include dependencies that have already finished
 * @param bySpans - whether to group tasks by span instead of by prefix
 */
export function beginProgress(
  state: EngineState,
  keys: readonly TaskKey[],
  complete: boolean,
  bySpans: boolean,
): Progress | null {
  const tasks: Task[] = [];
  for (const key of keys) {
    const task = state.tasks.get(key);
    if (task === undefined) return null;
    tasks.push(task);
  }
  const trackedTasks = withDependencies(tasks, complete);
  for (const task of tasks) trackedTasks.add(task);
  const all = new Map<string, number>();
  const spanIdByKey = bySpans ? new Map<TaskKey, string>() : null;
  const spans = new Map<string, Span>();
  for (const task of trackedTasks) {
    let name = task.group.prefix.name;
    if (spanIdByKey !== null) {
      const span = readSpan(task);
      name = span[1];
      spans.set(name, span);
      spanIdByKey.set(task.key, name);
    }
    all.set(name, (all.get(name) ?? 0) + 1);
  }
  const remaining = new Set<TaskKey>();
  for (const { key } of complete ? withDependencies(tasks, false) : trackedTasks)
    remaining.add(key);
  const targets = new Set(keys);
  const total = trackedTasks.size;
  return { all, total, remaining, spanOf: spanIdByKey, spans, targets, status: null, error: null };
}

/** Returns the tasks and all their dependencies. Finished tasks are included only with `complete`. */
function withDependencies(tasks: readonly Task[], complete: boolean): Set<Task> {
  const visited = new Set<Task>();
  const stack = [...tasks];
  for (let task = stack.pop(); task !== undefined; task = stack.pop()) {
    if (visited.has(task) || (!complete && task.whoHas !== null)) continue;
    visited.add(task);
    if (!complete && task.state === "erred") continue;
    for (const dependency of itemsOf(task.dependencies)) stack.push(dependency);
  }
  return visited;
}

/** Updates the remaining tasks. Continues past a failure, so that the final counts are accurate. */
export function updateProgress(state: EngineState, progress: Progress): void {
  if (progress.status !== null) return;
  const { remaining, targets } = progress;
  for (const key of remaining) {
    const task = state.tasks.get(key);
    if (task?.state === "erred") {
      failProgress(
        progress,
        task.wire,
        task.extras?.blame?.extras?.exception ?? task.extras?.exception,
      );
    } else if (task === undefined && targets.has(key)) {
      // A forgotten target was cancelled. Other tasks are forgotten normally after use.
      failProgress(progress, key, true);
    } else if (task === undefined || task.state === "memory" || task.state === "released") {
      remaining.delete(key);
    }
  }
  if (remaining.size === 0) progress.status = "finished";
}

/** Records a failure. Only the first is reported. */
function failProgress(progress: Progress, key: WireKey, exception: unknown): void {
  if (progress.error !== null) return;
  progress.status = "error";
  progress.error = { key, exception: exception ?? true };
}

/** Counts the remaining tasks per prefix or span, including 0 for finished groups. */
export function remainingByGroup({ all, remaining, spanOf }: Progress): Map<string, number> {
  const counts = new Map<string, number>();
  for (const name of all.keys()) counts.set(name, 0);
  for (const key of remaining) {
    const name = spanOf?.get(key) ?? keySplit(key);
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  return counts;
}
