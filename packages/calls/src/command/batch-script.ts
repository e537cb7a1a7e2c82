// Defines `BatchScript`, the description of an `sbatch` script that workers receive, and imitates SLURM for each of
// its calls. `prepareScript` copies the script, and returns its interpreter and environment variables.
// `logLocation` expands log names such as `slurm-%A_%a.out`.
import { mkdirSync, writeFileSync } from "node:fs";
import { hostname, tmpdir, userInfo } from "node:os";
import { join, resolve } from "node:path";
import { nameForProcess, scriptFolderKind } from "@acme/credentials/process-space";
import { cleanUpSync, systemErrorCode } from "@acme/runtime/files";
import { slotEnv } from "@acme/runtime/task";
import {
  orElse,
  parseScriptThreads,
  scriptJobVariable,
  scriptThreadsVariable,
} from "@acme/runtime/values";
import { CommandStartError, type ProgramLocation } from "./command-errors.js";
import type { LogLocation } from "./script-logs.js";
import type { ProgramStart } from "./start-program.js";
import type { Template } from "./template.js";

type Environment = ProgramStart["env"];

/** @internal The files that the text of a batch script refers to, as absolute paths. */
export interface ScriptFiles {
  /** The scripts that it names itself, and those that these may run. */
  readonly scripts: readonly string[];
  readonly helpers?: readonly string[];
  /** Other files and folders. */
  readonly named: readonly string[];
  /**
   * The remaining files that any word of it or of its scripts names, except those that they visibly write.
   * These may not be inputs at all. A stored run may lack them.
   */
  readonly mentioned?: readonly string[];
  /** Each glob is relative to the folder in front of its first wildcard. */
  readonly globs: readonly { readonly folder: string; readonly pattern: string }[];
  /** Paths that contain the array index. */
  readonly indexed: readonly Template[];
  /** Globs for the files that it visibly writes. They do not count among the files of folders and globs. */
  readonly written: readonly string[];
}

/** @internal What the batch system needs to know about the jobs of a batch script, besides its directives. */
export interface ScriptJobShape {
  /** The CPUs that a call is expected to have on one node. Its memory is given for that many. */
  readonly cpusPerNode: number;
  /** Whether memory is requested per CPU, because SLURM decides how the tasks are spread over nodes. */
  readonly hasMemoryPerCpu: boolean;
  readonly isJobPerCall: boolean;
}

/** @internal Only `identity` is part of the code's hash. A change of another field outdates no result. */
export interface BatchScript extends ScriptJobShape {
  /** A hash of everything that may change the results. */
  readonly identity: string;
  /** The script's bytes as Latin-1, which preserves any encoding. */
  readonly bytes: string;
  /** The file that they were read from. A stored run may lack it. */
  readonly path?: string;
  readonly files: ScriptFiles;
  /** Stands for SLURM's array job id. It is the same in all sessions of the run. */
  readonly arrayId: number;
  /** The file name patterns of `--output`, `--error` and `--input`. */
  readonly output: string;
  readonly error: string | undefined;
  readonly input: string | undefined;
  /** Undefined without `--open-mode`, in which case the site decides. */
  readonly appends: boolean | undefined;
  /** Variables for every call, and those that are added in a job or outside of one. Undefined unsets. */
  readonly variables: Readonly<Record<"always" | "inJob" | "locally", Environment>>;
  /** The variables with the job's id that the script reads. Outside of a job, each call gets its own value. */
  readonly jobIdVariables: readonly string[];
  /** The variables with a scratch folder that it reads. Outside of a job, each call gets its own folder. */
  readonly scratchVariables?: readonly string[];
  /** The states of the variables that the script takes from the submitting shell, by variable name. */
  readonly inherited: Readonly<Record<string, string>>;
  /** Those of `variables.always` that are part of `identity`. A stored run may lack them. */
  readonly countedVariables?: readonly string[];
  /** If the run's last script was identified by other rules: that identity, and today's hash of that script. */
  readonly adopted?: { readonly identity: string; readonly hash: string } | undefined;
  /** The `--time` of a call. Undefined if only SLURM limits it. */
  readonly timeLimitMs: number | undefined;
  /** `--signal=B:…`. SLURM would send it to the worker, so the worker sends it to the script instead. */
  readonly warning: { readonly signal: string | number; readonly leadMs: number } | undefined;
  readonly mayRequeue: boolean;
  /** How long before the time limit SLURM signals the script's steps, for a `--signal` without `B:`. */
  readonly stepWarningLeadMs?: number | undefined;
}

/**
 * Writes a copy of the script into a new temporary folder, and returns how to run it. The interpreter is
 * started explicitly, since the folder may be mounted with `noexec`.
 *
 * @throws CommandStartError
 */
