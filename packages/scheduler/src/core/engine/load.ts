// The records with which the scheduler limits the unfinished work sent to a worker (its "prefetch window"). Each
// task has a `Demand`. A worker's `Load` sums them, in one `Usage` for its threads and one per resource.
// policy/window.ts does the arithmetic.

/** A task's share of a prefetch window. Estimated at dispatch, and later subtracted unchanged. */
export interface Demand {
  /** The number of threads, or 0 once the task has seceded. */
  readonly slots: number;
  readonly resources: ReadonlyMap<string, number> | undefined;
  /** The expected time including transfers. `timeUs` is the run time counted against the window. */
  readonly workUs: number;
  readonly timeUs: number;
  /** Memory that the task will add to the worker. `inputBytes` is the inputs that it keeps there. */
  readonly bytes: number;
  readonly inputBytes: number;
}

/** The total demand on the threads or on one resource, weighted by the amount that each task needs. */
export class Usage {
  /** Counted for resources only. */
  tasks = 0;
  amount = 0;
  workUs = 0;
  timeUs = 0;
  bytes = 0;
  inputBytes = 0;
}

/** The total demand of the tasks in a worker's prefetch window. */
export class Load {
  readonly threads = new Usage();
  readonly resources = new Map<string, Usage>();
}
