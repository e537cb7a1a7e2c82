// Exports the cores of a detached run's processes, so that a simulated queue can test them together with
// the cluster cores.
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
