// Handles Python-only tasks from Dask's scheduler, which is unaware of languages. Such a task is held so
// that a Python worker can steal it, is rescheduled periodically, and finally fails with advice. acme's
// scheduler never sends one by mistake.
import { type Core, send } from "./state.js";
import type { Task } from "./task.js";
import { abandonTask } from "./task-machine.js";

/** A task that requests this resource is meant for a JavaScript worker. */
const jsResource = "LANG-js";
/** Held tasks are made to require this resource, which the worker lacks, so that they never start. */
const pythonResources: ReadonlyMap<string, number> = new Map([["LANG-py", 1]]);
const pythonConstraint = JSON.stringify([1, ...pythonResources]);

/**
 * Holds a task that turned out to need Python, by giving it a constraint that this worker cannot meet.
 *
 * @returns false if holding would not help, and the task should fail
 */
export function holdForPythonWorker(core: Core, task: Task): boolean {
  const { state, nowMs } = core;
  const { limits, pythonRounds, options } = state;
  const { computation } = task;
  const isMeantForJs = state.acme || computation?.resources?.has(jsResource) === true;
  if (computation === null || isMeantForJs || options.resources.has("LANG-py")) return false;
  const rounds = pythonRounds.get(task.key) ?? 0;
  if (rounds >= limits.pythonRounds) {
    pythonRounds.delete(task.key);
    return false;
  }
  pythonRounds.delete(task.key);
  pythonRounds.set(task.key, rounds + 1);
  const [oldest] = pythonRounds.keys();
  if (pythonRounds.size > limits.maxPythonKeys) pythonRounds.delete(oldest!);
  computation.resources = pythonResources;
  computation.constraint = pythonConstraint;
  computation.heldUntilMs = nowMs + limits.pythonHoldMs * limits.pythonHoldGrowth ** rounds;
  return true;
}

/**
 * Reschedules held tasks that were not stolen in time. Dask's scheduler would pick the least busy worker,
 * probably this one again, so this worker reports itself as paused. The task may go to another JavaScript
 * worker next, so the pause lasts long enough for that worker to return it too.
 */
export function rescheduleForPython(core: Core): void {
  const { state, nowMs, stimulusId: stimulus_id } = core;
  const dueTasks = [...heldTasks(core)].filter((task) => heldUntilMs(task) <= nowMs);
  if (dueTasks.length > 0) {
    if (state.status === "running") {
      send(core, { op: "worker-status-change", status: "paused", stimulus_id });
      state.fakePauseUntilMs = nowMs + state.limits.pythonPauseMs;
    }
    for (const task of dueTasks) {
      send(core, { op: "reschedule", key: task.wire, stimulus_id });
      abandonTask(core, task);
    }
  } else if (state.fakePauseUntilMs !== null && nowMs >= state.fakePauseUntilMs) {
    state.fakePauseUntilMs = null;
    if (state.status !== "running") return;
    send(core, { op: "worker-status-change", status: "running", stimulus_id });
  }
}

/** Returns when {@link rescheduleForPython} is next due, or Infinity. */
export function pythonDueMs(core: Core): number {
  let dueMs = core.state.fakePauseUntilMs ?? Number.POSITIVE_INFINITY;
  for (const task of heldTasks(core)) dueMs = Math.min(dueMs, heldUntilMs(task));
  return dueMs;
}

const heldTasks = ({ state }: Core): Iterable<Task> =>
  state.constrained.get(pythonConstraint)?.values() ?? [];

/** Returns when a task's hold ends. Infinity for a task that is not held, but requested `LANG-py` itself. */
const heldUntilMs = ({ computation }: Task): number =>
  computation?.heldUntilMs ?? Number.POSITIVE_INFINITY;
