// Which queued task a worker gets next. Siblings are queued tasks whose results meet in one later task,
// their join. Handed out strictly in order they would go to different workers, and most results would
// have to move. So whoever gets one has the others earmarked, and other workers pass them by. They stay
// queued, and go to anybody who has nothing like them to do. Dask calls this co-assignment.
import { coreLimits } from "../limits.js";
import { each, firstOf, sizeOf } from "./collections.js";
import { byPriority, flag, isSet, type ReadyQueue, type Task, type WorkerState } from "./model.js";
import { validWorkers } from "./open-workers.js";
import { durationUs, fetchUs, isKnown } from "./processing.js";
import { dequeue, peek, peekPastEarmarked } from "./ready-queue.js";
import type { EngineState } from "./state.js";

/** The task for a worker that has room; the caller dispatches it at once. */
export function takeQueued(
  state: EngineState,
  queue: ReadyQueue,
  worker: WorkerState,
): Task | null {
  const first = peek(queue);
  if (first === null) return null;
  const own = nextEarmarked(worker);
  if (own !== null) return mayPass(state, own, first) ? own : dequeue(queue);
  if (!isSet(first, flag.earmarked)) {
    earmarkSiblings(state, first, worker);
    return dequeue(queue);
  }
  const other = peekPastEarmarked(queue);
  // Whoever they are meant for may be stuck, or gone.
  const reach = coreLimits.passingPerWorker * validWorkers(state, first.constraint).size;
  const passes =
    other !== null && other.order - first.order <= reach && mayPass(state, other, first);
  return passes && earmarkSiblings(state, other, worker) ? other : dequeue(queue);
}

/** Whether a task should go through the queue although a worker has room, to be found there by others. */
export const mayHaveSiblings = (state: EngineState, task: Task): boolean =>
  joinOf(state, task) !== null;

function nextEarmarked({ earmarked }: WorkerState): Task | null {
  while (earmarked.length > 0) {
    const task = earmarked.at(-1) as Task;
    if (isSet(task, flag.earmarked)) return task;
    earmarked.pop();
  }
  return null;
}

/** Only the order that the scheduler has chosen may change, and only for what gains by it. */
const mayPass = (state: EngineState, task: Task, first: Task): boolean =>
  task.constraint === first.constraint &&
  task.userPriority === first.userPriority &&
  !isSet(first, flag.nested) &&
  isCostlyToMove(state, task);

/** Long tasks with small results are better run side by side: their join is ready sooner. */
const isCostlyToMove = (state: EngineState, task: Task): boolean =>
  isKnown(task) &&
  fetchUs(state, task.group.prefix.resultBytes) >= coreLimits.costlyMoveShare * durationUs(task);

/** @returns whether there were any */
function earmarkSiblings(state: EngineState, task: Task, { earmarked }: WorkerState): boolean {
  const join = joinOf(state, task);
  if (join === null) return false;
  for (const input of each(join.dependencies)) {
    const sibling = startOfChain(input);
    const isFree = sibling.state === "queued" && !isSet(sibling, flag.earmarked | flag.alone);
    if (sibling === task || !isFree || !mayPass(state, sibling, task)) continue;
    sibling.flags |= flag.earmarked;
    earmarked.push(sibling);
  }
  earmarked.sort((a, b) => byPriority(b, a));
  return earmarked.length > 0;
}

/** The nearest task that needs what comes of this one and of a few others; null: none that matters. */
function joinOf(state: EngineState, task: Task): Task | null {
  if (task.dependents === null || !isCostlyToMove(state, task)) return null;
  let link: Task | null = task;
  for (let steps = 0; link !== null && steps < coreLimits.stepsToJoin; steps++) {
    if (sizeOf(link.dependents) > coreLimits.siblingDependents) return null;
    for (const dependent of each(link.dependents)) {
      const inputs = sizeOf(dependent.dependencies);
      if (inputs > 1) return inputs <= coreLimits.siblings ? dependent : null;
    }
    link = firstOf(link.dependents);
  }
  return null;
}

function startOfChain(end: Task): Task {
  let task = end;
  for (let steps = 1; steps < coreLimits.stepsToJoin; steps++) {
    if (task.state !== "waiting" || sizeOf(task.dependencies) !== 1) break;
    task = firstOf(task.dependencies) as Task;
  }
  return task;
}
