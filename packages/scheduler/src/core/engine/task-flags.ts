// The names and numeric codes of a task's states, and the bits of `Task.flags`. The flags share one number with the
// task's recommended state, to keep tasks small.

export const stateNames = [
  "released",
  "waiting",
  "no-worker",
  "queued",
  "processing",
  "memory",
  "erred",
  "forgotten",
] as const;

const stateCodes = Object.fromEntries(stateNames.map((name, code) => [name, code])) as Readonly<
  Record<TaskStateName, number>
>;

export function stateCode(name: TaskStateName): number {
  return stateCodes[name];
}

export type TaskStateName = (typeof stateNames)[number];

/** Bits of `Task.flags`. */
export const flag = Object.freeze({
  actor: 1,
  /** A Dask graph marked the task as producing data without inputs. It is always a root task. */
  dataProducer: 2,
  /** A dependency is missing and cannot be recomputed. */
  lostDependencies: 4,
  /** The task is in the list of tasks to place at the end of the step. */
  inReady: 16,
  /** The task was on a worker that died, and must run alone. */
  suspect: 32,
  /** The task changed in this step, and is checked afterwards if validation is on. */
  touched: 64,
  /** The task is queued for a worker of its own, instead of in its constraint's queue. */
  alone: 128,
  /** The result is a collection that Python sends item by item. */
  collection: 256,
  /** The task is never treated as a root task, however large its group. */
  neverRoot: 512,
  /** No client is awaiting the task, so it runs after all others. */
  postponed: 1024,
  /** The task was submitted by a running task, which is probably waiting for it. */
  nested: 2048,
  /** Dask's loose restrictions: the task goes to a named worker, but others may steal it. */
  loose: 8192,
  /** The result could not be transferred, so dependents run on its worker if allowed. */
  pinned: 16384,
});

/** The four bits above the flags hold the task's recommended state during a step. */
export const recommendationShift = 15;
