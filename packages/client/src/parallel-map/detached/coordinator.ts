// The processes that keep a detached run going. A `job` queues its successor and resumes the run. The
// `supervisor` stays on the submitting machine until a job has done so; where none can, it starts a
// `process` that resumes the run, and another one after each crash.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { isAcmeError } from "@acme/protocol";
import { OwnerToken, recordLimits, releaseDead } from "@acme/runs";
import { standardError } from "@acme/runtime";
import { detachLimits } from "../../limits.js";
import { takeInputs } from "../inputs/inputs.js";
import type { Coordinator } from "../options/coordinator-facts.js";
import { restoreSubmitted } from "../rerun/restore-run.js";
import { MapRun } from "../run/map-run.js";
import { countEnded } from "../status/describe-run.js";
import { endRun, removePrivateFiles, watchUntil } from "../status/end-run.js";
import {
  type CoordinatorState,
  coordinatorProgram,
  dashboardPath,
  type Request,
  type RunEnd,
  read,
  write,
  writeJson,
} from "../status/records.js";
import { lastWords } from "../status/status.js";
import { submitCoordinator } from "./submit.js";

/** @internal */
export function coordinate(run: Request, role: string, job: string | undefined): Promise<void> {
  if (role === "supervisor") return supervise(run);
  return job === undefined ? resume(run) : inJob(run, job);
}

const stateOf = (run: Request): CoordinatorState => read(run, "-state") ?? {};
const isUnwanted = (run: Request) => read(run, "-cancel") === true || !existsSync(run.records);
const say = (text: string) => standardError.write(`acme: ${new Date().toISOString()} ${text}\n`);

async function record(run: Request, change: CoordinatorState): Promise<void> {
  await write(run, "-state", { ...stateOf(run), ...change });
}

/** Counts the crash of the coordinator before. @returns the end of the run, if no other is to follow */
async function countCrashes(run: Request): Promise<RunEnd | undefined> {
  if (isUnwanted(run)) return { state: "cancelled" };
  const state = stateOf(run);
  const { done = 0, failed = 0, calls } = (await countEnded(run.folder, run.name)) ?? {};
  const ended = done + failed;
  // A time limit is no crash, unless it keeps cutting short the writing of the container.
  const hasCrashed = !state.wasSignalled || done === calls;
  const crashes = state.ended === ended ? (state.crashes ?? 0) + Number(hasCrashed) : 0;
  if (crashes >= detachLimits.crashes) {
    const cause = `its coordinator crashed ${crashes} times without a finished call`;
    return { state: "died", cause: cause + (await lastWords(run, state)) };
  }
  await releaseDead(run.records, state);
  await record(run, { ended, crashes, wasSignalled: false, error: undefined });
  return undefined;
}

async function supervise(run: Request): Promise<void> {
  const { folder } = run.kept;
  // Its heartbeat tells others that this process lives.
  await OwnerToken.claim(folder);
  process.disconnect?.();
  if (run.inJob) {
    await watchUntil(run, () => Boolean(stateOf(run).successor ?? stateOf(run).cannotSubmit));
    if (stateOf(run).cannotSubmit === undefined) return;
  }
  while (existsSync(folder) && read(run, "-end") === undefined) {
    const end = await countCrashes(run);
    if (end !== undefined) return endRun(run, end);
    const argv = [coordinatorProgram(), folder, "process"];
    const [code, signal] = await once(spawn(process.execPath, argv, { stdio: "inherit" }), "exit");
    if (code !== 0) say(`the coordinator ended with ${signal ?? `exit code ${code}`}`);
  }
  // The coordinator may have been killed right after it recorded the end.
  await removePrivateFiles(run);
}

async function inJob(run: Request, job: string): Promise<void> {
  const end = await countCrashes(run);
  if (end !== undefined) return endRun(run, end, job);
  const queueSuccessor = async () => record(run, { successor: await submitCoordinator(run, job) });
  try {
    await queueSuccessor();
  } catch (error) {
    const cannotSubmit = (error as Error).message;
    say(`no successor could be submitted: ${cannotSubmit}`);
    if (stateOf(run).successor === undefined)
      return record(run, { cannotSubmit, ended: undefined });
    // Nodes may submit, so the queue is full or away for a while.
    const again = (): unknown => sleep(detachLimits.queueMs).then(queueSuccessor).catch(again);
    again();
  }
  await resume(run, job);
}

async function resume(run: Request, job?: string): Promise<void> {
  say(`coordinator started on ${hostname()}${job === undefined ? "" : ` in job ${job}`}`);
  await record(run, { host: hostname(), pid: process.pid });
  // Workers go on with their calls, and the successor takes them over as it does after a crash.
  for (const signal of ["SIGTERM", "SIGINT", "SIGUSR2", "SIGXCPU"] as const) {
    process.on(signal, async () => {
      say(`${signal}: leaving the run to the next coordinator`);
      const journalWritten = sleep(2 * recordLimits.manifestBatchMs);
      await Promise.allSettled([record(run, { wasSignalled: true }), journalWritten]);
      process.exit(0);
    });
  }
  const cancelled = new AbortController();
  setInterval(() => isUnwanted(run) && cancelled.abort(), detachLimits.lookMs).unref();
  const end = await compute(run, cancelled.signal).catch(async (error): Promise<RunEnd> => {
    if (isUnwanted(run)) return { state: "cancelled" };
    const { message, stack = message } = error as Error;
    say(isAcmeError(error) ? message : stack);
    if (isAcmeError(error, "MAP_FAILED")) return { state: "failed" };
    // A batch system or file system may be back for the next coordinator; edited code stays edited.
    if (isAcmeError(error) && error.code !== "NO_CLUSTER") return { state: "died", cause: message };
    await record(run, { error: message });
    return process.exit(1);
  });
  await endRun(run, end, job);
}

async function compute(run: Request, signal: AbortSignal): Promise<RunEnd> {
  process.chdir(run.cwd);
  const { fn, inputs, cwd, options: stored } = await restoreSubmitted(run.folder, run);
  const { output, outputDir, resultShape, resultDtype } = stored;
  const options = { ...run.options, output, outputDir, resultShape, resultDtype };
  const onBegin: Coordinator["onBegin"] = async (dashboard) => {
    if (dashboard !== null) await writeJson(dashboardPath(run), dashboard);
    const { ended = 0, pace = { sinceMs: Date.now(), ended } } = stateOf(run);
    await record(run, { pace });
  };
  for (; ; await sleep(detachLimits.lookMs, undefined, { signal })) {
    const map = new MapRun({
      fn,
      cwd,
      inputs: takeInputs(fn, inputs),
      coordinator: { ...run, onBegin },
      options: { ...options, signal, handleSignals: false, progress: true },
      estimateMemory: async () => run.memoryEstimate,
    });
    try {
      for await (const _ of map);
      return { state: map.report.failed > 0 ? "failed" : "done" };
    } catch (error) {
      // Somebody is bringing the container up to date.
      if (!isAcmeError(error, "RUN_IN_USE")) throw error;
    }
  }
}
