// Ends a detached run: cancels its jobs, records the outcome and runs the user's follow-up command. This is
// done by the coordinator (which sends the run's calls), by the supervisor (the background process on the
// submitting machine), or by a process that cancels the run or waits for it.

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
import { cleanUp, isGone, namesIn, systemCodeOf, unlessGone } from "@acme/runtime/files";
import { detachLimits } from "../core/detach-limits.js";
import { OtherUsersRunError } from "../errors/map-errors.js";
import { writeReportOf } from "../results-page/write-report.js";
import { describeRun, type RunDescription } from "../status/describe-run.js";
import {
  freeReserve,
  logOf,
  progressOf,
  type Request,
  type RunEnd,
  read,
  readJson,
  requestPath,
  type Submission,
  write,
  writeJson,
} from "../status/records.js";
import { otherAuthorOf } from "../status/run-author.js";
import { type DetachedStatus, hasEnded, jobsOf, movedEnd, statusOf } from "../status/status.js";
import { submissionIn, type VerifiedSubmission } from "../status/submission.js";
import { removeAllWaiting, waitingFor } from "../status/waiting-submissions.js";
import type { FolderHandle } from "./folder-handle.js";
import { startWaiting } from "./start-waiting.js";

/** Describes the process that is ending a run. */
interface Ender {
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
  if (read(run, "")?.id !== run.id) return movedEnd(run.folder);
  const { ending } = read(run, "-state") ?? {};
  if (ending !== undefined) return ending;
  if (read(run, "-cancel")) return { state: "cancelled" };
  const isCancelled = run.outcomeJob !== undefined && jobsOf(run)?.isOutcomeJobCancelled();
  return isCancelled
    ? { state: "cancelled", cause: `its job ${run.outcomeJob} was cancelled` }
    : undefined;
}

/**
 * Cancels the jobs of a run, records its outcome and removes its private files.
 *
 * @param given - must come from `submissionIn` or the private folder, never directly from a run folder
 */
export async function endRun(given: Submission, end: RunEnd, ender: Ender = {}): Promise<void> {
  const { job, release, handle } = ender;
  const cancelled = jobsOf(given)?.cancel(({ name }) => name !== job);
  // Some sites do not let compute nodes cancel jobs. Running jobs then exit by themselves, and the
  // supervisor cancels the rest.
  await (job === undefined ? cancelled : cancelled?.catch((error: Error) => warn(given, error)));
  await release?.().catch(() => {});
  const run = isFolderIntact(given) ? given : handle?.relocatedRun();
  const location = run ?? handle?.recordsLocation;
  // A node may be unable to follow a renamed folder, as on FUSE. The submitting machine may still find it.
  if (job !== undefined && run === undefined && (await isOwned(given.kept.folder))) return;
  // A full disk or a command that cannot start must not keep the run from ending.
  const isOpen = run === undefined || read(run, "-end") === undefined;
  const report = isOpen
    ? await conclude(given, run, end).catch((error: Error) => warn(given, error))
    : undefined;
  try {
    if (location !== undefined && read(location, "")?.id === given.id) {
      await freeReserve(location);
      await write(location, "-end", end).catch(async (error: unknown) => {
        if (!report || systemCodeOf(error) !== "disk-full") throw error;
        // The report used the last free space. Delete it: unlike the outcome, it can be written again
        // later.
        await cleanUp(report);
        await write(location, "-end", end);
      });
    }
  } finally {
    await removePrivateFiles(given);
  }
}

function warn({ folder }: Submission, { message }: Error): void {
  standardError.write(`acme: WARNING: while ending the run in ${folder}: ${message}\n`);
}

/** False if the folder was moved, deleted or given to another run, or its records are now elsewhere. */
const isFolderIntact = (run: Submission): boolean =>
  ![mainRecords(run.folder), run.records].some(isLink) && read(run, "")?.id === run.id;

/**
 * Updates the container, writes the report and runs the user's follow-up command.
 *
 * @param found - the run at the current location of its folder, or undefined if the folder is gone
 * @returns the path of the report, if one was written
 */
async function conclude(
  given: Submission,
  found: Submission | undefined,
  end: RunEnd,
): Promise<string | undefined> {
  const request = readJson<Request>(requestPath(given.kept.folder));
  let report: string | undefined;
  if (found !== undefined) {
    await releaseDead(found.records, read(found, "-state") ?? {});
    await findRun(found.folder, found)
      .then((stored) => refreshContainer(stored, ({ records }) => OwnerToken.claim(records)))
      .catch(() => {});
    // Write the report first, since the follow-up command may mail it.
    try {
      report = await writeReportOf(await findRun(found.folder, found), { end });
    } catch (error) {
      warn(given, error as Error);
    }
  }
  // Version 0.2.0 recorded the start of the command in the run folder, as `-then`.
  if (!request?.thenCommand || (found !== undefined && read(found, "-then"))) return report;
  const isFirst = await claimThenCommand(given);
  if (isFirst) await runThen({ ...request, ...found }, end, found !== undefined);
  return report;
}

