// Dask's table of task state transitions, and the primitives for changing a task's state. States are
// recommended here and applied in transitions.ts. Ready tasks are only collected, and place.ts assigns them
// at the end of the step.
//
// Most code calls `recommend` and then `runTransitions`. `enterState` performs one checked and recorded transition,
// and `changeState` only sets the state and the counters.
import { assert } from "@acme/protocol";
import { itemsOf } from "./collections.js";
import type { Task, TaskPrefix } from "./model.js";
import { type EngineState, recordStimulus, recordTransition } from "./state.js";
import {
  flag,
  recommendationShift,
  stateCode,
  stateNames,
  type TaskStateName,
} from "./task-flags.js";
import type { Turn } from "./turn.js";

/** The allowed transitions from each task state. */
export const transitionTable: Readonly<Record<TaskStateName, readonly TaskStateName[]>> = {
  released: ["waiting", "erred", "forgotten"],
  waiting: ["released", "processing", "no-worker", "queued", "memory"],
  "no-worker": ["released", "processing", "erred"],
  queued: ["released", "processing", "erred"],
  processing: ["released", "memory", "erred"],
  memory: ["released", "forgotten", "erred"],
  erred: ["released"],
  forgotten: [],
};

const allowedTransitions: boolean[] = [];

for (const from of stateNames) {
  for (const to of stateNames)
    allowedTransitions[transitionIndex(from, to)] = transitionTable[from].includes(to);
}

/** Returns the index of a transition in lookup tables and counters. */
export function transitionIndex(from: TaskStateName, to: TaskStateName): number {
  return stateCode(from) * 8 + stateCode(to);
}

/** Whether a number made by {@link transitionIndex} stands for an edge of the table. */
export const isAllowedTransition = (index: number): boolean => allowedTransitions[index] === true;

/** The bits of `Task.flags` that hold a recommendation: 0 for none, a state's code plus 1, or `releaseCode`. */
export const recommendationMask = 15 << recommendationShift;

/** The recommendation code for "release the task unless it is needed". */
export const releaseCode = 9;

/** Recommends a state for a task, replacing any earlier recommendation. */
export function recommend(turn: Turn, task: Task, target: TaskStateName): void {
  if ((task.flags & recommendationMask) === 0) turn.recommended.push(task);
  task.flags =
    (task.flags & ~recommendationMask) | ((stateCode(target) + 1) << recommendationShift);
}

/**
 * Recommends releasing a task, unless it is needed by the time the recommendation is applied. Erred tasks
 * are kept, because their dependents refer to their errors.
 */
export function recommendRelease(turn: Turn, task: Task): void {
  if ((task.flags & recommendationMask) !== 0) return;
  turn.recommended.push(task);
  task.flags |= releaseCode << recommendationShift;
}

/** Checks whether the task has a pending recommendation for `waiting`. */
export const isRecommendedWaiting = (task: Task): boolean =>
  (task.flags & recommendationMask) >> recommendationShift === stateCode("waiting") + 1;

/** Performs a state transition: checks it, records it, and notifies the features. */
export function enterState(turn: Turn, task: Task, to: TaskStateName): void {
  const from = task.state;
  const { counters, story } = turn.state;
  const index = transitionIndex(from, to);
  if (!isAllowedTransition(index)) assert(false, `no edge from ${from} to ${to}`);
  counters.edges[index] = (counters.edges[index] as number) + 1;
  counters.transitions += 1;
  recordTransition(story, task.key, from, to);
  recordStimulus(story, turn.stimulus, turn.nowMs);
  changeState(turn.state, task, to);
  markTouched(turn, task);
  for (const listener of turn.state.features.taskMoved) listener(turn, task, from);
}

/** Marks a task as changed in this step. */
export function markTouched(turn: Turn, task: Task): void {
  if (turn.touched === null || (task.flags & flag.touched) !== 0) return;
  task.flags |= flag.touched;
  turn.touched.push(task);
}

/** Lists a waiting task whose dependencies are all in memory. */
export function markReady(turn: Turn, task: Task): void {
  if ((task.flags & flag.inReady) !== 0) return;
  task.flags |= flag.inReady;
  turn.state.ready.push(task);
}

export const isActive = (state: TaskStateName): boolean =>
  state === "waiting" || state === "processing" || state === "queued" || state === "no-worker";

export const isUnplaced = (state: TaskStateName): boolean =>
  state === "queued" || state === "no-worker";

export const isNeeded = (task: Task): boolean => task.waiters > 0 || task.whoWants !== null;

/** Removes a task from its dependencies' waiter counts. Call this after changing its state. */
export function removeFromWaiters(turn: Turn, task: Task): void {
  task.waitingOn = 0;
  for (const dependency of itemsOf(task.dependencies)) {
    dependency.waiters -= 1;
    if (!isNeeded(dependency)) recommendRelease(turn, dependency);
  }
}

/** Sets a task's state, and updates the counters. */
export function changeState(state: EngineState, task: Task, to: TaskStateName): void {
  const { prefix } = task.group;
  adjustStateCounts(state, prefix, stateCode(task.state), -1);
  adjustStateCounts(state, prefix, stateCode(to), 1);
  if (to === "erred") prefix.failed += 1;
  if (isUnplaced(to) !== isUnplaced(task.state)) {
    const { lang } = task.constraint.spec;
    prefix.unassigned.set(lang, (prefix.unassigned.get(lang) ?? 0) + (isUnplaced(to) ? 1 : -1));
  }
  task.state = to;
}

export function adjustStateCounts(
  state: EngineState,
  prefix: TaskPrefix,
  code: number,
  delta: 1 | -1,
): void {
  const { tasks } = state.counters;
  tasks[code] = (tasks[code] as number) + delta;
  prefix.states[code] = (prefix.states[code] as number) + delta;
}
