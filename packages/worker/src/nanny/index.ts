// The entry point for programs that run nannies. It avoids loading the worker's own code.

export { machineMemoryBytes } from "@acme/runtime";
export { claimWorkFolder, defaultWorkFolder, WorkFolderError } from "../shell/machine.js";

export type { WorkerServerOptions } from "../shell/worker-options.js";
export { type NannyServer, type NannyServerOptions, startNanny } from "./nanny-server.js";
