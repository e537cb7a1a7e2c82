// A client connects to a "target": an address, a cluster's name, a scheduler file or a cluster object.
// `findContact` resolves a target to the scheduler's address and credentials. The first part of the file defines
// the options of `Client.connect`, and the interfaces through which a client uses a cluster object
// (`ClusterHandle`) and a map controls its batch jobs (`BatchJobs`).

import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { plaintextWarning, readSecurity, type Security } from "@acme/comm";
import { loadConfig } from "@acme/config";
import type { Access, ClusterDirectory } from "@acme/credentials";
import { type Dashboard, getDashboard } from "@acme/credentials/dashboard-link";
import { isAcmeError, wrongArgument } from "@acme/protocol";
import type { ClientLogEntry } from "../core/index.js";
import { currentTaskCluster, type TaskCluster } from "../in-task.js";
import { clientLimits } from "../limits.js";
import type { ProvideOptions } from "./provide-options.js";

/** The interface through which a client uses a running cluster. */
export interface ClusterHandle {
  /** The scheduler's address, such as `tls://10.0.0.1:8786`. */
  readonly schedulerAddress: string;
  /** @internal The address for other programs, if `schedulerAddress` works only in this one. */
  readonly publicAddress?: string | undefined;
  /** TLS credentials for connecting; undefined if connections are not encrypted. */
  readonly security?: Security | undefined;
  /** URL of the dashboard, if known. */
  readonly dashboardLink?: string | null | undefined;
  /** Whether the cluster starts Dask workers for Python functions, if known. */
  readonly startsPython?: boolean | undefined;
  /** Why the Python workers failed permanently, if they did. */
  readonly pythonFailure?: string | undefined;
  /** @internal Why the cluster has no workers and will get none; a map then ends instead of waiting. */
  readonly failure?: string | undefined;
  /** Number of tasks that each worker runs at once. */
  readonly threadsPerWorker?: number | undefined;
  /** @internal Undefined unless its workers are batch jobs. */
  readonly batchJobs?: BatchJobs | undefined;
  /** Lets the process exit while the cluster is running, which shuts the cluster down. */
  unref?(): void;
  /** Shuts down the workers and the scheduler. */
  close(): Promise<unknown>;
}

/** @internal The times of a batch job, as the queue last reported them. */
export interface JobTime {
  readonly job: string;
  readonly startMs: number;
  /** When the job's first worker connected. Undefined if that was before this coordinator started. */
  readonly readyMs?: number | undefined;
  /** When the job will time out. This is later than start plus walltime if the job was suspended. */
  readonly endMs: number;
  readonly walltimeMs: number;
}

/** @internal Why a batch job was killed. */
export type JobEnd = { readonly limit: "memory" } | ({ readonly limit: "time" } & JobTime);

/** @internal What a map needs of the batch jobs that it has started. */
export interface BatchJobs {
  /** The memory requested per worker, if any. */
  readonly memoryBytes: number | undefined;
  /** The number of workers in all jobs that are queued, running or shutting down. */
  readonly workers: number;
  /** The most workers that it may have, once that has been set. */
  readonly mostWorkers: number | undefined;
  /** Resolves with the reason if the cluster has given up submitting, and has no job left or never had a worker. */
  readonly failedStart: Promise<string>;
  /** Starts scaling to one job per remaining task; by default between 1 and the initial number of jobs. */
  releaseIdle(bounds?: { readonly minimum?: number; readonly maximum?: number }): void;
  /** Keeps idle jobs for `idleMs`, since further maps will follow. Allows as many jobs as `request` would submit. */
  keepIdle(request: ProvideOptions, idleMs: number): void;
  /**
   * Records that a call on this worker was killed for memory. The batch system may report that only when
   * the job ends.
   */
  noteKill(worker: string): void;
  /** Returns the limit for which a lost worker's job was killed, or undefined if there was none. */
  endOf(worker: string): Promise<JobEnd | undefined>;
  /** Returns the times of a connected worker's job, or undefined if the queue has not reported them. */
  timeOf(worker: string): JobTime | undefined;
  /** Jobs of an earlier coordinator that may be running calls, but whose workers have not reconnected. */
  readonly withoutWorkers: readonly string[];
  /** Keeps these tasks from starting elsewhere until that job has ended or its worker has returned. */
  reserve(job: string, keys: readonly string[]): Promise<void>;
  /** Reads a time limit as this batch system does. */
  walltimeMs(limit: string | number): number;
}

