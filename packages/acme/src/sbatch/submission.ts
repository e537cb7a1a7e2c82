// Prepares a batch script for `acme sbatch`. `readSubmission` reads and validates the script, and merges its
// `#SBATCH` lines with options from the environment and the command line. `describeScript` turns the result into
// the `BatchScript` that workers receive. `defaultFolder` chooses the name of the run folder.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { basename, join, resolve } from "node:path";
import type { BatchScript } from "@acme/calls";
import { type ScriptText, scriptVariables, variableState } from "@acme/changes";
import { identifyScript, optionLimits, readBatchScript } from "@acme/map";
import { statNow } from "@acme/runtime/files";
import { threadVariables } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { MapUsageError } from "../errors.js";
import { sbatchLimits } from "../limits.js";
import {
  type ArrayRange,
  parseArray,
  parseBatchSignal,
  parseExports,
  parseStepSignalLeadMs,
  rangeVariables,
} from "./directive-values.js";
import { addEnvironmentOptions, type Directives, readHeader, setDirective } from "./directives.js";
import { callSize, rejectUnsupportedDirectives } from "./resources.js";
import { jobIdVariables, rejectArrayCommands, scratchVariablesIn } from "./script-habits.js";

/** A batch script with its arguments and merged options, as one `acme sbatch` command submits it. */
export interface Submission {
  /** The script as it was typed, and its arguments. */
  readonly path: string;
  readonly args: readonly string[];
  readonly bytes: Buffer;
  readonly text: string;
  /** The script and the scripts that it uses, without comments. `code` has their texts in one string. */
  readonly texts: readonly ScriptText[];
  readonly code: string;
  readonly directives: Directives;
  /** The assignments of `--export`. `variables` has these and SLURM's own. */
  readonly exports: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
  readonly files: BatchScript["files"];
  readonly jobName: string;
  /** Undefined for a script that is not an array. */
  readonly array: ArrayRange | undefined;
  /** Whether a call may compute something else when the range changes. */
  readonly dependsOnRange: boolean;
}

/** @throws MapUsageError */
export function readSubmission(
  path: string,
  args: readonly string[],
  cliDirectives: Directives,
  bytes = readScript(path),
): Submission {
  const text = bytes.toString();
  const directives = readHeader(text, path);
  addEnvironmentOptions(process.env, directives);
  for (const [name, value] of cliDirectives) setDirective(directives, name, value);
  rejectUnsupportedDirectives(directives);
  const folder = resolve(directives.get("chdir") ?? "");
  if (!statNow(folder)?.isDirectory())
    throw new MapUsageError(`--chdir: there is no folder ${folder}`);
  const exports = parseExports(directives.get("export") ?? "");
  const jobName = directives.get("job-name") ?? basename(path);
  const variables = {
    SLURM_SUBMIT_DIR: process.cwd(),
    SLURM_SUBMIT_HOST: hostname(),
    SLURM_JOB_NAME: jobName,
    ...exports,
  };
  const positionalArgs = Object.fromEntries(args.map((arg, at) => [at + 1, arg]));
  const knownVariables = {
    ...(definedOnly(process.env) as Record<string, string>),
    ...variables,
    ...positionalArgs,
  };
  const location = { path: resolve(path), folder, input: directives.get("input") };
  const { files, texts } = readBatchScript(location, knownVariables);
  const code = texts.map((one) => one.text).join("\n");
  const shellCode = texts
    .flatMap((one, at) => (at === 0 || one.language === "shell" ? one.text : []))
    .join("\n");
  // A helper in another language may mention an array without needing one, so it is no reason to refuse.
  rejectArrayCommands(shellCode);
  const array = readArrayRange(directives, shellCode);
  const dependsOnRange = /SLURM_ARRAY_TASK_(?:COUNT|MIN|MAX|STEP)/.test(code);
  return {
    path,
    args,
    bytes,
    text,
    texts,
    code,
    directives,
    exports,
    variables,
    files,
    jobName,
    array,
    dependsOnRange,
  };
}

function readScript(path: string): Buffer {
  const stats = statNow(resolve(path));
  if (!stats?.isFile())
    throw new MapUsageError(`${path}: there is no such file in ${process.cwd()}`);
  if (stats.size > sbatchLimits.scriptBytes) {
    throw new MapUsageError(
      `${path} is too large for a batch script: start it from one, or use acme map --command`,
    );
  }
  const bytes = readFileSync(path);
  if (!/^#![ \t]*\S/.test(bytes.toString())) {
    throw new MapUsageError(
      `${path} is not a batch script: its very first characters must be #!, as in #!/bin/bash`,
    );
  }
  if (bytes.includes("\r\n")) {
    throw new MapUsageError(
      `${path} has DOS line breaks, which sbatch refuses too: convert it with dos2unix`,
    );
  }
  return bytes;
}

function readArrayRange(directives: Directives, code: string): ArrayRange | undefined {
  const text = directives.get("array");
  if (text !== undefined) return parseArray(text);
  if (!code.includes("SLURM_ARRAY_TASK_ID") || /SLURM_ARRAY_TASK_ID:?[-=]/.test(code))
    return undefined;
  throw new MapUsageError(
    "the script reads SLURM_ARRAY_TASK_ID, but has no range: give --array=1-10 before its name",
  );
}

