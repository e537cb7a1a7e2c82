// Implements `acme sbatch`, which runs a SLURM batch script as a detached map with one call per array index. Start
// at `SbatchCommand.run`. It compares the script with the stored run, and submits the indices that need computing.
// If the run is still active, the command is stored instead, and runs again once the run has ended.
import { exec } from "node:child_process";
import { randomInt } from "node:crypto";
import { basename, join, resolve } from "node:path";
import { json } from "node:stream/consumers";
import { promisify } from "node:util";
import type { BatchScript } from "@acme/calls";
import {
  AmbiguityError,
  acceptsWaitingSubmissions,
  batchCommand,
  type DetachOptions,
  each,
  ParallelMap,
  storedShellRun,
  submitAfterRun,
  type UpdatePlan,
  type WaitingSubmission,
  waitForRun,
} from "@acme/map";
import { indicesName } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { MapUsageError, ScriptChangedError } from "../errors.js";
import { optionsFromFlags } from "../map/option-flags.js";
import { rejectMissingIndices } from "./index-dependency.js";
import {
  type IndexState,
  indexStates,
  mergeIndices,
  rejectRedoOutsideRange,
  requestedIndices,
} from "./index-plan.js";
import { beginMailCommand, endMailCommand, type MailJob, needsMailJob } from "./mail.js";
import {
  awaitOutcomeJob,
  cancelOutcomeJob,
  outcomeJobFlag,
  releaseOutcomeJob,
  runOutcomeJob,
  type SubmittedWork,
  submitOutcomeJob,
} from "./outcome-job.js";
import {
  deferredRefusalText,
  doubtText,
  grownWhileRunningAdvice,
  refusalText,
} from "./refusal-text.js";
import { hasSeveralClusters, localOptions, slurmOptions } from "./resources.js";
import { shortestName } from "./run-folders.js";
import {
  disturbanceLines,
  dryRunLines,
  firstRunWarnings,
  followText,
  print,
  removedNotes,
  submittedText,
  thenWarning,
  unfinishedText,
  upToDateText,
} from "./sbatch-messages.js";
import { type SbatchFlags, splitArguments } from "./sbatch-words.js";
import { findDifferences, jobPerCallReason } from "./script-habits.js";
import { findSmallJob, type SmallJob } from "./small-jobs.js";
import { defaultFolder, describeScript, type Submission } from "./submission.js";

/** The first word after `acme sbatch` when a stored command runs. The command is on standard input. */
const waitedFlag = "--waited";

/** A command as it was typed. */
interface CommandLine {
  readonly words: readonly string[];
  /** Set if the command was stored, to run after the run or after the step before it. */
  readonly waited?: {
    /** The script at that time, in base64. */
    readonly script: string;
    readonly isDependencyMet: boolean;
  };
  /** The job that a stored command has printed. */
  readonly outcomeJob?: string | undefined;
}

type StoredRun = Awaited<ReturnType<typeof storedShellRun>>;

/** What `--wait` needs to know about a submission. */
interface ActiveSubmission {
  readonly hasCalls: boolean;
  /** Set if the command waits for the run. Only the run's log then says whether it was refused. */
  readonly mayBeRefused?: true;
  /** Returns the submitted indices that have no result, once the run has ended. */
  unfinished(): Promise<readonly IndexState[]>;
}

/**
 * @returns the exit code
 * @throws MapUsageError, ScriptChangedError, OutcomeJobError, and the errors of a detached map
 */
export async function sbatchCommand(words: readonly string[]): Promise<number> {
  if (words[0] === outcomeJobFlag) return runOutcomeJob(words.slice(1));
  if (words[0] !== waitedFlag) return new SbatchCommand({ words }).run();
  const [, outcomeJob] = words;
  try {
    return await new SbatchCommand({
      ...((await json(process.stdin)) as CommandLine),
      outcomeJob,
    }).run();
  } finally {
    if (outcomeJob !== undefined) await releaseOutcomeJob(outcomeJob, true);
  }
}

