// The public API of this package. Nannies need little of it, and have their own entry point,
// `@acme/worker/nanny`.

export { defaultWorkFolder, WorkFolderError } from "./shell/machine.js";
export { RegistrationError, SchedulerLostError } from "./shell/scheduler-link.js";
export type { WorkerServerOptions } from "./shell/worker-options.js";
export {
  startWorker,
  type WorkerEnd,
  type WorkerHooks,
  type WorkerServer,
} from "./shell/worker-server.js";
