// The reconcile loop's core, as the shell uses it. Pure: no commands, no clock.

export * from "./limits.js";
export * from "./outbox.js";
export * as view from "./state.js";
export { newState, type ReconcileState, slotName } from "./state.js";
export { step } from "./step.js";
