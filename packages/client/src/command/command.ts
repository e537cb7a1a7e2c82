// A program as a function that can be mapped: what to call, with which words, and what comes back.
// Only describes; it runs where tasks run.
import { basename } from "node:path";
import { checkOptions } from "@acme/protocol";
import { ArgumentError } from "../errors.js";
import { packCalls } from "../graph/pack.js";
import { registerPacker } from "../graph/packers.js";
import type { All } from "../known-options.js";
import { programLimits } from "./command-errors.js";
import { type DeclaredFilesOptions, readDeclared } from "./declared-files.js";
import { refuseProgramCalls, sharedOutput, templatesOf } from "./program-calls.js";
import {
  type CommandOutput,
  type CommandSpec,
  type CommandValues,
  commandOutputs,
} from "./program-result.js";
import { runCommand } from "./run-command.js";
import { inputsNeeded, readTemplate } from "./template.js";
import { textOf } from "./value-text.js";

/** Options of {@link command}. Texts with braces are filled in as the arguments are. */
export interface CommandOptions<O extends CommandOutput = CommandOutput>
  extends DeclaredFilesOptions {
  /**
   * What the program's standard output is: `"text"` (default), `"lines"`, `"json"`, `"numbers"` (a
   * Float64Array of all numbers in it), or `"none"`, if its results are files of its own.
   */
  readonly output?: O | undefined;
  /** Exit codes that mean success; default 0 alone. */
  readonly exitCodes?: readonly number[] | undefined;
  /** Milliseconds that the program may take; then it is ended, with all that it started. */
  readonly timeLimitMs?: number | undefined;
  /**
   * Milliseconds between SIGTERM and SIGKILL however the program is stopped, and that its helpers may
   * outlive it; default: that of the map, or 5,000.
   */
  readonly gracePeriodMs?: number | undefined;
  /** Variables added to the environment of the worker. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /**
   * Folder that it runs in; default: that of this process, where the worker has it too, else the
   * worker's. Relative paths of program and log begin there.
   */
  readonly cwd?: string | undefined;
  /** What it reads from its standard input; default: nothing. */
  readonly stdin?: string | undefined;
  /**
   * File that gets what it writes, both streams, below what is there; its folder is made. One per
   * call, as `{subject}.log`: a map refuses what several calls would write at once.
   */
  readonly log?: string | undefined;
  /**
   * For a program of MPI: how many processes `mpirun` starts of it. They share the slots of one task; on
   * a worker with several, give `slots` as well.
   */
  readonly ranks?: number | undefined;
  /** Name in keys, messages and file names; default: that of the program. */
  readonly name?: string | undefined;
}

const commandNames = Object.keys({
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
} satisfies All<CommandOptions>);

/** A program as a function of its inputs. */
export type CommandFunction<T> = (...inputs: unknown[]) => Promise<T>;

/**
 * Makes a function that runs a program: for {@link ParallelMap}, `client.submit` and `client.map`.
 * No shell reads the words, so that nothing in an input is ever interpreted.
 *
 * @param program - its name, looked up in `PATH` where it runs, or its path
 * @param args - its arguments. `{0}`, `{1}` are inputs by position, `{subject}` is that field of an
 *   input that is an object, `{0.path}` a field of the first; `{files...}` becomes one argument per
 *   entry of a list. Other lists and objects become JSON. `{taskId}`, `{seed}`, `{seed31}`,
 *   `{attempt}` and `{outputDir}` tell of the call. A brace itself is doubled: `{{`, `}}`
 * @param options - what its output is, which exit codes mean success, how long it may take, …
 * @returns a function of the inputs; it throws CommandFailedError (exit code, signal, end of standard
 *   error), CommandStartError, CommandTimeoutError, CommandOutputError, CommandInputError
 * @throws ArgumentError for a brace that stands for nothing, or options that make no sense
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
  check(program, args, options);
  const template = (text: string | undefined) => (text === undefined ? null : readTemplate(text));
  const files = readDeclared(options);
  const spec: CommandSpec = {
    program: readTemplate(program),
    args: args.map(readTemplate),
    output: options.output ?? "text",
    exitCodes: options.exitCodes ?? [0],
    timeLimitMs: options.timeLimitMs ?? null,
    env: Object.entries(options.env ?? {}).map(([name, value]) => [name, readTemplate(value)]),
    cwd: template(options.cwd),
    defaultCwd: process.cwd(),
    stdin: template(options.stdin),
    log: template(options.log),
    ...(options.ranks === undefined ? {} : { ranks: options.ranks }),
    ...(options.gracePeriodMs === undefined ? {} : { gracePeriodMs: options.gracePeriodMs }),
    ...(files === undefined ? {} : { files }),
  };
  const name = options.name ?? basename(program.replaceAll(/[{}]/g, "_"));
  return commandOf(spec, name) as CommandFunction<CommandValues[O]>;
}

const specs = new WeakMap<object, CommandSpec>();

export function commandOf(spec: CommandSpec, name: string): CommandFunction<unknown> {
  const fn = Object.defineProperty(runCommand.bind(null, spec), "name", { value: name });
  specs.set(fn, spec);
  registerPacker(fn, {
    pack: packCalls,
    checkMap: (calls) => refuseProgramCalls(spec, calls),
    whyNoRanks: (ranks) =>
      `every rank would start the program ${name}: give ranks to command(), as in ` +
      `command("./model", [], { ranks: ${ranks} })`,
  });
  return fn;
}

/** Undefined unless the function was made by {@link command}. */
export const commandSpec = (fn: object): CommandSpec | undefined => specs.get(fn);

