// The reconcile loop's core, as the shell uses it. Pure: no commands, no clock.

export { type AdaptRules, adaptDefaults, type ReconcileLimits, reconcileLimits } from "./limits.js";
export {
  type Forecast,
  type JobReport,
  type Notification,
  newOutbox,
  type ReconcileEvent,
  ReconcileOutbox,
  type SubmitFailure,
  type Untaken,
  type WorkerSight,
} from "./outbox.js";
export * as view from "./state.js";
export { newState, type ReconcileState, slotName } from "./state.js";
export { step } from "./step.js";
