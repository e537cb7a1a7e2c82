// Builds a worker's registration message, identity reply and advertised address. Corresponds to
// _register_with_scheduler and identity in Dask's worker.py.
import { acmeProtocol, release } from "@acme/protocol";
import { view, type WorkerState } from "../core/index.js";
import type { SchedulerKind } from "./scheduler-link.js";
import type { WorkerServerOptions } from "./worker-options.js";

export interface WorkerInfo {
  readonly options: WorkerServerOptions;
  readonly serverId: string;
  readonly address: string;
  readonly workFolder: string;
}

/** The resource that identifies a JavaScript worker to Dask's scheduler, which has no notion of languages. */
const languageResource = "LANG-js";

/** Returns the configured resources, plus the language resource. */
export function workerResources({ resources, nthreads }: WorkerServerOptions): Map<string, number> {
  return new Map([[languageResource, nthreads], ...Object.entries(resources)]);
}

/** Builds the `register-worker` request from the current state. */
export function buildRegistration(
  { options, ...self }: WorkerInfo,
  state: WorkerState,
  { isAcme, packages }: SchedulerKind,
): object {
  const { name, nthreads, memoryLimitBytes, nanny } = options;
  const nowS = Date.now() / 1000;
  const reportedState = view.registration(state);
  return {
    op: "register-worker",
    reply: false,
    address: self.address,
    status: "init",
    nthreads,
    name,
    now: nowS,
    resources: workerResources(options),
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
    ...(isAcme ? reportedState : {}),
  };
}

export function buildIdentity(
  { options, serverId, address }: WorkerInfo,
  scheduler: string,
): object {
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

/**
 * Returns version information in Dask's format.
 *
 * @param packages - a Dask scheduler's package versions. They are unused here, but are echoed so that
 *   clients are not warned about missing packages.
 */
export function workerVersions(packages: unknown = { acme: release }): object {
  const host = { node: process.versions.node, OS: process.platform, machine: process.arch };
  return { host, packages };
}

/**
 * Returns the address to advertise.
 *
 * @param contact - the user's choice; a missing or zero port is replaced by the actual port
 * @param listenAddress - the address that the worker listens on
 */
export function contactAddress(contact: string | undefined, listenAddress: string): string {
  if (contact === undefined) return listenAddress;
  const scheme = listenAddress.slice(0, listenAddress.indexOf("://"));
  const fullAddress = contact.includes("://") ? contact : `${scheme}://${contact}`;
  const port = listenAddress.slice(listenAddress.lastIndexOf(":") + 1);
  return /:\d+$/.test(fullAddress)
    ? fullAddress.replace(/:0$/, `:${port}`)
    : `${fullAddress}:${port}`;
}
