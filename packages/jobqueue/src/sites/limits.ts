// Every number that bounds what a map asks of a batch system by itself.
// What bounds commands and their repetition belongs to the shell and the core.

export const siteLimits = Object.freeze({
  /** More workers are not asked for unless somebody says so, except to fill the last node. */
  workersUnasked: 100,
  /** The same for whole nodes, however few calls each of them holds. */
  nodesUnasked: 10,
  /** A whole node is not divided among more workers than leaves each this much memory. */
  leastWorkerMib: 250,
  /** Jobs are submitted without knowing the limits of the accounting if its database takes longer to answer. */
  accountingAnswerMs: 5_000,
  /** Older releases of PBS refuse longer names of jobs. */
  pbsNameLength: 15,
  nameLength: 64,
});
