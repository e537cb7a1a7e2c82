// `detachRun` starts a map that continues without this process. It stores the run, validates as much as possible on
// this machine, submits the first jobs, and starts the supervisor (the run's background process).

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdir, open } from "node:fs/promises";
import { hostname } from "node:os";
import type { RunJob } from "@acme/futures";
import { chooseProvider, NoClusterError, providerModules, startLocalCluster } from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import { findRun, givenFolder, isOtherUsers, OwnerToken, recordedName } from "@acme/runs";
import { recordedCommandLine, standardError } from "@acme/runtime";
import { pluralize } from "@acme/runtime/text";
import { commandWarnings } from "../command/command.js";
import { stagesInProgress } from "../control/await-stages.js";
import { removePrivateFiles } from "../control/end-run.js";
import { type JobGroup, jobGroups } from "../dispatch/jobs/job-groups.js";
import { resolveInterpreter } from "../dispatch/python-route.js";
import { RunDetachedError } from "../errors/map-errors.js";
import { clusterNotes } from "../options/cluster-options.js";
import {
  type ComputeMapOptions,
  type MapDefinition,
  storageRules,
  writesFiles,
} from "../options/compute-options.js";
import { followHint, inputsText, keptText, storedFunctionText } from "../report/advice.js";
import { RunSession } from "../session/run-session.js";
import {
  coordinatorLogMode,
  coordinatorLogPath,
  coordinatorProgram,
  type DetachRequest,
  progressPath,
  type RunName,
  type RunProgress,
  recordPath,
  requestPath,
  reserveDiskSpace,
  type Submission,
  writeJson,
  writeRecord,
} from "../status/records.js";
import { getRunJobs } from "../status/status.js";
import { keptClusterFor } from "../status/submission.js";
import { stagesText } from "../status/wait-reason.js";
import { listWaiting } from "../status/waiting-submissions.js";
import { runsAsStored } from "../stored/stored-code.js";
import {
  type DetachOnlyOptions,
  storeDetachOptions,
  withEarlierOptions,
} from "./detach-options.js";
import { print as printToLog } from "./run-process.js";
import { coordinatorBytes, submitFirstJobs } from "./submit-jobs.js";

/** Options of {@link ParallelMap.detach}: those of `compute()` that do not depend on this process. */
export interface DetachOptions
  extends Omit<ComputeMapOptions, "client" | "signal" | "onProgress" | "stopClient">,
    DetachOnlyOptions {}

/** A run that continues independently of the process that submitted it. */
export interface DetachedRun {
  /** Path of the run folder. */
  readonly folder: string;
  /** Path of the HDF5 container, once there are results; undefined with `output: "serialized"`. */
  readonly resultsContainer: string | undefined;
  /** Id of the first job that may coordinate; undefined if a background process does. */
  readonly job: string | undefined;
  /** @internal Names the earlier stages for which it waits. */
  readonly waitsFor?: string;
}

type Print = (text: string) => unknown;

/**
 * Submits a map as a detached run.
 *
 * @param mapDefinition - the map, whose options have already been validated
 * @param isResumed - whether to reuse the detach options of the run's last submission
 */
