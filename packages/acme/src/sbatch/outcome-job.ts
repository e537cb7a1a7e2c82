// `acme sbatch --parsable` must print one job id for other jobs to depend on, but a run has many jobs. So it
// submits an extra "outcome job", which waits for them and then succeeds or fails as the submission did. `afterok`
// and `afternotok` then work as for an array. `submitOutcomeJob` submits it; `runOutcomeJob` runs inside it.
//
// - It is submitted first, so that a quota has room for it. A begin time holds it back until the run is
//   recorded; unlike `--hold`, that ends even if this process is killed.
// - The run's processes keep its dependency current. If it still starts too early, it requeues itself.
// - It exits with 0 only if the run has recorded that the submission succeeded.
// - An earlier pipeline step may outdate the results that the submission keeps. The job checks them last.
//   If they are outdated, it fails, or with `--update` runs the command once more. For this check, the job is also
//   submitted without `--parsable`.
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { loadConfig } from "@acme/config";
import {
  isJobReused,
  ParallelMap,
  storedShellRun,
  submissionOutcome,
  submitAfterRun,
  type WaitingSubmission,
} from "@acme/map";
import { shellQuote } from "@acme/runtime/text";
import { OutcomeJobError } from "../errors.js";
import { sbatchLimits } from "../limits.js";
import { endMailOptions } from "./mail.js";
import { print } from "./sbatch-messages.js";
import {
  cancelJob,
  errorOutputOf,
  queryJob,
  runSlurmCommand,
  submitJob,
  updateJob,
} from "./slurm-commands.js";
import type { SmallJob } from "./small-jobs.js";
import type { Submission } from "./submission.js";

/** The first word after `acme sbatch` when it runs as that job. */
export const outcomeJobFlag = "--outcome-of";

/** What the outcome job needs to know about the submission that it reports on. */
export interface SubmittedWork {
  readonly isComplete: boolean;
  readonly keepsResults: boolean;
  /** The command to run if the step before has outdated kept results. */
  readonly update?: WaitingSubmission | undefined;
}

/**
 * @param folder - the run folder, as an absolute path
 * @param work - whether no index is left to compute, and whether earlier results are kept
 * @returns the job as `sbatch --parsable` prints it
 * @throws OutcomeJobError
 */
export async function submitOutcomeJob(
  { directives, jobName }: Submission,
  folder: string,
  { isComplete, keepsResults, update }: SubmittedWork,
  { options, obstacle }: SmallJob,
): Promise<string> {
  if (obstacle !== undefined) throw new OutcomeJobError(obstacle, undefined);
  // The step before may change the inputs of kept results. Without worker jobs, this job has to wait for it.
  const shouldCheck = keepsResults && directives.has("dependency");
  const dependency = isComplete ? directives.get("dependency") : undefined;
  const node = loadConfig().get("jobqueue.slurm.node-path", undefined) ?? process.execPath;
  const command = [`${node}`, process.argv[1] ?? "", "sbatch", outcomeJobFlag, folder];
  const checkSuffix = shouldCheck
    ? ` --check <<'END'\n${JSON.stringify(buildCheck(update))}\nEND`
    : "";
  const script = `#!/bin/sh\nexec ${command.map(shellQuote).join(" ")}${checkSuffix}\n`;
  // With `singleton`, the workers would wait for an earlier job of their name, which waits for them.
  const isSingleton = !isComplete && /singleton/i.test(directives.get("dependency") ?? "");
  const name = isSingleton ? `${jobName}.outcome` : jobName;
  const fixedFlags = [
    ...[`--job-name=${name}`, "--export=ALL", "--requeue"],
    `--begin=now+${sbatchLimits.outcomeJobHoldMinutes}minutes`,
    ...[
      `--output=${join(folder, ".acme/coordinator.log").replaceAll("%", "%%")}`,
      "--open-mode=append",
    ],
    ...(dependency ? [`--dependency=${dependency}`] : []),
  ];
  const mailOptions = directives.has("parsable") ? endMailOptions(directives) : [];
  return submitJob([...fixedFlags, ...options, ...mailOptions], script).catch((error: unknown) => {
    throw new OutcomeJobError(errorOutputOf(error), error);
  });
}

/**
 * Lets the job start as soon as its dependency is met.
 *
 * @param isQuiet - true if the job may have started already
 */
export async function releaseOutcomeJob(job: string, isQuiet = false): Promise<void> {
  await updateJob(job, "StartTime=now").catch(
    (error) =>
      isQuiet ||
      print(
        `WARNING: job ${job} will not end in the next ${sbatchLimits.outcomeJobHoldMinutes} minutes, ` +
          `even if the run does: ${errorOutputOf(error)}`,
      ),
  );
}