/** What to connect to: an address (`tls://host:port`), a cluster name or directory, a scheduler file or a cluster. */
export type ConnectTarget =
  string | { readonly schedulerFile: string } | { readonly name: string } | ClusterHandle;

/** Options of {@link Client.connect}. */
export interface ConnectOptions {
  /** TLS credentials (PEM text) to use instead of those found from the target. */
  readonly security?: Security | undefined;
  /** Whether to transfer large values directly to and from reachable workers, bypassing the scheduler. Default true. */
  readonly directToWorkers?: boolean | undefined;
  /** Connection timeout in milliseconds; default 30 s. If set, also waits for a scheduler that has not started yet. */
  readonly timeoutMs?: number | undefined;
  /** Aborts the connection attempt. */
  readonly signal?: AbortSignal | undefined;
  /** Whether closing the client also shuts down the cluster object it connected to. */
  readonly closesCluster?: boolean | undefined;
  /** Receives log entries, such as `"connection-lost"`, `"reconnected"` and `"closed"`. Default: warnings to stderr. */
  readonly onLog?: ((entry: ClientLogEntry) => void) | undefined;
  /** Milliseconds to try reconnecting before the client closes and cancels its futures; default 5 minutes. */
  readonly reconnectMs?: number | undefined;
  /** Limit on unfinished calls, beyond which submissions throw TooManyPendingError; default: none. */
  readonly maxPending?: number | undefined;
  /**
   * Whether to trigger garbage collection occasionally, so that dropped futures are released sooner, at the cost of
   * brief pauses. Default: the setting `client.collect-garbage` (`ACME_CLIENT__COLLECT_GARBAGE`), else true.
   */
  readonly collectGarbage?: boolean | undefined;
}

export interface Contact {
  readonly address: string;
  readonly security: Security | undefined;
  /** Returns the current dashboard, or null if it is unknown. */
  readonly dashboard: () => Dashboard | null;
  /** Looks up the scheduler's current address. Undefined if the target is a fixed address. */
  readonly locate?: () => Promise<string>;
  /** The remaining connection timeout. */
  readonly timeoutMs?: number | undefined;
}

