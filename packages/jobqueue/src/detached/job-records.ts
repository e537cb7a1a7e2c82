// A detached run is driven by one process after another, and each must know what the earlier ones did. These
// functions write and read JSON records in the run's private folder, in this order: submitted jobs, cancelled jobs,
// outcome jobs, the run's start, and each cluster's options. Each submission gets its own file, because several
// machines write there and appending to one file is not safe on NFS.

import { randomUUID } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { KeptCluster } from "@acme/futures";
import { ignoreIfGone, namesInSync, readTextNow } from "@acme/runtime/files";
import type { JobQueueOptions } from "../cluster-options.js";
import { type JobMark, slotName } from "../core/index.js";
import type { JobRef } from "../drivers/driver.js";

/** The record of a submitted job. */
export interface RecordedJob {
  readonly ref: JobRef;
  /** The tag that identifies the job in the queue. */
  readonly tag: string;
  readonly mark?: JobMark | undefined;
  readonly mayCoordinate?: boolean | undefined;
  /** For a standby job, the name of the job that it waits for. */
  readonly after?: string | undefined;
  /** Whether the job was submitted from a compute node. */
  readonly isFromJob?: boolean | undefined;
}

/** @param details - what the jobs of one submission have in common */
export function recordJobs(
  folder: string,
  refs: readonly JobRef[],
  details: Omit<RecordedJob, "ref">,
): void {
  if (refs[0] === undefined) return;
  const jobs = refs.map((ref) => ({ ref, ...details }));
  writeRecord(folder, `jobs-${slotName(refs[0])}`, jobs);
}

/** Reads all job records. Returns an empty list once the run has ended and its folder is removed. */
export const recordedJobs = (folder: string): RecordedJob[] => readRecords(folder, "jobs-");

/** Records that the run itself cancelled these jobs, to distinguish them from jobs that the user cancelled. */
export function recordCancelled(folder: string, refs: readonly JobRef[]): void {
  if (refs[0] !== undefined)
    writeRecord(folder, `cancelled-${slotName(refs[0])}`, refs.map(slotName));
}

export const cancelledByRun = (folder: string): string[] => readRecords(folder, "cancelled-");

/** A job that ends with the outcome of a submission; see `outcome-jobs.ts`. */
export interface OutcomeJob {
  readonly ref: JobRef;
  /** False if it stands for a later submission, which waits for this one. */
  readonly isOwn: boolean;
  /** The ids of the jobs that it was last made to wait for. */
  readonly after?: readonly string[];
  /** How often it had been requeued by then. */
  readonly restarts?: number;
}

export const recordOutcomeJob = (folder: string, job: OutcomeJob): void =>
  writeRecord(folder, `outcome-job-${job.ref.jobId}`, [job]);

export const recordedOutcomeJobs = (folder: string): OutcomeJob[] =>
  readRecords(folder, "outcome-job-");

/** What the queue has shown of the run's own outcome job. */
type OutcomeEvent = "started" | "cancelled";

export const recordOutcomeEvent = (folder: string, event: OutcomeEvent): void =>
  writeRecord(folder, `outcome-${event}`, true);

export const hasOutcomeEvent = (folder: string, event: OutcomeEvent): boolean =>
  readRecord(join(folder, `outcome-${event}.json`)) !== undefined;

/** Records that the begin time or dependency of the run's first jobs has been met. */
export const recordStart = (folder: string): void => writeRecord(folder, "started", [true]);

export const isStartRecorded = (folder: string): boolean =>
  readRecords(folder, "started").length > 0;

/** Records a cluster's options, so that later processes submit identical jobs without querying the partitions. */
export function recordOptions({ folder, name }: KeptCluster, options: JobQueueOptions): void {
  const { scheduler: _, ...storedOptions } = options;
  writeRecord(folder, `cluster-${name}`, storedOptions);
}

/** Undefined if the cluster was never started. */
export function recordedOptions({ folder, name }: KeptCluster): JobQueueOptions | undefined {
  return readRecord(join(folder, `cluster-${name}.json`));
}

function writeRecord(folder: string, name: string, value: unknown): void {
  const temporary = join(folder, `.${randomUUID()}.tmp`);
  try {
    writeFileSync(temporary, JSON.stringify(value));
    renameSync(temporary, join(folder, `${name}.json`));
  } catch (error) {
    // The folder is removed when the run ends, which another process may do at any time.
    ignoreIfGone(error);
  }
}

/** Undefined if there is no such file. */
function readRecord<T>(path: string): T | undefined {
  const text = readTextNow(path);
  return text === undefined ? undefined : JSON.parse(text);
}

function readRecords<T>(folder: string, prefix: string): T[] {
  const isRecord = (name: string) => name.startsWith(prefix) && name.endsWith(".json");
  const names = namesInSync(folder).filter(isRecord);
  return names.flatMap((name) => readRecord<T[]>(join(folder, name)) ?? []);
}
