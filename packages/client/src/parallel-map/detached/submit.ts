// Detaches a map: stores its run, checks all that can be checked here, and starts its first coordinator,
// as a batch job or a background process. No call is made here.

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdir, open, rm } from "node:fs/promises";
import { hostname } from "node:os";
import { nameText } from "@acme/runs";
import { standardError } from "@acme/runtime";
import { shellQuote } from "@acme/runtime/text";
import { provideCluster, providerNamed, startLocalCluster } from "../../cluster-provider.js";
import { commandNotes } from "../../command/command.js";
import { ArgumentError, NoClusterError } from "../../errors.js";
import { interpreterOf } from "../dispatch/python-route.js";
import { RunDetachedError } from "../errors/map-errors.js";
import { clusterNotes, clusterWish } from "../options/cluster-options.js";
import {
  type ComputeMapOptions,
  leavesFiles,
  type MapPlan,
  storageRules,
} from "../options/compute-options.js";
import { asTyped, existingText, storedFunctionText } from "../report/advice.js";
import { isRestored } from "../rerun/stored-code.js";
import { RunFolder } from "../session/run-folder.js";
import {
  coordinatorProgram,
  forgetDetached,
  logOf,
  type Request,
  requestPath,
  write,
  writeJson,
} from "../status/records.js";
import { jobsOf } from "../status/status.js";
import { keptOf } from "../status/submission.js";

/** Options of {@link ParallelMap.detach}: those of `compute()` that do not depend on this process. */
export interface DetachOptions
  extends Omit<ComputeMapOptions, "client" | "signal" | "onProgress" | "stopClient"> {
  /**
   * Shell command to run once when the run ends, whatever the outcome. It receives a summary on stdin and the variables
   * `ACME_RUN_STATE`, `ACME_RUN_FOLDER`, `ACME_CONTAINER`, `ACME_CALLS`, `ACME_DONE` and `ACME_FAILED`.
   */
  readonly thenCommand?: string | undefined;
  /** Where the coordinator runs: as a batch job if possible (default), or as a local background process (`"here"`). */
  readonly coordinator?: "job" | "here" | undefined;
  /** Directives that replace `jobOptions` for the coordinator's jobs, such as `"--partition=cpu"`. */
  readonly coordinatorOptions?: string | readonly string[] | undefined;
}

/** A run that continues independently of the process that submitted it. */
export interface DetachedRun {
  /** Path of the run folder. */
  readonly folder: string;
  /** Path of the HDF5 container, once there are results; undefined with `output: "serialized"`. */
  readonly resultsContainer: string | undefined;
  /** Id of the first coordinator job; undefined for a background process. */
  readonly job: string | undefined;
}

type OwnOptions = Pick<DetachOptions, "thenCommand" | "coordinator" | "coordinatorOptions">;

/** @param given - with options that have been checked */
export async function detachRun(given: MapPlan, own: OwnOptions): Promise<DetachedRun> {
  refuseUndetachable(given, own);
  const plan = { ...given, options: { ...given.options, python: given.options.python ?? true } };
  const options = { ...given.options, python: await interpreterOf(plan) };
  const say = (text: string) =>
    options.progress === false || standardError.write(`acme: ${text}\n`);
  const folder = await RunFolder.open({ ...given, options });
  let request: Request;
  try {
    for (const text of startLines({ ...given, options }, folder)) say(text);
    await folder.checkRestorable();
    request = await checkedRequest({ ...given, options }, folder, own, say);
  } catch (error) {
    await folder.discard();
    throw error;
  }
  await folder.handOver();
  const job = await start(request);
  const { advice } = options;
  const which = folder.nameInFolder === undefined ? "" : ` ${nameText(request.name, "shell")}`;
  const run = `${advice === "shell" ? asTyped(request.folder) : shellQuote(request.folder)}${which}`;
  const where = job
    ? `is queued as job ${job}`
    : `runs as a background process on ${request.host}, which survives logout`;
  say(
    `${given.inputs.count - folder.found} calls of ${request.name} are submitted; the coordinator ${where}`,
  );
  say(`state and progress: npx @acme/acme results ${run}`);
  say(`wait until it ends: npx @acme/acme results ${run} --wait`);
  say(`cancel it:          npx @acme/acme cancel ${run}`);
  return { folder: request.folder, resultsContainer: folder.container.path, job };
}

/** What an attached run would say before its first call. */
function startLines({ fn, inputs, options, note }: MapPlan, folder: RunFolder): string[] {
  const notes = [
    ...storageRules(options).notes,
    ...folder.notes,
    ...commandNotes(fn, inputs.count),
  ];
  return [
    ...folder.takeWarnings().map((text) => `WARNING: ${text}`),
    ...folder.planLines,
    ...(isRestored(fn) ? [storedFunctionText(fn, options.advice)] : []),
    ...[note, inputs.description].filter((text): text is string => Boolean(text)),
    ...(folder.found === 0 ? [] : [existingText(folder.found, inputs.count)]),
    ...notes.map((text) => `WARNING: ${text}`),
  ];
}

