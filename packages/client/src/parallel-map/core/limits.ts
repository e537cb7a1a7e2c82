// Limits for the core of a map.

/** Of the core of a map: how many calls are in flight, and how they are batched. */
export const mapCoreLimits = Object.freeze({
  /** Calls on their way at a time, at least and per slot, unless the user says so. */
  inFlight: 10_000,
  inFlightPerSlot: 8,
  /** Nor are more read while their values take this much, or sent while the copies in tasks do, … */
  inFlightBytes: 256 * 2 ** 20,
  /** … once each slot has this many. */
  largePerSlot: 2,
  /** The source is asked again when that share of what is allowed is free. */
  refillShare: 0.25,
  /** Calls that are sent before any has ended, each alone, to learn how long they take … */
  pilotCalls: 8,
  /**
   * … and how long the others wait for that. A cluster that is up has work for all its slots
   * meanwhile; workers that come later find more after this time at the latest.
   */
  pilotMs: 2_000,
  /** Calls that are sent after that while none has ended, unless the cluster has slots for more. */
  unmeasuredTasks: 1_000,
  /** Ends after which the pilot is over, at least and per slot: the first of each slot is slow. */
  pilotEnds: 6,
  pilotEndsPerSlot: 1.5,
  /** Tasks of small calls on their way, per slot and at least; the next are made by what these tell. */
  tasksPerSlot: 4,
  tasksAtLeast: 8,
  /** A task of several calls is to take about this long; calls of half of it go alone. */
  taskMs: 100,
  /** Once its calls have taken this long they are not as small as it seemed: it hands the rest back. */
  handBackMs: 500,
  /** The same once their results take this share of its slot's memory, where they are copied several times. */
  handBackShare: 1 / 50,
  /** No task is smaller than this share of what a slot has had, so that a map does not end in tiny tasks. */
  minBatchShare: 1 / 32,
  /** Nor is one shorter than this, since each task costs messages, … */
  minBatchMs: 10,
  /** … unless it would then be more than this share of all calls of a slot. */
  minBatchShareMax: 1 / 8,
  taskCalls: 1_000,
  taskBytes: 4 * 2 ** 20,
  /** How often a call is sent again because its scheduler was started anew or its job was signalled. */
  forgottenTimes: 5,
  /** How often the scheduler is told what remains; it forgets that after five times as long. */
  remainingMs: 1_000,
  /** Durations that are remembered. */
  durations: 31,
  /** Slots of a cluster that has not told. */
  slots: 4,
});
