// Pure functions that combine a detached run's job records with the queue listing, to find which jobs belong to the
// run and what state they are in. A detached run is a map that continues without the user's process, driven by a
// coordinator process that another may succeed. `planTakeover` works out which jobs a process inherits, and
// `toRunJob` describes one job for the package `map`.
import type { RunJob, RunProcess } from "@acme/futures";
import {
  type AdoptedJob,
  type DetachedOptions,
  isBlocked,
  isSuspended,
  laterMark,
  slotName,
} from "../core/index.js";
import type { JobStatus } from "../drivers/driver.js";
import type { RecordedJob } from "./job-records.js";

export const workersTag = (cluster: string): string => `acme:${cluster}`;

/** The tag of coordinator-only jobs. With the workers' tag, they would look like jobs that lost their workers. */
export const coordinatorTag = (run: string): string => `acme-coordinator:${run}`;

/** The state that a cluster inherits from earlier processes. */
export interface Takeover {
  readonly detached: DetachedOptions;
  readonly found: readonly AdoptedJob[];
  /** Jobs whose workers may be running calls, and are expected to reconnect to the new scheduler. */
  readonly returning: readonly string[];
  /** All jobs that may be running calls: `returning`, suspended and completing jobs, and the predecessor's job. */
  readonly running: readonly string[];
}

/**
 * Works out which jobs a cluster inherits.
 *
 * @param records - the records of all jobs of the run
 * @param statuses - undefined if the queue did not answer, in which case all recorded jobs are assumed to
 *   exist
 */
export function planTakeover(
  cluster: string,
  runProcess: RunProcess,
  records: readonly RecordedJob[],
  statuses: readonly JobStatus[] | undefined,
): Takeover {
  const { coordinates, ownJob, predecessor, runName } = runProcess;
  const tag = workersTag(cluster);
  const recorded = new Map(
    records.filter((job) => job.tag === tag).map((job) => [slotName(job.ref), job]),
  );
  const activeStatuses = statuses?.filter(
    ({ ref, comment, state }) =>
      state !== "ended" && (comment === tag || recorded.has(slotName(ref))),
  );
  const found = (activeStatuses ?? [...recorded.values()]).map(({ ref }): AdoptedJob => {
    const { mark, after } = recorded.get(slotName(ref)) ?? {};
    return { ref, mark, isStandby: after !== undefined && after === ownJob?.name };
  });
  const names = new Set(found.map(({ ref }) => slotName(ref)));
  const endedJobMarks = [...recorded].flatMap(([name, { mark }]) =>
    names.has(name) ? [] : (mark ?? []),
  );
  const canSubmitFromJob = ownJob === undefined || records.some(({ isFromJob }) => isFromJob);
  const inheritedStatuses = predecessor ? (activeStatuses ?? []) : [];
  const running = inheritedStatuses.filter(
    ({ state }) => state === "running" || state === "ending",
  );
  const nameOf = ({ ref }: JobStatus) => slotName(ref);
  const mayReturn = (status: JobStatus) =>
    status.state === "running" &&
    !isSuspended(status) &&
    (nameOf(status) !== predecessor?.job ||
      predecessor.hasWorker ||
      predecessor.job === ownJob?.name);
  return {
    found,
    returning: running.filter(mayReturn).map(nameOf),
    running: running.map(nameOf),
    detached: {
      coordinates,
      ownJob: ownJob?.name ?? null,
      previousJob: predecessor?.job,
      hasEarlierJobs: recorded.size > 0,
      quota: runProcess.earlierQuota?.(cluster),
      keepsStandby:
        ownJob !== undefined && (ownJob.hasWorker ? names.has(ownJob.name) : cluster === runName),
      isRefusalFinal: canSubmitFromJob && recorded.size === 0 && found.length === 0,
      endedCalls: runProcess.endedCalls(),
      lastUsedRound: endedJobMarks.reduce<DetachedOptions["lastUsedRound"]>(laterMark, null),
      lastEnd: describeLastEnd(recorded, statuses ?? []),
    },
  };
}

/** Whether any job of this cluster has started. Cancelled jobs do not count, as they may never have run. */
export function hasAnyStarted(
  cluster: string,
  records: readonly RecordedJob[],
  statuses: readonly JobStatus[],
): boolean {
  const recorded = records.filter(({ tag }) => tag === workersTag(cluster));
  const names = new Set(recorded.map(({ ref }) => slotName(ref)));
  const hasRun = ({ state, outcome }: JobStatus) =>
    state === "running" || (outcome !== null && outcome !== "cancelled");
  return statuses.some((status) => names.has(slotName(status.ref)) && hasRun(status));
}

function describeLastEnd(
  recorded: ReadonlyMap<string, RecordedJob>,
  statuses: readonly JobStatus[],
): string {
  const submittedMs = ({ ref }: JobStatus) => recorded.get(slotName(ref))?.mark?.atMs ?? 0;
  const ended = statuses.filter(
    ({ ref, state }) => state === "ended" && recorded.has(slotName(ref)),
  );
  const last = ended.sort((a, b) => submittedMs(a) - submittedMs(b)).at(-1);
  if (last === undefined) return "the last job has left the queue";
  const code = last.exitCode ? `, exit code ${last.exitCode}` : "";
  return `job ${slotName(last.ref)} ended: ${statusText(last)}${code}`;
}

const statusText = ({ word, reason }: JobStatus): string =>
  reason === "" ? word : `${word} (${reason})`;

const runJobStates = {
  pending: "pending",
  held: "held",
  starting: "running",
  running: "running",
  ending: "running",
  ended: "ended",
} as const;

/** Some batch systems report a job that they have killed at its time limit as failed, or give no outcome. */
const timeoutLikeOutcomes: readonly JobStatus["outcome"][] = ["timeout", "failed", null];

/** A run's records of the jobs that it has submitted and cancelled. */
export interface RunRecords {
  readonly run: string;
  readonly jobs: ReadonlyMap<string, RecordedJob>;
  readonly cancelled: ReadonlySet<string>;
}

/** Converts a queue status to a `RunJob`. Returns undefined if the job does not belong to this run. */
export function toRunJob(
  status: JobStatus,
  { run, jobs, cancelled }: RunRecords,
): RunJob | undefined {
  const name = slotName(status.ref);
  const record = jobs.get(name);
  // A job has a tag but no record if the submitting process was killed or got no answer.
  const tag = record?.tag ?? status.comment;
  if (!tag.includes(run)) return undefined;
  const hasWorker = tag !== coordinatorTag(run);
  const canceller = cancelled.has(name) ? "run" : "user";
  const sameTagRecord = record ?? [...jobs.values()].find((job) => job.tag === tag);
  return {
    name,
    cluster: hasWorker ? tag.slice(workersTag("").length) : undefined,
    mayCoordinate: !hasWorker || sameTagRecord?.mayCoordinate === true,
    state: isSuspended(status) ? "held" : runJobStates[status.state],
    isHopeless: status.isHopeless && !isBlocked(status),
    isBlocked: isBlocked(status),
    mayHaveTimedOut: status.state === "ended" && timeoutLikeOutcomes.includes(status.outcome),
    after: record?.after,
    cancelledBy: status.outcome === "cancelled" ? canceller : undefined,
    submittedMs: record?.mark?.atMs,
    endMs: status.endMs ?? undefined,
    text: statusText(status),
  };
}
