// Implements `command()`, which wraps an external program as a function that can be mapped. This file
// validates the options and builds a `CommandSpec`; `@acme/calls` runs it on the workers.
import { basename } from "node:path";
import {
  type CommandOutput,
  type CommandSpec,
  type CommandValues,
  commandOutputs,
  type DeclaredFilesOptions,
  inputsNeeded,
  programLimits,
  readDeclared,
  readTemplate,
  runCommand,
  templateText,
  textOf,
} from "@acme/calls";
import type { AllOptions } from "@acme/futures";
import { packCalls, registerPacker } from "@acme/futures";
import { ArgumentError, checkOptions } from "@acme/protocol";
import { allTemplates, checkProgramCalls, findSharedOutput } from "./program-calls.js";

/** Options of {@link command}. Placeholders in braces are substituted as in the arguments. */
export interface CommandOptions<O extends CommandOutput = CommandOutput>
  extends DeclaredFilesOptions {
  /** How to parse stdout: `"text"` (default), `"lines"`, `"json"`, `"numbers"` (a Float64Array) or `"none"`. */
  readonly output?: O | undefined;
  /** Exit codes that count as success; default `[0]`. */
  readonly exitCodes?: readonly number[] | undefined;
  /** Time limit in milliseconds, after which the program and its child processes are killed. */
  readonly timeLimitMs?: number | undefined;
  /** Milliseconds between SIGTERM and SIGKILL, also for leftover child processes; default: the map's, or 5,000. */
  readonly gracePeriodMs?: number | undefined;
  /** Variables added to the environment of the worker. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /**
   * Working directory, and base of relative paths. Defaults to this process's working directory if that
   * exists on the worker, and otherwise to the worker's own.
   */
  readonly cwd?: string | undefined;
  /** Text for the program's standard input; default: none. */
  readonly stdin?: string | undefined;
  /** File to append stdout and stderr to; its folder is created. Must differ per call, as in `{subject}.log`. */
  readonly log?: string | undefined;
  /** Number of processes for `mpirun` to start. They share the task's slots, so set `slots` to reserve more. */
  readonly ranks?: number | undefined;
  /** Name used in keys, messages and file names; default: the program's name. */
  readonly name?: string | undefined;
}

const commandOptionNames = Object.keys({
  output: true,
  exitCodes: true,
  timeLimitMs: true,
  gracePeriodMs: true,
  env: true,
  cwd: true,
  stdin: true,
  log: true,
  ranks: true,
  name: true,
  needs: true,
  makes: true,
} satisfies AllOptions<CommandOptions>);

/** A function that runs a program with the given inputs; returned by {@link command}. */
export type CommandFunction<T> = (...inputs: unknown[]) => Promise<T>;

/**
 * Wraps an external program as a function, for {@link ParallelMap}, `client.submit` and `client.map`. No shell is
 * involved, so inputs are never interpreted.
 *
 * @param program - a name looked up in the worker's `PATH`, or a path
 * @param args - arguments with placeholders: `{0}`, `{1}` are inputs by position, `{subject}` is a field of an object
 *   input, `{0.path}` a field of the first input, and `{0.name}`, `{0.stem}` and `{0.parent}` are parts of a path;
 *   `{files...}` expands to one argument per list entry. Other lists and
 *   objects become JSON. `{taskId}`, `{seed}`, `{seed31}`, `{attempt}` and `{outputDir}` describe the call. Write `{{`
 *   and `}}` for literal braces
 * @returns a function of the inputs; it throws CommandFailedError, CommandStartError, CommandTimeoutError,
 *   CommandOutputError or CommandInputError
 * @throws ArgumentError for an invalid placeholder or option
 * @example
 * ```ts
 * const recon = command("recon-all", ["-s", "{subject}", "-all", "-openmp", "{threads}"], {
 *   output: "none",
 *   env: { SUBJECTS_DIR: "/data/subjects" },
 *   log: "logs/{subject}.log",
 * });
 * await new ParallelMap(recon, { subject: each(["sub-01", "sub-02"]), threads: 4 }).compute();
 * ```
 */
export function command<O extends CommandOutput = "text">(
  program: string,
  args: readonly string[] = [],
  options: CommandOptions<O> = {},
): CommandFunction<CommandValues[O]> {
  checkCommandArgs(program, args, options);
  const optionalTemplate = (text: string | undefined) =>
    text === undefined ? null : readTemplate(text);
  const files = readDeclared(options);
  const spec: CommandSpec = {
    program: readTemplate(program),
    args: args.map(readTemplate),
    output: options.output ?? "text",
    exitCodes: options.exitCodes ?? [0],
    timeLimitMs: options.timeLimitMs ?? null,
    env: Object.entries(options.env ?? {}).map(([name, value]) => [name, readTemplate(value)]),
    cwd: optionalTemplate(options.cwd),
    defaultCwd: process.cwd(),
    stdin: optionalTemplate(options.stdin),
    log: optionalTemplate(options.log),
    ...(options.ranks === undefined ? {} : { ranks: options.ranks }),
    ...(options.gracePeriodMs === undefined ? {} : { gracePeriodMs: options.gracePeriodMs }),
    ...(files === undefined ? {} : { files }),
  };
  const name = options.name ?? basename(program.replaceAll(/[{}]/g, "_"));
  return createCommandFunction(spec, name) as CommandFunction<CommandValues[O]>;
}

