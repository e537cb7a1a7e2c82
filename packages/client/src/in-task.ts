// What code may ask of the task that it runs in: its slot for others, and the cluster that runs it.
// Users' functions call this where they run, so that nothing else is loaded here; what it means for
// others is decided by the worker and the scheduler.
import { type ClusterAccess, runningTask } from "@acme/runtime/task";

/** Where the cluster is that runs a task, and what lets its own tasks in. */
export interface TaskCluster extends ClusterAccess {
  /** Key of the task. */
  readonly task: string;
}

/** Whether this code runs as part of a task. */
export const isInTask = (): boolean => runningTask() !== undefined;

/** The cluster that runs this code; undefined outside of tasks. */
export async function clusterOfTask(): Promise<TaskCluster | undefined> {
  const task = runningTask();
  const cluster = await task?.cluster();
  return task && cluster?.address ? { ...cluster, task: task.key } : undefined;
}

/** Tells the executor of a task, if there is one, of an open client. @returns how to say that it is closed */
export const holdExecutor = (): (() => void) | undefined => runningTask()?.hold?.();

/**
 * Gives the slot of the task that calls this to others while the task goes on, as dask's `secede` does.
 * A task that waits for futures of the cluster that runs it does so by itself. Call it before a task
 * waits for something else that other tasks do: a `Queue`, an `Event`, a file.
 * Each one that has left keeps a thread or process of its own until it ends. Does nothing outside of
 * a task.
 *
 * @example
 * ```ts
 * const consume = async (name: string) => {
 *   await using client = await Client.connect();
 *   secede();
 *   return new Queue(name, client).get();
 * };
 * ```
 */
export function secede(): void {
  runningTask()?.secede();
}
