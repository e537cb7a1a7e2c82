// Tasks that only Python can run and that came here all the same: a scheduler of dask's knows no
// languages and gives any worker any task. They are held for others to steal, given back now and
// then, and at last fail with what to do. A scheduler of our own never sends one by mistake.
import { type Core, send } from "./state.js";
import type { Task } from "./task.js";
import { giveUp } from "./task-machine.js";

/** Who asks for this wants a worker like this one. */
const ourResource = "LANG-js";
/** What such a task is held with: no worker of ours ever has it. */
const pythonResources: ReadonlyMap<string, number> = new Map([["LANG-py", 1]]);
const pythonConstraint = JSON.stringify([1, ...pythonResources]);

/**
 * An execution turned out to be Python's: from now on nothing here suffices for it.
 *
 * @returns false if holding it would help nobody
 */
export function holdForOthers(core: Core, task: Task): boolean {
  const { state, nowMs } = core;
  const { limits, pythonRounds, options } = state;
  const { computation } = task;
  const isMeant = state.acme || computation?.resources?.has(ourResource) === true;
  if (computation === null || isMeant || options.resources.has("LANG-py")) return false;
  const rounds = pythonRounds.get(task.key) ?? 0;
  if (rounds >= limits.pythonRounds) {
    pythonRounds.delete(task.key);
    return false;
  }
  pythonRounds.delete(task.key);
  pythonRounds.set(task.key, rounds + 1);
  const [oldest] = pythonRounds.keys();
  if (pythonRounds.size > limits.pythonKeysKept) pythonRounds.delete(oldest!);
  computation.resources = pythonResources;
  computation.constraint = pythonConstraint;
  computation.heldUntilMs = nowMs + limits.pythonHoldMs * limits.pythonHoldGrowth ** rounds;
  return true;
}

/**
 * Gives back what nobody stole for long enough. Dask's scheduler picks the worker with least to do,
 * which would be this one again, or another like it: so it is said to be paused for a while, until
 * the others of its kind have given the task back too.
 */
export function giveBackForPython(core: Core): void {
  const { state, nowMs, stimulusId: stimulus_id } = core;
  const due = [...heldTasks(core)].filter((task) => heldUntilMs(task) <= nowMs);
  if (due.length > 0) {
    if (state.status === "running") {
      send(core, { op: "worker-status-change", status: "paused", stimulus_id });
      state.steppedAsideUntilMs = nowMs + state.limits.pythonAsideMs;
    }
    for (const task of due) {
      send(core, { op: "reschedule", key: task.wire, stimulus_id });
      giveUp(core, task);
    }
  } else if (state.steppedAsideUntilMs !== null && nowMs >= state.steppedAsideUntilMs) {
    state.steppedAsideUntilMs = null;
    if (state.status !== "running") return;
    send(core, { op: "worker-status-change", status: "running", stimulus_id });
  }
}

/** When {@link giveBackForPython} has something to do; infinite: never. */
export function pythonDueMs(core: Core): number {
  let dueMs = core.state.steppedAsideUntilMs ?? Number.POSITIVE_INFINITY;
  for (const task of heldTasks(core)) dueMs = Math.min(dueMs, heldUntilMs(task));
  return dueMs;
}

const heldTasks = ({ state }: Core): Iterable<Task> =>
  state.constrained.get(pythonConstraint)?.values() ?? [];

/** Others may want the same resource, of a worker that was given some. */
const heldUntilMs = ({ computation }: Task): number =>
  computation?.heldUntilMs ?? Number.POSITIVE_INFINITY;
