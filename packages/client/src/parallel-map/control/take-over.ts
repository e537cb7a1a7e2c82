// What happens to detached runs when a map opens its folder: the folder's own run must be over, and
// runs that died unnoticed lose their stored environment. No call is made here.

import { hostname } from "node:os";
import { join } from "node:path";
import { isOwned, type RunPaths, releaseDead } from "@acme/runs";
import { existsNow, namesIn } from "@acme/runtime/files";
import { OtherUsersRunError, RunDetachedError } from "../errors/map-errors.js";
import {
  forgetDetached,
  pathOf,
  type Request,
  read,
  readJson,
  requestPath,
} from "../status/records.js";
import { hasEnded, statusOf } from "../status/status.js";
import { privateFolders, submissionIn } from "../status/submission.js";
import { endOf, endRun, removePrivateFiles } from "./end-run.js";

/**
 * Nobody owns the folder between two coordinators, and yet it is in use.
 *
 * @throws RunDetachedError, OtherUsersRunError
 */
export async function takeOverDetached(paths: RunPaths): Promise<void> {
  const run = submissionIn(paths);
  if (run !== undefined) {
    const status = await statusOf(run);
    if (!hasEnded(status) && run.otherOwner !== undefined) {
      const advice = "it is detached and has not ended; ask them to cancel it, or resume a copy";
      throw new OtherUsersRunError(run.folder, run.otherOwner, advice);
    }
    if (!hasEnded(status)) throw new RunDetachedError(run.folder, status.state);
    // Workers of a run that died may still make calls, with the code of that time.
    if (read(run, "-end") === undefined) await endRun(run, endOf(status));
    else if (run.otherOwner === undefined) await removePrivateFiles(run);
    await releaseDead(run.records, read(run, "-state") ?? {});
  }
  const id = read(paths, "")?.id;
  if (existsNow(pathOf(paths, ""))) await forgetDetached(paths);
  for (const name of await namesIn(privateFolders()).catch(() => [])) {
    // What is wrong with another run must not stop this one.
    await endIfAbandoned(join(privateFolders(), name), id).catch(() => {});
  }
}

/**
 * Ends a dead run that no command can reach any more, because its folder was moved, deleted or reused.
 *
 * @param idHere - of the run that was recorded in the folder being opened
 */
async function endIfAbandoned(folder: string, idHere: string | undefined): Promise<void> {
  const request = readJson<Request>(requestPath(folder));
  // Machines that share a home folder need not see the same run folders and queues.
  if (request === undefined || (request.host !== hostname() && request.id !== idHere)) return;
  const run = { ...request, kept: { name: request.kept.name, folder } };
  if (read(run, "")?.id === run.id) {
    if (read(run, "-end") !== undefined) await removePrivateFiles(run);
    return;
  }
  // Its supervisor will notice by itself.
  if (await isOwned(folder)) return;
  // Records at its former place are those of another run.
  const status = await statusOf({ ...run, records: folder });
  if (hasEnded(status)) await endRun(run, endOf(status));
}
