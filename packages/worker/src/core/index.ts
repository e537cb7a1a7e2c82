// The exports of the worker core, a state machine without I/O, for the code in ../shell and for the
// simulator. The executors and the store import the types of events and instructions directly.

export { exitCodes, type WorkerLimits, workerLimits } from "../limits.js";
export type { WorkerEvent } from "./events.js";
export { newOutbox, type Outbox, type Shutdown } from "./outbox.js";
export { newState, type WorkerCoreOptions, type WorkerState } from "./state.js";
export { step } from "./step.js";
export { transitionTable } from "./task-machine.js";
export { validate } from "./validate.js";
export * as view from "./view.js";