export async function detachRun(
  mapDefinition: MapDefinition,
  requestedOptions: DetachOnlyOptions,
  isResumed: boolean,
): Promise<DetachedRun> {
  assertDetachable(mapDefinition, requestedOptions);
  const withPython = { ...mapDefinition.options, python: mapDefinition.options.python ?? true };
  const options = {
    ...mapDefinition.options,
    python: await resolveInterpreter({ ...mapDefinition, options: withPython }),
  };
  const { only, hasDependency } = requestedOptions.script ?? {};
  const own = hasDependency ? undefined : await storedRunOf(mapDefinition);
  const stages = await stagesInProgress(mapDefinition, own);
  const comparison = stages.length > 0 ? "provisional" : undefined;
  const definition = { ...mapDefinition, options, only, comparison } as const;
  const isShown = (text: string) =>
    options.progress !== false &&
    (requestedOptions.script === undefined || text.startsWith("WARNING"));
  const print: Print = (text) => isShown(text) && standardError.write(`acme: ${text}\n`);
  const folder = await RunSession.open(definition);
  // As in an attached run, `--quiet` does not hide these warnings.
  if (options.progress !== false || (options.advice ?? "program") !== "program") {
    const stageWarnings = comparison ? [] : await folder.files.stageWarnings();
    for (const text of [...folder.codeWarnings, ...stageWarnings])
      standardError.write(`acme: WARNING: ${text}\n`);
  }
  let submitted: SubmittedRun;
  try {
    const { options: detachOptions, note } = isResumed
      ? withEarlierOptions(folder.paths, requestedOptions, options.advice)
      : { options: requestedOptions, note: undefined };
    for (const text of [...startLines(definition, folder), ...(note ? [note] : [])]) print(text);
    await folder.checkRestorable();
    submitted = await submit(definition, folder, { detachOptions, print, stages });
  } catch (error) {
    await folder.discard();
    throw error;
  }
  const { request, jobs, token } = submitted;
  // Jobs that have already started are waiting to claim the folder. The supervisor starts before its release,
  // since a run with neither would look dead to a process that waits for it.
  try {
    await folder.handOver(() => startSupervisor(request, token));
  } finally {
    // This fails if the supervisor has taken the token over. If it has not, the run must be seen to be dead.
    await token?.release().catch(() => {});
  }
  const callsText = `${pluralize(mapDefinition.inputs.count - folder.keptCount, "call")} of ${request.name}`;
  const waitsFor = comparison && stagesText(stages);
  print(
    waitsFor
      ? `${request.name} waits for ${waitsFor}; a background process on ${request.host} then submits what is needed`
      : `submitted ${callsText}${locationText(submitted, folder.keptCount)}`,
  );
  for (const text of followHint(request.folder, options.advice, folder.nameInFolder)) print(text);
  const job = request.inJob ? jobs[0]?.name : undefined;
  return {
    folder: request.folder,
    resultsContainer: folder.container.path,
    job,
    ...(waitsFor && { waitsFor }),
  };
}

/** The run that a map continues, if there is one. */
async function storedRunOf({ fn, options: { outputDir } }: MapDefinition) {
  if (outputDir === undefined) return undefined;
  const name = await recordedName(fn, givenFolder(outputDir));
  return findRun(outputDir, { name }).catch(() => undefined);
}

/** The second step of a submission that has waited for earlier stages. Its supervisor goes on with the new request. */
export async function submitAgain(definition: MapDefinition, first: DetachRequest): Promise<void> {
  const { thenCommand, coordinatorOptions, deferred, outcomeJob } = first;
  const script = outcomeJob === undefined ? undefined : { outcomeJob };
  const detachOptions = {
    thenCommand,
    coordinatorOptions,
    coordinator: deferred?.coordinator,
    script,
  };
  const folder = await RunSession.open(definition);
  try {
    for (const text of folder.planLines?.shown ?? []) printToLog(text);
    for (const text of await folder.files.stageWarnings()) printToLog(`WARNING: ${text}`);
    await submit(definition, folder, { detachOptions, print: printToLog, stages: [], first });
  } catch (error) {
    await folder.discard();
    throw error;
  }
  await folder.handOver(async () => {});
}

function locationText({ request: { inJob, host }, jobs }: SubmittedRun, keptCount: number): string {
  const [first, second] = jobs;
  const names =
    second === undefined ? `job ${first?.name}` : `${jobs.length} jobs (${first?.name}, …)`;
  const queuedText = (first === undefined ? "" : ` as ${names}`) + keptText(keptCount);
  if (!inJob)
    return `${queuedText}; a background process on ${host} coordinates the run, also after you log out`;
  return `${queuedText}; ${second === undefined ? "it" : "the first to start"} also coordinates the run`;
}

