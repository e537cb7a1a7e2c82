// Implements `acme sbatch`: translates a batch script into a detached map of a command.
import { exec } from "node:child_process";
import { randomInt } from "node:crypto";
import { basename, resolve } from "node:path";
import { json } from "node:stream/consumers";
import { promisify } from "node:util";
import {
  type BatchScript,
  batchCommand,
  type DetachOptions,
  each,
  ParallelMap,
  storedShellRun,
  submitAfterRun,
  takesWaiting,
  type UpdatePlan,
} from "@acme/client";
import { definedOnly } from "@acme/runtime/values";
import { MapUsageError, ScriptChangedError } from "../errors.js";
import { optionsFromFlags } from "../option-flags.js";
import { exitCodeAtEnd } from "../results-report.js";
import { beginMail, endMail } from "./mail.js";
import {
  cancelOutcomeJob,
  outcomeJobWord,
  releaseOutcomeJob,
  runOutcomeJob,
  submitOutcomeJob,
} from "./outcome-job.js";
import { localOptions, slurmOptions } from "./resources.js";
import {
  firstWarnings,
  followText,
  indicesText,
  nothingToDoText,
  runCommandText,
  say,
  submittedText,
  thenWarning,
  translation,
} from "./sbatch-messages.js";
import { readWords, type SbatchFlags } from "./sbatch-words.js";
import { whyJobPerCall } from "./script-habits.js";
import { variableNotes } from "./script-variables.js";
import { defaultFolder, describeScript, type Submission } from "./submission.js";

/** The only word after `acme sbatch` when a submission has waited for the run. It is then on standard input. */
const waitedWord = "--waited";

/** A command as it was typed. */
interface Typed {
  readonly words: readonly string[];
  /** Set if the command has waited for the run: the script at that time in base64, and the job that it printed. */
  readonly waited?: { readonly script: string; readonly outcomeJob: string | undefined };
}

type StoredRun = Awaited<ReturnType<typeof storedShellRun>>;

/**
 * @returns the exit code
 * @throws MapUsageError, ScriptChangedError, OutcomeJobError, and the errors of a detached map
 */
export async function sbatchCommand(words: readonly string[]): Promise<number> {
  if (words[0] === outcomeJobWord) return runOutcomeJob(words.slice(1));
  const typed = words[0] === waitedWord ? ((await json(process.stdin)) as Typed) : { words };
  return new SbatchCommand(typed).run();
}

class SbatchCommand {
  readonly #typed: Typed;
  /** The environment before the script's options were taken from it. */
  readonly #env = { ...process.env };
  readonly #flags: SbatchFlags;
  readonly #submission: Submission;
  readonly #folder: string;
  readonly #name: string;
  readonly #whyJobPerCall: string | undefined;

  constructor(typed: Typed) {
    const script = typed.waited && Buffer.from(typed.waited.script, "base64");
    const { flags, submission } = readWords(typed.words, script);
    this.#typed = typed;
    this.#flags = flags;
    this.#submission = submission;
    this.#folder = flags.outputDir ?? defaultFolder(submission);
    this.#name = basename(submission.path);
    this.#whyJobPerCall = flags.jobPerCall
      ? "you have asked for that"
      : whyJobPerCall(submission.code, submission.directives);
  }