const specs = new WeakMap<object, CommandSpec>();

export function createCommandFunction(spec: CommandSpec, name: string): CommandFunction<unknown> {
  const fn = Object.defineProperty(runCommand.bind(null, spec), "name", { value: name });
  specs.set(fn, spec);
  registerPacker(fn, {
    pack: packCalls,
    checkMap: (calls) => checkProgramCalls(spec, calls),
    mpiUnsupportedReason: (ranks) =>
      `every rank would start the program ${name}: give ranks to command(), as in ` +
      `command("./model", [], { ranks: ${ranks} })`,
  });
  return fn;
}

/** Returns the spec of a function created by {@link command}, or undefined for any other function. */
export const commandSpec = (fn: object): CommandSpec | undefined => specs.get(fn);

/** How many inputs a function made by {@link command} needs; undefined for others. */
export function requiredInputCount(fn: object): number | undefined {
  const spec = specs.get(fn);
  return spec === undefined ? undefined : inputsNeeded(allTemplates(spec));
}

/** Returns warnings to show before a program's calls start. */
export function commandWarnings(fn: object, count: number): string[] {
  const spec = specs.get(fn);
  const file = spec === undefined || count < 2 ? undefined : findSharedOutput(spec);
  const notes: string[] = [];
  if (file !== undefined) {
    const suggestedName = file.replace(/(\.\w+)?$/, "_{taskId}$1");
    notes.push(
      `every call writes ${file}, overwriting the others: for one file per call, use ${suggestedName}`,
    );
  }
  const line =
    spec && spec.ranks === undefined
      ? [spec.program, ...spec.args].map(templateText).join(" ")
      : "";
  if (/\bmpi(?:run|exec)\b/.test(line) && !/\s--?np?\b/.test(line)) {
    notes.push(
      "in a SLURM job, mpirun starts one rank per task, and a job has one task: ask for more with ranks (--ranks)",
    );
  }
  return notes;
}

function checkCommandArgs(program: string, args: readonly string[], options: CommandOptions): void {
  if (typeof program !== "string" || program === "") {
    throw new ArgumentError('a command begins with a program, as in command("Rscript", ["f.R"])');
  }
  if (!Array.isArray(args) || args.some((arg) => typeof arg !== "string")) {
    throw new ArgumentError(
      `the arguments of ${program} must be a list of strings: ["-s", "{subject}"]`,
    );
  }
  checkOptions(commandOptionNames, options);
  requireStringOptions(options);
  const { output = "text", exitCodes = [0], timeLimitMs, ranks = 1 } = options;
  if (!Number.isSafeInteger(ranks) || ranks < 1) {
    throw new ArgumentError(`ranks is ${ranks}: give the number of processes, at least 1`);
  }
  if (!commandOutputs.includes(output)) {
    throw new ArgumentError(`output "${output}" is unknown: give ${commandOutputs.join(", ")}`);
  }
  if (exitCodes.length === 0 || exitCodes.some((code) => !Number.isInteger(code) || code < 0)) {
    throw new ArgumentError(
      (spell) => `${spell("exitCodes")} must be a list of non-negative integers, as [0, 1]`,
    );
  }
  if (options.gracePeriodMs !== undefined && !isGracePeriod(options.gracePeriodMs)) {
    throw new ArgumentError(
      (spell) =>
        `${spell("gracePeriodMs")} is ${options.gracePeriodMs}: give ${gracePeriodRangeText}`,
    );
  }
  // Larger values overflow Node's timers, which would kill the program immediately.
  if (timeLimitMs !== undefined && !(timeLimitMs > 0 && timeLimitMs < 2 ** 31)) {
    throw new ArgumentError(
      (spell) => `${spell("timeLimitMs")} is ${timeLimitMs}: give milliseconds from 1 to 2^31`,
    );
  }
}

export const isGracePeriod = (value: unknown): boolean =>
  typeof value === "number" && value >= 0 && value <= programLimits.gracePeriodMaxMs;

export const gracePeriodRangeText = "milliseconds from 0 up to a day";

/** Rejects options that must be strings. Passing a thread count or a file URL is an easy mistake. */
function requireStringOptions({ env = {}, cwd, stdin, log }: CommandOptions): void {
  const variables = Object.entries(env).map(([name, value]) => [`env.${name}`, value] as const);
  for (const [name, value] of [
    ...variables,
    ["cwd", cwd],
    ["stdin", stdin],
    ["log", log],
  ] as const) {
    if (value === undefined || typeof value === "string") continue;
    const text = JSON.stringify(textOf(value, name));
    throw new ArgumentError(`the option ${name} is a text: give ${text}`);
  }
}
