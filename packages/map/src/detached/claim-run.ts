// `claimRun` makes a new coordinator (the process that sends a detached run's calls) the owner of the run folder. It
// replaces a silent owner if the batch system confirms that its job has stopped or stays suspended. This file has few
// imports, since many jobs may try at once.

import type { RunJob } from "@acme/futures";
import { isAcmeError } from "@acme/protocol";
import { OwnerToken } from "@acme/runs";
import { readHeartbeat } from "@acme/runs/heartbeat";
import { systemErrorCode } from "@acme/runtime/files";
import { type DetachRequest, freeReserve } from "../status/records.js";
import { hasStopped, isSuspendedTooLong } from "./core/handover.js";
import type { CoordinatorOrigin } from "./job-place.js";

/**
 * Claims the run folder. If the disk is full, frees the run's reserved space and retries, since only a
 * coordinator can stop the run and report that cause.
 */
async function claimUsingReserve(
  run: DetachRequest,
  job: Parameters<typeof OwnerToken.claim>[1],
): Promise<OwnerToken> {
  try {
    return await OwnerToken.claim(run.records, job);
  } catch (error) {
    if (systemErrorCode(error) !== "disk-full") throw error;
    await freeReserve(run);
    return OwnerToken.claim(run.records, job);
  }
}

/** Tries to become the owner of the run. Returns undefined if the current owner may still be alive. */
export async function claimRun(
  run: DetachRequest,
  { job, cause }: CoordinatorOrigin,
  listJobs: () => Promise<readonly RunJob[]>,
): Promise<OwnerToken | undefined> {
  const claim = (endedJob?: string) =>
    claimUsingReserve(run, { job: job?.name, endedJob }).catch((error: unknown) => {
      if (isAcmeError(error, "RUN_IN_USE")) return undefined;
      throw error;
    });
  const owner = await claim();
  if (owner !== undefined || job === undefined || cause === "released") return owner;
  const lastHeartbeat = await readHeartbeat(run.records);
  if (lastHeartbeat.job === undefined) return undefined;
  const jobs = await listJobs().catch(() => []);
  // A job that was requeued may have become the owner again under its old name.
  const isStillSilent = (await readHeartbeat(run.records)).beat === lastHeartbeat.beat;
  if (!isStillSilent) return undefined;
  if (hasStopped(lastHeartbeat.job, job.name, jobs)) return claim(lastHeartbeat.job);
  if (!isSuspendedTooLong(lastHeartbeat.job, jobs, Date.now() - (lastHeartbeat.atMs ?? 0)))
    return undefined;
  const successor = await claim(lastHeartbeat.job);
  // The suspended coordinator will wake up, and may finish a write that it had begun.
  if (successor !== undefined) successor.hasDisplaced = true;
  return successor;
}
