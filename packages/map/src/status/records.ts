// The files through which the processes of a detached run communicate. Each file has one writer at a time. Public
// records are in the run folder; the environment and the job records are in a private folder below ACME_HOME. This
// file has their types, then their paths and the functions that read and write them.

import { randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { JobDemand, KeptCluster } from "@acme/futures";
import type { Ownership } from "@acme/runs";
import { cleanUp, readTextNow, removeFileSync, statNow } from "@acme/runtime/files";
import { detachLimits } from "../core/detach-limits.js";
import type { ComputeMapOptions } from "../options/compute-options.js";

/** `detached.json` in the records of the run, written once by the submitter. */
export interface Submission {
  readonly id: string;
  /** The name prefix of the run's clusters, and its private folder. */
  readonly kept: KeptCluster;
  /** The absolute paths of the run folder and its records, which distinguish the run from a copy. */
  readonly folder: string;
  readonly records: string;
  /** The function's name in file names. */
  readonly name: string;
  /** Undefined if the workers run on the submitting machine. */
  readonly batchSystem: string | undefined;
  /** Whether the coordinator runs in one of the run's batch jobs. */
  readonly inJob: boolean;
  readonly host: string;
  /** The job that ends with the outcome of this submission, as `sbatch --parsable` has printed it. */
  readonly outcomeJob?: string | undefined;
  /** The number of calls without a result that this submission does not compute, if there are any. */
  readonly leftOut?: number | undefined;
  /** Whether its processes start the submissions that wait for it. */
  readonly startsWaiting?: true | undefined;
}

/** A run, by its folder and its function's name in file names. */
export type RunName = Pick<Submission, "folder" | "name">;

/** `request.json` in the private folder. */
export interface DetachRequest extends Submission {
  readonly options: ComputeMapOptions;
  readonly coordinatorOptions: string | readonly string[] | undefined;
  readonly thenCommand: string | undefined;
  /** The number and command line of the session that submitted the run. */
  readonly session: number;
  readonly command: readonly string[];
  /** The positions of the only calls that are computed. By default, all are. */
  readonly only?: readonly number[] | undefined;
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** URL of the module that registers the batch system. */
  readonly module: string | undefined;
  /** The memory per call, measured on the submitting machine for `partition: "auto"`. */
  readonly memoryEstimate?: number | undefined;
  /** The memory that each job requests for a coordinator, in addition to its worker's. */
  readonly coordinatorBytes?: number | undefined;
  /** The number of jobs submitted initially. */
  readonly jobs?: number | undefined;
  /** Set until the earlier stages have ended. It has the options that apply only then; see `deferred.ts`. */
  readonly deferred?:
    | (Pick<ComputeMapOptions, "resume"> & {
        readonly coordinator: "job" | "here" | undefined;
        /** Like `module`, for all batch systems that the run or its earlier stages may use. */
        readonly modules: readonly string[];
      })
    | undefined;
}

/** `detached-state.json`, written by the current or most recent coordinator. */
export interface CoordinatorState {
  readonly host?: string;
  readonly pid?: number;
  readonly job?: string | undefined;
  /** True if the coordinator handed the run over while its job's worker kept running. */
  readonly hasWorker?: boolean | undefined;
  /** The number of calls that had finished when this coordinator started. */
  readonly ended?: number | undefined;
  /** The number of consecutive earlier coordinators that crashed without finishing a call. */
  readonly crashes?: number;
  readonly error?: string | undefined;
  /** The run's outcome, set once the coordinator has begun to end the run. */
  readonly ending?: RunEnd | undefined;
}

/** `progress.json` in the private folder, written by the submitter and then by each coordinator. */
export interface RunProgress {
  readonly calls: number;
  readonly done: number;
  readonly failed: number;
  /** The job demand of each cluster, by cluster name. */
  readonly demands: Readonly<Record<string, JobDemand>>;
  /** When the run was last known to have a worker. */
  readonly workedMs?: number | undefined;
  /** Since when this coordinator has had workers, and how many calls had ended by then. */
  readonly pace?: { readonly sinceMs: number; readonly ended: number } | undefined;
}

/** `detached-end.json`, the outcome of the run. It is never overwritten. */
export interface RunEnd {
  readonly state: "done" | "failed" | "cancelled" | "died";
  readonly cause?: string | undefined;
}

/** The content of each public record, by the suffix of its name: `detached<suffix>.json`. */
interface RecordTypes {
  readonly "": Submission;
  readonly "-state": CoordinatorState;
  readonly "-end": RunEnd;
  /** The marker of `acme cancel`. */
  readonly "-cancel": true;
  /** The earlier stages for which the run waits, also in the foreground, or has waited in vain. */
  readonly "-after": readonly RunName[];
}

type RecordsLocation = Pick<Submission, "records">;

export const recordPath = ({ records }: RecordsLocation, part: keyof RecordTypes) =>
  join(records, `detached${part}.json`);

export const coordinatorLogPath = ({ records }: RecordsLocation): string =>
  join(records, "coordinator.log");

/** That log is private, since it has the raw output of jobs and shell commands. */
export const coordinatorLogMode = 0o600;

/** Undefined if there is no such file. */
export function readJson<T>(path: string): T | undefined {
  const text = readTextNow(path);
  return text === undefined ? undefined : JSON.parse(text);
}

/** Whether a file is known not to exist. Returns false if the file system reports another error. */
export function isMissing(path: string): boolean {
  try {
    return statNow(path) === undefined;
  } catch {
    return false;
  }
}

/** Writes a JSON file atomically. Returns false if the file exists and `replace` is false. */
export async function writeJson(path: string, value: unknown, replace = true): Promise<boolean> {
  // Import lazily to keep launchers small, since they only read.
  const { publishBytes } = await import("@acme/hdf5");
  return (await publishBytes(path, [Buffer.from(JSON.stringify(value))], { replace })).published;
}

/**
 * Reads a record, or returns undefined if it is missing or damaged. The content is not validated: see
 * `findSubmission`.
 */
export function readRecord<P extends keyof RecordTypes>(
  location: RecordsLocation,
  part: P,
): RecordTypes[P] | undefined {
  try {
    return readJson<RecordTypes[P]>(recordPath(location, part)) ?? undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Writes a record. Only `-state` and `-after` are overwritten; for others, returns false if the file exists. */
export const writeRecord = <P extends keyof RecordTypes>(
  location: RecordsLocation,
  part: P,
  value: RecordTypes[P],
) => writeJson(recordPath(location, part), value, part === "-state" || part === "-after");

const reservePath = ({ records }: RecordsLocation): string => join(records, "detached-reserve");

/** Reserves disk space and an inode, so that the run's outcome can be recorded even if the disk or quota is full. */
export async function reserveDiskSpace(location: RecordsLocation): Promise<void> {
  const { publishBytes } = await import("@acme/hdf5");
  // Use random bytes, since zeros take no space on a compressing file system.
  await publishBytes(reservePath(location), [randomBytes(detachLimits.reserveBytes)], {
    replace: true,
  });
}

export const freeReserve = (location: RecordsLocation): Promise<boolean> =>
  cleanUp(reservePath(location));

/** The file that keeps the outcome of an earlier submission for its outcome job. */
export const earlierEndPath = ({ records }: RecordsLocation, outcomeJob: string): string =>
  join(records, `outcome-${Number.parseInt(outcomeJob, 10)}.json`);

/** Removes the records of a finished detached submission, so that the run can be continued. */
export async function removeDetachedRecords(
  owner: Ownership,
  location: RecordsLocation,
): Promise<void> {
  const [job, end] = [readRecord(location, "")?.outcomeJob, readRecord(location, "-end")];
  // The job may still be in the queue.
  if (job !== undefined && end !== undefined) await writeJson(earlierEndPath(location, job), end);
  for (const part of ["", "-state", "-end", "-cancel"] as const) {
    owner.refuseUnlessHeld();
    removeFileSync(recordPath(location, part));
  }
  await owner.delete(reservePath(location));
}

export const requestPath = (folder: string): string => join(folder, "request.json");
export const dashboardPath = ({ kept }: Submission): string => join(kept.folder, "dashboard.json");

/** Exists once a process has begun to run the `thenCommand`. */
export const thenClaimPath = ({ kept }: Submission): string => join(kept.folder, "then.json");

export const progressPath = ({ kept }: Submission): string => join(kept.folder, "progress.json");
/** The file in which the supervisor records why it cannot submit jobs. */
export const obstaclePath = ({ kept }: Submission): string => join(kept.folder, "obstacle.json");

export const readProgress = (run: Submission): RunProgress =>
  readJson(progressPath(run)) ?? { calls: 0, done: 0, failed: 0, demands: {} };

/** Returns the path of the coordinator program. This is the compiled bundle, even if the package runs from source. */
export function coordinatorProgram(): string {
  return createRequire(import.meta.url).resolve("@acme/map/coordinator-main");
}
