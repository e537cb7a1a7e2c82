// The supervisor, which is the background process of a detached run on the submitting machine. If the run is
// coordinated from its jobs, the supervisor submits jobs when no coordinator can. Otherwise it starts the coordinator
// and restarts it after a crash. `supervise` chooses between these two loops, `superviseJobs` and
// `restartCoordinators`.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import type { RunJobs, SubmitObstacle } from "@acme/futures";
import { OwnerToken } from "@acme/runs";
import { readHeartbeat } from "@acme/runs/heartbeat";
import { endRun, pendingOutcome, removePrivateFiles } from "../control/end-run.js";
import { FolderHandle } from "../control/folder-handle.js";
import { runWaitingSubmissions } from "../control/start-waiting.js";
import { detachLimits } from "../core/detach-limits.js";
import { isAlive } from "../core/run-jobs.js";
import {
  coordinatorProgram,
  type DetachRequest,
  isMissing,
  obstaclePath,
  readProgress,
  readRecord,
  requestPath,
  writeJson,
} from "../status/records.js";
import { getRunJobs } from "../status/status.js";
import { listWaiting } from "../status/waiting-submissions.js";
import {
  type SupervisorEvent,
  SupervisorOutbox,
  SupervisorState,
  stepSupervisor,
} from "./core/supervisor.js";
import { awaitAndSubmit } from "./deferred.js";
import { type CoordinatorOrigin, exitCodes } from "./job-place.js";
import { appendToLog, countLaterStarts, print, submittingProcess } from "./run-process.js";

/** @internal @param submitter - the id of the token with which the submitting process holds the private folder */
export async function supervise(
  first: DetachRequest,
  submitter: string | undefined,
): Promise<void> {
  // The token's heartbeat shows other processes that the supervisor is alive.
  await OwnerToken.claim(first.kept.folder, { predecessor: submitter });
  const handle = new FolderHandle(first);
  process.disconnect?.();
  const run = first.deferred ? await awaitAndSubmit(first, handle) : first;
  if (run === undefined) return runWaitingSubmissions(first);
  const jobs = getRunJobs(run);
  if (run.inJob) await superviseJobs(run, jobs as RunJobs, handle);
  else await restartCoordinators(run, handle);
  // The process that recorded the outcome may have been killed before it could clean up.
  await removePrivateFiles(run);
  if (listWaiting(run).length === 0) return;
  // The last job of the run is still ending, and a quota may have no room for another.
  const hasJobs = async () => (await jobs?.list().catch(() => []))?.some(isAlive);
  const untilMs = performance.now() + detachLimits.cancelMs;
  while ((await hasJobs()) && performance.now() < untilMs) await sleep(detachLimits.minQueryMs);
  await runWaitingSubmissions(run);
}

const hasEnded = (run: DetachRequest): boolean =>
  isMissing(requestPath(run.kept.folder)) ||
  (readRecord(run, "")?.id === run.id && readRecord(run, "-end") !== undefined);

async function restartCoordinators(run: DetachRequest, handle: FolderHandle): Promise<void> {
  for (
    let origin: CoordinatorOrigin = {}, crashCount = 0;
    !hasEnded(run);
    await sleep(detachLimits.pollMs)
  ) {
    const outcome = pendingOutcome(run);
    if (outcome !== undefined) return endRun(run, outcome, { handle });
    const heartbeatBefore = await readHeartbeat(run.records);
    const argv = [coordinatorProgram(), run.kept.folder, "process", JSON.stringify(origin)];
    const [code, signal] = await once(spawn(process.execPath, argv, { stdio: "inherit" }), "exit");
    if (code === exitCodes["not-owner"]) continue;
    origin = code === exitCodes.left ? {} : { cause: "crashed" };
    if (code === exitCodes.left) continue;
    print(`the coordinator ended with ${signal ?? `exit code ${code}`}`);
    // Count the crashes that happen before a coordinator owns the run, since it cannot record those itself.
    const heartbeatAfter = await readHeartbeat(run.records).catch(() => undefined);
    crashCount = heartbeatAfter?.owner === heartbeatBefore.owner ? crashCount + 1 : 0;
    if (crashCount < detachLimits.crashes) continue;
    return endRun(
      run,
      { state: "died", cause: "its coordinator cannot start: see its log" },
      { handle },
    );
  }
}

async function superviseJobs(
  run: DetachRequest,
  jobs: RunJobs,
  handle: FolderHandle,
): Promise<void> {
  process.on("uncaughtExceptionMonitor", (error) => appendToLog(run, inspect(error)));
  const state = new SupervisorState(Date.now());
  const events: SupervisorEvent[] = [];
  let pendingOperation: Promise<unknown> = Promise.resolve();
  // List the jobs once now, so that they are remembered even if their records are deleted.
  await jobs.list().catch(() => {});
  for (; !orUndefined(() => hasEnded(run)); await sleep(detachLimits.pollMs)) {
    const view = await readView(run).catch(() => undefined);
    const out = new SupervisorOutbox();
    stepSupervisor(state, [...(view ? [view] : []), ...events.splice(0)], Date.now(), out);
    if (out.obstacle !== undefined)
      await writeJson(obstaclePath(run), out.obstacle).catch(() => {});
    if (out.list) {
      const listing = jobs.list().catch(() => undefined);
      pendingOperation = listing.then((all) => events.push({ type: "listed", jobs: all }));
    }
    if (out.replenish !== null) {
      pendingOperation = replenish(run, jobs, out.replenish).then((event) => events.push(event));
    }
    if (out.end !== null)
      await endRun(run, out.end, { handle }).catch((error: Error) =>
        appendToLog(run, error.message),
      );
  }
  await pendingOperation;
  // Cancel queued jobs that compute nodes could not cancel, or that were submitted while the run was
  // ending. Running jobs exit by themselves.
  await jobs
    .cancel((job) => job.state !== "running")
    .catch((error: Error) => appendToLog(run, error.message));
}

/** Returns undefined if `read` throws, so that the supervisor survives a file server outage. */
function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

async function readView(run: DetachRequest): Promise<SupervisorEvent> {
  const outcome = pendingOutcome(run);
  const heartbeat = await readHeartbeat(run.records).catch(() => undefined);
  return {
    type: "looked",
    beat: heartbeat?.beat ?? null,
    pendingOutcome: outcome,
    demands: readProgress(run).demands,
  };
}

async function replenish(
  run: DetachRequest,
  jobs: RunJobs,
  { cluster, jobs: jobCount }: NonNullable<SupervisorOutbox["replenish"]>,
): Promise<SupervisorEvent> {
  let obstacle: SubmitObstacle | null = null;
  try {
    const { done, failed } = readProgress(run);
    const runProcess = submittingProcess(run, {
      endedCalls: done + failed + countLaterStarts(run),
      maySubmit: () => !hasEnded(run) && pendingOutcome(run) === undefined,
      onDemand: (_, demand) => {
        obstacle = demand.obstacle;
      },
    });
    await jobs.replenish(cluster, jobCount, runProcess);
    if (obstacle === null)
      appendToLog(run, "the background process has submitted the jobs that were missing");
  } catch (error) {
    obstacle = {
      kind: "unanswered",
      text: (error as Error).message,
      sinceMs: Date.now(),
      retryAtMs: null,
    };
  }
  return { type: "replenished", cluster, obstacle };
}
