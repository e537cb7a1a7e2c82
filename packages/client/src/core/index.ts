// The client core as a whole, for its shell and for the simulator.

export { GcTrigger } from "./gc-trigger.js";
/** @deprecated Use `GatherRequest`. */
export type { GatherRequest as GatherOrder } from "./state.js";
export * from "./state.js";
export { step } from "./step.js";