  async run(): Promise<number> {
    const [flags, submission] = [this.#flags, this.#submission];
    const stored = await storedShellRun(resolve(this.#folder), undefined);
    const script = describeScript(submission, {
      // Above the job ids of a cluster, so that no log of a real job is overwritten.
      arrayId: stored?.script?.arrayId ?? randomInt(1e8, 1e9),
      isJobPerCall: this.#whyJobPerCall !== undefined || submission.array === undefined,
      mayGetMoreTime: flags.maxWalltime !== undefined,
      earlier: stored?.script && { script: stored.script, choice: await choiceOf(flags, stored) },
    });
    for (const text of variableNotes(script, stored?.script)) say(text);
    const options = optionsOf(submission, flags, this.#folder);
    const warnings = stored === undefined ? firstWarnings(submission, options) : [];
    for (const text of [...warnings, ...thenWarning(flags.then)]) say(`WARNING: ${text}`);
    const isBehindRun =
      stored !== undefined && !flags.dryRun && (await takesWaiting(resolve(this.#folder)));
    const hasCalls = isBehindRun
      ? await this.#submitAfterRun(script, stored)
      : await this.#submit(script, options, stored);
    const waits = (flags.wait || submission.directives.has("wait")) && !this.#typed.waited;
    if (!waits || flags.dryRun) return 0;
    const exitCode = await exitCodeAtEnd(resolve(this.#folder), {});
    if (exitCode !== 0)
      say(`not all indices have succeeded; see ${runCommandText("results", this.#folder)}`);
    else if (hasCalls) this.#say("all indices are done");
    return exitCode;
  }

  /** @returns whether any index is to be computed */
  async #submit(script: BatchScript, options: DetachOptions, stored: StoredRun): Promise<boolean> {
    const { needs, makes, acceptNewCode, redo, update, dryRun, local, then } = this.#flags;
    const { directives, args, array, jobName } = this.#submission;
    const fn = batchCommand(script, [this.#name, ...args], {
      cwd: directives.get("chdir"),
      needs,
      makes,
    });
    const indices = indicesOf(this.#submission, (await stored?.calls()) ?? []);
    const pmap = new ParallelMap(fn, { index: each(indices) });
    const whyJobPerCall = local ? undefined : this.#whyJobPerCall;
    if (dryRun) {
      if (whyJobPerCall) say(`each index gets a job of its own, because ${whyJobPerCall}`);
      for (const line of translation(script, indices, options)) say(line);
      await pmap.compute({ ...options, resume: { plan: true, acceptNewCode, redo } });
      return false;
    }
    const isRepeat = !update;
    const plan =
      stored && (await pmap.plan({ ...options, resume: { acceptNewCode, isRepeat, redo } }));
    if (plan && isRepeat) refuseOutdated(plan, this.#folder, new Set(redo));
    const isComplete = plan?.kept === indices.length;
    const sendsMail = !local && !isComplete && !directives.has("parsable");
    const thenCommand =
      [sendsMail && endMail(directives, jobName), then].filter(Boolean).join("\n") || undefined;
    // Any change that would outdate a result has been refused, so without `--update` this only adds indices.
    const resume = { update: stored !== undefined, acceptNewCode, redo, isRepeat };
    const [run, outcomeJob] = await this.#withOutcomeJob(isComplete, (outcomeJob) =>
      pmap.detach({ ...options, resume, thenCommand, script: { outcomeJob } }),
    );
    const earlier = indices.length - (array?.indices.length ?? 1);
    const submitted = {
      name: this.#name,
      indices: indices.length,
      earlier,
      plan,
      whyJobPerCall,
      outcomeJob,
    };
    if (isComplete) this.#say(nothingToDoText(submitted));
    else this.#say(submittedText(submitted), followText(this.#folder));
    const mail = run.job && beginMail(directives, jobName, run.job);
    if (mail) {
      await promisify(exec)(mail).catch(({ stderr }) =>
        say(`WARNING: no mail at the start: ${stderr}`),
      );
    }
    return !isComplete;
  }

  /** Lets this command run again when the run has ended, because a running plan cannot be extended. */
  async #submitAfterRun(script: BatchScript, stored: NonNullable<StoredRun>): Promise<true> {
    const { update, redo, acceptNewCode } = this.#flags;
    const { array, bytes } = this.#submission;
    if (script.identity !== stored.script?.identity && !update && !acceptNewCode) {
      throw new MapUsageError(
        `the run in ${this.#folder} has not ended, and has another script, range or variables. Give ` +
          "--accept-new-code or --update to submit this after it, or another --output-dir",
      );
    }
    const text = `${indicesText(redo?.length ?? array?.indices.length ?? 1)} of ${this.#name}`;
    const [, job] = await this.#withOutcomeJob(false, (outcomeJob) => {
      const waited = { script: bytes.toString("base64"), outcomeJob };
      return submitAfterRun(resolve(this.#folder), {
        text,
        command: [process.execPath, process.argv[1] ?? "", "sbatch", waitedWord],
        input: JSON.stringify({ words: this.#typed.words, waited } satisfies Typed),
        cwd: process.cwd(),
        env: this.#env,
        outcomeJob,
      });
    });
    const stands = job === undefined ? "" : `, for which job ${job} stands,`;
    this.#say(
      `${text}${stands} will be submitted when its running indices have ended`,
      followText(this.#folder),
    );
    return true;
  }

  /** Submits the job of `--parsable` around another submission, and prints it or else the run folder. */
  async #withOutcomeJob<T>(
    isComplete: boolean,
    submit: (outcomeJob: string | undefined) => Promise<T>,
  ) {
    const { waited } = this.#typed;
    const folder = resolve(this.#folder);
    const isNew = waited === undefined && this.#submission.directives.has("parsable");
    const created = isNew
      ? await submitOutcomeJob(this.#submission, folder, isComplete)
      : undefined;
    const job = created ?? waited?.outcomeJob;
    const result = await submit(job).catch(async (error: unknown) => {
      if (created !== undefined) await cancelOutcomeJob(created);
      throw error;
    });
    if (created !== undefined) await releaseOutcomeJob(created);
    process.stdout.write(`${job ?? folder}\n`);
    return [result, job] as const;
  }

  #say(...lines: readonly string[]): void {
    if (!this.#submission.directives.has("quiet")) for (const line of lines) say(line);
  }
}

/** A run without results is always updated, since it has nothing to lose. */
async function choiceOf(flags: SbatchFlags, stored: { hasResults(): Promise<boolean> }) {
  if (flags.acceptNewCode) return "accept";
  return flags.update || !(await stored.hasResults()) ? "update" : undefined;
}

/** Another range adds to the indices of the run, unless the script's results depend on the range. */
function indicesOf(
  { array, dependsOnRange }: Submission,
  storedCalls: readonly unknown[][],
): number[] {
  if (array === undefined) return [0];
  const earlier = storedCalls.flatMap(([input]) => (input as { index?: number })?.index ?? []);
  const all = new Set([...(dependsOnRange ? [] : earlier), ...array.indices]);
  return [...all].sort((a, b) => a - b);
}

function optionsOf(
  { directives, array }: Submission,
  flags: SbatchFlags,
  outputDir: string,
): DetachOptions {
  const place = flags.local ? localOptions(directives) : slurmOptions(directives);
  const atOnce =
    array?.throttle && Math.min(array.throttle, place.nWorkers ?? Number.POSITIVE_INFINITY);
  // The partitions must be looked up on the cluster to which the jobs go.
  if (directives.has("clusters")) process.env.SLURM_CLUSTERS = directives.get("clusters");
  return definedOnly({
    ...optionsFromFlags(flags),
    ...place,
    ...(atOnce && { nWorkers: atOnce, parallelism: atOnce }),
    // The command carries these itself.
    needs: undefined,
    makes: undefined,
    outputDir,
    // The calls return nothing, and a file for each would only use up the quota.
    output: "packed" as const,
    advice: "shell" as const,
    progress: !directives.has("quiet"),
  });
}

function refuseOutdated({ outdated }: UpdatePlan, folder: string, redo: ReadonlySet<number>): void {
  const reasons = outdated.flatMap(({ reason, calls }) =>
    calls.every((id) => redo.has(id)) ? [] : reason,
  );
  if (reasons.length > 0) throw new ScriptChangedError(folder, reasons);
}
