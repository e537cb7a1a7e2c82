// The scheduler core as the shell and the simulator see it; nothing else of `core` is for others.

export { step } from "./engine/step.js";
export { transitionTable } from "./engine/task-states.js";
export { validate } from "./engine/validate.js";
export type {
  CoreRequest,
  Link,
  PlanShuffle,
  RequestId,
  SchedulerEvent,
  UnfoldFailure,
  WorkerRegistration,
} from "./events.js";
export { newState, type SchedulerState } from "./features/table.js";
export type { PythonSettings } from "./limits.js";
export { coreLimits, type SchedulerOptions } from "./limits.js";
export type { QuestionTask } from "./outbox.js";
export {
  type Call,
  clearOutbox,
  type LogEntry,
  newOutbox,
  type Outbox,
  type OutMessage,
  type QuestionOrder,
  type Reply,
  type Transfer,
} from "./outbox.js";
export * as view from "./view.js";
