// Implements `acme jobs`: lists the user's batch jobs and checks whether their clusters are still running.

import { dirname, resolve } from "node:path";
import { type Contact, clustersFolder, listClusters } from "@acme/credentials";
import { homeOfJobs, type QueuedJobs, queuedJobs } from "@acme/jobqueue";
import { type LiveRun, liveRuns, type UnendedRun, unendedRuns } from "@acme/map";
import { isAcmeError } from "@acme/protocol";
import { NoQueueError } from "../errors.js";
import { formatTable } from "../terminal-text.js";
import { inspectCluster, type ListedCluster } from "./cluster-list.js";
import { openRunningCluster } from "./running-cluster.js";

/** One row of `acme jobs`. */
export interface ListedJobs extends QueuedJobs {
  /**
   * The state of the cluster that owns the jobs. It is `gone` if its directory is missing or its scheduler
   * does not respond, and `unknown` if it cannot be checked from this machine or uses another `ACME_HOME`.
   */
  readonly owner: "alive" | "gone" | "unknown";
  /** Where the owner is, or what is wrong. */
  readonly note: string;
  /** The folder of the run that the jobs work for. Null if there is no run or it is unknown. */
  readonly folder: string | null;
}

/** @throws NoQueueError, CommandError, BatchOutputError */
export async function listJobs(): Promise<ListedJobs[]> {
  const jobs = await queuedJobs();
  if (jobs === null) throw new NoQueueError();
  const clusterNames = new Set(listClusters());
  const names = [...new Set(jobs.map(clusterDirName))].filter((name) => clusterNames.has(name));
  const clusters = await Promise.all(
    names.map(async (name) => ({ ...(await inspectCluster(name)), ...schedulerProcess(name) })),
  );
  const attached = clusters.length === 0 ? [] : await liveRuns();
  const listed: ListedJobs[] = [];
  for (const job of withOwners(jobs, { clusters, attached, detached: unendedRuns() })) {
    listed.push(job.owner === "gone" ? { ...job, ...(await recheckOwner(job)) } : job);
  }
  return listed;
}

/** Returns the name of the cluster directory. Jobs that join an existing scheduler add a suffix to it. */
const clusterDirName = ({ cluster }: QueuedJobs): string => cluster.split(":")[0] as string;

/** Changes the owner from `gone` to `unknown` if the jobs may belong to a cluster in another `ACME_HOME`. */
async function recheckOwner(job: QueuedJobs): Promise<Partial<ListedJobs>> {
  const unknownOwner = (note: string) => ({ owner: "unknown", note }) as const;
  let home: string | null;
  try {
    home = await homeOfJobs(job);
  } catch (error) {
    if (!isAcmeError(error, "BATCH_COMMAND")) throw error;
    return unknownOwner("its job script cannot be read");
  }
  if (home === null) {
    return clusterDirName(job) === job.cluster
      ? {}
      : unknownOwner("only its scheduler's address is known");
  }
  const isSameHome = resolve(home) === dirname(resolve(clustersFolder()));
  return isSameHome ? {} : unknownOwner(`started with ACME_HOME=${home}`);
}

/** A cluster, and the process that runs its scheduler. */
type OwningCluster = ListedCluster & Partial<Pick<Contact, "host" | "pid">>;

function schedulerProcess(name: string): Partial<Pick<Contact, "host" | "pid">> {
  try {
    const { host, pid } = openRunningCluster(name).contact;
    return { host, pid };
  } catch (error) {
    // The cluster's `state` already reports the problem.
    if (isAcmeError(error)) return {};
    throw error;
  }
}

/** The clusters and runs that jobs may belong to. */
export interface Owners {
  readonly clusters: readonly OwningCluster[];
  readonly attached: readonly LiveRun[];
  readonly detached: readonly UnendedRun[];
}

/** Adds to each job the state of the cluster or detached run that owns it, and the run's folder. */
export function withOwners(jobs: readonly QueuedJobs[], owners: Owners): ListedJobs[] {
  // A coordinator job proves that a detached run exists, even one with another ACME_HOME.
  const coordinatorRuns = jobs
    .filter((job) => job.isCoordinator)
    .map(({ cluster }) => ({ cluster, folder: null }));
  const detached = [...owners.detached, ...coordinatorRuns];
  return jobs.map((job): ListedJobs => {
    // Check detached runs first, because they have no scheduler while all their jobs are queued.
    const run = detached.find(({ cluster }) => job.cluster.startsWith(cluster));
    if (run !== undefined) {
      const role = job.isCoordinator ? "coordinator" : "workers";
      return { ...job, owner: "alive", note: `${role} of a detached run`, folder: run.folder };
    }
    const cluster = owners.clusters.find(({ name }) => name === clusterDirName(job));
    const folder = cluster ? findRunFolder(cluster, owners) : null;
    return { ...job, ...ownerState(cluster), folder };
  });
}

/** Returns the folder of the run that uses a cluster, or null if there is none or more than one. */
function findRunFolder({ address, host, pid }: OwningCluster, { attached }: Owners): string | null {
  const runsOnScheduler = attached.filter(
    ({ scheduler }) => scheduler !== null && scheduler === address,
  );
  // Also match by process: a run records its scheduler only once it has a worker, and never records the
  // separate schedulers of its larger jobs.
  const runsInProcess = attached.filter((run) => run.host === host && run.pid === pid);
  const waitingRuns = runsInProcess.filter(({ scheduler }) => scheduler === null);
  const candidates =
    [runsOnScheduler, waitingRuns, runsInProcess].find((runs) => runs.length > 0) ?? [];
  const [folder = null, ...others] = new Set(candidates.map((run) => run.folder));
  return others.length === 0 ? folder : null;
}

function ownerState(cluster: ListedCluster | undefined): Pick<ListedJobs, "owner" | "note"> {
  if (cluster === undefined) return { owner: "gone", note: "" };
  const { state, note } = cluster;
  if (state === "alive") return { owner: "alive", note };
  const isMissing = state === "stale" || state === "no scheduler";
  return { owner: isMissing ? "gone" : "unknown", note };
}

/** Formats the output of `acme jobs`. */
export function jobsText(jobs: readonly ListedJobs[], nowMs = Date.now()): string {
  const rows = jobs.map(({ name, state, reason, nodes, startMs, cluster, owner, note, folder }) => [
    name,
    reason === "" ? state : `${state} (${reason})`,
    nodes === "" ? "-" : nodes,
    startMs === null ? "-" : timeText(startMs, nowMs),
    cluster,
    note === "" ? owner : `${owner}: ${note}`,
    folder ?? "-",
  ]);
  return formatTable([["JOBS", "STATE", "NODES", "START", "CLUSTER", "OWNER", "RUN"], ...rows]);
}

/** Formats a time as `14:03:20 (in 5 min)`, with the date unless it is today. */
export function timeText(ms: number, nowMs: number): string {
  const [date, time] = localTime(ms);
  const today = localTime(nowMs)[0];
  const seconds = Math.round(Math.abs(ms - nowMs) / 1_000);
  const minutes = Math.round(seconds / 60);
  const hours = Math.round(minutes / 60);
  const span = seconds < 90 ? `${seconds} s` : minutes < 120 ? `${minutes} min` : `${hours} h`;
  const relativeTime = ms > nowMs ? `in ${span}` : `${span} ago`;
  return `${date === today ? "" : `${date} `}${time} (${relativeTime})`;
}

function localTime(ms: number): [date: string, time: string] {
  const isoTime = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString();
  return [isoTime.slice(0, 10), isoTime.slice(11, 19)];
}
