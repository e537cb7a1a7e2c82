// The exports of the job-queue core, the state machine that decides which jobs to submit and cancel. The
// core runs no commands and reads no clock; the code in ../shell does that for it.

export { laterMark } from "./detached.js";
export { isBlocked, isSuspended } from "./job-states.js";
export { type AdaptRules, adaptDefaults, type ReconcileLimits, reconcileLimits } from "./limits.js";
export {
  type AdoptedJob,
  type Forecast,
  type JobMark,
  type JobReport,
  type Notification,
  newOutbox,
  type OrphanResultPolicy,
  type ReconcileEvent,
  ReconcileOutbox,
  type Submission,
  type SubmitFailure,
  type WorkerView,
} from "./outbox.js";
export * as view from "./state.js";
export { type DetachedOptions, newState, type ReconcileState, slotName } from "./state.js";
export { step } from "./step.js";
