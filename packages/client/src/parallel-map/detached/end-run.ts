// Ends a detached run, whatever the outcome and whoever notices it first: its coordinator, the process
// that watches it, or a user who cancels it or waits for it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { clustersFolder } from "@acme/credentials";
import { give } from "../../command/start-program.js";
import { detachLimits } from "../../limits.js";
import {
  describeRun,
  findRun,
  folderOf,
  type RunDescription,
  type RunTarget,
  type WhichRun,
} from "../folder/describe-run.js";
import { updateContainer } from "../folder/maintenance.js";
import { isOwned, releaseDead } from "../folder/run-owner.js";
import { namesIn } from "../folder/run-paths.js";
import { NoRunError } from "../map-errors.js";
import {
  logOf,
  type Request,
  type RunEnd,
  read,
  readJson,
  requestPath,
  type Submission,
  write,
} from "./records.js";
import { hasEnded, jobsOf, statusOf, submissionIn } from "./status.js";

/** @param ownJob - the job in which this process runs, which ends by itself */
export async function endRun(run: Submission, end: RunEnd, ownJob?: string): Promise<void> {
  const jobs = jobsOf(run);
  const request = readJson<Request>(requestPath(run.kept.folder));
  // Until the end is recorded, a successor can finish this if the time is up.
  await jobs?.cancel(({ isCoordinator }) => !isCoordinator);
  const isThere = existsSync(run.records);
  if (isThere && read(run, "-end") === undefined) {
    await releaseDead(run.records, read(run, "-state") ?? {});
    await updateContainer(run.folder, run).catch(() => {});
    if (request?.thenCommand && (await write(run, "-then", true))) await runThen(request, end);
  }
  await jobs?.cancel(({ name }) => name !== ownJob);
  if (isThere) await write(run, "-end", end);
  for (const name of await namesIn(clustersFolder())) {
    if (name.startsWith(run.kept.name)) await remove(join(clustersFolder(), name));
  }
  await remove(run.kept.folder);
}

const remove = (folder: string) => rm(folder, { recursive: true, force: true });

async function runThen(run: Request, { state, cause }: RunEnd): Promise<void> {
  const { calls, done, failed, container, advice } = await describeRun(run.folder, run);
  const env = {
    ...run.env,
    ...{ ACME_RUN_FOLDER: run.folder, ACME_RUN_STATE: state, ACME_CONTAINER: container ?? "" },
    ...{ ACME_CALLS: `${calls}`, ACME_DONE: `${done}`, ACME_FAILED: `${failed}` },
  };
  const head = `${run.folder}: ${state}, ${done} of ${calls} calls done, ${failed} failed`;
  const log = await open(logOf(run), "a");
  const child = spawn("/bin/sh", ["-c", run.thenCommand as string], {
    ...{ env, cwd: existsSync(run.cwd) ? run.cwd : run.folder },
    stdio: ["pipe", log.fd, log.fd],
  });
  if (child.stdin) give(child.stdin, `${[head, cause, advice].filter(Boolean).join("\n")}\n`);
  const [code, signal] = await once(child, "exit");
  if (code !== 0) await log.write(`acme: ${run.thenCommand} failed with ${signal ?? code}\n`);
  await log.close();
}

/**
 * Cancels a detached run and all its jobs. Finished results are kept, and the run can be resumed.
 *
 * @param dir - the run folder, or the map
 * @returns the final state of the run; a run that had already ended is left unchanged
 * @throws NoRunError if the run was not detached; JobClusterError if jobs remain in the queue
 * @example
 * ```ts
 * const { done, calls } = await cancelRun("fits");
 * ```
 */
export async function cancelRun(dir: RunTarget, which: WhichRun = {}): Promise<RunDescription> {
  const { paths } = await findRun(folderOf(dir), which);
  const run = submissionIn(paths.records);
  if (run === undefined) {
    throw new NoRunError(
      paths.folder,
      "is not detached: stop the process that computes it instead",
    );
  }
  if (read(run, "-end") !== undefined) return describeRun(dir, which);
  // First, so that a successor that starts now obeys it.
  await write(run, "-cancel", true);
  const jobs = jobsOf(run);
  await jobs?.list();
  const isRunning = (await statusOf(run)).state === "running";
  // A coordinator that runs ends the run itself, with all results in the container.
  const untilMs = performance.now() + (isRunning ? detachLimits.cancelMs : 0);
  while (!read(run, "-end") && performance.now() < untilMs) await sleep(detachLimits.lookMs);
  await jobs?.cancel(() => true);
  if (read(run, "-end") === undefined) await endRun(run, { state: "cancelled" });
  return describeRun(dir, which);
}

/**
 * Waits until a run, detached or not, has ended.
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
  const run = submissionIn(paths.records);
  if (run === undefined) while (await isOwned(paths.records)) await sleep(detachLimits.lookMs);
  else await watchUntil(run, () => false);
  return describeRun(dir, which);
}

/** Returns when the run has ended or `isEnough` says so. It ends a run that has died unnoticed. */
export async function watchUntil(run: Submission, isEnough: () => boolean): Promise<void> {
  const { lookMs, queueMs } = detachLimits;
  const startMs = performance.now();
  for (let askAtMs = 0; !read(run, "-end") && !isEnough(); await sleep(lookMs)) {
    const nowMs = performance.now();
    if (nowMs < askAtMs) continue;
    askAtMs = nowMs + Math.min(queueMs, nowMs - startMs);
    const status = await statusOf(run);
    if (hasEnded(status))
      return endRun(run, { state: status.state, cause: status.cause } as RunEnd);
  }
}
