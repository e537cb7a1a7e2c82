// Builds the dashboard's detail view of a task or worker: its history, the reason for its state, and
// related tasks. Long lists are truncated or computed incrementally.
//
// The entry points are `taskDetails` and `workerDetails`.

import { keySplit, type TaskKey, taskKey, type WireKey } from "@acme/protocol";
import type {
  Failure,
  Notice,
  RelatedTasks,
  TaskDetails,
  WorkerDetails,
} from "@acme/protocol/dashboard";
import { getOrInsert, orElse } from "@acme/runtime/values";
import { itemsOf, sizeOf } from "../../engine/collections.js";
import type { Task, WorkerState } from "../../engine/model.js";
import { type EngineState, storyEntries } from "../../engine/state.js";
import { isRunning, validWorkers } from "../../engine/valid-workers.js";
import { coreLimits } from "../../limits.js";
import { hasCapacity } from "../../policy/window.js";
import { pythonStr } from "../waiting.js";
import { readNumber } from "./activities.js";
import { mapTaskDetails } from "./call-details.js";
import { explain, holderAddresses } from "./explain.js";
import type { Histories } from "./history.js";
import { workerStatus } from "./status.js";

type State = Parameters<typeof mapTaskDetails>[0] & { readonly histories: Histories };

/** Parses a key as the dashboard displays it: a string, or a tuple in Python syntax. */
export function parseDisplayedKey(state: EngineState, text: string): TaskKey {
  const key = taskKey(text);
  if (state.tasks.get(key) !== undefined || !text.startsWith("(")) return key;
  const json = text.replace(/'([^']*)'|[()]|,(?=\))/g, (part, inner) => {
    if (inner !== undefined) return JSON.stringify(inner);
    return part === "(" ? "[" : part === ")" ? "]" : "";
  });
  return orElse(() => taskKey(JSON.parse(json) as WireKey), key);
}

export function taskDetails(state: State, key: TaskKey): TaskDetails {
  const ofMap = mapTaskDetails(state, key);
  if (ofMap !== undefined) return ofMap;
  const task = state.tasks.get(key);
  const name = pythonStr(key);
  const failure = state.failures.latest.findLast((one) => one.key === name) ?? null;
  const story = storyEntries(state.story, new Set([key])).slice(-coreLimits.detailLines);
  return {
    key: name,
    function: task?.group.prefix.name ?? keySplit(key),
    state: task?.state ?? "forgotten",
    why: task === undefined ? forgottenReason(failure, story.length > 0) : explain(state, key),
    workers: task === undefined ? [] : taskLocations(task),
    resultBytes: task === undefined || task.nbytes < 0 ? null : task.nbytes,
    dependencies: relatedTasks(task?.dependencies ?? null),
    dependents: relatedTasks(task?.dependents ?? null),
    story: story.map(({ atMs, from, to, stimulusId }): Notice => {
      const level = to === "erred" ? "error" : "info";
      return { atMs, level, text: `${from} → ${to} (${stimulusId})` };
    }),
    failure,
  };
}

function forgottenReason(failure: Failure | null, wasKnown: boolean): string {
  if (failure !== null) return `It failed, and its result has been released: ${failure.error}`;
  if (wasKnown) return "The result was released. The task runs again if it is resubmitted.";
  return (
    "The scheduler does not know this key: it was never submitted, or it was released " +
    "long ago."
  );
}

function taskLocations(task: Task): string[] {
  if (task.processing !== null) return [task.processing.worker.address];
  if (task.state === "erred") return task.extras?.erredOn ?? [];
  return holderAddresses(task).slice(0, coreLimits.detailLines);
}

function relatedTasks(tasks: Task["dependencies"] | ReadonlySet<Task>): RelatedTasks {
  const sample: { key: string; state: string }[] = [];
  for (const task of tasks instanceof Set ? tasks : itemsOf(tasks as Task["dependencies"])) {
    if (sample.length >= coreLimits.detailTasks) break;
    sample.push({ key: pythonStr(task.key), state: task.state });
  }
  return {
    count: tasks instanceof Set ? tasks.size : sizeOf(tasks as Task["dependencies"]),
    tasks: sample,
  };
}

/** Builds a worker's details, except for the log, which must be requested from the worker. */
export function* workerDetails(
  state: State,
  worker: WorkerState,
): Generator<undefined, Omit<WorkerDetails, "log">> {
  const holds = yield* resultsByFunction(worker);
  return {
    worker: workerStatus(worker),
    idle: idleReason(state, worker),
    executing: relatedTasks(worker.processing),
    holds,
    history: state.histories.workers.get(worker)?.since(0) ?? { atMs: [], columns: {} },
  };
}

/** Sums a worker's results by function. Yields regularly, because there may be a million. */
function* resultsByFunction(worker: WorkerState): Generator<undefined, WorkerDetails["holds"]> {
  const sums = new Map<string, { function: string; count: number; bytes: number }>();
  let visitedCount = 0;
  for (const task of worker.hasWhat) {
    const { name } = task.group.prefix;
    const sum = getOrInsert(sums, name, () => ({ function: name, count: 0, bytes: 0 }));
    sum.count += 1;
    sum.bytes += Math.max(0, task.nbytes);
    if (++visitedCount % coreLimits.tasksPerYield === 0) yield;
  }
  return [...sums.values()].sort((a, b) => b.bytes - a.bytes).slice(0, coreLimits.detailTasks);
}

/** Explains why a worker is idle, or returns null if it is busy. */
function idleReason(state: EngineState, worker: WorkerState): string | null {
  const busyCount = worker.processing.size - worker.longRunning;
  if (busyCount > 0) return fetchingReason(worker, busyCount);
  if (worker.leaving) return "The worker is retiring and gets no more tasks.";
  if (!isRunning(worker)) {
    const reason = worker.pauseReason === null ? "" : ` Reason: ${worker.pauseReason}`;
    return `Its status is ${worker.status}, so it gets no tasks.${reason}`;
  }
  if (worker.reservedFor !== null) {
    return `Reserved for ${pythonStr(worker.reservedFor.key)}, which must run alone.`;
  }
  const { queued, waiting, "no-worker": noWorker } = state.counters.states;
  if (queued + noWorker > 0) {
    const runnableConstraints = [...state.queued].filter(
      (one) => validWorkers(state, one).has(worker) && hasCapacity(worker, one),
    );
    if (runnableConstraints.length > 0)
      return "The worker has just become idle; its next tasks are being sent.";
    return `${queued + noWorker} task(s) wait for a worker, and none of them may run on this one.`;
  }
  if (worker.processing.size > 0) return "Its tasks are waiting for tasks that they submitted.";
  if (waiting > 0)
    return `All ${waiting} pending task(s) are waiting for results of tasks that run elsewhere.`;
  return state.clients.size === 0 ? "No client is connected." : "All submitted tasks are finished.";
}

/** Explains why a worker with assigned tasks runs none, if that is because it is fetching inputs. */
function fetchingReason({ metrics }: WorkerState, taskCount: number): string | null {
  const fetches = readNumber(metrics.get("transfer"), "incoming_count") ?? 0;
  const executing = readNumber(metrics.get("task_counts"), "executing");
  if (executing !== 0 || fetches === 0) return null;
  return `Fetching the inputs of ${taskCount} task(s) from other workers.`;
}
