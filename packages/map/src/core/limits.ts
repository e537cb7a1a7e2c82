// Limits for the state machine in step.ts, which batches, sends and retries the calls of a map.

/** Limits on the number of calls in flight, and on how they are batched into tasks. */
export const mapCoreLimits = Object.freeze({
  /** The default limit on calls in flight is the larger of `inFlight` and `inFlightPerSlot` times the slots. */
  inFlight: 10_000,
  inFlightPerSlot: 8,
  /**
   * Reading inputs pauses when open calls hold this many bytes. Sending pauses when the copies in tasks
   * reach this size.
   */
  inFlightBytes: 256 * 2 ** 20,
  /** `inFlightBytes` applies only once there are this many calls or tasks per slot. */
  largePerSlot: 2,
  /** More inputs are read when this fraction of the in-flight limit is free. */
  refillShare: 0.25,
  /**
   * The minimum number of calls in the pilot, the initial phase that sends calls singly to measure their
   * duration.
   */
  pilotCalls: 8,
  /**
   * The longest that the pilot holds back the other calls. The pilot keeps all existing slots busy; workers
   * that join later get more work after this time at the latest.
   */
  pilotMs: 2_000,
  /**
   * The limit on tasks in flight if the pilot times out before any call has finished. It is raised for
   * large clusters.
   */
  unmeasuredTasks: 1_000,
  /**
   * The pilot ends when this many calls have finished, in total and per slot. The first call of each slot
   * is slow.
   */
  pilotEnds: 6,
  pilotCallsPerSlot: 1.5,
  /**
   * The number of tasks of short calls in flight, per slot and as a minimum. Their timings determine the
   * size of later tasks.
   */
  tasksPerSlot: 4,
  tasksAtLeast: 8,
  /** The target duration of a task. Calls that take more than half of this are not batched. */
  taskMs: 100,
  /**
   * A task costs the map's thread a few milliseconds if its worker is there too. So that one thread keeps up with
   * many slots, the target is then `taskMsPerSlot` for each, up to `taskMsMax`.
   */
  taskMsPerSlot: 25,
  taskMsMax: 400,
  /** Calls of up to this multiple of the target count as long only once `durations` of them have finished. */
  doubtfulShare: 1.5,
  /** A task that has run this long returns its remaining calls, since they are slower than estimated. */
  handBackMs: 500,
  /**
   * A task also returns its remaining calls once its results take this fraction of the slot's memory, since
   * results are copied several times.
   */
  handBackShare: 1 / 50,
  /**
   * The minimum task size as a fraction of the calls sent per slot so far, so that a map does not end with
   * tiny tasks.
   */
  minBatchShare: 1 / 32,
  /** The minimum expected duration of a task, since each task costs messages. */
  minBatchMs: 10,
  /**
   * Upper limits on the size of a task:
   * - `minBatchShareMax`: the largest fraction of a slot's calls that is batched to reach `minBatchMs`.
   * - `taskCalls`: the number of calls.
   * - `taskBytes`: the approximate size of the arguments.
   */
  minBatchShareMax: 1 / 8,
  taskCalls: 1_000,
  taskBytes: 4 * 2 ** 20,
  /** How many times a call is resent after a scheduler restart or a signal to its job. */
  forgottenTimes: 5,
  /** How many times a call runs again after it was crowded out. Halving the tasks must reach one before that. */
  crowdedOutTimes: 12,
  /** The most rounds of tasks that must fit before one more runs at once. The number doubles with each kill. */
  patience: 32,
  /** How long withdrawing waits for batches. One that has begun returns its calls well before that. */
  withdrawMs: 2_000,
  /** The interval for reporting the remaining work to the scheduler. A report expires after five intervals. */
  remainingMs: 1_000,
  /** The number of recent call durations that are kept. */
  durations: 31,
  /** The number of slots to assume until the cluster has reported it. */
  slots: 4,
});
