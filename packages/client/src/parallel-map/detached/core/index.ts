// The decisions of a detached run's processes, for the simulated queue that tests them together with those
// of its clusters. Pure: no files, no commands, no clock.
export {
  causeOfGivingUp,
  hasStopped,
  hasSuccessor,
  shouldLeave,
  staysSuspended,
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
