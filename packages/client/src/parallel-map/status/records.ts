// What the processes of a detached run leave for each other. Each file has one writer at a time. The run
// folder has what anybody may see; the environment and the jobs are in a private folder below ACME_HOME.

import { randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { cleanUp, readTextNow, removeFile, statNow } from "@acme/runtime/files";
import type { JobDemand, KeptCluster } from "../../kept-cluster.js";
import { detachLimits } from "../core/detach-limits.js";
import type { ComputeMapOptions } from "../options/compute-options.js";

/** `detached.json` in the records of the run, written once by the submitter. */
export interface Submission {
  readonly id: string;
  /** Name of its clusters, and its private folder. */
  readonly kept: KeptCluster;
  /** Absolute paths; a copy of the run folder is not the run. */
  readonly folder: string;
  readonly records: string;
  /** The function's name in file names. */
  readonly name: string;
  /** Undefined: the workers are processes of the submitting machine. */
  readonly batchSystem: string | undefined;
  /** The coordinator runs in a batch job. */
  readonly inJob: boolean;
  /** In any of them; version 0.2.0 has submitted jobs of its own for it. */
  readonly inAnyJob?: boolean | undefined;
  readonly host: string;
}

/** `request.json` in the private folder. */
export interface Request extends Submission {
  readonly options: ComputeMapOptions;
  readonly coordinatorOptions: string | readonly string[] | undefined;
  readonly thenCommand: string | undefined;
  /** The session that submitted it, and its command line. */
  readonly session: number;
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** URL of the module that registers the batch system. */
  readonly module: string | undefined;
  /** For `partition: "auto"`, measured on the submitting machine. */
  readonly memoryEstimate?: number | undefined;
  /** What each job has besides the memory of its worker. */
  readonly coordinatorBytes?: number | undefined;
  /** How many were submitted at first. */
  readonly jobs?: number | undefined;
}

/** `detached-state.json`, of the coordinator that runs or ran last. */
export interface CoordinatorState {
  readonly host?: string;
  readonly pid?: number;
  readonly job?: string | undefined;
  /** It has handed the run over while the worker of its job went on. */
  readonly hasWorker?: boolean | undefined;
  /** Written by version 0.2.0 when its background process has replaced its coordinator jobs. */
  readonly cannotSubmit?: string | undefined;
  /** Calls that had ended when it started. */
  readonly ended?: number | undefined;
  /** Of its predecessors in a row, without a call that ended. */
  readonly crashes?: number;
  readonly error?: string | undefined;
  /** It has begun to end the run in this way. */
  readonly ending?: RunEnd | undefined;
}

/** `progress.json` in the private folder, written by the submitter and then by each coordinator. */
export interface RunProgress {
  readonly calls: number;
  readonly done: number;
  readonly failed: number;
  /** By cluster. */
  readonly demands: Readonly<Record<string, JobDemand>>;
  /** When the run was last known to have a worker. */
  readonly workedMs?: number | undefined;
  /** Since when this coordinator has had workers, and how many calls had ended by then. */
  readonly pace?: { readonly sinceMs: number; readonly ended: number } | undefined;
}

/** `detached-end.json`; the first one counts. */
export interface RunEnd {
  readonly state: "done" | "failed" | "cancelled" | "died";
  readonly cause?: string | undefined;
}

interface Contents {
  readonly "": Submission;
  readonly "-state": CoordinatorState;
  readonly "-end": RunEnd;
  /** The marker of `acme cancel`. */
  readonly "-cancel": true;
  /** Version 0.2.0 has started the `thenCommand`. */
  readonly "-then": true;
}

type Place = Pick<Submission, "records">;

export const pathOf = ({ records }: Place, part: keyof Contents) =>
  join(records, `detached${part}.json`);

export const logOf = ({ records }: Place): string => join(records, "coordinator.log");

/** Undefined if there is no such file. */
export function readJson<T>(path: string): T | undefined {
  const text = readTextNow(path);
  return text === undefined ? undefined : JSON.parse(text);
}

/** True only if the file system says so, and not if it fails to answer. */
export function isMissing(path: string): boolean {
  try {
    return statNow(path) === undefined;
  } catch {
    return false;
  }
}

/** @returns false if the file is there and is not to be replaced */
export async function writeJson(path: string, value: unknown, replace = true): Promise<boolean> {
  // Not before it is needed: the launcher of each job only reads.
  const { publishBytes } = await import("@acme/hdf5");
  return (await publishBytes(path, [Buffer.from(JSON.stringify(value))], { replace })).published;
}

/** Undefined also for a damaged record. Its content is unchecked: see `submissionIn`. */
export function read<P extends keyof Contents>(place: Place, part: P): Contents[P] | undefined {
  try {
    return readJson<Contents[P]>(pathOf(place, part)) ?? undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Only the state is ever replaced. @returns false if another process was first */
export const write = <P extends keyof Contents>(place: Place, part: P, value: Contents[P]) =>
  writeJson(pathOf(place, part), value, part === "-state");

const reservePath = ({ records }: Place): string => join(records, "detached-reserve");

/** Occupies space and a file, so that the end of a run can be recorded when its disk or quota is full. */
export async function reserveRoom(place: Place): Promise<void> {
  const { publishBytes } = await import("@acme/hdf5");
  // A file system that compresses would store zeros in no space.
  await publishBytes(reservePath(place), [randomBytes(detachLimits.reserveBytes)], {
    replace: true,
  });
}

export const freeReserve = (place: Place): Promise<boolean> => cleanUp(reservePath(place));

/** For a run that goes on after its detached part has ended. */
export async function forgetDetached(place: Place): Promise<void> {
  for (const part of ["", "-state", "-end", "-cancel", "-then"] as const) {
    await removeFile(pathOf(place, part));
  }
  await freeReserve(place);
}

export const requestPath = (folder: string): string => join(folder, "request.json");
export const dashboardPath = ({ kept }: Submission): string => join(kept.folder, "dashboard.json");

export const progressPath = ({ kept }: Submission): string => join(kept.folder, "progress.json");
/** What keeps the background process from submitting. */
export const obstaclePath = ({ kept }: Submission): string => join(kept.folder, "obstacle.json");

export const progressOf = (run: Submission): RunProgress =>
  readJson(progressPath(run)) ?? { calls: 0, done: 0, failed: 0, demands: {} };

/** The coordinator's program, which runs compiled also when this package runs from its sources. */
export function coordinatorProgram(): string {
  const manifest = createRequire(import.meta.url).resolve("@acme/client/package.json");
  return join(dirname(manifest), "dist/bundle/coordinator-main.js");
}
