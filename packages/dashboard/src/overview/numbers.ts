// Computes the overview's figures from a single scheduler response, so that done, running, waiting and failed
// always add up to the total. `clusterProgress` gives the totals, and `functionProgress` the same for each
// function. The scheduler forgets a task once its result is released, so `pastFunctions` recovers the totals of
// earlier functions from the task stream.
import type { FunctionStatus, Status, Timeline, WorkerStatus } from "@acme/protocol/dashboard";

export interface Progress {
  readonly done: number;
  readonly running: number;
  /** Tasks waiting for dependencies, a thread or a worker. */
  readonly waiting: number;
  readonly failed: number;
  readonly all: number;
}

/** Counts a worker's busy threads. The sum over all workers equals `Status.busyThreads`. */
export const busyThreads = ({ threads, processing }: WorkerStatus): number =>
  Math.min(threads, processing);

const unresponsiveAfterMs = 30_000;

/** Returns how long a worker has been unresponsive, or 0 if it was seen recently. */
export function unresponsiveMs({ lastSeenMs }: WorkerStatus, nowMs: number): number {
  return nowMs - lastSeenMs > unresponsiveAfterMs ? nowMs - lastSeenMs : 0;
}

/** Counts all tasks since the scheduler started, including forgotten tasks. */
export function clusterProgress(status: Status): Progress {
  const { done, failed, open } = status.totals;
  // Workers are assigned more tasks than they have threads. The surplus counts as waiting.
  const running = Math.min(status.busyThreads, status.tasks.processing ?? 0, open);
  return { done, running, waiting: open - running, failed, all: done + failed + open };
}

export interface FunctionProgress extends Progress {
  readonly of: FunctionStatus;
}

/**
 * Returns the progress of each function. The scheduler does not know which assigned tasks are running, so
 * busy threads are divided in proportion to assigned tasks. This is exact unless workers have more tasks
 * than threads.
 */
export function functionProgress(status: Status): readonly FunctionProgress[] {
  const { running } = clusterProgress(status);
  const assignedCount = status.tasks.processing ?? 0;
  let assignedSoFar = 0;
  return status.functions.map((of): FunctionProgress => {
    const { made, failed, open, states } = of;
    const share = (upTo: number) =>
      assignedCount === 0 ? 0 : Math.round((upTo * running) / assignedCount);
    const threadsBefore = share(assignedSoFar);
    assignedSoFar += states.processing ?? 0;
    const runningCount = Math.min(open, share(assignedSoFar) - threadsBefore);
    const done = Math.max(0, made - open - failed);
    return { of, done, running: runningCount, waiting: open - runningCount, failed, all: made };
  });
}

/** The totals of a function whose tasks have all been forgotten. */
export interface PastFunction {
  readonly name: string;
  readonly done: number;
  readonly failed: number;
  readonly spentMs: number;
  /** The mean duration of a task, or of a call if the function was mapped. */
  readonly durationMs: number | null;
}

/** Lists the functions that remain only in the task stream, by descending compute time. */
export function pastFunctions(
  { functions, outcomes }: Status,
  timeline: Pick<Timeline, "functions" | "spent">,
): readonly PastFunction[] {
  const live = new Set(functions.map(({ name }) => name));
  const past = timeline.functions.map((name) => ({ name, done: 0, failed: 0, spentMs: 0 }));
  for (const { function: index, kind, count, ms } of timeline.spent) {
    const totals = past[index];
    if (totals === undefined || (kind !== "compute" && kind !== "failed")) continue;
    totals[kind === "compute" ? "done" : "failed"] += count;
    totals.spentMs += ms;
  }
  // The task stream counts executions, which is misleading if a task is retried or runs many map calls. So
  // use the scheduler's counts of final outcomes where they exist.
  const outcomesByName = new Map(outcomes.map((one) => [one.name, one]));
  return past
    .map((runs) => {
      const { map, ...counts } = outcomesByName.get(runs.name) ?? {};
      const runCount = runs.done + runs.failed;
      const durationMs = map?.callMs ?? (runCount === 0 ? null : runs.spentMs / runCount);
      return { ...runs, ...counts, durationMs };
    })
    .filter(({ name, done, failed }) => !live.has(name) && done + failed > 0)
    .sort((a, b) => b.spentMs - a.spentMs);
}

/** Counts the tasks and calls that have ended on this cluster, without the results that a resume found. */
export function countRan(status: Status): number {
  const { done, failed, reused = 0 } = status.totals;
  return done + failed - reused;
}

/** Returns what the counts are of: calls if all work comes from maps, and otherwise tasks. */
export function workUnit({ outcomes, functions }: Status): "call" | "task" {
  const mapped = new Set(outcomes.flatMap(({ name, map }) => (map ? name : [])));
  const names = [...outcomes, ...functions].map(({ name }) => name);
  return mapped.size > 0 && names.every((name) => mapped.has(name)) ? "call" : "task";
}

/** Whether the profile shows the function's own code. */
export const hasProfile = ({ outcomes }: Status, name: string): boolean =>
  outcomes.find((one) => one.name === name)?.map?.hasProfile !== false;

/** Returns tasks per second between two status responses, or null if they cannot be compared. */
export function tasksPerSecond(before: Status | undefined, now: Status): number | null {
  if (before === undefined || before.id !== now.id || now.atMs <= before.atMs) return null;
  return Math.max(0, (1000 * (countRan(now) - countRan(before))) / (now.atMs - before.atMs));
}
