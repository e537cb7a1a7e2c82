// `endRun` ends a detached run: it cancels the jobs, records the outcome and runs the user's follow-up command.
// This is done by the coordinator (which sends the run's calls), by the supervisor (the background process on the
// submitting machine), or by a process that calls the public `cancelRun` or `waitForRun`, which are also here.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants, existsSync } from "node:fs";
import { open, rename } from "node:fs/promises";
import { devNull, homedir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { give } from "@acme/calls";
import { clustersFolder } from "@acme/credentials";
import {
  findRun,
  folderOf,
  isLink,
  isOwned,
  mainRecords,
  NoRunError,
  OwnerToken,
  type RunTarget,
  refreshContainer,
  refuseLinks,
  releaseDead,
  type WhichRun,
} from "@acme/runs";
import { standardError } from "@acme/runtime";
import { cleanUp, ignoreIfGone, isGone, namesIn, systemErrorCode } from "@acme/runtime/files";
import { detachLimits } from "../core/detach-limits.js";
import { OtherUsersRunError } from "../errors/map-errors.js";
import { writeRunReport } from "../results-page/write-report.js";
import { describeProgress, describeRun, type RunDescription } from "../status/describe-run.js";
import {
  coordinatorLogMode,
  coordinatorLogPath,
  type DetachRequest,
  freeReserve,
  type RunEnd,
  readJson,
  readProgress,
  readRecord,
  requestPath,
  type Submission,
  thenClaimPath,
  writeJson,
  writeRecord,
} from "../status/records.js";
import { findOtherAuthor } from "../status/run-author.js";
import {
  type DetachedStatus,
  getDetachedStatus,
  getRunJobs,
  hasEnded,
  movedFolderEnd,
} from "../status/status.js";
import { findSubmission, type VerifiedSubmission } from "../status/submission.js";
import { listWaiting, removeAllWaiting } from "../status/waiting-submissions.js";
import type { FolderHandle } from "./folder-handle.js";
import { runWaitingSubmissions } from "./start-waiting.js";

/** Describes the process that is ending a run. */
interface EndingProcess {
  /** The job that this process runs in. That job is not cancelled, since it exits by itself. */
  readonly job?: string | undefined;
  /** Releases the run folder. Set if this process is the owner. */
  readonly release?: () => Promise<void>;
  readonly handle?: FolderHandle;
}

/**
 * Returns the outcome to record if the run was moved or cancelled, or if a coordinator had already begun to
 * end it. Returns undefined if the run should continue.
 */
export function pendingOutcome(run: Submission): RunEnd | undefined {
  if (readRecord(run, "")?.id !== run.id) return movedFolderEnd(run.folder);
  const { ending } = readRecord(run, "-state") ?? {};
  if (ending !== undefined) return ending;
  if (readRecord(run, "-cancel")) return { state: "cancelled" };
  const isCancelled = run.outcomeJob !== undefined && getRunJobs(run)?.isOutcomeJobCancelled();
  return isCancelled
    ? { state: "cancelled", cause: `its job ${run.outcomeJob} was cancelled` }
    : undefined;
}

/**
 * Cancels the jobs of a run, records its outcome and removes its private files.
 *
 * @param submission - must come from `findSubmission` or the private folder, never directly from a run folder
 */
export async function endRun(
  submission: Submission,
  end: RunEnd,
  endingProcess: EndingProcess = {},
): Promise<void> {
  const { job, release, handle } = endingProcess;
  const cancellation = getRunJobs(submission)?.cancel(({ name }) => name !== job);
  // Some sites do not let compute nodes cancel jobs. Running jobs then exit by themselves, and the
  // supervisor cancels the rest.
  await (job === undefined
    ? cancellation
    : cancellation?.catch((error: Error) => warn(submission, error)));
  await release?.().catch(() => {});
  const run = isFolderIntact(submission) ? submission : handle?.relocatedRun();
  const location = run ?? handle?.recordsLocation;
  // A node may be unable to follow a renamed folder, as on FUSE. The submitting machine may still find it.
  if (job !== undefined && run === undefined && (await isOwned(submission.kept.folder))) return;
  // A full disk or a command that cannot start must not keep the run from ending.
  const hasNoOutcome = run === undefined || readRecord(run, "-end") === undefined;
  const report = hasNoOutcome
    ? await finalizeRun(submission, run, end).catch((error: Error) => warn(submission, error))
    : undefined;
  try {
    if (location !== undefined && readRecord(location, "")?.id === submission.id) {
      await freeReserve(location);
      await writeRecord(location, "-end", end).catch(async (error: unknown) => {
        if (!report || systemErrorCode(error) !== "disk-full") throw error;
        // The report used the last free space. Delete it: unlike the outcome, it can be written again
        // later.
        await cleanUp(report);
        await writeRecord(location, "-end", end);
      });
    }
  } finally {
    await removePrivateFiles(submission);
  }
}

function warn({ folder }: Submission, { message }: Error): void {
  standardError.write(`acme: WARNING: while ending the run in ${folder}: ${message}\n`);
}

/** False if the folder was moved, deleted or given to another run, or its records are now elsewhere. */
const isFolderIntact = (run: Submission): boolean =>
  ![mainRecords(run.folder), run.records].some(isLink) && readRecord(run, "")?.id === run.id;

/**
 * Updates the container, writes the report and runs the user's follow-up command.
 *
 * @param locatedRun - the run at the current location of its folder, or undefined if the folder is gone
 * @returns the path of the report, if one was written
 */
async function finalizeRun(
  submission: Submission,
  locatedRun: Submission | undefined,
  end: RunEnd,
): Promise<string | undefined> {
  const request = readJson<DetachRequest>(requestPath(submission.kept.folder));
  let report: string | undefined;
  if (locatedRun !== undefined) {
    await releaseDead(locatedRun.records, readRecord(locatedRun, "-state") ?? {});
    await findRun(locatedRun.folder, locatedRun)
      .then((stored) => refreshContainer(stored, ({ records }) => OwnerToken.claim(records)))
      .catch(() => {});
    // Write the report first, since the follow-up command may mail it.
    try {
      report = await writeRunReport(await findRun(locatedRun.folder, locatedRun), { end });
    } catch (error) {
      warn(submission, error as Error);
    }
  }
  if (!request?.thenCommand) return report;
  const hasClaimed = await claimThenCommand(submission);
  if (hasClaimed)
    await runThenCommand({ ...request, ...locatedRun }, end, locatedRun !== undefined);
  return report;
}

/** @returns false if another process runs the command, or has run it and removed the private folder */
async function claimThenCommand(run: Submission): Promise<boolean> {
  try {
    return await writeJson(thenClaimPath(run), true, false);
  } catch (error) {
    if (isGone((error as Error).cause)) return false;
    // The command must also run when the disk quota is full, so claim it with a rename, which needs no
    // space.
    if (systemErrorCode(error) !== "disk-full") throw error;
    const request = requestPath(run.kept.folder);
    return (await rename(request, `${request}.ended`).then(() => true, ignoreIfGone)) ?? false;
  }
}

/** Removes the stored environment of a run and the credentials of its clusters. */
export async function removePrivateFiles({ kept }: Submission): Promise<void> {
  await cleanUp(kept.folder);
  for (const name of await namesIn(clustersFolder())) {
    if (name.startsWith(kept.name)) await cleanUp(join(clustersFolder(), name));
  }
}

async function runThenCommand(
  run: DetachRequest,
  { state, cause }: RunEnd,
  hasFolder: boolean,
): Promise<void> {
  const { calls, done, failed, container, advice, warnings } = hasFolder
    ? await describeProgress(run.folder, run)
    : { ...readProgress(run), container: null, advice: null, warnings: [] };
  const env = {
    ...run.env,
    ACME_RUN_FOLDER: run.folder,
    ACME_RUN_STATE: state,
    ACME_CONTAINER: container ?? "",
    ACME_CALLS: `${calls}`,
    ACME_DONE: `${done}`,
    ACME_FAILED: `${failed}`,
  };
  const head = `${run.folder}: ${state}, ${done} of ${calls} ${calls === 1 ? "call" : "calls"} done, ${failed} failed`;
  const { O_WRONLY, O_APPEND, O_CREAT, O_NOFOLLOW } = constants;
  const log = await open(
    hasFolder ? coordinatorLogPath(run) : devNull,
    O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW,
    coordinatorLogMode,
  );
  const child = spawn("/bin/sh", ["-c", run.thenCommand as string], {
    env,
    cwd: [run.cwd, run.folder].find((path) => existsSync(path)) ?? homedir(),
    stdio: ["pipe", log.fd, log.fd],
  });
  const otherWarnings = warnings.filter((text) => text !== cause);
  const summary = [head, cause, ...otherWarnings.map((text) => `warning: ${text}`), advice];
  if (child.stdin) give(child.stdin, `${summary.filter(Boolean).join("\n")}\n`);
  const [code, signal] = await once(child, "exit");
  if (code !== 0) await log.write(`acme: ${run.thenCommand} failed with ${signal ?? code}\n`);
  await log.close();
}

/**
 * Cancels a detached run and all its jobs. Finished results are kept, and the run can be resumed.
 *
 * @param dir - the run folder, or the map
 * @returns the final state of the run; a run that had already ended is left unchanged
 * @throws NoRunError if the run was not detached; OtherUsersRunError if it is another user's; JobClusterError if jobs
 *   remain in the queue
 * @example
 * ```ts
 * const { done, calls } = await cancelRun("fits");
 * ```
 */
export async function cancelRun(dir: RunTarget, which: WhichRun = {}): Promise<RunDescription> {
  const storedRun = await findRun(folderOf(dir), which);
  const { paths } = storedRun;
  const run = findSubmission(paths);
  const owner = run === undefined ? findOtherAuthor(storedRun) : run.otherOwner;
  if (owner !== undefined) {
    throw new OtherUsersRunError(
      paths.folder,
      owner,
      "only they can cancel it; nothing was changed",
    );
  }
  if (run === undefined) {
    throw new NoRunError(
      paths.folder,
      "is not detached at present: if a process computes it, stop that instead",
    );
  }
  const waitingSubmissions = listWaiting(run);
  await removeAllWaiting(run);
  const jobs = getRunJobs(run);
  for (const { outcomeJob } of waitingSubmissions)
    if (outcomeJob) await jobs?.cancelOutcomeJob(outcomeJob);
  if (readRecord(run, "-end") !== undefined) {
    await removePrivateFiles(run);
    return describeRun(dir, which);
  }
  refuseLinks(paths);
  // Record the cancellation first, so that no more jobs are submitted and a job that starts now sees it.
  await writeRecord(run, "-cancel", true);
  if (run.outcomeJob !== undefined) await jobs?.cancelOutcomeJob(run.outcomeJob);
  await jobs?.list();
  const isRunning = (await getDetachedStatus(run)).state === "running";
  // Give a running coordinator time to end the run itself, so that all results reach the container.
  const untilMs = performance.now() + (isRunning ? detachLimits.cancelMs : 0);
  while (!readRecord(run, "-end") && performance.now() < untilMs) await sleep(detachLimits.pollMs);
  await jobs?.cancel(() => true);
  if (readRecord(run, "-end") === undefined) await endRun(run, { state: "cancelled" });
  return describeRun(dir, which);
}

/**
 * Waits until a run, detached or not, has ended, and so have the indices that `acme sbatch` has added meanwhile.
 *
 * @param dir - the run folder, or the map
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * const { detached, failed } = await waitForRun("fits");
 * console.log(detached?.state, failed);
 * ```
 */
export async function waitForRun(dir: RunTarget, which: WhichRun = {}): Promise<RunDescription> {
  const { paths } = await findRun(folderOf(dir), which);
  for (; ; await sleep(detachLimits.pollMs)) {
    const run = findSubmission(paths);
    if (run === undefined) while (await isOwned(paths.records)) await sleep(detachLimits.pollMs);
    else await watchUntilEnd(run);
    await runWaitingSubmissions(paths);
    // A waiting submission is removed only after it has replaced the run's records.
    const isFinalSubmission =
      listWaiting(paths).length === 0 && findSubmission(paths)?.id === run?.id;
    if (isFinalSubmission) return describeRun(dir, which);
  }
}

export const toRunEnd = ({ state, cause }: DetachedStatus) => ({ state, cause }) as RunEnd;

/** Polls until the run has ended. If the run has died without recording an outcome, records it. */
async function watchUntilEnd(run: VerifiedSubmission): Promise<void> {
  const { pollMs, queueMs } = detachLimits;
  const startMs = performance.now();
  for (let nextQueryMs = 0; !readRecord(run, "-end"); await sleep(pollMs)) {
    const nowMs = performance.now();
    if (readRecord(run, "")?.id !== run.id) return;
    if (nowMs < nextQueryMs) continue;
    nextQueryMs = nowMs + Math.min(queueMs, nowMs - startMs);
    const status = await getDetachedStatus(run);
    if (hasEnded(status) && !readRecord(run, "-end")) return endRun(run, toRunEnd(status));
  }
  // The process that recorded the outcome may have been killed before it could clean up.
  if (readRecord(run, "-end") && run.otherOwner === undefined) await removePrivateFiles(run);
}
