// The worker core's interface for the shell and the simulator. The executors and the store import event and
// outbox types directly.

export { exitCodes, type WorkerLimits, workerLimits } from "../limits.js";
export type { WorkerEvent } from "./events.js";
export { type Left, newOutbox, type Outbox } from "./outbox.js";
export { newState, type WorkerCoreOptions, type WorkerState } from "./state.js";
export { step } from "./step.js";
export { transitionTable } from "./task-machine.js";
export { validate } from "./validate.js";
export * as view from "./view.js";