export const runsFolder = ".acme-sbatch";

/**
 * Returns the default run folder. It is hidden, because a new entry in the submit folder would shift the
 * indices of a script that lists that folder.
 */
export function defaultFolder({ path, args, exports, directives }: Submission): string {
  const words = [basename(path), ...args];
  const slug = words
    .join("_")
    .replaceAll(/[^\w.=-]+/g, "-")
    .slice(0, sbatchLimits.nameChars);
  const location = [resolve(path), resolve(directives.get("chdir") ?? "")].map((one) =>
    one.replace(process.cwd(), "."),
  );
  const isPlain =
    args.length + Object.keys(exports).length === 0 && location.join() === `./${slug},.`;
  const digest = hash("sha256", JSON.stringify([location, args, exports])).slice(0, 6);
  return join(runsFolder, isPlain ? slug : `${slug}-${digest}`);
}

interface ScriptSettings {
  readonly arrayId: number;
  readonly isJobPerCall: boolean;
  /** Whether a call that reaches the end of its job is repeated in a longer one. */
  readonly mayGetMoreTime: boolean;
  /** The script of the run that this submission repeats. */
  readonly earlier: BatchScript | undefined;
}

export function describeScript(submission: Submission, settings: ScriptSettings): BatchScript {
  const { code, directives, array, exports, files } = submission;
  const { arrayId, isJobPerCall, mayGetMoreTime } = settings;
  const { cpusPerNode, hasMemoryPerCpu, minutes = Number.POSITIVE_INFINITY } = callSize(directives);
  const names = scriptVariables(submission.texts, Object.keys(exports));
  const described = {
    bytes: submission.bytes.toString("latin1"),
    input: directives.get("input"),
    variables: buildVariables(submission, arrayId),
    countedVariables: [
      ...Object.keys(exports),
      ...(submission.dependsOnRange && array ? Object.keys(rangeVariables(array)) : []),
      ...(code.includes("SLURM_JOB_NAME") ? ["SLURM_JOB_NAME"] : []),
    ],
  };
  const hasTimeLimit = !mayGetMoreTime && minutes * 60_000 < optionLimits.timeLimitMaxMs - 60_000;
  return {
    ...described,
    ...identifyScript(described, settings.earlier),
    path: resolve(submission.path),
    arrayId,
    cpusPerNode,
    hasMemoryPerCpu,
    isJobPerCall,
    inherited: Object.fromEntries(names.map((name) => [name, variableState(name)])),
    files,
    output: directives.get("output") ?? (array ? "slurm-%A_%a.out" : "slurm-%j.out"),
    error: directives.get("error"),
    appends: isAppendMode(directives),
    jobIdVariables: jobIdVariables.filter((name) => code.includes(name)),
    scratchVariables: scratchVariablesIn(code),
    timeLimitMs: hasTimeLimit ? minutes * 60_000 : undefined,
    warning: parseBatchSignal(directives.get("signal") ?? ""),
    stepWarningLeadMs: parseStepSignalLeadMs(directives.get("signal") ?? ""),
    mayRequeue: !directives.has("no-requeue"),
  };
}

function isAppendMode(directives: Directives): boolean | undefined {
  const mode = directives.get("open-mode");
  return mode === undefined ? undefined : /^a/i.test(mode);
}

/** Returns the variables that a job of sbatch would have, and that ours lack or change. */
function jobVariables(directives: Directives): Record<string, string | undefined> {
  const exported = (directives.get("export") ?? "ALL").split(",");
  const exportsAll = exported.some((word) => word.toUpperCase() === "ALL");
  // Our jobs are submitted without these, which would override their options.
  const sbatchVariables = Object.keys(process.env).filter(
    (name) => name.startsWith("SBATCH_") && (exportsAll || exported.includes(name)),
  );
  // Workers limit the threads of numerical libraries, but sbatch does not.
  const names = [...sbatchVariables, ...threadVariables, "SLURM_OPEN_MODE"];
  const appends = isAppendMode(directives);
  return {
    ...Object.fromEntries(names.map((name) => [name, process.env[name]])),
    ...(appends !== undefined && { SLURM_OPEN_MODE: appends ? "a" : "t" }),
  };
}

function buildVariables({ variables, array, directives }: Submission, arrayId: number) {
  const { cpus, tasks, cpusPerNode, memoryMib, hasMemoryPerCpu } = callSize(directives);
  return {
    always: {
      ...variables,
      ...(array && { SLURM_ARRAY_JOB_ID: `${arrayId}`, ...rangeVariables(array) }),
    },
    inJob: jobVariables(directives),
    locally: {
      ...(memoryMib &&
        (hasMemoryPerCpu
          ? { SLURM_MEM_PER_CPU: `${memoryMib / cpusPerNode}` }
          : { SLURM_MEM_PER_NODE: `${memoryMib}` })),
      SLURM_CPUS_PER_TASK: `${cpus}`,
      SLURM_NTASKS: `${tasks}`,
      SLURM_CPUS_ON_NODE: `${cpus * tasks}`,
    },
  };
}