interface FindContactOptions {
  /** Credentials to use instead of searching for them. */
  readonly security?: Security | undefined;
  /** How long to wait for a scheduler that has not announced itself; default: not at all. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The error codes that can mean that the scheduler has not started yet. */
const notStartedCodes = ["CONTACT_FILE", "NO_CREDENTIALS", "CLUSTER_NOT_FOUND"];

/**
 * @param warn - gets what the user should know of the certificates
 * @throws ContactFileError if there is no such file, or it names no address; NoCredentialsError,
 *   LooseCredentialsError, CredentialsError, ClusterNotFoundError; ArgumentError;
 *   TlsRequiredError if the configuration forbids connections without encryption
 */
export async function findContact(
  target: ConnectTarget,
  warn: (text: string) => void,
  { security, timeoutMs, signal }: FindContactOptions = {},
): Promise<Contact> {
  const untilMs = performance.now() + (timeoutMs ?? 0);
  for (;;) {
    try {
      const contact = await lookUp(target, warn, security);
      if (plaintextWarning(contact.address) !== undefined) {
        const { refuseUnlessEncrypted } = await loadCredentials();
        await refuseUnlessEncrypted([contact.address]);
      }
      const leftMs = timeoutMs === undefined ? undefined : Math.max(1, untilMs - performance.now());
      if (isAddress(target)) return { ...contact, timeoutMs: leftMs };
      const locate = async () => (await lookUp(target, warn, security)).address;
      return { ...contact, timeoutMs: leftMs, locate };
    } catch (error) {
      const mayStartLater = isAcmeError(error) && notStartedCodes.includes(error.code);
      if (!mayStartLater || performance.now() >= untilMs) throw error;
      await delay(clientLimits.contactPollMs, undefined, { signal });
    }
  }
}

/** Whether the target is an address. Any other target may resolve differently after a restart. */
const isAddress = (target: ConnectTarget): boolean =>
  typeof target === "string" && target.includes(":");

async function lookUp(
  target: ConnectTarget,
  warn: (text: string) => void,
  explicitSecurity: Security | undefined,
): Promise<Contact> {
  if (typeof target === "string") {
    return target.includes(":")
      ? contactByAddress(target, warn, explicitSecurity)
      : contactByName(target, explicitSecurity);
  }
  const names = ["schedulerAddress", "schedulerFile", "name"];
  const isObject = typeof target === "object" && target !== null;
  if (!isObject || !names.some((name) => name in target) || "submit" in target) {
    const expected =
      '"tls://host:port", the name of a cluster, { schedulerFile }, or a cluster that was started';
    throw wrongArgument("what connect() is to connect to", target, expected);
  }
  if ("schedulerAddress" in target) {
    const { schedulerAddress: address, security } = target;
    return {
      address,
      security: explicitSecurity ?? security,
      dashboard: await makeDashboardGetter(target),
    };
  }
  if ("name" in target) return contactByName(target.name, explicitSecurity);
  const { accessByFile, readContactFile } = await loadCredentials();
  if (explicitSecurity === undefined) return toContact(accessByFile(target.schedulerFile));
  const { address } = readContactFile(target.schedulerFile);
  return { address, security: explicitSecurity, dashboard: noDashboard };
}

/** Returns a getter for a cluster's dashboard. For a remote scheduler, it reads the cluster directory. */
async function makeDashboardGetter(cluster: ClusterHandle): Promise<Contact["dashboard"]> {
  if (cluster.dashboardLink !== null) {
    return () => {
      const link = cluster.dashboardLink;
      return link ? { link, machine: hostname() } : null;
    };
  }
  const { findClusterByAddress } = await loadCredentials();
  const directory = findClusterByAddress(cluster.schedulerAddress);
  return () => readDashboard(directory);
}

const noDashboard = (): null => null;

const toContact = (access: Access): Contact => ({
  address: access.address,
  security: access.security,
  dashboard: () => readDashboard(access.directory),
});

/** Reads the contact file each time, because a restarted scheduler has a different port. */
function readDashboard(directory: ClusterDirectory | undefined): Dashboard | null {
  const contact = directory?.contact() ?? null;
  return contact && getDashboard(contact, (directory as ClusterDirectory).token);
}

/** Loaded lazily, because most programs start their own cluster. */
const loadCredentials = () => import("@acme/credentials");

async function contactByName(
  name: string,
  explicitSecurity: Security | undefined,
): Promise<Contact> {
  const contact = toContact((await loadCredentials()).accessByName(name));
  return { ...contact, security: explicitSecurity ?? contact.security };
}

/** Finds the credentials for an address. The user's cluster directories take precedence over the settings. */
async function contactByAddress(
  address: string,
  warn: (text: string) => void,
  explicitSecurity: Security | undefined,
): Promise<Contact> {
  if (explicitSecurity !== undefined && address.includes("://")) {
    return { address, security: explicitSecurity, dashboard: noDashboard };
  }
  const { accessByAddress } = await loadCredentials();
  try {
    return toContact(accessByAddress(address));
  } catch (error) {
    if (!isAcmeError(error, "NO_CREDENTIALS")) throw error;
    // A task has its own cluster's credentials, even if no cluster directory lists that cluster.
    const taskCluster = await currentTaskCluster();
    const security =
      taskCluster?.address === address ? taskCluster.security : configuredSecurity(warn);
    if (security === undefined || !address.includes("://")) throw error;
    return { address, security, dashboard: noDashboard };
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

/** Returns the target if it is a cluster object, and otherwise undefined. */
export function asClusterHandle(target: ConnectTarget | undefined): ClusterHandle | undefined {
  return typeof target === "object" && "schedulerAddress" in target ? target : undefined;
}

/** Returns a handle for the cluster that runs the current task. Closing the handle does nothing. */
export const taskClusterHandle = ({ address, security }: TaskCluster): ClusterHandle => ({
  schedulerAddress: address,
  security,
  close: async () => {},
});

/** The address of dask's setting `scheduler-address`, if there is one. */
export function configuredAddress(): string | undefined {
  const address = loadConfig().get("scheduler-address", undefined);
  return typeof address === "string" && address !== "" ? address : undefined;
}