/** One invocation of `acme sbatch`. The constructor parses the command line and the script; `run` is called once. */
class SbatchCommand {
  readonly #commandLine: CommandLine;
  /** The environment before `toDetachOptions` changes it. */
  readonly #env = { ...process.env };
  readonly #flags: SbatchFlags;
  readonly #submission: Submission;
  readonly #folder: string;
  readonly #name: string;
  readonly #jobPerCallReason: string | undefined;
  #smallJob: SmallJob | undefined;
  /** The outcome job, if it compares the kept results after an earlier step. */
  #checkingJob: string | undefined;

  constructor(commandLine: CommandLine) {
    const script = commandLine.waited && Buffer.from(commandLine.waited.script, "base64");
    const { flags, submission } = splitArguments(commandLine.words, script);
    if (commandLine.waited?.isDependencyMet) submission.directives.delete("dependency");
    this.#commandLine = commandLine;
    this.#flags = flags;
    this.#submission = submission;
    this.#folder = flags.outputDir ?? defaultFolder(submission);
    this.#name = basename(submission.path);
    this.#jobPerCallReason = flags.jobPerCall
      ? "you have asked for that"
      : jobPerCallReason(submission.code, submission.directives);
  }

  async run(): Promise<number> {
    const [flags, submission] = [this.#flags, this.#submission];
    if (!flags.local) await rejectMissingIndices(submission.directives);
    const storedRun = await this.#storedRun();
    const script = describeScript(submission, {
      // Above the job ids of a cluster, so that no log of a real job is overwritten.
      arrayId: storedRun?.script?.arrayId ?? randomInt(1e8, 1e9),
      isJobPerCall: this.#jobPerCallReason !== undefined || submission.array === undefined,
      mayGetMoreTime: flags.maxWalltime !== undefined,
      earlier: storedRun?.script,
    });
    const differences = findDifferences(submission.text, submission.code, submission.directives);
    // A run that has already begun with this script may be finished.
    if (differences.length > 0 && script.identity !== storedRun?.script?.identity)
      throw new AmbiguityError(differences);
    const options = toDetachOptions(submission, flags, this.#folder);
    const warnings = storedRun === undefined ? firstRunWarnings(submission) : differences;
    for (const text of [...warnings, ...thenWarning(flags.then)]) print(`WARNING: ${text}`);
    const mustWaitForRun =
      storedRun !== undefined &&
      !flags.dryRun &&
      (await acceptsWaitingSubmissions(resolve(this.#folder)));
    const activeSubmission = mustWaitForRun
      ? await this.#submitAfterRun(script, options, storedRun)
      : await this.#submit(script, options, storedRun);
    return this.#shouldWait && activeSubmission !== undefined ? this.#wait(activeSubmission) : 0;
  }

  /** @returns the exit code, which depends on this command's indices, and not on later submissions */
  async #wait({ hasCalls, mayBeRefused, unfinished }: ActiveSubmission): Promise<number> {
    const checkFailure = this.#checkingJob && (await awaitOutcomeJob(this.#checkingJob));
    const { detached } = await waitForRun(resolve(this.#folder));
    const unfinishedStates = await unfinished();
    if (unfinishedStates.length === 0 && detached?.state !== "died") {
      if (checkFailure) {
        print(`${checkFailure}; see ${join(this.#folder, ".acme/coordinator.log")}`);
        return 1;
      }
      if (hasCalls) this.#print(`the submitted indices of ${this.#name} are done`);
      return 0;
    }
    const log = mayBeRefused && detached ? `, and for its submission ${detached.log}` : "";
    const errors = await (await this.#storedRun())?.errors();
    for (const line of disturbanceLines(unfinishedStates, errors)) print(line);
    print(unfinishedText(unfinishedStates, await this.#runName()) + log);
    return detached?.state === "cancelled" ? 130 : 1;
  }

  /** Returns the map over the indices that the run already has and those of this command. */
  async #createMap(script: BatchScript, storedRun: StoredRun) {
    const { needs, makes } = this.#flags;
    const { directives, args } = this.#submission;
    const cwd = directives.get("chdir");
    const fn = batchCommand(script, [this.#name, ...args], { cwd, needs, makes });
    const storedCalls = (await storedRun?.calls()) ?? [];
    const { indices, removed } = mergeIndices(this.#submission, {
      indices: storedCalls.flatMap(([input]) => (input as { index?: number })?.index ?? []),
      text: storedRun?.script?.bytes ?? "",
    });
    return { indices, removed, pmap: new ParallelMap(fn, { index: each(indices) }) };
  }

  /** Compares the command with the run, without changing anything. */
  async #plan(
    script: BatchScript,
    options: DetachOptions,
    { stored, isOnly, redo }: { stored: StoredRun; isOnly: boolean; redo?: SbatchFlags["redo"] },
  ) {
    const { acceptNewCode, acceptChanges, update } = this.#flags;
    const { indices, removed, pmap } = await this.#createMap(script, stored);
    const isWaiting =
      this.#submission.directives.has("dependency") || this.#commandLine.waited !== undefined;
    const resume = {
      acceptNewCode,
      acceptChanges,
      isRepeat: !update,
      redo,
      isUnattended: update && isWaiting,
    };
    const plan = stored && (await pmap.plan({ ...options, resume }));
    const states = indexStates(indices, plan, { own: requestedIndices(this.#submission), isOnly });
    if (isOnly && typeof redo === "object") rejectRedoOutsideRange(states, redo);
    return { pmap, resume, plan, states, removed };
  }

  /** Returns the error for outdated or doubtful results about which the user has not decided, if there are any. */
  #findRefusal(plan: UpdatePlan | undefined, states: readonly IndexState[], advice?: string) {
    const { blocking = [], doubtful = [] } = plan ?? {};
    const reasons = [...blocking, ...doubtful].map(({ reason }) => reason);
    if (plan === undefined || reasons.length === 0) return undefined;
    const text = (blocking.length === 0 ? doubtText : refusalText)(
      plan,
      states,
      advice ?? plan.stop?.answersText() ?? "",
    );
    return {
      error: new ScriptChangedError(this.#folder, reasons, text),
      reasons,
      hasOnlyGrown: blocking.length === 0 && plan.hasGrownList === true,
    };
  }

  #storedRun(): Promise<StoredRun> {
    return storedShellRun(resolve(this.#folder), undefined);
  }

  /**
   * Submits the indices that need computing as a detached map, or prints them for `--dry-run`.
   *
   * @returns undefined after a dry run
   */
  async #submit(
    script: BatchScript,
    options: DetachOptions,
    storedRun: StoredRun,
  ): Promise<ActiveSubmission | undefined> {
    const { update, redo, dryRun, local, then } = this.#flags;
    // The indices that have failed while this command waited belong to another command.
    const isOnly = this.#flags.only === true || this.#commandLine.waited !== undefined;
    const { pmap, resume, plan, states, removed } = await this.#plan(script, options, {
      stored: storedRun,
      isOnly,
      redo,
    });
    const jobPerCallReason = local ? undefined : this.#jobPerCallReason;
    if (dryRun) {
      if (jobPerCallReason) print(`each index gets a job of its own, because ${jobPerCallReason}`);
      for (const line of dryRunLines(script, { states, removed }, options)) print(line);
      await pmap.compute({ ...options, resume: { ...resume, isRepeat: false, plan: true } });
      return undefined;
    }
    const refusal = this.#findRefusal(plan, states);
    if (refusal !== undefined) {
      await plan?.stop?.record();
      throw refusal.error;
    }
    const isComplete = states.every(({ action }) => action !== "computed");
    const mailJob = local || isComplete ? undefined : await this.#mailJob();
    const thenCommand =
      [mailJob && endMailCommand(mailJob), then].filter(Boolean).join("\n") || undefined;
    // Any change that would outdate a result has been refused, so without `--update` this only adds indices.
    const detachOptions = {
      ...options,
      resume: { ...resume, update: storedRun !== undefined },
      thenCommand,
    };
    const only = isOnly ? states.flatMap(({ isInRange }, at) => (isInRange ? at : [])) : undefined;
    const keepsResults = (plan?.kept ?? 0) > 0;
    const work = {
      isComplete,
      keepsResults,
      update: update ? this.#toWaitingSubmission(true) : undefined,
    };
    const hasDependency = this.#submission.directives.has("dependency");
    const [run, outcomeJob] = await this.#withOutcomeJob(work, (outcomeJob) =>
      pmap.detach({ ...detachOptions, script: { outcomeJob, only, hasDependency } }),
    );
    const summary = { name: this.#name, states, removed, plan, jobPerCallReason, outcomeJob };
    if (run.waitsFor) await this.#printSubmitted(`${this.#name} waits for ${run.waitsFor}`);
    else if (isComplete) this.#print(upToDateText(summary, this.#submission));
    else await this.#printSubmitted(submittedText(summary));
    const mail = run.job && mailJob && beginMailCommand(mailJob, run.job);
    if (mail) {
      await promisify(exec)(mail).catch(({ stderr }) =>
        print(`WARNING: no mail at the start: ${stderr}`),
      );
    }
    const unfinished = async () => {
      const done = await (await this.#storedRun())?.doneCalls();
      return states.filter(({ id, action }) => action === "computed" && !done?.has(id));
    };
    return { hasCalls: !isComplete, unfinished };
  }

  /** Lets this command run again when the run has ended, because a running plan cannot be extended. */
  async #submitAfterRun(
    script: BatchScript,
    options: DetachOptions,
    storedRun: NonNullable<StoredRun>,
  ): Promise<ActiveSubmission> {
    const { update, redo, acceptNewCode, acceptChanges } = this.#flags;
    if (
      script.identity !== storedRun.script?.identity &&
      !update &&
      !acceptNewCode &&
      !acceptChanges
    ) {
      throw new MapUsageError(
        `the run in ${this.#folder} has not ended, and has another script or range. Give ` +
          "--accept-new-code or --update to submit this after it, or another --output-dir",
      );
    }
    // SLURM refuses these dependencies on a job that it has forgotten, which takes only minutes.
    if (/after(?:not)?ok/i.test(this.#submission.directives.get("dependency") ?? "")) {
      throw new MapUsageError(
        `the run in ${this.#folder} has not ended, and a --dependency on success or failure cannot wait ` +
          "for it. Submit this when the run has ended, or give another --output-dir",
      );
    }
    const { plan, states, removed } = await this.#plan(script, options, {
      stored: storedRun,
      isOnly: true,
      redo,
    });
    const refusal = this.#findRefusal(plan, states, grownWhileRunningAdvice);
    // Other changes may be the output of running calls, so they are judged when the run has ended.
    if (refusal?.hasOnlyGrown) throw refusal.error;
    if (refusal !== undefined) print(`WARNING: ${deferredRefusalText(refusal.reasons)}`);
    const waitingSubmission = this.#toWaitingSubmission(false);
    const work = { isComplete: false, keepsResults: true, isHeld: true };
    const [, job] = await this.#withOutcomeJob(work, (outcomeJob) =>
      submitAfterRun(resolve(this.#folder), { ...waitingSubmission, outcomeJob }),
    );
    const jobNote = job === undefined ? "" : `, for which job ${job} stands,`;
    const text = `${waitingSubmission.text}${jobNote} will be submitted when its running indices have ended`;
    await this.#printSubmitted([text, ...removedNotes(removed)].join("; "));
    // A plan also shows outdated results, which remain if the waiting command is refused.
    const unfinished = async () => {
      const planOptions = { stored: await this.#storedRun(), isOnly: true };
      return (await this.#plan(script, options, planOptions)).states.filter(
        ({ action }) => action === "computed",
      );
    };
    return { hasCalls: true, mayBeRefused: true, unfinished };
  }

  async #findSmallJob(): Promise<SmallJob> {
    this.#smallJob ??= await findSmallJob(this.#submission.directives);
    return this.#smallJob;
  }

  /** Returns undefined if the submission needs no empty job for mail. */
  async #mailJob(): Promise<MailJob | undefined> {
    const { directives, jobName } = this.#submission;
    if (!needsMailJob(directives)) return undefined;
    const { options, obstacle } = await this.#findSmallJob();
    if (obstacle !== undefined) print(`WARNING: the job that sends mail may not run: ${obstacle}`);
    return { directives, jobName, options };
  }

  /** Returns this command in the form in which another process can run it later. */
  #toWaitingSubmission(isDependencyMet: boolean): WaitingSubmission {
    const waited = { script: this.#submission.bytes.toString("base64"), isDependencyMet };
    return {
      text: `${indicesName(requestedIndices(this.#submission))} of ${this.#name}`,
      command: [process.execPath, process.argv[1] ?? "", "sbatch", waitedFlag],
      input: JSON.stringify({ words: this.#commandLine.words, waited } satisfies CommandLine),
      cwd: process.cwd(),
      env: this.#env,
      outcomeJob: undefined,
    };
  }

  /** Submits the outcome job, if one is needed, around another submission. Prints it or the run folder. */
  async #withOutcomeJob<T>(
    work: SubmittedWork & { readonly isHeld?: boolean },
    submit: (outcomeJob: string | undefined) => Promise<T>,
  ) {
    const { waited } = this.#commandLine;
    const folder = resolve(this.#folder);
    const { directives } = this.#submission;
    const isParsable = directives.has("parsable");
    // Only a job can compare the kept results after the job that this submission depends on.
    const checks = work.keepsResults && directives.has("dependency") && !this.#flags.local;
    const isNew = waited === undefined && (isParsable || checks);
    const newJob = isNew
      ? await submitOutcomeJob(this.#submission, folder, work, await this.#findSmallJob())
      : undefined;
    const job = newJob ?? this.#commandLine.outcomeJob;
    const result = await submit(job).catch(async (error: unknown) => {
      if (newJob !== undefined) await cancelOutcomeJob(newJob);
      throw error;
    });
    // A waiting command releases its job when it runs. Starting before that would cost the job a requeue.
    if (newJob !== undefined && !work.isHeld) await releaseOutcomeJob(newJob);
    if (checks) this.#checkingJob = newJob;
    process.stdout.write(`${(isParsable && job) || folder}\n`);
    return [result, job] as const;
  }

  get #shouldWait(): boolean {
    const wasRequested = this.#flags.wait === true || this.#submission.directives.has("wait");
    return wasRequested && this.#commandLine.waited === undefined;
  }

  /** Reports a submission. The size of its jobs takes one of the three lines, and the end of `--wait` another. */
  async #printSubmitted(text: string): Promise<void> {
    const followHint = followText(await this.#runName());
    if (this.#shouldWait) this.#print(`${text}; ${followHint}`);
    else this.#print(text, followHint);
  }

  #runName(): Promise<string> {
    return shortestName(this.#folder, this.#submission.path);
  }

  #print(...lines: readonly string[]): void {
    if (!this.#submission.directives.has("quiet")) for (const line of lines) print(line);
  }
}

function toDetachOptions(
  { directives, array }: Submission,
  flags: SbatchFlags,
  outputDir: string,
): DetachOptions {
  const clusterOptions = flags.local ? localOptions(directives) : slurmOptions(directives);
  const maxConcurrent =
    array?.throttle &&
    Math.min(array.throttle, clusterOptions.nWorkers ?? Number.POSITIVE_INFINITY);
  // The partitions must be looked up on the cluster to which the jobs go. scontrol accepts only one.
  if (directives.has("clusters") && !hasSeveralClusters(directives))
    process.env.SLURM_CLUSTERS = directives.get("clusters");
  return definedOnly({
    ...optionsFromFlags(flags),
    ...clusterOptions,
    ...(maxConcurrent && { nWorkers: maxConcurrent, parallelism: maxConcurrent }),
    // The command carries these itself.
    needs: undefined,
    makes: undefined,
    outputDir,
    // The calls return nothing, and a file for each would only use up the quota.
    output: "packed" as const,
    advice: "sbatch" as const,
    progress: !directives.has("quiet"),
  });
}