/** Returns the messages that an attached run would print before its first call. */
function startLines(definition: MapDefinition, folder: RunSession): string[] {
  const { fn, inputs, options, note, comparison } = definition;
  const notes = [
    ...storageRules(options).notes,
    ...folder.notes,
    ...commandWarnings(fn, inputs.count),
  ];
  return [
    ...folder.drainWarnings().map((text) => `WARNING: ${text}`),
    ...(comparison === "provisional" ? [] : (folder.planLines?.shown ?? [])),
    ...(runsAsStored(fn) ? [storedFunctionText(fn, options.advice)] : []),
    ...(note ? [note] : []),
    ...(inputs.isGuessed ? [inputsText(inputs.description)] : []),
    ...notes.map((text) => `WARNING: ${text}`),
  ];
}

function assertDetachable(
  { inputs, options }: MapDefinition,
  detachOptions: DetachOnlyOptions,
): void {
  const { client, signal, onProgress, stopClient, output = "files", resume } = options;
  const { coordinator = "job", thenCommand = "" } = detachOptions;
  const problems = [
    [client ?? stopClient, "starts a cluster of its own: give no other"],
    [signal ?? onProgress, "outlives this process: use cancelRun() and describeRun()"],
    [!writesFiles(output), `keeps its results in files, not with output "${output}"`],
    [inputs.isLazy, "needs inputs that can be stored: give lists instead of iterators"],
    [resume?.plan, "cannot be a dry run"],
    [coordinator !== "job" && coordinator !== "here", 'needs "job" or "here" as its coordinator'],
    [typeof thenCommand !== "string", "needs a string as thenCommand"],
  ] as const;
  const [, reason] = problems.find(([applies]) => applies) ?? [];
  if (reason !== undefined) throw new ArgumentError(`a detached run ${reason}`);
}

interface SubmittedRun {
  readonly request: DetachRequest;
  readonly jobs: readonly RunJob[];
  /** Holds the private folder until the supervisor takes it over. Undefined if the supervisor has it already. */
  readonly token: OwnerToken | undefined;
}

interface SubmitOptions {
  readonly detachOptions: DetachOnlyOptions;
  readonly print: Print;
  /** The earlier stages that are in progress. If there are any, no job is submitted. */
  readonly stages: readonly RunName[];
  /** The request of the first step, if this is the second. */
  readonly first?: DetachRequest;
}

/** Returns the batch system, or undefined for this machine. @throws NoClusterError if the calls can run in neither */
async function chooseDetaching(
  { options }: MapDefinition,
  { clusterRequest }: JobGroup,
  print: Print,
) {
  const provider = options.local ? undefined : await chooseProvider(clusterRequest);
  if (provider !== undefined && provider.detaching === undefined) {
    throw new NoClusterError(`a run on ${provider.name} cannot be detached: use compute() instead`);
  }
  // Start a trial cluster, which is the only way to check that the calls fit on this machine.
  const request = { ...(clusterRequest.singleClusterRequest ?? clusterRequest), workers: 1 };
  const trialCluster = provider ? undefined : await startLocalCluster(request);
  await trialCluster?.close();
  for (const note of clusterNotes(options, trialCluster)) print(note);
  return provider;
}

/**
 * Submits the jobs and records the submission. The plan is accepted only after the batch system has
 * accepted the jobs, so that a rejected update loses no results.
 */
