// Assembles a job script from its shebang, directives, prologue, worker command and epilogue. Only the
// prefix of the directives differs between batch systems.
import { shellQuote, threadVariables } from "@acme/runtime/text";
import { scriptJobVariable } from "@acme/runtime/values";
import { coresPerTask, type ResolvedJob } from "../options/job-options.js";
import type { ScriptContext } from "./driver.js";

interface ScriptParts {
  /** The prefix of directives, such as `#SBATCH`. */
  readonly prefix: string;
  readonly directives: readonly string[];
  readonly job: ResolvedJob;
  readonly context: ScriptContext;
}

export function scriptText({ prefix, directives, job, context }: ScriptParts): string {
  // Strip a prefix that the user has included. A directive with two prefixes would be silently ignored.
  const userDirectives = job.directives.map((line) =>
    line.startsWith(prefix) ? line.slice(prefix.length).trimStart() : line,
  );
  const header = [...directives.filter((line) => !isSkipped(line, job.skip)), ...userDirectives];
  return [
    job.shebang,
    "",
    ...header.map((line) => `${prefix} ${line}`),
    "",
    ...shellLines(job, context),
    "",
  ].join("\n");
}

/** Returns the script's body: the environment, prologue, worker command and epilogue. */
export function shellLines(job: ResolvedJob, { workerCommand: worker }: ScriptContext): string[] {
  return [
    ...Object.entries(job.env).map(([name, value]) => `export ${name}=${shellQuote(value)}`),
    ...threadLimits(job),
    ...job.prologue,
    // Use `exec` if possible, so that signals for the job reach the worker.
    ...(job.epilogue.length === 0 ? [`exec ${worker}`] : [worker, ...job.epilogue]),
  ];
}

/** Whether a job script, or a line of it, shows that the job runs the calls of `acme sbatch`. */
export const runsBatchScript = (text: string): boolean =>
  text.includes(`export ${scriptJobVariable}=`);

/** Lets numerical libraries use each task's share of the cores, unless the user has set their variables. */
function threadLimits(job: ResolvedJob): string[] {
  // sbatch sets no limits for a batch script.
  if (job.prologue.some(runsBatchScript)) return [];
  const threads = coresPerTask(job);
  // Nannies already default to a limit of one thread.
  if (threads === 1 && job.nanny) return [];
  return threadVariables.map((name) => `export ${name}="\${${name}:-${threads}}"`);
}

/** Whether a directive is on the skip list. Matches whole options, so `-p` does not skip `--cpus-per-task`. */
export function isSkipped(line: string, skip: readonly string[]): boolean {
  return skip.some((entry) => {
    const option = entry.trim();
    return line === option || line.startsWith(`${option} `) || line.startsWith(`${option}=`);
  });
}

/**
 * Quotes a directive's value only if necessary. The submit command splits directives at spaces, and some
 * systems expand variables in them, so `$` alone causes no quoting.
 */
export const quoteDirectiveValue = (text: string): string =>
  /[\s"'#\\]/.test(text) ? shellQuote(text) : text;

/** Quotes with double quotes, so that the node's shell still expands variables. */
export const doubleQuote = (text: string): string => `"${text.replace(/["\\`]/g, "\\$&")}"`;

/** Formats a duration as `HH:MM:SS`, rounded up. */
export function clockText(milliseconds: number): string {
  const seconds = Math.ceil(milliseconds / 1000);
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return parts.map((part) => String(part).padStart(2, "0")).join(":");
}
