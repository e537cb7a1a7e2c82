// Reports the longest-running tasks and calls, and estimates the remaining time, from the latest
// heartbeats.
//
// `longestRuns` and `timeLeftMs` are the entry points. A "run" here is one attempt of a task.
import { callsOfKey, mapOfKey } from "@acme/protocol";
import type { LongRun } from "@acme/protocol/dashboard";
import type { Task, TaskPrefix } from "../../engine/model.js";
import type { EngineState } from "../../engine/state.js";
import { stateCode } from "../../engine/task-flags.js";
import { coreLimits } from "../../limits.js";
import { pythonStr } from "../waiting.js";
import { type Activities, countRemainingCalls, inputsOfCall } from "./activities.js";
import { truncateMiddle } from "./failures.js";
import type { Timeline } from "./timeline.js";

type State = EngineState & { activities: Activities; timeline: Timeline };

interface Run {
  readonly task: Task;
  readonly call: number | undefined;
  readonly worker: string;
  readonly runningMs: number;
}

function* currentRuns(state: State): Generator<Run> {
  const nowMs = state.nowMs - state.settings.startedMs;
  for (const { running, calls, address: worker } of state.timeline.workers.values()) {
    for (const { task, startMs } of running) {
      if (task.processing?.worker.address !== worker) continue;
      yield { task, call: calls?.get(task.wire), worker, runningMs: nowMs - startMs };
    }
  }
}

function isOverdue({ task, runningMs }: Run): boolean {
  const usualMs = task.group.prefix.durationUs / 1000;
  const { longRunMs, overdueFactor } = coreLimits;
  return usualMs >= 0 && runningMs >= Math.max(longRunMs, overdueFactor * usualMs);
}

/** Returns the long-running tasks: overdue tasks first, then by running time. */
export function longestRuns(state: State): LongRun[] {
  const longRuns = [...currentRuns(state)].filter(
    ({ runningMs }) => runningMs >= coreLimits.longRunMs,
  );
  longRuns.sort((a, b) => Number(isOverdue(b)) - Number(isOverdue(a)) || b.runningMs - a.runningMs);
  return longRuns.slice(0, coreLimits.longRuns).map((run) => {
    const { key, group } = run.task;
    const { name, durationUs } = group.prefix;
    const calls = callsOfKey(key);
    const call = run.call ?? (calls?.count === 1 ? calls.first : null);
    return {
      key: truncateMiddle(pythonStr(key), coreLimits.failureText),
      function: name.slice(0, coreLimits.statusText),
      call,
      inputs: inputsOfCall(state.activities, mapOfKey(key), call),
      worker: run.worker,
      runningMs: run.runningMs,
      usualMs: durationUs < 0 ? null : durationUs / 1000,
      isOverdue: isOverdue(run),
    };
  });
}

/** Returns the numbers of a map's calls that are among {@link longestRuns}. */
export const longestCalls = (state: State, map: string): number[] =>
  longestRuns(state).flatMap(({ key, call }) => (mapOfKey(key) === map ? (call ?? []) : []));

export const runningTasks = (state: State): [key: string, worker: string, ranMs: number][] =>
  Array.from(currentRuns(state), ({ task, worker, runningMs }) => [task.key, worker, runningMs]);

const unfinishedCodes = (["waiting", "no-worker", "queued", "processing"] as const).map(stateCode);

export function countUnfinished({ states }: TaskPrefix): number {
  let unfinishedCount = 0;
  for (const code of unfinishedCodes) unfinishedCount += states[code] as number;
  return unfinishedCount;
}

/**
 * Estimates the time left: the remaining work divided by the threads, but at least the longest remaining
 * run. A run that is 10 s past its usual duration is assumed to need 10 s more. Returns null if durations
 * are unknown, or if an overdue task has already run for longer than the estimate.
 */
export function timeLeftMs(state: State): number | null {
  let remainingWorkMs = 0;
  let longestMs = 0;
  let overdueMs = 0;
  // A map submits only its next few calls, so its tasks are a small part of its work.
  const mapWorkMs = countRemainingCalls(state.activities, state.nowMs, ({ callMs }) => callMs ?? 0);
  for (const prefix of state.prefixes.values()) {
    const unfinishedCount = countUnfinished(prefix);
    if (unfinishedCount === 0) continue;
    const { durationUs, states } = prefix;
    if (durationUs < 0 || state.totalThreads === 0) return null;
    remainingWorkMs += Math.max(
      (unfinishedCount * durationUs) / 1000,
      mapWorkMs.get(prefix.name) ?? 0,
    );
    if (unfinishedCount > (states[stateCode("processing")] as number))
      longestMs = Math.max(longestMs, durationUs / 1000);
  }
  for (const run of currentRuns(state)) {
    const usualMs = run.task.group.prefix.durationUs / 1000;
    remainingWorkMs -= Math.min(usualMs, run.runningMs);
    if (isOverdue(run)) overdueMs = Math.max(overdueMs, run.runningMs);
    else longestMs = Math.max(longestMs, Math.abs(usualMs - run.runningMs));
  }
  const estimateMs = Math.max(remainingWorkMs / Math.max(1, state.totalThreads), longestMs);
  return overdueMs > estimateMs ? null : estimateMs;
}