/** How many inputs a function made by {@link command} needs; undefined for others. */
export function commandInputs(fn: object): number | undefined {
  const spec = specs.get(fn);
  return spec === undefined ? undefined : inputsNeeded(templatesOf(spec));
}

/** What a person should know of a program's calls before they are made. */
export function commandNotes(fn: object, count: number): string[] {
  const spec = specs.get(fn);
  const file = spec === undefined || count < 2 ? undefined : sharedOutput(spec);
  if (file === undefined) return [];
  const better = file.replace(/(\.\w+)?$/, "_{taskId}$1");
  return [`every call writes ${file}, and the last one's stays: for a file each write ${better}`];
}

function check(program: string, args: readonly string[], options: CommandOptions): void {
  if (typeof program !== "string" || program === "") {
    throw new ArgumentError('a command begins with a program, as in command("Rscript", ["f.R"])');
  }
  if (!Array.isArray(args) || args.some((arg) => typeof arg !== "string")) {
    throw new ArgumentError(
      `the arguments of ${program} are a list of texts, one per word: ["-s", "{subject}"]`,
    );
  }
  checkOptions(commandNames, options);
  refuseNoText(options);
  const { output = "text", exitCodes = [0], timeLimitMs, ranks = 1 } = options;
  if (!Number.isSafeInteger(ranks) || ranks < 1) {
    throw new ArgumentError(`ranks is ${ranks}: give the number of processes, from 1 on`);
  }
  if (!commandOutputs.includes(output)) {
    throw new ArgumentError(`output "${output}" is unknown: give ${commandOutputs.join(", ")}`);
  }
  if (exitCodes.length === 0 || exitCodes.some((code) => !Number.isInteger(code) || code < 0)) {
    throw new ArgumentError(
      (spell) => `${spell("exitCodes")} is a list of whole numbers from 0 on, as [0, 1]`,
    );
  }
  if (options.gracePeriodMs !== undefined && !isGracePeriod(options.gracePeriodMs)) {
    throw new ArgumentError(
      (spell) => `${spell("gracePeriodMs")} is ${options.gracePeriodMs}: give ${gracePeriods}`,
    );
  }
  // Longer ones wrap round in timers, and would end the program at once.
  if (timeLimitMs !== undefined && !(timeLimitMs > 0 && timeLimitMs < 2 ** 31)) {
    throw new ArgumentError(
      (spell) => `${spell("timeLimitMs")} is ${timeLimitMs}: give milliseconds from 1 to 2^31`,
    );
  }
}

export const isGracePeriod = (value: unknown): boolean =>
  typeof value === "number" && value >= 0 && value <= programLimits.gracePeriodMaxMs;

export const gracePeriods = "milliseconds from 0 up to a day";

/** Numbers of threads and file URLs are easily given as such. */
function refuseNoText({ env = {}, cwd, stdin, log }: CommandOptions): void {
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
