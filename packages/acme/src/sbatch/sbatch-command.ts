// Implements `acme sbatch`: translates a batch script into a detached map of a command.
import { exec } from "node:child_process";
import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { basename, relative, resolve } from "node:path";
import { promisify } from "node:util";
import {
  type BatchScript,
  batchCommand,
  type DetachOptions,
  each,
  ParallelMap,
  storedShellRun,
  type UpdatePlan,
  whyScriptIsUnobserved,
} from "@acme/client";
import { commandText } from "@acme/runtime";
import { counted, shellQuote, spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { MapUsageError, ScriptChangedError } from "../errors.js";
import { sbatchLimits } from "../limits.js";
import { optionsFromFlags } from "../option-flags.js";
import { exitCodeAtEnd } from "../results-report.js";
import { type Directives, isKnownDirective, takeOption } from "./directives.js";
import { beginMail, endMail } from "./mail.js";
import { localOptions, refuseDirectives, slurmOptions } from "./resources.js";
import { ownOptions } from "./sbatch-options.js";
import { hidingCommand, whyJobPerCall } from "./script-habits.js";
import { variableNotes } from "./script-variables.js";
import { defaultFolder, describeScript, readSubmission, type Submission } from "./submission.js";

/** The flags that the command reads itself. The others reach the map through the option table. */
interface SbatchFlags
  extends Pick<DetachOptions, "outputDir" | "local" | "maxWalltime" | "needs" | "makes"> {
  readonly wait?: boolean;
  readonly dryRun?: boolean;
  readonly jobPerCall?: boolean;
  readonly update?: boolean;
  readonly acceptNewCode?: boolean;
  readonly redo?: readonly number[];
  readonly then?: string;
}

const say = (text: string): void => void process.stderr.write(`acme: ${text}\n`);

/**
 * @returns the exit code
 * @throws MapUsageError, ScriptChangedError, and the errors of a detached map
 */
export async function sbatchCommand(words: readonly string[]): Promise<number> {
  const { flags, submission } = readWords(words);
  const { directives, jobName } = submission;
  const name = basename(submission.path);
  const folder = flags.outputDir ?? defaultFolder(submission);
  const stored = await storedShellRun(resolve(folder), undefined);
  const reason = flags.jobPerCall
    ? "you have asked for that"
    : whyJobPerCall(submission.code, directives);
  const script = describeScript(submission, {
    // Above the job ids of a cluster, so that no log of a real job is overwritten.
    arrayId: stored?.script?.arrayId ?? randomInt(1e8, 1e9),
    isJobPerCall: reason !== undefined || submission.array === undefined,
    mayGetMoreTime: flags.maxWalltime !== undefined,
    earlier: stored?.script && { script: stored.script, choice: await choiceOf(flags, stored) },
  });
  for (const text of variableNotes(script, stored?.script)) say(text);
  const { needs, makes, acceptNewCode, redo } = flags;
  const fn = batchCommand(script, [name, ...submission.args], {
    cwd: directives.get("chdir"),
    needs,
    makes,
  });
  const indices = indicesOf(submission, (await stored?.calls()) ?? []);
  const pmap = new ParallelMap(fn, { index: each(indices) });
  const options = optionsOf(submission, flags, folder);
  if (reason && !flags.local) say(`each call gets a job of its own, because ${reason}`);
  if (stored === undefined)
    for (const text of firstWarnings(submission, options)) say(`WARNING: ${text}`);
  if (flags.dryRun) {
    for (const line of translation(script, indices, options)) say(line);
    await pmap.compute({ ...options, resume: { plan: true, acceptNewCode, redo } });
    return 0;
  }
  const isRepeat = !flags.update;
  const plan = stored && (await pmap.plan({ ...options, resume: { acceptNewCode, isRepeat } }));
  if (plan && !flags.update) refuseOutdated(plan, folder);
  const isComplete = plan?.kept === indices.length && redo === undefined;
  if (isComplete)
    say(
      "all calls have succeeded before. Their outputs are checked only with --makes; to run them again, " +
        "give --redo CALLS or a new --output-dir",
    );
  const sendsMail = !flags.local && !isComplete;
  const thenCommand =
    [sendsMail && endMail(directives, jobName), flags.then].filter(Boolean).join("\n") || undefined;
  // Any change that would outdate a result has been refused, so without `--update` this only adds indices.
  const resume = { update: stored !== undefined, acceptNewCode, redo, isRepeat };
  const run = await pmap.detach({ ...options, resume, thenCommand });
  process.stdout.write(`${run.folder}\n`);
  const mail = run.job && beginMail(directives, jobName, run.job);
  if (mail)
    await promisify(exec)(mail).catch(({ stderr }) =>
      say(`WARNING: no mail at the start: ${stderr}`),
    );
  if (!flags.wait && !directives.has("wait")) return 0;
  const exitCode = await exitCodeAtEnd(run.folder, {});
  const results = `${commandText("acme")} results ${shellQuote(folder)}`;
  say(exitCode === 0 ? "all calls are done" : `not all calls have succeeded; see ${results}`);
  return exitCode;
}

/** A run without results is always updated, since it has nothing to lose. */
async function choiceOf(flags: SbatchFlags, stored: { hasResults(): Promise<boolean> }) {
  if (flags.acceptNewCode) return "accept";
  return flags.update || !(await stored.hasResults()) ? "update" : undefined;
}

/** Separates our options from sbatch's, up to the name of the script. */
function readWords(given: readonly string[]) {
  const own = ownOptions().name("acme sbatch");
  const words = [...given];
  const ownWords: string[] = [];
  const typed: Directives = new Map();
  while (words[0]?.startsWith("-") && words[0] !== "--") {
    const [flag, value] = words[0].split("=");
    if (flag === "-h" || flag === "--help") own.help();
    const option = own.options.find(({ long }) => long === flag);
    if (option) ownWords.push(...words.splice(0, option.required && value === undefined ? 2 : 1));
    else takeOption(words, typed);
  }
  const flags = own.parse(ownWords, { from: "user" }).opts<SbatchFlags>();
  refuseDirectives(typed);
  // A misspelt `--dry-run` or `--local` must not submit anything.
  const [unknown] =
    [...typed].find(
      ([name, value]) => !isKnownDirective(name) && (value === "" || flags.local || flags.dryRun),
    ) ?? [];
  if (unknown !== undefined) {
    throw new MapUsageError(
      `--${unknown} is not an option of sbatch or acme sbatch: see --help, ` +
        "or put your site's own options into #SBATCH lines",
    );
  }
  const [path, ...args] = words[0] === "--" ? words.slice(1) : words;
  if (path === undefined)
    throw new MapUsageError(`name the script, as in ${commandText("acme")} sbatch job.sh`);
  return { flags, submission: readSubmission(path, args, typed) };
}

/** Another range adds to the indices of the run, unless the script's results depend on the range. */
function indicesOf(
  { array, dependsOnRange }: Submission,
  storedCalls: readonly unknown[][],
): number[] {
  if (array === undefined) return [0];
  const earlier = storedCalls.flatMap(([input]) => (input as { index?: number })?.index ?? []);
  const all = new Set([...(dependsOnRange ? [] : earlier), ...array.indices]);
  const others = all.size - array.indices.length;
  if (others > 0) {
    say(
      `the run also has ${counted(others, "call")} from earlier ranges; any without a result will run too`,
    );
  }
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

function firstWarnings(
  { text, code, directives, args, files }: Submission,
  options: DetachOptions,
): string[] {
  const misplaced = args.filter((arg) => ownOptions().options.some(({ long }) => long === arg));
  const warnings = misplaced.map(
    (arg) => `${arg} goes to the script: acme's options belong before its name`,
  );
  const unobserved = files.unresolved.length > 0 && whyScriptIsUnobserved(code, options);
  if (unobserved) {
    warnings.push(
      `${unobserved}, so paths that the script computes may not be watched ` +
        `(${files.unresolved.slice(0, 3).join(", ")}): if they are inputs that may change, declare them with --needs`,
    );
  }
  const last = hidingCommand(text);
  if (last !== undefined) {
    warnings.push(
      `the script ends with ${last}, so a call counts as done even if a program before it has failed: ` +
        "add set -e -o pipefail after the #SBATCH lines",
    );
  }
  if (directives.has("comment"))
    warnings.push("--comment is not passed on: acme recognizes its jobs by their comment");
  if (/^#(?:PBS|BSUB)\s/m.test(text) && !directives.has("ignore-pbs")) {
    warnings.push("#PBS and #BSUB lines are not read: write them as #SBATCH lines");
  }
  return warnings;
}

function refuseOutdated({ outdated }: UpdatePlan, folder: string): void {
  if (outdated.length > 0)
    throw new ScriptChangedError(
      folder,
      outdated.map(({ reason }) => reason),
    );
}

function translation(
  { output, error, files }: BatchScript,
  indices: readonly number[],
  options: DetachOptions,
): string[] {
  const spell = spellingFor("shell");
  const flags = Object.entries(options).flatMap(([name, value]) => {
    if (spell(name) === name) return [];
    return [value]
      .flat()
      .map((one) =>
        typeof one === "boolean" ? spell(name) : `${spell(name)}=${shellQuote(`${one}`)}`,
      );
  });
  const globs = files.globs.map(({ folder, pattern }) => `${folder}/${pattern}`);
  const filled = (path: (typeof files.indexed)[number], index: number | string) =>
    path.map((part) => (typeof part === "string" ? part : index)).join("");
  // Every word with the index is watched, but most are not paths, like `{index}p` for sed.
  const tried = indices.slice(0, sbatchLimits.indicesTriedForPath);
  const indexed = files.indexed
    .filter((path) => tried.some((index) => existsSync(filled(path, index))))
    .map((path) => filled(path, "{index}"));
  const { scripts, named, mentioned = [] } = files;
  const paths = [...scripts, ...named, ...mentioned, ...globs, ...indexed].map(
    (path) => relative("", path) || ".",
  );
  return [
    `${counted(indices.length, "call")}, with indices from ${indices[0]} to ${indices.at(-1)}`,
    `logs: ${output}${error ? ` and ${error}` : ""}`,
    `paths in the script: ${paths.join(", ") || "none"}`,
    `map options: ${flags.join(" ")}`,
  ];
}