/** Waits for the job to end. Returns a message unless it has succeeded. */
export async function awaitOutcomeJob(job: string): Promise<string | undefined> {
  const { outcomePollMs, outcomeWaitMs } = sbatchLimits;
  for (let silentMs = 0; silentMs < outcomeWaitMs; await sleep(outcomePollMs)) {
    const state = await queryJob(job, "%T %r");
    silentMs = state === undefined ? silentMs + outcomePollMs : 0;
    if (state?.startsWith("COMPLETED")) return undefined;
    if (/^(?:FAILED|CANCELLED|TIMEOUT|OUT_OF|DEADLINE|\w+_FAIL)|NeverSatisfied/.test(state ?? ""))
      return `job ${job}, which checks the kept results, has not succeeded (${state})`;
  }
  return `SLURM does not say how job ${job}, which checks the kept results, has ended`;
}

export async function cancelOutcomeJob(job: string): Promise<void> {
  await cancelJob(job).catch((error) =>
    print(`WARNING: job ${job} is still in the queue, and will fail: ${errorOutputOf(error)}`),
  );
}

const defaultCauses = {
  failed: "not all of its indices have succeeded",
  cancelled: "the run was cancelled",
  died: "the run has died",
};

/** What the job reads from standard input with `--check`. */
interface CheckInput {
  readonly update?: WaitingSubmission;
  /** The variables of that command whose values the job inherits. Sites may archive scripts, but not secrets. */
  readonly inherited?: readonly string[];
}

function buildCheck(update: WaitingSubmission | undefined): CheckInput {
  if (update === undefined) return {};
  const isReplaced = (name: string) => /^(?:SBATCH_|SLURM_|SCANCEL_|TMPDIR$|HOSTNAME$)/.test(name);
  const env = Object.fromEntries(Object.entries(update.env).filter(([name]) => isReplaced(name)));
  return { update: { ...update, env }, inherited: Object.keys(update.env) };
}

/** Runs inside the job. @returns its exit code */
export async function runOutcomeJob([folder = "", checkFlag]: readonly string[]): Promise<number> {
  const check = checkFlag === undefined ? undefined : ((await json(process.stdin)) as CheckInput);
  const id = process.env.SLURM_JOB_ID ?? "";
  for (let hasUpdated = await isJobReused(folder, id); ; hasUpdated = true) {
    const outcome = await awaitSettledOutcome(folder, id);
    if (outcome.state === "open") return requeue(id, outcome.jobs);
    if (outcome.state !== "done") return fail(id, outcome.cause ?? defaultCauses[outcome.state]);
    const change = check && (await outdatedReason(folder, hasUpdated));
    if (change === undefined) break;
    if (check?.update === undefined || hasUpdated)
      return fail(id, `${change} after the submission; submit it again with --update`);
    const { update, inherited = [] } = check;
    const env = Object.fromEntries(inherited.map((name) => [name, process.env[name]]));
    await submitAfterRun(folder, { ...update, env: { ...env, ...update.env }, outcomeJob: id });
  }
  print(`job ${id} succeeds`);
  return 0;
}

function fail(id: string, cause: string): number {
  print(`job ${id} fails: ${cause}`);
  return 1;
}

/** Waits a little for an open run without a job, which is just ending or is between two of its jobs. */
async function awaitSettledOutcome(folder: string, id: string) {
  const untilMs = performance.now() + sbatchLimits.outcomeWaitMs;
  let outcome = await submissionOutcome(folder, id);
  while (outcome.state === "open" && outcome.jobs.length === 0 && performance.now() < untilMs) {
    await sleep(sbatchLimits.outcomePollMs);
    outcome = await submissionOutcome(folder, id);
  }
  return outcome;
}

/** Returns why results of the run are outdated or doubtful now, or undefined if none that count are. */
async function outdatedReason(folder: string, hasUpdated: boolean): Promise<string | undefined> {
  const {
    outdated,
    blocking = [],
    doubtful,
  } = await (await ParallelMap.open(folder)).plan({
    resume: { isRepeat: true },
  });
  // Results that another update has invalidated belong to indices that `--only` has left out.
  const done = await (await storedShellRun(folder, undefined))?.doneCalls();
  const first = [...blocking, ...doubtful, ...outdated].find(
    ({ calls }) => hasUpdated || calls.some((id) => done?.has(id)),
  );
  return first?.reason;
}

/**
 * Puts this job back into the queue, to wait for the run's jobs.
 *
 * @returns the exit code, which counts only if SLURM has refused
 */
async function requeue(id: string, jobs: readonly string[]): Promise<number> {
  // SLURM ends this process at once, but only a requeued job can be given a dependency.
  process.removeAllListeners("SIGTERM").on("SIGTERM", () => {});
  const ids = [...new Set(jobs.map((name) => name.split("_")[0]))];
  const update =
    ids.length === 0
      ? ""
      : `; scontrol update JobId=$1 Dependency=afterany:${ids.join(":")} || true`;
  print(`job ${id} has started before the run has ended, and is requeued`);
  await runSlurmCommand("sh", [
    "-c",
    `trap '' TERM; scontrol requeue $1 || exit${update}`,
    "sh",
    id,
  ]).catch((error) =>
    print(`job ${id} fails, because it cannot be requeued: ${errorOutputOf(error)}`),
  );
  return 1;
}
