// What a client can connect to, and how each is turned into an address with its security. It
// connects to nobody.

import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { plaintextWarning, readSecurity, type Security } from "@acme/comm";
import { loadConfig } from "@acme/config";
import type { Access, ClusterDirectory } from "@acme/credentials";
import { type Dashboard, dashboardOf } from "@acme/credentials/dashboard-link";
import { isAcmeError, wrongArgument } from "@acme/protocol";
import type { ClientLogEntry } from "./core/index.js";
import { clusterOfTask, type TaskCluster } from "./in-task.js";
import { clientLimits } from "./limits.js";

/** A running cluster, as far as a client is concerned. */
export interface ClusterHandle {
  readonly schedulerAddress: string;
  readonly security?: Security | undefined;
  /** Opens its dashboard on this machine; undefined or null: it does not say. */
  readonly dashboardLink?: string | null | undefined;
  /** Whether it starts Dask's workers for Python functions; undefined: it does not say. */
  readonly startsPython?: boolean | undefined;
  /** Why those have been given up, once they have. */
  readonly pythonFailure?: string | undefined;
  /** Tasks that each of its workers runs at once; undefined: it does not say. */
  readonly threadsPerWorker?: number | undefined;
  /** @internal Undefined unless its workers are batch jobs. */
  readonly batchJobs?: BatchJobs | undefined;
  /** Lets the process end although the cluster is there; undefined: it cannot. */
  unref?(): void;
  close(): Promise<unknown>;
}

/** @internal Why a batch job was killed. */
export type JobEnd =
  | { readonly limit: "memory" }
  | { readonly limit: "time"; readonly startMs: number; readonly walltimeMs: number };

/** @internal What a map needs of the batch jobs that it has started. */
export interface BatchJobs {
  /** Of each job; undefined if none is asked for. */
  readonly memoryBytes: number | undefined;
  /** From now on keeps a job for each task that is left; by default at least one, at most as many as at first. */
  releaseIdle(bounds?: { readonly minimum?: number; readonly maximum?: number }): void;
  /** Whether the job of a lost worker was killed at one of its limits. */
  endOf(worker: string): Promise<JobEnd | undefined>;
  /** Reads a time limit as this batch system does. */
  walltimeMs(limit: string | number): number;
}

/**
 * An address (`tls://host:port`), the name of a cluster or the path of its directory, a contact file
 * written by a scheduler, or a cluster object.
 */
export type ConnectTarget =
  string | { readonly schedulerFile: string } | { readonly name: string } | ClusterHandle;

export interface ConnectOptions {
  /** Certificates (PEM texts) to use instead of those that are found with the target. */
  readonly security?: Security | undefined;
  /**
   * true (default): large values go straight between this process and the workers; where a worker
   * cannot be reached, through the scheduler. false: always through the scheduler.
   */
  readonly directToWorkers?: boolean | undefined;
  /**
   * Milliseconds for finding the scheduler, connecting and registering; default 30 s. Where it is
   * given, a cluster that has no scheduler yet is waited for as long.
   */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** true: a cluster object that is connected to ends when this client is closed. */
  readonly closesCluster?: boolean | undefined;
  /**
   * Gets what is worth knowing, such as the events `"connection-lost"`, `"reconnected"` and
   * `"closed"` (the scheduler is gone for good). Default: warnings go to standard error.
   */
  readonly onLog?: ((entry: ClientLogEntry) => void) | undefined;
  /**
   * Milliseconds for which a scheduler that was lost is looked for, before the client closes and
   * what is pending is cancelled; default 5 minutes. `Infinity`: for ever.
   */
  readonly reconnectMs?: number | undefined;
  /**
   * Refuses calls with a TooManyPendingError while more than that many of this client are
   * unfinished; default: never.
   */
  readonly maxPending?: number | undefined;
  /**
   * true: collects garbage now and then to find futures that the program has dropped, which pauses it
   * briefly. false: their values stay until they are released, or V8 collects by itself. Default: the
   * setting `client.collect-garbage` (`ACME_CLIENT__COLLECT_GARBAGE`), else true.
   */
  readonly collectGarbage?: boolean | undefined;
}

export interface Contact {
  readonly address: string;
  readonly security: Security | undefined;
  /** Its dashboard as of now; null: nobody here knows. */
  readonly dashboard: () => Dashboard | null;
  /** Where it is now; undefined where the target is an address. */
  readonly locate?: () => Promise<string>;
  /** What is left of the time to connect. */
  readonly timeoutMs?: number | undefined;
}

