// The client core as a whole, for its shell and for the simulator.

export { GcTrigger } from "./gc-trigger.js";
/** @deprecated Use `GatherRequest`. */
export type { GatherRequest as GatherOrder } from "./state.js";
export {
  type ClientEvent,
  type ClientLogEntry,
  type ClientOutbox,
  type ClientState,
  type Delivered,
  type FutureEntry,
  type FutureStatus,
  type GatherRequest,
  type Link,
  newOutbox,
  newState,
  type RemoteBytes,
  type Settled,
  validate,
} from "./state.js";

export { step } from "./step.js";
