// Tasks that wait on the scheduler for an open slot, best priority first: one heap per distinct
// user priority. Removal is lazy: whoever pops skips tasks that are no longer queued, and a queue
// that is mostly stale is rebuilt.
import { heapPop, heapPush, PriorityHeap } from "./collections.js";
import { flag, isSet, type Level, type ReadyQueue, type Task } from "./model.js";

// A task that was given another constraint or priority leaves its old entry behind.
const isLive = (queue: ReadyQueue, level: Level, task: Task): boolean =>
  task.state === "queued" &&
  (task.flags & flag.alone) === 0 &&
  task.constraint.queue === queue &&
  task.userPriority === level.userPriority;

/** Adds a task that is in state `queued` from now on. */
export function enqueue(queue: ReadyQueue, task: Task): void {
  queue.size += 1;
  if ((task.flags & flag.inQueue) !== 0) return;
  task.flags |= flag.inQueue;
  queue.entries += 1;
  heapPush(levelFor(queue, task.userPriority).heap, task.order, task);
}

/** A task has got another user priority. */
export function reorder(task: Task): void {
  task.flags &= ~flag.inQueue;
  if (task.state !== "queued" || (task.flags & flag.alone) !== 0) return;
  const { queue } = task.constraint;
  queue.size -= 1;
  enqueue(queue, task);
}

/** A queued task left the queue by another way than {@link dequeue}. */
export function dropQueued(queue: ReadyQueue): void {
  queue.size -= 1;
  if (queue.entries > 1024 && queue.size < queue.entries / 4) rebuild(queue);
}

/** The best queued task, without taking it. */
export function peek(queue: ReadyQueue): Task | null {
  while (queue.levels.items.length > 0) {
    const level = queue.levels.items[0] as Level;
    const task = leadingHeap(level).items[0];
    if (task === undefined) queue.levelOf.delete(heapPop(queue.levels).userPriority);
    else if (isLive(queue, level, task)) return task;
    else dropTop(queue, level);
  }
  return null;
}

/** After {@link peek} has found a task: the best one of that user priority which is not earmarked. */
export function peekPastEarmarked(queue: ReadyQueue): Task | null {
  const level = queue.levels.items[0] as Level;
  const { heap } = level;
  level.passed ??= new PriorityHeap();
  for (let task = heap.items[0]; task !== undefined; task = heap.items[0]) {
    if (!isLive(queue, level, task)) dropTop(queue, level, heap);
    else if (!isSet(task, flag.earmarked)) return task;
    else heapPush(level.passed, task.order, heapPop(heap));
  }
  return null;
}

/** Takes the best queued task; the caller moves it out of `queued` at once, and counts it out. */
export function dequeue(queue: ReadyQueue): Task | null {
  const task = peek(queue);
  if (task !== null) dropTop(queue, queue.levels.items[0] as Level);
  return task;
}

/** All queued tasks, in no order. */
export function* queuedTasks(queue: ReadyQueue): IterableIterator<Task> {
  for (const level of queue.levels.items)
    for (const task of entriesOf(level)) if (isLive(queue, level, task)) yield task;
}

function* entriesOf({ heap, passed }: Level): IterableIterator<Task> {
  yield* heap.items;
  if (passed !== null) yield* passed.items;
}

/** The heap with the best entry of a level. */
function leadingHeap({ heap, passed }: Level): PriorityHeap<Task> {
  if (passed === null || passed.items.length === 0) return heap;
  const isBetter =
    heap.items.length > 0 && (heap.orders[0] as number) < (passed.orders[0] as number);
  return isBetter ? heap : passed;
}

function dropTop(queue: ReadyQueue, level: Level, heap = leadingHeap(level)): void {
  const task = heapPop(heap);
  // One that was moved has another entry.
  const isItsOwn = task.constraint.queue === queue && task.userPriority === level.userPriority;
  if (isItsOwn) task.flags &= ~flag.inQueue;
  queue.entries -= 1;
}

function levelFor(queue: ReadyQueue, userPriority: number): Level {
  const found = queue.levelOf.get(userPriority);
  if (found !== undefined) return found;
  const level = { userPriority, heap: new PriorityHeap<Task>(), passed: null };
  queue.levelOf.set(userPriority, level);
  heapPush(queue.levels, -userPriority, level);
  return level;
}

function rebuild(queue: ReadyQueue): void {
  const live = [...new Set(queuedTasks(queue))].sort((a, b) => a.order - b.order);
  for (const level of queue.levels.items) {
    for (const task of entriesOf(level)) {
      if (task.constraint.queue === queue) task.flags &= ~flag.inQueue;
    }
  }
  queue.levels = new PriorityHeap();
  queue.levelOf.clear();
  queue.entries = 0;
  queue.size = 0;
  for (const task of live) enqueue(queue, task);
}