async function submit(
  definition: MapDefinition,
  folder: RunSession,
  { detachOptions, print, stages, first }: SubmitOptions,
): Promise<SubmittedRun> {
  let memoryEstimate: Promise<number | undefined> | undefined;
  const groups = jobGroups(definition, folder.settled, async () => {
    if (memoryEstimate === undefined)
      print("running a few calls locally to estimate their memory use");
    memoryEstimate ??= definition.estimateMemory?.().catch(() => undefined);
    return memoryEstimate;
  });
  // If no calls are left, the background process finishes the container and no job is submitted.
  const needsJobs = stages.length === 0 && folder.settled.size < definition.inputs.count;
  const provider = needsJobs ? await chooseDetaching(definition, groups[0], print) : undefined;
  const run = createSubmission(folder, provider?.name, detachOptions, first?.id);
  const { resume } = definition.options;
  const deferred = { resume, coordinator: detachOptions.coordinator, modules: providerModules() };
  const request = {
    ...createRequest(run, definition, folder, detachOptions),
    module: provider?.detaching?.module,
    ...(stages.length > 0 && { deferred }),
    ...(first && { command: first.command }),
  };
  await mkdir(run.kept.folder, { recursive: true, mode: 0o700 });
  // Claim the private folder, or another map would remove it as abandoned.
  const token = first ? undefined : await OwnerToken.claim(run.kept.folder);
  const queue = getRunJobs(run);
  const counts = { calls: definition.inputs.count - folder.skipped.size, done: folder.keptCount };
  try {
    await writeJson(requestPath(run.kept.folder), request);
    await writeJson(progressPath(run), { ...counts, failed: 0, demands: {} } satisfies RunProgress);
    if (run.outcomeJob !== undefined) queue?.addOutcomeJob(run.outcomeJob, { isOwn: true });
    for (const { outcomeJob } of listWaiting(run)) {
      if (outcomeJob && outcomeJob !== run.outcomeJob)
        queue?.addOutcomeJob(outcomeJob, { isOwn: false });
    }
    const jobs = queue ? await submitFirstJobs(request, queue, { groups, ...counts, print }) : [];
    const details = { jobs: jobs.length, memoryEstimate: await memoryEstimate };
    await writeJson(requestPath(run.kept.folder), { ...request, ...details });
    await folder.accept();
    // This user could not append to the log of another.
    if (isOtherUsers(coordinatorLogPath(run)))
      await folder.opened.owner.delete(coordinatorLogPath(run));
    await storeDetachOptions(folder.paths, detachOptions);
    await reserveDiskSpace(run);
    if (stages.length > 0) await writeRecord(run, "-after", stages);
    else await folder.opened.owner.delete(recordPath(run, "-after"));
    if (!(await writeJson(recordPath(run, ""), run, first !== undefined)))
      throw new RunDetachedError(run.folder, "waiting");
    return { request, jobs, token };
  } catch (error) {
    await token?.abandon();
    await queue?.cancel(() => true).catch(() => {});
    if (first === undefined) await removePrivateFiles(run);
    throw error;
  }
}

function createSubmission(
  { paths: { folder, records, name }, skipped }: RunSession,
  batchSystem: string | undefined,
  { coordinator, script }: DetachOnlyOptions,
  id: string = randomUUID(),
): Submission {
  const run = {
    id,
    kept: keptClusterFor(id),
    folder,
    records,
    name,
    batchSystem,
    host: hostname(),
  };
  const inJob =
    coordinator !== "here" && getRunJobs({ ...run, inJob: false })?.mayCoordinate === true;
  const scriptFields = { outcomeJob: script?.outcomeJob, leftOut: skipped.size || undefined };
  return { ...run, inJob, ...scriptFields, startsWaiting: true };
}

function createRequest(
  run: Submission,
  { options, inputs, only, program, cwd = process.cwd() }: MapDefinition,
  { session, inputBytes }: RunSession,
  { thenCommand, coordinatorOptions }: DetachOnlyOptions,
): Omit<DetachRequest, "module"> {
  // Leave out the options that have already been applied or are stored with the run.
  const {
    resume,
    after,
    inputWarnings,
    inputAmbiguities,
    inputFiles,
    attributes,
    resultShape,
    cleanupThresholdDays,
    ...rest
  } = options;
  return {
    ...run,
    thenCommand,
    coordinatorOptions,
    coordinatorBytes: coordinatorBytes(inputs.count, inputBytes),
    session,
    only,
    cwd,
    options: { ...rest, interactive: false },
    command: recordedCommandLine(),
    env: { ...(program?.variables ?? process.env) },
  };
}

async function startSupervisor(request: DetachRequest, token?: OwnerToken): Promise<void> {
  const log = await open(coordinatorLogPath(request), "a", coordinatorLogMode);
  // Do not keep the log open if jobs write to it: on NFS, this host would read zeros where other hosts have
  // appended.
  const output = request.inJob ? "ignore" : log.fd;
  const argv = [coordinatorProgram(), request.kept.folder, "supervisor", token?.id ?? ""];
  const child = spawn(process.execPath, argv, {
    detached: true,
    stdio: ["ignore", output, output, "ipc"],
  });
  await once(child, "disconnect").finally(() => log.close());
  child.unref();
}
