// `takeOverRun` makes this process the owner of a run folder before a map uses it. It refuses while a detached run is
// active there. It also cleans up after detached runs that died, by cancelling their jobs and removing their stored
// environments.

import { mkdir } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import {
  ensureRoomForRecords,
  isOwned,
  type OwnerToken,
  type RunPaths,
  releaseDead,
  releaseUnopened,
} from "@acme/runs";
import { existsNow, namesIn } from "@acme/runtime/files";
import { OtherUsersRunError, RunDetachedError } from "../errors/map-errors.js";
import {
  type DetachRequest,
  readJson,
  readRecord,
  recordPath,
  removeDetachedRecords,
  requestPath,
} from "../status/records.js";
import { getDetachedStatus, hasEnded } from "../status/status.js";
import { findSubmission, privateFoldersRoot } from "../status/submission.js";
import { claimIdleRun } from "./claim-idle.js";
import { endRun, removePrivateFiles, toRunEnd } from "./end-run.js";

/**
 * Makes this process the owner of a new or idle run, and cleans up after detached runs that have ended.
 *
 * @throws RunInUseError, RunDetachedError, OtherUsersRunError
 */
export async function takeOverRun(paths: RunPaths): Promise<OwnerToken> {
  await mkdir(paths.records, { recursive: true });
  await ensureRoomForRecords(paths);
  const owner = await claimIdleRun(paths, endDeadDetachedRun);
  const id = readRecord(paths, "")?.id;
  try {
    if (existsNow(recordPath(paths, ""))) await removeDetachedRecords(owner, paths);
  } catch (error) {
    await releaseUnopened(owner, paths);
    throw error;
  }
  for (const name of await namesIn(privateFoldersRoot()).catch(() => [])) {
    // A problem with another run must not stop this run.
    await endIfAbandoned(join(privateFoldersRoot(), name), id).catch(() => {});
  }
  return owner;
}

/** Finishes the folder's detached run if it has died. @throws RunDetachedError, OtherUsersRunError if it is alive */
async function endDeadDetachedRun(paths: RunPaths): Promise<void> {
  const run = findSubmission(paths);
  if (run === undefined) return;
  const status = await getDetachedStatus(run);
  if (!hasEnded(status) && run.otherOwner !== undefined) {
    const advice = "it is detached and has not ended; ask them to cancel it, or resume a copy";
    throw new OtherUsersRunError(run.folder, run.otherOwner, advice);
  }
  if (!hasEnded(status)) throw new RunDetachedError(run.folder, status.state);
  // Cancel the jobs of a dead run, since its workers may still be running calls with the old code.
  if (readRecord(run, "-end") === undefined) await endRun(run, toRunEnd(status));
  else if (run.otherOwner === undefined) await removePrivateFiles(run);
  await releaseDead(run.records, readRecord(run, "-state") ?? {});
}

/**
 * Ends a dead run that no command can reach any more, because its folder was moved, deleted or reused.
 *
 * @param openedRunId - the id of the run that was recorded in the folder being opened
 */
async function endIfAbandoned(folder: string, openedRunId: string | undefined): Promise<void> {
  const request = readJson<DetachRequest>(requestPath(folder));
  // Machines that share a home folder need not see the same run folders and queues.
  if (request === undefined || (request.host !== hostname() && request.id !== openedRunId)) return;
  const run = { ...request, kept: { name: request.kept.name, folder } };
  // Ask before reading the record, which a live submitter may write at any moment.
  const hasOwner = await isOwned(folder);
  if (readRecord(run, "")?.id === run.id) {
    if (readRecord(run, "-end") !== undefined) await removePrivateFiles(run);
    return;
  }
  // The run is being submitted, or its supervisor will end it.
  if (hasOwner) return;
  // Ignore the records at the run's former path, which may now belong to another run.
  const status = await getDetachedStatus({ ...run, records: folder });
  if (hasEnded(status)) await endRun(run, toRunEnd(status));
}
