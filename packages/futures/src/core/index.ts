// Exports the client core (a state machine without I/O) to the client's I/O code and to the simulator.

export { GcTrigger } from "./gc-trigger.js";
export {
  type ClientEvent,
  type ClientLogEntry,
  ClientOutbox,
  ClientState,
  type Delivery,
  type FutureEntry,
  type FutureStatus,
  type GatherRequest,
  type Link,
  newEntry,
  newOutbox,
  newState,
  type RemoteBytes,
  type SentGraph,
  type StatusChange,
  type Turn,
  validate,
} from "./state.js";
export { step } from "./step.js";