/** @returns false if another process runs the command, or has run it and removed the private folder */
async function claimThenCommand({ kept }: Submission): Promise<boolean> {
  try {
    return await writeJson(join(kept.folder, "then.json"), true, false);
  } catch (error) {
    if (isGone((error as Error).cause)) return false;
    // The command must also run when the disk quota is full, so claim it with a rename, which needs no
    // space.
    if (systemCodeOf(error) !== "disk-full") throw error;
    const request = requestPath(kept.folder);
    return (await rename(request, `${request}.ended`).then(() => true, unlessGone)) ?? false;
  }
}

/** Removes the stored environment of a run and the credentials of its clusters. */
export async function removePrivateFiles({ kept }: Submission): Promise<void> {
  await cleanUp(kept.folder);
  for (const name of await namesIn(clustersFolder())) {
    if (name.startsWith(kept.name)) await cleanUp(join(clustersFolder(), name));
  }
}

async function runThen(run: Request, { state, cause }: RunEnd, hasFolder: boolean): Promise<void> {
  const { calls, done, failed, container, advice, warnings } = hasFolder
    ? await describeRun(run.folder, run)
    : { ...progressOf(run), container: null, advice: null, warnings: [] };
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
    hasFolder ? logOf(run) : devNull,
    O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW,
  );
  const child = spawn("/bin/sh", ["-c", run.thenCommand as string], {
    env,
    cwd: [run.cwd, run.folder].find((path) => existsSync(path)) ?? homedir(),
    stdio: ["pipe", log.fd, log.fd],
  });
  const others = warnings.filter((text) => text !== cause);
  const summary = [head, cause, ...others.map((text) => `warning: ${text}`), advice];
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
  const run = submissionIn(paths);
  const owner = run === undefined ? otherAuthorOf(storedRun) : run.otherOwner;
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
  const waiting = waitingFor(run);
  await removeAllWaiting(run);
  const jobs = jobsOf(run);
  for (const { outcomeJob } of waiting) if (outcomeJob) await jobs?.cancelOutcomeJob(outcomeJob);
  if (read(run, "-end") !== undefined) {
    await removePrivateFiles(run);
    return describeRun(dir, which);
  }
  refuseLinks(paths);
  // Record the cancellation first, so that no more jobs are submitted and a job that starts now sees it.
  await write(run, "-cancel", true);
  if (run.outcomeJob !== undefined) await jobs?.cancelOutcomeJob(run.outcomeJob);
  await jobs?.list();
  const isRunning = (await statusOf(run)).state === "running";
  // Give a running coordinator time to end the run itself, so that all results reach the container.
  const untilMs = performance.now() + (isRunning ? detachLimits.cancelMs : 0);
  while (!read(run, "-end") && performance.now() < untilMs) await sleep(detachLimits.pollMs);
  await jobs?.cancel(() => true);
  if (read(run, "-end") === undefined) await endRun(run, { state: "cancelled" });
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
    const run = submissionIn(paths);
    if (run === undefined) while (await isOwned(paths.records)) await sleep(detachLimits.pollMs);
    else await watchUntilEnd(run);
    await startWaiting(paths);
    // A waiting submission is removed only after it has replaced the run's records.
    const isLast = waitingFor(paths).length === 0 && submissionIn(paths)?.id === run?.id;
    if (isLast) return describeRun(dir, which);
  }
}

export const endOf = ({ state, cause }: DetachedStatus) => ({ state, cause }) as RunEnd;

/** Polls until the run has ended. If the run has died without recording an outcome, records it. */
async function watchUntilEnd(run: VerifiedSubmission): Promise<void> {
  const { pollMs, queueMs } = detachLimits;
  const startMs = performance.now();
  for (let askAtMs = 0; !read(run, "-end"); await sleep(pollMs)) {
    const nowMs = performance.now();
    if (read(run, "")?.id !== run.id) return;
    if (nowMs < askAtMs) continue;
    askAtMs = nowMs + Math.min(queueMs, nowMs - startMs);
    const status = await statusOf(run);
    if (hasEnded(status) && !read(run, "-end")) return endRun(run, endOf(status));
  }
  // The process that recorded the outcome may have been killed before it could clean up.
  if (read(run, "-end") && run.otherOwner === undefined) await removePrivateFiles(run);
}
