// Priority queues of ready tasks. Tasks with the same restrictions (a "constraint") have one shared queue
// for any worker, and a local queue for each worker that some of them wait for. A queue has one heap per
// user priority. Removal is lazy: stale entries are skipped, and a mostly stale queue is rebuilt.
import { heapPop, heapPush, PriorityHeap } from "../engine/collections.js";
import type { WorkerState } from "../engine/model.js";
import { byPriority, type PriorityLevel, ReadyQueue, type Task } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";

// A task that was given another priority leaves its old entry behind.
const isLive = (queue: ReadyQueue, level: PriorityLevel, task: Task): boolean =>
  task.queue === queue && task.userPriority === level.userPriority;

/** Adds a task to a worker's local queue, or to the shared queue if `worker` is null. */
export function enqueue(state: EngineState, task: Task, worker: WorkerState | null): void {
  const { constraint } = task;
  let queue = worker === null ? constraint.queue : worker.queues.get(constraint);
  if (queue === undefined) {
    queue = new ReadyQueue(constraint, worker);
    queue.servedAtMs = state.nowMs;
  }
  task.queue = queue;
  queue.size += 1;
  addEntry(queue, task);
  if (worker === null) state.queued.add(constraint);
  else {
    worker.queues.set(constraint, queue);
    state.localQueues.add(queue);
    state.changedWorkers.add(worker);
  }
}

/** Takes a task out of its queue. */
export function dequeue(state: EngineState, task: Task): void {
  const queue = task.queue as ReadyQueue;
  task.queue = null;
  queue.size -= 1;
  if (queue.size < queue.entries / 4) rebuild(queue);
  if (queue.size > 0) return;
  if (queue.worker === null) state.queued.delete(queue.constraint);
  else {
    queue.worker.queues.delete(queue.constraint);
    state.localQueues.delete(queue);
  }
}

/** Moves a queued task into the local queue of a worker. */
export function moveToLocalQueue(state: EngineState, task: Task, worker: WorkerState): void {
  dequeue(state, task);
  enqueue(state, task, worker);
}

/** Repositions a queued task after its user priority has changed. */
export function reorder(task: Task): void {
  if (task.queue !== null) addEntry(task.queue, task);
}

/** Returns the highest-priority task without removing it. */
export function peek(queue: ReadyQueue): Task | null {
  while (queue.levels.items.length > 0) {
    const level = queue.levels.items[0] as PriorityLevel;
    const task = level.heap.items[0];
    if (task === undefined) queue.levelOf.delete(heapPop(queue.levels).userPriority);
    else if (isLive(queue, level, task)) return task;
    else {
      heapPop(level.heap);
      queue.entries -= 1;
    }
  }
  return null;
}

/** Yields a queue's tasks in no particular order. A requeued task may appear twice. */
export function* queuedTasks(queue: ReadyQueue): IterableIterator<Task> {
  for (const level of queue.levels.items)
    for (const task of level.heap.items) if (isLive(queue, level, task)) yield task;
}

/** Returns a queue's tasks, highest priority first. */
export const sortedTasks = (queue: ReadyQueue): Task[] =>
  [...new Set(queuedTasks(queue))].sort(byPriority);

function addEntry(queue: ReadyQueue, task: Task): void {
  const { userPriority } = task;
  let level = queue.levelOf.get(userPriority);
  if (level === undefined) {
    level = { userPriority, heap: new PriorityHeap<Task>() };
    queue.levelOf.set(userPriority, level);
    heapPush(queue.levels, -userPriority, level);
  }
  heapPush(level.heap, task.order, task);
  queue.entries += 1;
}

function rebuild(queue: ReadyQueue): void {
  const liveTasks = sortedTasks(queue);
  queue.levels = new PriorityHeap();
  queue.levelOf.clear();
  queue.entries = 0;
  for (const task of liveTasks) addEntry(queue, task);
}