interface Search {
  /** Security that the caller brings: then none is looked for. */
  readonly security?: Security | undefined;
  /** How long to wait for a scheduler that has not announced itself; default: not at all. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** What is missing as long as a scheduler has not started. */
const notYet = ["CONTACT_FILE", "NO_CREDENTIALS", "CLUSTER_NOT_FOUND"];

/**
 * @param warn - gets what the user should know of the certificates
 * @throws ContactFileError if there is no such file, or it names no address; NoCredentialsError,
 *   LooseCredentialsError, CredentialsError, ClusterNotFoundError; ArgumentError;
 *   TlsRequiredError if the configuration forbids connections without encryption
 */
export async function findContact(
  target: ConnectTarget,
  warn: (text: string) => void,
  { security, timeoutMs, signal }: Search = {},
): Promise<Contact> {
  const untilMs = performance.now() + (timeoutMs ?? 0);
  for (;;) {
    try {
      const contact = await lookUp(target, warn, security);
      if (plaintextWarning(contact.address) !== undefined) {
        const { refuseUnlessEncrypted } = await credentials();
        await refuseUnlessEncrypted([contact.address]);
      }
      const leftMs = timeoutMs === undefined ? undefined : Math.max(1, untilMs - performance.now());
      if (isFixed(target)) return { ...contact, timeoutMs: leftMs };
      const locate = async () => (await lookUp(target, warn, security)).address;
      return { ...contact, timeoutMs: leftMs, locate };
    } catch (error) {
      const mayCome = isAcmeError(error) && notYet.includes(error.code);
      if (!mayCome || performance.now() >= untilMs) throw error;
      await delay(clientLimits.contactPollMs, undefined, { signal });
    }
  }
}

/** All others may be elsewhere the next time. */
const isFixed = (target: ConnectTarget): boolean =>
  typeof target === "string" && target.includes(":");

async function lookUp(
  target: ConnectTarget,
  warn: (text: string) => void,
  given: Security | undefined,
): Promise<Contact> {
  if (typeof target === "string") {
    return target.includes(":") ? atAddress(target, warn, given) : inCluster(target, given);
  }
  const names = ["schedulerAddress", "schedulerFile", "name"];
  const isTarget = typeof target === "object" && target !== null;
  if (!isTarget || !names.some((name) => name in target) || "submit" in target) {
    const right =
      '"tls://host:port", the name of a cluster, { schedulerFile }, or a cluster that was started';
    throw wrongArgument("what connect() is to connect to", target, right);
  }
  if ("schedulerAddress" in target) {
    const { schedulerAddress: address, security } = target;
    return { address, security: given ?? security, dashboard: await dashboardFrom(target) };
  }
  if ("name" in target) return inCluster(target.name, given);
  const { accessByFile, readContactFile } = await credentials();
  if (given === undefined) return contactOf(accessByFile(target.schedulerFile));
  const { address } = readContactFile(target.schedulerFile);
  return { address, security: given, dashboard: unknown };
}

/** One whose scheduler is elsewhere may be known by its directory. */
async function dashboardFrom(cluster: ClusterHandle): Promise<Contact["dashboard"]> {
  if (cluster.dashboardLink !== null) {
    return () => {
      const link = cluster.dashboardLink;
      return link ? { link, machine: hostname() } : null;
    };
  }
  const { findClusterByAddress } = await credentials();
  const directory = findClusterByAddress(cluster.schedulerAddress);
  return () => dashboardIn(directory);
}

const unknown = (): null => null;

const contactOf = (access: Access): Contact => ({
  address: access.address,
  security: access.security,
  dashboard: () => dashboardIn(access.directory),
});

/** A scheduler that was started anew has another port. */
function dashboardIn(directory: ClusterDirectory | undefined): Dashboard | null {
  const contact = directory?.contact() ?? null;
  return contact && dashboardOf(contact, (directory as ClusterDirectory).token);
}

/** Not before they are needed: most programs start a cluster of their own. */
const credentials = () => import("@acme/credentials");

async function inCluster(name: string, given: Security | undefined): Promise<Contact> {
  const contact = contactOf((await credentials()).accessByName(name));
  return { ...contact, security: given ?? contact.security };
}

/** What a cluster of this user has announced goes before what is set for all addresses. */
async function atAddress(
  address: string,
  warn: (text: string) => void,
  given: Security | undefined,
): Promise<Contact> {
  if (given !== undefined && address.includes("://")) {
    return { address, security: given, dashboard: unknown };
  }
  const { accessByAddress } = await credentials();
  try {
    return contactOf(accessByAddress(address));
  } catch (error) {
    if (!isAcmeError(error, "NO_CREDENTIALS")) throw error;
    // Tasks know the cluster that runs them, also where, or before, it is one of those of this user.
    const own = await clusterOfTask();
    const security = own?.address === address ? own.security : configuredSecurity(warn);
    if (security === undefined || !address.includes("://")) throw error;
    return { address, security, dashboard: unknown };
  }
}

/** The certificates of dask's settings `distributed.comm.tls`, if there are any. */
function configuredSecurity(warn: (text: string) => void): Security | undefined {
  const config = loadConfig();
  const setting = (name: string): string | undefined =>
    config.getString(`distributed.comm.tls.${name}`, null) ?? undefined;
  const tlsCaFile = setting("ca-file");
  if (tlsCaFile === undefined) return undefined;
  const files = { tlsCaFile, tlsCert: setting("client.cert"), tlsKey: setting("client.key") };
  return readSecurity(files, warn);
}

/** The cluster object that a target is; undefined for addresses, names and files. */
export function handleOf(target: ConnectTarget | undefined): ClusterHandle | undefined {
  return typeof target === "object" && "schedulerAddress" in target ? target : undefined;
}

/** The cluster that runs a task, as that task connects to it; it ends nothing but itself. */
export const handleFor = ({ address, security }: TaskCluster): ClusterHandle => ({
  schedulerAddress: address,
  security,
  close: async () => {},
});

/** The address of dask's setting `scheduler-address`, if there is one. */
export function configuredAddress(): string | undefined {
  const address = loadConfig().get("scheduler-address", undefined);
  return typeof address === "string" && address !== "" ? address : undefined;
}
