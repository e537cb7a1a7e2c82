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
 * Frees the current task's slot for other tasks while it keeps running, like Dask's `secede`. Call it before blocking
 * on a `Queue`, `Event` or file; waiting for futures secedes automatically. A seceded task keeps its thread or process
 * until it ends. Does nothing outside a task.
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
