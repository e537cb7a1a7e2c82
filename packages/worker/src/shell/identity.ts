// What a worker says of itself: when it registers, to whoever asks, and where others reach it.
// Reads, sends and judges nothing. Corresponds to _register_with_scheduler and identity of dask's
// worker.py.
import { createRequire } from "node:module";
import { acmeProtocol } from "@acme/protocol";
import { view, type WorkerState } from "../core/index.js";
import type { SchedulerKind } from "./scheduler-link.js";
import type { WorkerServerOptions } from "./worker-options.js";

export interface Self {
  readonly options: WorkerServerOptions;
  readonly serverId: string;
  readonly address: string;
  readonly workFolder: string;
}

/** What dask's schedulers, which know no languages, tell a worker for JavaScript by. */
const language = "LANG-js";

/** What this worker has of each named resource: those of its command, and its language. */
export function resourcesOf({ resources, nthreads }: WorkerServerOptions): Map<string, number> {
  return new Map([[language, nthreads], ...Object.entries(resources)]);
}

/** The `register-worker` request as of now. */
export function registrationOf(
  { options, ...self }: Self,
  state: WorkerState,
  { isAcme, packages }: SchedulerKind,
): object {
  const { name, nthreads, memoryLimitBytes, nanny } = options;
  const nowS = Date.now() / 1000;
  const before = view.registration(state);
  return {
    op: "register-worker",
    reply: false,
    address: self.address,
    status: "init",
    nthreads,
    name,
    now: nowS,
    resources: resourcesOf(options),
    memory_limit: memoryLimitBytes,
    local_directory: self.workFolder,
    services: {},
    nanny,
    pid: process.pid,
    versions: workerVersions(packages),
    metrics: view.metrics(state),
    extra: { lang: "js", ...(isAcme ? { acme: acmeProtocol } : {}) },
    stimulus_id: `worker-connect-${nowS}`,
    server_id: self.serverId,
    ...(isAcme ? { ...before, columns: true } : {}),
  };
}

export function identityOf({ options, serverId, address }: Self, scheduler: string): object {
  const { nthreads, memoryLimitBytes } = options;
  return {
    type: "Worker",
    id: serverId,
    address,
    scheduler,
    nthreads,
    memory_limit: memoryLimitBytes,
  };
}

const require = createRequire(import.meta.url);

/** Version of this package. */
export const packageVersion: string = require("@acme/worker/package.json").version;

/**
 * dask's shape: host and packages.
 *
 * @param packages - those of a scheduler of dask's, which compares them: nothing of them is used
 *   here, and every client would be warned that they are missing
 */
export function workerVersions(packages: unknown = { acme: packageVersion }): object {
  const host = { node: process.versions.node, OS: process.platform, machine: process.arch };
  return { host, packages };
}

/**
 * @param contact - what the user wants to be advertised; without a port, or with port 0, it gets
 *   the real one
 * @param listening - where the worker listens
 */
export function contactAddress(contact: string | undefined, listening: string): string {
  if (contact === undefined) return listening;
  const scheme = listening.slice(0, listening.indexOf("://"));
  const full = contact.includes("://") ? contact : `${scheme}://${contact}`;
  const port = listening.slice(listening.lastIndexOf(":") + 1);
  return /:\d+$/.test(full) ? full.replace(/:0$/, `:${port}`) : `${full}:${port}`;
}
