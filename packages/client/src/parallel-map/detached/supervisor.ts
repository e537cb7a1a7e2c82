// The supervisor, which is the background process of a detached run on the submitting machine. If the run
// is coordinated from its jobs, the supervisor submits jobs when no coordinator can. Otherwise it starts
// the coordinator and restarts it after a crash.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import { OwnerToken } from "@acme/runs";
import { heartbeatOf } from "@acme/runs/heartbeat";
import type { RunJobs, SubmitObstacle } from "../../kept-cluster.js";
import { endRun, pendingOutcome, removePrivateFiles } from "../control/end-run.js";
import { FolderHandle } from "../control/folder-handle.js";
import { startWaiting } from "../control/start-waiting.js";
import { detachLimits } from "../core/detach-limits.js";
import { isAlive } from "../core/run-jobs.js";
import {
  coordinatorProgram,
  isMissing,
  obstaclePath,
  progressOf,
  type Request,
  read,
  requestPath,
  writeJson,
} from "../status/records.js";
import { jobsOf } from "../status/status.js";
import { waitingFor } from "../status/waiting-submissions.js";
import {
  type SupervisorEvent,
  SupervisorOutbox,
  SupervisorState,
  stepSupervisor,
} from "./core/supervisor.js";
import { type CoordinatorOrigin, exitCodes } from "./job-place.js";
import { appendToLog, print, submittingKeeper } from "./keepers.js";

/** @internal */
export async function supervise(run: Request): Promise<void> {
  // The token's heartbeat shows other processes that the supervisor is alive.
  await OwnerToken.claim(run.kept.folder);
  const handle = new FolderHandle(run);
  process.disconnect?.();
  const jobs = jobsOf(run);
  if (run.inJob) await superviseJobs(run, jobs as RunJobs, handle);
  else await restartCoordinators(run, handle);
  // The process that recorded the outcome may have been killed before it could clean up.
  await removePrivateFiles(run);
  if (waitingFor(run).length === 0) return;
  // The last job of the run is still ending, and a quota may have no room for another.
  const hasJobs = async () => (await jobs?.list().catch(() => []))?.some(isAlive);
  const untilMs = performance.now() + detachLimits.cancelMs;
  while ((await hasJobs()) && performance.now() < untilMs) await sleep(detachLimits.minQueryMs);
  await startWaiting(run);
}

const hasEnded = (run: Request): boolean =>
  isMissing(requestPath(run.kept.folder)) ||
  (read(run, "")?.id === run.id && read(run, "-end") !== undefined);

async function restartCoordinators(run: Request, handle: FolderHandle): Promise<void> {
  for (
    let origin: CoordinatorOrigin = {}, crashes = 0;
    !hasEnded(run);
    await sleep(detachLimits.pollMs)
  ) {
    const due = pendingOutcome(run);
    if (due !== undefined) return endRun(run, due, { handle });
    const before = await heartbeatOf(run.records);
    const argv = [coordinatorProgram(), run.kept.folder, "process", JSON.stringify(origin)];
    const [code, signal] = await once(spawn(process.execPath, argv, { stdio: "inherit" }), "exit");
    if (code === exitCodes["not-owner"]) continue;
    origin = code === exitCodes.left ? {} : { cause: "crashed" };
    if (code === exitCodes.left) continue;
    print(`the coordinator ended with ${signal ?? `exit code ${code}`}`);
    // Count the crashes that happen before a coordinator owns the run, since it cannot record those itself.
    const after = await heartbeatOf(run.records).catch(() => undefined);
    crashes = after?.owner === before.owner ? crashes + 1 : 0;
    if (crashes < detachLimits.crashes) continue;
    return endRun(
      run,
      { state: "died", cause: "its coordinator cannot start: see its log" },
      { handle },
    );
  }
}

async function superviseJobs(run: Request, jobs: RunJobs, handle: FolderHandle): Promise<void> {
  process.on("uncaughtExceptionMonitor", (error) => appendToLog(run, inspect(error)));
  const state = new SupervisorState(Date.now());
  const events: SupervisorEvent[] = [];
  let underWay: Promise<unknown> = Promise.resolve();
  // List the jobs once now, so that they are remembered even if their records are deleted.
  await jobs.list().catch(() => {});
  for (; !orUndefined(() => hasEnded(run)); await sleep(detachLimits.pollMs)) {
    const view = await readView(run).catch(() => undefined);
    const out = new SupervisorOutbox();
    stepSupervisor(state, [...(view ? [view] : []), ...events.splice(0)], Date.now(), out);
    if (out.obstacle !== undefined)
      await writeJson(obstaclePath(run), out.obstacle).catch(() => {});
    if (out.list) {
      const listed = jobs.list().catch(() => undefined);
      underWay = listed.then((all) => events.push({ type: "listed", jobs: all }));
    }
    if (out.replenish !== null) {
      underWay = replenish(run, jobs, out.replenish).then((event) => events.push(event));
    }
    if (out.end !== null)
      await endRun(run, out.end, { handle }).catch((error: Error) =>
        appendToLog(run, error.message),
      );
  }
  await underWay;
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

async function readView(run: Request): Promise<SupervisorEvent> {
  const due = pendingOutcome(run);
  const owner = await heartbeatOf(run.records).catch(() => undefined);
  return {
    type: "looked",
    beat: owner?.beat ?? null,
    pendingOutcome: due,
    demands: progressOf(run).demands,
  };
}

async function replenish(
  run: Request,
  jobs: RunJobs,
  { cluster, jobs: wanted }: NonNullable<SupervisorOutbox["replenish"]>,
): Promise<SupervisorEvent> {
  let obstacle: SubmitObstacle | null = null;
  try {
    const { done, failed } = progressOf(run);
    const keeper = submittingKeeper(run, {
      endedCalls: done + failed,
      maySubmit: () => !hasEnded(run) && pendingOutcome(run) === undefined,
      onDemand: (_, demand) => {
        obstacle = demand.obstacle;
      },
    });
    await jobs.replenish(cluster, wanted, keeper);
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
