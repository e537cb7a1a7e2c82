// Lists and cancels the queued jobs of all the user's clusters. Jobs are found by their tags, regardless of
// which process submitted them.

import { expectKind } from "@acme/protocol";
import { groupBy } from "@acme/runtime/values";
import type { BatchSystem, JobRef, JobStatus } from "./drivers/driver.js";
import { drivers } from "./drivers/drivers.js";
import { formatRanges } from "./drivers/index-ranges.js";
import { CommandError } from "./errors.js";
import { Commands } from "./shell/commands.js";

/** A group of queued jobs of one cluster with the same state, reason and nodes. */
export interface QueuedJobs {
  /** The batch system that runs the jobs. */
  readonly system: BatchSystem;
  /** Name of the cluster, as shown by `acme list`. */
  readonly cluster: string;
  /** Whether this is the coordinator of a detached run, and not a job with workers. */
  readonly isCoordinator: boolean;
  /** Job ids in the batch system's notation, such as `12_[0-3]`. */
  readonly name: string;
  /** The ids of the individual jobs. */
  readonly refs: readonly JobRef[];
  /** Job state as reported by the batch system. */
  readonly state: string;
  /** Why the jobs are pending; empty if unknown. */
  readonly reason: string;
  /** Nodes allocated to the job; empty while it is pending. */
  readonly nodes: string;
  /** Actual or expected start time in epoch milliseconds; null if unknown. */
  readonly startMs: number | null;
}

/** The batch systems that store a comment with each job, which is where our tag goes. */
const taggedSystems = ["slurm", "htcondor", "oar"] as const satisfies readonly BatchSystem[];

const tagPattern = /^acme(-coordinator)?:(.+)$/;

/**
 * Lists the pending and running jobs of your clusters.
 *
 * @returns null unless SLURM, HTCondor or OAR is available on this machine
 * @throws CommandError, BatchOutputError
 * @example
 * ```ts
 * const pending = (await queuedJobs())?.filter(({ state }) => state === "PENDING");
 * ```
 */
export async function queuedJobs(): Promise<QueuedJobs[] | null> {
  const commands = new Commands();
  const results = await Promise.allSettled(
    taggedSystems.map((system) => querySystem(system, commands)),
  );
  const allJobs = results.flatMap((one) => (one.status === "fulfilled" ? (one.value ?? []) : []));
  // Report a failing batch system only if no other has jobs, since the user may not use it at all.
  const rejection = results.find((one) => one.status === "rejected");
  if (allJobs.length === 0 && rejection !== undefined) throw rejection.reason;
  const hasNoBatchSystem = results.every((one) => one.status === "fulfilled" && one.value === null);
  return hasNoBatchSystem ? null : allJobs;
}

/** Cancels jobs returned by {@link queuedJobs}. @throws CommandError */
export async function cancelJobs(jobs: readonly QueuedJobs[]): Promise<void> {
  expectKind(["the jobs of cancelJobs()", jobs], "list", "cancelJobs(await queuedJobs())");
  const commands = new Commands();
  for (const system of taggedSystems) {
    const refs = jobs.filter((each) => each.system === system).flatMap((each) => each.refs);
    for (const command of drivers[system].cancel(refs)) await commands.run(command);
  }
}

/** Commands that print what a queued job will run. */
const scriptQueries: Readonly<Partial<Record<BatchSystem, (ref: JobRef) => string[]>>> = {
  slurm: ({ jobId }) => ["scontrol", "write", "batch_script", jobId, "-"],
  htcondor: ({ jobId }) => ["condor_q", jobId, "-limit", "1", "-autoformat", "Arguments"],
  oar: ({ jobId }) => ["oarstat", "-f", "-j", jobId],
};

/**
 * @internal Fetches the script of these jobs from the batch system, and returns the `ACME_HOME` in it, or
 * null.
 *
 * @throws CommandError
 */
export async function homeOfJobs({ system, refs }: QueuedJobs): Promise<string | null> {
  const argv = scriptQueries[system]?.(refs[0] as JobRef);
  return argv === undefined ? null : parseScriptHome(await new Commands().run({ argv }));
}

/** Extracts `ACME_HOME` from a job script. The path may be quoted both by us and by the batch system. */
export const parseScriptHome = (script: string): string | null =>
  /--cluster [\\'"]*(\/.*?)\/clusters\/[\w.-]+[\\'"\s]/.exec(script)?.[1] ?? null;

async function querySystem(system: BatchSystem, commands: Commands): Promise<QueuedJobs[] | null> {
  const driver = drivers[system];
  // Prefer the text poll, because SLURM's JSON output may list all users' jobs.
  const { poll, parsePoll } = driver.fallback ?? driver;
  try {
    return groupJobs(system, parsePoll(await commands.run(poll([])), Date.now()));
  } catch (error) {
    if (error instanceof CommandError && error.isMissing) return null;
    throw error;
  }
}

/** Groups the elements of an array that have the same status. */
export function groupJobs(system: BatchSystem, statuses: readonly JobStatus[]): QueuedJobs[] {
  const tagged = statuses.filter(
    ({ state, comment }) => state !== "ended" && tagPattern.test(comment),
  );
  const groups = groupBy(tagged, ({ ref, word, reason, nodes, startMs, comment }) =>
    JSON.stringify([ref.jobId, word, reason, nodes, startMs, comment]),
  );
  return [...groups.values()].map((group) => toQueuedJobs(system, group));
}

function toQueuedJobs(system: BatchSystem, group: readonly JobStatus[]): QueuedJobs {
  const { comment, word: state, reason, nodes, startMs } = group[0] as JobStatus;
  const refs = group.map(({ ref }) => ref);
  const [, role, cluster = ""] = tagPattern.exec(comment) ?? [];
  const isCoordinator = role !== undefined;
  const name = formatJobIds(refs);
  return { system, cluster, isCoordinator, name, refs, state, reason, nodes, startMs };
}

function formatJobIds(refs: readonly JobRef[]): string {
  const { jobId } = refs[0] as JobRef;
  const indices = refs.flatMap(({ index }) => index ?? []);
  const ranges = formatRanges(indices);
  return indices.length === 0 ? jobId : `${jobId}_${indices.length === 1 ? ranges : `[${ranges}]`}`;
}
