// Takes ownership of a run that nobody is using. The absence of an owner does not show that, because a
// detached run has none while it is queued or moves from one job to the next.

import { assertUnowned, OwnerToken, type RunPaths } from "@acme/runs";
import { RunDetachedError } from "../errors/map-errors.js";
import { readRecord } from "../status/records.js";
import { getDetachedStatus, hasEnded } from "../status/status.js";
import { findSubmission } from "../status/submission.js";

/**
 * Claims a run after `assertNotLive` has accepted its detached submission. That check comes first, because a
 * claim would keep out the coordinator of a live run. A submission made since then is noticed by its id.
 *
 * @throws RunInUseError, RunDetachedError
 */
export async function claimIdleRun(
  paths: RunPaths,
  assertNotLive: (paths: RunPaths) => Promise<void> = assertNotDetached,
): Promise<OwnerToken> {
  const checkedId = readRecord(paths, "")?.id;
  await assertNotLive(paths);
  const owner = await OwnerToken.claim(paths.records);
  const id = readRecord(paths, "")?.id;
  if (id === undefined || id === checkedId) return owner;
  await owner.release();
  throw new RunDetachedError(paths.folder, "waiting");
}

/** @throws RunDetachedError if a detached run is in progress and has no owner */
async function assertNotDetached(paths: RunPaths): Promise<void> {
  const submission = findSubmission(paths);
  const status = submission && (await getDetachedStatus(submission));
  if (status === undefined || hasEnded(status)) return;
  // If a coordinator owns the run, name that process.
  await assertUnowned(paths.records);
  throw new RunDetachedError(paths.folder, status.state);
}
