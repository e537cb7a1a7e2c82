// The interface of the scheduler's "core", a state machine without I/O. The server code in ../shell and the
// simulator use it. The rest of `core` is private.

export { step } from "./engine/step.js";
export { transitionTable } from "./engine/task-states.js";
export { validate } from "./engine/validate.js";
export type {
  Annotations,
  CoreRequest,
  FeatureEvent,
  Link,
  Materialized,
  MaterializeFailure,
  PlanShuffle,
  RequestId,
  SchedulerEvent,
  UpdateGraph,
  WatchRequest,
  WorkerRegistration,
} from "./events.js";
export type { SchedulerState } from "./features/scheduler-state.js";
export { newState } from "./features/table.js";
export { coreLimits, type PythonSettings, type SchedulerOptions } from "./limits.js";
export {
  allowedDelayMs,
  type Call,
  type CallAnswer,
  type CallFailure,
  clearOutbox,
  type LogEntry,
  newOutbox,
  Outbox,
  type OutMessage,
  type PythonRequestOrder,
  type PythonWork,
  type Reply,
  send,
  type Transfer,
} from "./outbox.js";
export * as view from "./view.js";
