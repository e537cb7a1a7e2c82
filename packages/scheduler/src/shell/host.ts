// The entry point for programs that host a scheduler in a thread. It excludes the code that only the thread
// needs.
export {
  type HostedScheduler,
  type HostedSchedulerOptions,
  hostScheduler,
  SchedulerStartError,
} from "./scheduler-host.js";
export type { SchedulerEnd, SchedulerServer, SchedulerServerOptions } from "./scheduler-server.js";
