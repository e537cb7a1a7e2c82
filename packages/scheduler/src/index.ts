// The public API of this package. Hosting a scheduler in a thread has a separate, smaller entry point:
// `@acme/scheduler/host`.
export { startConfiguredScheduler } from "./shell/configured-scheduler.js";
export type { LogLevel } from "./shell/log.js";
export {
  type SchedulerEnd,
  type SchedulerServer,
  type SchedulerServerOptions,
  startScheduler,
} from "./shell/scheduler-server.js";
