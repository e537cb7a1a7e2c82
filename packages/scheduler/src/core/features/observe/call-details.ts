// Builds the dashboard's detail view for a task that runs calls of a map. The view shows the inputs, durations and
// failures of those calls. It omits the task's own error and history, which describe only acme's wrapper.
import { callsOfKey, keySplit, mapOfKey, type TaskKey } from "@acme/protocol";
import type { CallDetails, FailedCall, TaskCall, TaskDetails } from "@acme/protocol/dashboard";
import type { Task } from "../../engine/model.js";
import type { EngineState } from "../../engine/state.js";
import { type Activities, inputsOfCall } from "./activities.js";
import { explain } from "./explain.js";
import type { FailureRecord } from "./failures.js";
import type { Timeline } from "./timeline.js";

type State = EngineState & {
  readonly activities: Activities;
  readonly failures: FailureRecord;
  readonly timeline: Timeline;
};

/** Returns undefined if the task does not belong to a map. */
export function mapTaskDetails(state: State, key: TaskKey): TaskDetails | undefined {
  const [map, id] = [mapOfKey(key), callsOfKey(key)];
  if (map === undefined || id === undefined) return undefined;
  const task = state.tasks.get(key);
  const reported = state.activities.mapTasks.get(map, id);
  const failureOf = (index: number) => {
    const failure = findFailure(state.activities, map, index);
    return failure?.attempt === id.attempt ? failure : null;
  };
  const first = id.count === 1 ? id.first : undefined;
  const listed = reported?.calls ?? unreportedCalls(state, map, first ?? runningCall(state, task));
  const calls = listed.map((call): CallDetails => {
    const failure = failureOf(call.index);
    return { ...call, inputs: failure?.inputs ?? call.inputs, failure };
  });
  const hasEnded = calls.some(({ durationMs }) => durationMs !== null);
  // A task can also fail for acme's own reasons and run again under its key, so the map's report decides.
  const hasFailed =
    calls.some(({ failure, traceback }) => (failure ?? traceback) !== null) ||
    (!hasEnded && state.failures.latest.some((one) => one.key === key));
  const outcome = hasFailed ? "erred" : hasEnded ? "memory" : "forgotten";
  const shownState = task === undefined || (hasEnded && !task.processing) ? outcome : task.state;
  const worker = task?.processing?.worker.address ?? reported?.worker;
  const isWaiting = ["queued", "no-worker"].includes(shownState);
  const noTasks = { count: 0, tasks: [] };
  return {
    key,
    function: keySplit(key),
    state: shownState,
    why: isWaiting ? explain(state, key) : "",
    workers: worker ? [worker] : [],
    resultBytes: null,
    dependencies: noTasks,
    dependents: noTasks,
    story: [],
    failure: null,
    calls,
  };
}

function findFailure({ maps }: Activities, map: string, index: number): FailedCall | undefined {
  // Each coordinator of a detached run reports as a map of its own.
  const reporters = [...maps.values()].filter(({ keyId }) => keyId === map);
  return reporters.map(({ failures }) => failures.get(index)).findLast(Boolean);
}

/** Returns the call of a batch that its worker last reported as running. */
function runningCall({ timeline }: State, task: Task | undefined): number | undefined {
  if (!task?.processing) return undefined;
  return timeline.workers.get(task.processing.worker.address)?.calls?.get(task.wire);
}

/** Lists what is known of a call whose task has not been reported, or is no longer kept. */
function unreportedCalls(state: State, map: string, index: number | undefined): TaskCall[] {
  if (index === undefined) return [];
  const inputs = inputsOfCall(state.activities, map, index) ?? "";
  return [{ index, inputs, durationMs: null, traceback: null }];
}
