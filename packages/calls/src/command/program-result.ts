// Interprets how a program has ended. `readResult` checks its exit status, `readOutput` parses what it printed,
// and `startError` explains why it could not start. The types of a command (`CommandSpec`) and of one of its
// calls (`ProgramCall`) are at the end.

import { existsSync } from "node:fs";
import type { Wording } from "@acme/runtime/text";
import type { BatchScript } from "./batch-script.js";
import {
  CommandFailedError,
  CommandOutputError,
  CommandStartError,
  type ProgramLocation,
  programLimits,
} from "./command-errors.js";
import type { DeclaredFiles } from "./declared-files.js";
import type { ProgramEnd } from "./start-program.js";
import type { Template } from "./template.js";

/** What a program has written. */
interface CapturedOutput {
  /** Standard output. Empty if it is not used as the result. */
  readonly text: string;
  /** The last lines of standard error, or else of standard output. Undefined if the user has already seen them. */
  readonly errorTail?: string | undefined;
  /** Why capturing the output failed, worded to follow the program's name in a sentence. */
  readonly fault: Wording | undefined;
}

/** @throws CommandFailedError, CommandOutputError */
export function readResult(call: ProgramCall, end: ProgramEnd, captured: CapturedOutput): unknown {
  const { exitCode, signal } = end;
  const { output, exitCodes } = call.spec;
  const { fault, errorTail } = captured;
  if (fault !== undefined) throw new CommandOutputError(call, fault);
  if (exitCode === undefined || !exitCodes.includes(exitCode)) {
    throw new CommandFailedError(call, { exitCode, signal, errorTail, log: call.log }, exitCodes);
  }
  const { text } = captured;
  try {
    return readOutput(output, text);
  } catch (error) {
    const reason = `wrote output that is not valid ${output}: ${(error as Error).message}; ${describeOutput(text)}`;
    throw new CommandOutputError(call, reason, error);
  }
}

/** @throws CommandStartError if the call's working directory does not exist */
export function assertFolderExists(call: ProgramCall): void {
  if (existsSync(call.folder)) return;
  throw new CommandStartError(call, `there is no folder ${call.folder} there`, searchPath(call));
}

function describeOutput(text: string): string {
  if (text.trim() === "") return "it wrote nothing";
  const { outputShown } = programLimits;
  return text.length <= outputShown
    ? `it wrote ${JSON.stringify(text)}`
    : `it began with ${JSON.stringify(text.slice(0, outputShown))}`;
}

/** Converts a system error from starting a program into an error with advice. */
export function startError(call: ProgramCall, error: NodeJS.ErrnoException): CommandStartError {
  const path = searchPath(call);
  return new CommandStartError(call, startFailureReason(call, error, path), path);
}

function startFailureReason(call: ProgramCall, error: NodeJS.ErrnoException, path: string): string {
  const { program, folder } = call;
  const { code, message } = error;
  if (code === "E2BIG") {
    return 'its arguments are too long for the system: pass lists by { stdin: "{0}" }, or --stdin "{0}"';
  }
  if (code === "EACCES") return "it is not executable: chmod +x it, or call its interpreter";
  if (code !== "ENOENT") return message;
  if (program.includes("/")) {
    return `there is no such file relative to ${folder}, or its shebang interpreter is missing`;
  }
  // A long `PATH` can be left out here, because the error's `path` field has it in full.
  const isShort = path.length <= programLimits.pathShown;
  const pathText = isShort ? path || "none" : `${path.split(":").length} folders`;
  return (
    `it is not in PATH (${pathText}): install it, load its module before workers start, ` +
    "or give its path"
  );
}

const searchPath = ({ env }: ProgramCall): string => env.PATH ?? process.env.PATH ?? "";

/** How a program's standard output is parsed. */
export type CommandOutput = "text" | "lines" | "json" | "numbers" | "none";

/** The result type for each {@link CommandOutput}. */
export interface CommandValues {
  /** The output without its final line break. */
  text: string;
  /** One string per line of output. */
  lines: string[];
  /** The output parsed as JSON. */
  json: unknown;
  /** All numbers in the output. */
  numbers: Float64Array;
  /** No result: the output is not parsed. */
  none: undefined;
}

export const commandOutputs: readonly CommandOutput[] = [
  "text",
  "lines",
  "json",
  "numbers",
  "none",
];

/**
 * Parses a program's standard output.
 *
 * @throws Error if the text is not in the given format
 */
export function readOutput(output: CommandOutput, text: string): unknown {
  switch (output) {
    case "text":
      return text.replace(/\r?\n$/, "");
    case "lines":
      return text === "" ? [] : text.replace(/\r?\n$/, "").split(/\r?\n/);
    case "json":
      return JSON.parse(text);
    case "numbers":
      return readNumbers(text);
    case "none":
      return undefined;
    default:
      throw new Error(`output ${String(output satisfies never)} is unknown`);
  }
}

const separators = /[\s,;]+/;
/** `1`, `-.5`, `1e-3`; `1.0D+00` is how FORTRAN writes double precision. */
const numberPattern = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:[eEdD][+-]?\d+)?$/;

function readNumbers(text: string): Float64Array {
  const words = text.split(separators).filter((word) => word !== "");
  if (words.length === 0)
    throw new Error(
      "there is no number; print NaN for a missing one, or read an empty list as json or lines",
    );
  return Float64Array.from(words, (word) => {
    if (numberPattern.test(word)) return Number(word.replace(/[dD]/, "e"));
    if (/^[+-]?nan$/i.test(word) || word === "NA") return Number.NaN;
    const infinityMatch = /^([+-]?)inf(?:inity)?$/i.exec(word);
    if (infinityMatch !== null) return infinityMatch[1] === "-" ? -Infinity : Infinity;
    const hint = /^\[\d+\]$/.test(word) ? "; in R, write with cat() instead of print()" : "";
    throw new Error(`${JSON.stringify(word)} is not a number${hint}`);
  });
}

/** A parsed command with its options, before placeholders are filled in. */
export interface CommandSpec {
  readonly program: Template;
  readonly args: readonly Template[];
  readonly output: CommandOutput;
  readonly exitCodes: readonly number[];
  readonly timeLimitMs: number | null;
  readonly env: readonly (readonly [name: string, value: Template])[];
  readonly cwd: Template | null;
  readonly defaultCwd: string;
  readonly stdin: Template | null;
  readonly log: Template | null;
  /** The number of MPI processes. Undefined for a program that does not use MPI. */
  readonly ranks?: number | undefined;
  readonly gracePeriodMs?: number | undefined;
  readonly files?: DeclaredFiles | undefined;
  /** Set by `acme sbatch`. This script runs in place of `program`, which is then only its name. */
  readonly script?: BatchScript | undefined;
}

/** A command with its placeholders filled in for one call. */
export interface ProgramCall extends ProgramLocation {
  readonly spec: CommandSpec;
  readonly env: Readonly<Record<string, string>>;
  readonly stdin: string | undefined;
  readonly log: string | undefined;
}
