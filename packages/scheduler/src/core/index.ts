// The scheduler core as the shell and the simulator see it; nothing else of `core` is for others.

export { step } from "./engine/step.js";
export { transitionTable } from "./engine/task-states.js";
export { validate } from "./engine/validate.js";
export type * from "./events.js";
export { newState, type SchedulerState } from "./features/table.js";
export { coreLimits, type PythonSettings, type SchedulerOptions } from "./limits.js";
export * from "./outbox.js";
export * as view from "./view.js";
