// Exports the state machines of a detached run's processes, so that tests can run them against a simulated
// queue, together with the state machines of clusters.
export {
  abandonReason,
  hasStopped,
  hasSuccessor,
  isSuspendedTooLong,
  shouldExit,
} from "./handover.js";
export {
  type CoordinatorExit,
  type LauncherEvent,
  LauncherOutbox,
  LauncherState,
  type StartCause,
  stepLauncher,
} from "./launcher.js";
export {
  type SupervisorEvent,
  SupervisorOutbox,
  SupervisorState,
  stepSupervisor,
} from "./supervisor.js";
