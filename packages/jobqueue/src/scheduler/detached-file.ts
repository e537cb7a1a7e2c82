// `cluster.detach()` leaves a cluster running for another process to attach to. `saveCluster` writes what that
// process needs to a state file in the cluster's directory. `claimCluster` takes the file by renaming it, so only
// one process can attach.

import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { wrongArgument } from "@acme/protocol";
import { cleanUpSync } from "@acme/runtime/files";
import type { JobQueueOptions } from "../cluster-options.js";
import type { AdoptedJobs, ClusterSetup } from "../cluster-setup.js";
import type { BatchSystem, JobRef } from "../drivers/driver.js";
import { DetachError } from "../errors.js";
import type { ResolvedJob } from "../options/job-options.js";

/** JSON-serializable contact details of a detached cluster. */
export interface ClusterContact {
  /** The batch system that runs the jobs. */
  readonly system: BatchSystem;
  /** Name of the cluster, for `Client.connect({ name })` and `acme status`. */
  readonly name: string;
  /** The cluster's directory, which holds its credentials and scheduler file. */
  readonly folder: string;
  /** Address of the scheduler. */
  readonly address: string;
  /** Tag that identifies the cluster's jobs in the queue, if the batch system supports comments. */
  readonly tag: string;
}

/** @throws ArgumentError */
export function expectContact(call: string, contact: unknown): void {
  const { folder } = Object(contact) as { folder?: unknown };
  if (typeof contact === "string" || typeof folder === "string") return;
  const example =
    'what detach() returned, or the name of the cluster, as in attachCluster("analysis")';
  throw wrongArgument(`the cluster of ${call}`, contact, example);
}

export interface SavedCluster {
  readonly format: 1;
  readonly contact: ClusterContact;
  readonly place: "job" | "elsewhere";
  readonly scheduler: JobRef | null;
  /** The job that replaces the scheduler's job at its time limit. Undefined if it is not replaced. */
  readonly nextScheduler?: { readonly script: string; readonly job: ResolvedJob } | undefined;
  /** Whether the cluster runs without TLS. */
  readonly isPlain: boolean;
  readonly job: ResolvedJob;
  readonly script: string;
  readonly ownLogs: string | null;
  readonly options: Pick<JobQueueOptions, "startTimeoutMs" | "drainTimeoutMs" | "logLevel">;
  readonly wantedJobs: number;
  readonly refs: readonly JobRef[];
}

const prefix = "detached-";

export const stateFilePath = ({ folder, tag }: ClusterContact): string =>
  join(folder, `${prefix}${tag.replaceAll(/[^\w.-]/g, "_")}.json`);

/** Replaces Infinity, which JSON would turn into null and so into a timeout of zero. */
const replaceInfinity = (_name: string, value: unknown): unknown =>
  value === Number.POSITIVE_INFINITY ? Number.MAX_SAFE_INTEGER : value;

/** Writes the state file atomically, and returns its path. */
export function saveCluster(saved: SavedCluster): string {
  const stateFile = stateFilePath(saved.contact);
  const temporaryPath = `${stateFile}.${process.pid}.tmp`;
  writeFileSync(temporaryPath, `${JSON.stringify(saved, replaceInfinity, 2)}\n`, { mode: 0o600 });
  renameSync(temporaryPath, stateFile);
  return stateFile;
}

/** Returns the path of the only state file in a directory. @throws DetachError if there is not exactly one */
export function findStateFile(folder: string): string {
  const names = namesInCluster(folder).filter(
    (name) => name.startsWith(prefix) && name.endsWith(".json"),
  );
  if (names.length === 1) return join(folder, names[0] as string);
  const foundText =
    names.length === 0 ? "no detached cluster" : `${names.length} detached clusters`;
  throw new DetachError(`There is ${foundText} in ${folder}: give what detach() returned`);
}

/** Reads the batch system from a state file. */
export function readSavedSystem(stateFile: string): BatchSystem {
  return (JSON.parse(readFileSync(stateFile, "utf8")) as SavedCluster).contact.system;
}

function namesInCluster(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch (cause) {
    throw new DetachError(`There is no cluster in ${folder}`, { cause });
  }
}

interface ClaimedCluster {
  readonly saved: SavedCluster;
  /** Restores the state file, so that another process can attach. */
  restore(): void;
  /** Removes the state file, which completes the takeover. */
  commit(): void;
}

/** Claims a state file. @throws DetachError if another process has claimed it, or it does not exist */
export function claimCluster(stateFile: string): ClaimedCluster {
  const claimPath = `${stateFile}.${randomUUID()}.taken`;
  try {
    renameSync(stateFile, claimPath);
  } catch (cause) {
    throw new DetachError(
      `No detached cluster is left at ${stateFile}: it has been attached to, or closed`,
      { cause },
    );
  }
  const saved = JSON.parse(readFileSync(claimPath, "utf8")) as SavedCluster;
  const restore = () => renameSync(claimPath, stateFile);
  if (saved.format === 1) return { saved, restore, commit: () => void cleanUpSync(claimPath) };
  restore();
  throw new DetachError(
    `${stateFile} was written by another version of acme: attach with that one`,
  );
}

/** @throws DetachError if the cluster cannot go on without this process */
export function detachContact({ scheduler, directory, driver, tag }: ClusterSetup): ClusterContact {
  const { name, folder } = directory;
  if (scheduler.place === "process") {
    const advice = 'start the cluster with scheduler: { in: "job" }';
    throw new DetachError(`The scheduler would end with this process: ${advice}`);
  }
  if (folder === null) {
    const reason = "its scheduler has no directory in which to save its state";
    throw new DetachError(`The cluster cannot be detached: ${reason}`);
  }
  return { system: driver.system, name, folder, address: scheduler.address, tag };
}

export function toSavedCluster(
  { job, script, ownLogs, scheduler, security, options }: ClusterSetup,
  contact: ClusterContact,
  jobs: AdoptedJobs,
): SavedCluster {
  const { startTimeoutMs, drainTimeoutMs, logLevel } = options;
  const { next } = scheduler;
  return {
    format: 1,
    contact,
    place: scheduler.place === "job" ? "job" : "elsewhere",
    scheduler: scheduler.ref,
    ...(next == null ? {} : { nextScheduler: { script: next.script, job: next.job } }),
    isPlain: security === undefined,
    job,
    script,
    ownLogs,
    options: { startTimeoutMs, drainTimeoutMs, logLevel },
    ...jobs,
  };
}