function refuseUndetachable({ inputs, options }: MapPlan, own: OwnOptions): void {
  const { client, signal, onProgress, stopClient, output = "files", resume } = options;
  const { coordinator = "job", thenCommand = "" } = own;
  const problems = [
    [client ?? stopClient, "starts a cluster of its own: give no other"],
    [signal ?? onProgress, "outlives this process: use cancelRun() and describeRun()"],
    [!leavesFiles(output), `keeps its results in files, not with output "${output}"`],
    [inputs.isLazy, "needs inputs that can be stored: give lists instead of iterators"],
    [resume?.plan, "cannot be a dry run"],
    [coordinator !== "job" && coordinator !== "here", 'needs "job" or "here" as its coordinator'],
    [typeof thenCommand !== "string", "needs a string as thenCommand"],
  ] as const;
  const [, why] = problems.find(([isSo]) => isSo) ?? [];
  if (why !== undefined) throw new ArgumentError(`a detached run ${why}`);
}

/** Submits one worker job and cancels it, since only the queue knows what it accepts. */
async function checkedRequest(
  { options, inputs, estimateMemory, cwd = process.cwd() }: MapPlan,
  { paths, session }: RunFolder,
  own: OwnOptions,
  say: (text: string) => unknown,
): Promise<Request> {
  let memoryEstimate: number | undefined;
  const estimate = async () => {
    say("running a few calls locally to estimate their memory use");
    memoryEstimate = await estimateMemory?.().catch(() => undefined);
    return memoryEstimate;
  };
  const wish = { ...clusterWish(options, inputs.count, estimate), workers: 1, isTrial: true };
  const { cluster, name: batchSystem } = options.local
    ? { cluster: await startLocalCluster(wish), name: undefined }
    : await provideCluster({ ...wish, isQuiet: true });
  await cluster.close();
  for (const note of clusterNotes(options, cluster)) say(note);
  const module = batchSystem && providerNamed(batchSystem)?.detaching?.module;
  if (batchSystem !== undefined && module === undefined) {
    throw new NoClusterError(`a run on ${batchSystem} cannot be detached: use compute() instead`);
  }
  const id = randomUUID();
  const kept = keptOf(id);
  const { folder, records } = paths;
  const run = { id, kept, folder, records, name: paths.name, batchSystem, host: hostname() };
  const inJob =
    own.coordinator !== "here" && jobsOf({ ...run, inJob: false })?.hasSuccessors === true;
  // These have done their work, or are stored with the run.
  const { resume, inputWarnings, attributes, resultShape, cleanupThresholdDays, ...rest } = options;
  const { thenCommand, coordinatorOptions } = own;
  return {
    ...run,
    inJob,
    module,
    memoryEstimate,
    thenCommand,
    coordinatorOptions,
    session,
    cwd,
    options: { ...rest, interactive: false },
    command: process.argv,
    env: { ...process.env },
  };
}

/** @param after - the coordinator that it follows */
export async function submitCoordinator(request: Request, after?: string): Promise<string> {
  const { options, coordinatorOptions: jobOptions = options.jobOptions, kept } = request;
  const argv = [coordinatorProgram(), kept.folder, "job"];
  const job = { argv, log: logOf(request), wish: { ...options, jobOptions }, after };
  return (await jobsOf(request)?.submit(job)) as string;
}

/** @returns the coordinator's job, if it has one */
async function start(request: Request): Promise<string | undefined> {
  const { id, kept, folder, records, name, batchSystem, inJob, host } = request;
  const run = { id, kept, folder, records, name, batchSystem, inJob, host };
  if (!(await write(run, "", run))) throw new RunDetachedError(folder, "waiting");
  try {
    await mkdir(kept.folder, { recursive: true, mode: 0o700 });
    await writeJson(requestPath(kept.folder), request);
    const job = inJob ? await submitCoordinator(request) : undefined;
    const never = (await jobsOf(run)?.list())?.find(({ isHopeless }) => isHopeless);
    if (never !== undefined) {
      await jobsOf(run)?.cancel(() => true);
      throw new NoClusterError(`the coordinator's job can never run: ${never.text}`);
    }
    const log = await open(logOf(request), "a");
    const child = spawn(process.execPath, [coordinatorProgram(), kept.folder, "supervisor"], {
      detached: true,
      stdio: ["ignore", log.fd, log.fd, "ipc"],
    });
    await once(child, "disconnect").finally(() => log.close());
    child.unref();
    return job;
  } catch (error) {
    await forgetDetached(request);
    await rm(kept.folder, { recursive: true, force: true });
    throw error;
  }
}
