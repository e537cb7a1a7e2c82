// Makes a new coordinator (the process that sends a detached run's calls) the owner of the run folder. This
// file has few imports, since many jobs may try at once.
import { isAcmeError } from "@acme/protocol";
import { OwnerToken } from "@acme/runs";
import { heartbeatOf } from "@acme/runs/heartbeat";
import { systemCodeOf } from "@acme/runtime/files";
import type { RunJob } from "../../kept-cluster.js";
import { freeReserve, type Request } from "../status/records.js";
import { hasStopped, isSuspendedTooLong } from "./core/handover.js";
import type { CoordinatorOrigin } from "./job-place.js";

/**
 * Claims the run folder. If the disk is full, frees the run's reserved space and retries, since only a
 * coordinator can stop the run and report that cause.
 */
async function claimUsingReserve(
  run: Request,
  job: Parameters<typeof OwnerToken.claim>[1],
): Promise<OwnerToken> {
  try {
    return await OwnerToken.claim(run.records, job);
  } catch (error) {
    if (systemCodeOf(error) !== "disk-full") throw error;
    await freeReserve(run);
    return OwnerToken.claim(run.records, job);
  }
}

/** Tries to become the owner of the run. Returns undefined if the current owner may still be alive. */
export async function claimRun(
  run: Request,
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
  const silent = await heartbeatOf(run.records);
  if (silent.job === undefined) return undefined;
  const jobs = await listJobs().catch(() => []);
  // A job that was requeued may have become the owner again under its old name.
  const isSame = (await heartbeatOf(run.records)).beat === silent.beat;
  if (!isSame) return undefined;
  if (hasStopped(silent.job, job.name, jobs)) return claim(silent.job);
  if (!isSuspendedTooLong(silent.job, jobs, Date.now() - (silent.atMs ?? 0))) return undefined;
  const successor = await claim(silent.job);
  // The suspended coordinator will wake up, and may finish a write that it had begun.
  if (successor !== undefined) successor.hasDisplaced = true;
  return successor;
}
