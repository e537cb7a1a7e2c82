// Lets code inside a task free its slot and find the cluster that runs it. User functions load this module
// on workers, so keep its imports small.
import { type ClusterAccess, runningTask } from "@acme/runtime/task";

/** The address and credentials of the cluster that runs a task. */
export interface TaskCluster extends ClusterAccess {
  /** Key of the task. */
  readonly task: string;
}

/** Whether this code runs as part of a task. */
export const isInTask = (): boolean => runningTask() !== undefined;

/** The cluster that runs this code; undefined outside of tasks. */
export async function currentTaskCluster(): Promise<TaskCluster | undefined> {
  const task = runningTask();
  const cluster = await task?.cluster();
  return task && cluster?.address ? { ...cluster, task: task.key } : undefined;
}

/** Notifies the current task's executor, if any, of an open client. Returns a function to call on close. */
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