export function prepareScript(
  script: BatchScript,
  call: ProgramLocation & { readonly env: Environment },
) {
  // The name lets a later worker remove the folder if this process is killed.
  const copyFolder = join(tmpdir(), nameForProcess(scriptFolderKind));
  const copyPath = join(copyFolder, "slurm_script");
  const bytes = Buffer.from(script.bytes, "latin1");
  const scratch = join(copyFolder, "scratch");
  try {
    mkdirSync(copyFolder, { mode: 0o700 });
    writeFileSync(copyPath, bytes, { mode: 0o700 });
    if (script.scratchVariables?.length) mkdirSync(scratch);
  } catch (error) {
    cleanUpSync(copyFolder);
    const reason =
      `its copy ${copyPath} cannot be written (${systemErrorCode(error)}): ` +
      `make room in ${tmpdir()}, or set TMPDIR to another folder`;
    throw new CommandStartError(call, reason, process.env.PATH ?? "");
  }
  // Linux passes the rest of the `#!` line as one argument.
  const [, program = "", option] = /^#![ \t]*(\S+)[ \t]*(.*\S)?/.exec(bytes.toString()) ?? [];
  const env = buildEnvironment(script, call.env, scratch);
  return { program, args: [...(option ? [option] : []), copyPath, ...call.args], env, copyFolder };
}

function buildEnvironment(script: BatchScript, callEnv: Environment, scratch: string): Environment {
  const { [scriptJobVariable]: job, [scriptThreadsVariable]: threads, ...inherited } = slotEnv();
  const { always, inJob, locally } = script.variables;
  if (job) return { ...inherited, ...inJob, ...parseScriptThreads(threads), ...always, ...callEnv };
  const ids = script.jobIdVariables.map((name) => [name, localJobId(script, callEnv)]);
  const folders = (script.scratchVariables ?? []).map((name) => [name, scratch]);
  return {
    ...inherited,
    ...locally,
    ...Object.fromEntries([...ids, ...folders]),
    ...always,
    ...callEnv,
  };
}

const localJobId = ({ arrayId }: BatchScript, env: Environment): string =>
  `${arrayId + Number(env.SLURM_ARRAY_TASK_ID ?? 0)}`;

/**
 * Returns where a call's log is. Under sbatch, a name with the job's id is new in each submission, so the
 * log of a failed attempt survives. Here the id stays, so such a log is renamed: `slurm-123_4.out` becomes
 * `slurm-123.1_4.out.old`, which neither `*.out` nor `slurm-123_*` matches.
 */
export function logLocation(
  pattern: string,
  script: BatchScript,
  { folder, env }: Pick<ProgramStart, "folder" | "env">,
): LogLocation {
  const pathWithSuffix = (idSuffix: string) =>
    resolve(folder, expandLogName(pattern, script, env, idSuffix));
  const isShared = env.SLURM_ARRAY_TASK_ID && !/%\d*[ajJ]/.test(pattern.replaceAll("%%", ""));
  const path = pathWithSuffix("");
  const keepsOldLogs = !isShared && pathWithSuffix(".1") !== path;
  return {
    path,
    oldPath: keepsOldLogs ? (attempt) => `${pathWithSuffix(`.${attempt}`)}.old` : undefined,
  };
}

/** Expands a file name pattern as SLURM does for a batch step. `idSuffix` is added to the job's ids. */
export function expandLogName(
  pattern: string,
  script: BatchScript,
  env: Environment,
  idSuffix = "",
): string {
  if (pattern.includes("\\")) return pattern.replaceAll("\\", "");
  const job = (process.env[scriptJobVariable] && env.SLURM_JOB_ID) || localJobId(script, env);
  // SLURM's "no value" shows in the names of a job that is not an array.
  const index = env.SLURM_ARRAY_TASK_ID ?? "4294967294";
  const numbers: Environment = {
    ...{ A: env.SLURM_ARRAY_JOB_ID ?? job, a: index, b: index.slice(-1), j: job, J: job },
    ...{ n: "0", t: "0", r: env.SLURM_RESTART_COUNT ?? "0" },
  };
  const texts: Environment = {
    "%": "%",
    N: env.SLURMD_NODENAME ?? hostname().split(".")[0],
    S: env.SLURM_JOB_SLUID ?? job,
    s: "batch",
    u: orElse(() => userInfo().username, env.USER),
    x: env.SLURM_JOB_NAME,
  };
  return pattern.replaceAll(/%(\d*)(.)/g, (match, width: string, letter: string) => {
    const text =
      numbers[letter]?.padStart(Math.min(Number(width), 10), "0") ?? texts[letter] ?? match;
    return "AjJ".includes(letter) ? text + idSuffix : text;
  });
}
