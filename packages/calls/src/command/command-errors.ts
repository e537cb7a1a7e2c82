// The errors and limits of programs that run as tasks. Messages include enough context to be understood
// without access to the machine that ran the program.

import { AcmeError } from "@acme/protocol";
import {
  renderWording,
  type Spelling,
  shellQuote,
  shortenEnd,
  type Wording,
} from "@acme/runtime/text";

/** Where a program was started. */
export interface ProgramLocation {
  /** The program's name or path, with placeholders filled in. */
  readonly program: string;
  readonly args: readonly string[];
  readonly host: string;
  readonly folder: string;
}

/** How a program ended. */
interface ProgramEnd {
  /** Undefined if the program was killed by a signal. */
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  /** The last lines of standard error, or of standard output if the former is empty. Undefined if not captured. */
  readonly errorTail: string | undefined;
  /** Path of the program's log file, if any. */
  readonly log: string | undefined;
}

const killedAdvice = (spell: Spelling): string =>
  ` (probably out of memory: raise ${spell("memPerCall")})`;

/** Thrown when a program exits with a code that does not count as success, or is killed by a signal. */
export class CommandFailedError extends AcmeError {
  readonly code = "COMMAND_FAILED";
  /** Name or path of the program. */
  readonly program: string;
  /** Arguments of the program. */
  readonly args: readonly string[];
  /** Host on which the call ran. */
  readonly host: string;
  /** Working directory of the program. */
  readonly folder: string;
  /** Exit code; undefined if the program was killed by a signal. */
  readonly exitCode: number | undefined;
  /** Signal that killed the program, if any. */
  readonly signal: string | undefined;
  /** Last part of the program's standard error. */
  readonly errorTail: string;

  constructor(location: ProgramLocation, end: ProgramEnd, successCodes: readonly number[]) {
    const { exitCode, signal, errorTail, log } = end;
    const exitText = (spell: Spelling) =>
      signal === undefined
        ? `ended with exit code ${exitCode}, where ${successCodes.join(" or ")} means success`
        : `was killed by ${signal}${signal === "SIGKILL" ? killedAdvice(spell) : ""}`;
    const tail = errorTail === "" ? "; its stderr is empty" : `; last output:\n${errorTail}`;
    const logHint = log === undefined ? "" : `\nfull log: ${log}`;
    super(
      (spell) =>
        `${locationText(location)} ${exitText(spell)}${errorTail === undefined ? "" : tail}${logHint}`,
    );
    this.program = location.program;
    this.args = location.args;
    this.host = location.host;
    this.folder = location.folder;
    this.exitCode = exitCode;
    this.signal = signal;
    this.errorTail = errorTail ?? "";
  }
}

/** Thrown when a program is not found or cannot be started. */
export class CommandStartError extends AcmeError {
  readonly code = "COMMAND_NOT_STARTED";
  /** Name or path of the program. */
  readonly program: string;
  /** Host on which the call ran. */
  readonly host: string;
  /** Value of `PATH` on that host. */
  readonly path: string;

  constructor({ program, host }: ProgramLocation, reason: string, path: string) {
    super(`${program} cannot be started on ${host}: ${reason}`);
    this.program = program;
    this.host = host;
    this.path = path;
  }
}

/** Thrown when a program exceeds its `timeLimitMs`. */
export class CommandTimeoutError extends AcmeError {
  readonly code = "COMMAND_TIMEOUT";
  /** The time limit that was exceeded, in milliseconds. */
  readonly timeLimitMs: number;
  /** Last part of the program's standard error. */
  readonly errorTail: string;

  constructor(location: ProgramLocation, timeLimitMs: number, errorTail: string, flag?: string) {
    const tail = errorTail === "" ? "" : `; last output:\n${errorTail}`;
    super(
      (spell) =>
        `${locationText(location)} took longer than ${timeLimitMs} ms and was killed: raise ` +
        `${spell("timeLimitMs", flag)}, or check whether it hangs${tail}`,
    );
    this.timeLimitMs = timeLimitMs;
    this.errorTail = errorTail;
  }
}

/** Thrown when a program's output cannot be parsed as its `output` option specifies. */
export class CommandOutputError extends AcmeError {
  readonly code = "COMMAND_OUTPUT";

  constructor(location: ProgramLocation, reason: Wording, cause?: unknown) {
    super((spell) => `${locationText(location)} ${renderWording(reason, spell)}`, { cause });
  }
}

/** Thrown when the inputs of a call do not fit the placeholders in a program's arguments. */
export class CommandInputError extends AcmeError {
  readonly code = "COMMAND_INPUT";
}

/** Formats a program's command line, host and working directory for a message. */
export function locationText({ program, args, host, folder }: ProgramLocation): string {
  const commandLine = [program, ...args].map(shellQuote).join(" ");
  const text = shortenEnd(commandLine, programLimits.wordsShown);
  return `${text} (on ${host}, in ${folder})`;
}

const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const programLimits = Object.freeze({
  /** Maximum size of standard output, if it is used as the result. */
  outputBytes: 256 * MiB,
  /** How much of the end of standard error is kept for error messages. */
  errorTailBytes: 16 * KiB,
  /** Lines of standard error that a message shows. */
  errorTailLines: 20,
  /** Default time between SIGTERM and SIGKILL, and for child processes to exit after the program has. */
  gracePeriodMs: 5_000,
  gracePeriodMaxMs: 86_400_000,
  /** Interval between checks whether a process group has exited. */
  pollMs: 100,
  /** The share of a CPU above which a process that outlives its program counts as computing. */
  busyShare: 0.1,
  /** Delay before the first memory sample. The interval then doubles, up to `sampleMs`. */
  firstSampleMs: 25,
  sampleMs: 200,
  /** How long a program's streams stay open after its exit, if a daemon that it started still holds them. */
  daemonMs: 2_000,
  /** Maximum nesting of an input that is converted to text. Deeper values are assumed to be circular. */
  inputDepth: 100,
  /** Characters of an output that a message shows. */
  outputShown: 200,
  /** The longest `PATH` that a message shows. For a longer one, it shows only the number of folders. */
  pathShown: 60,
  /** Characters of a program's arguments that a message shows. */
  wordsShown: 600,
});
