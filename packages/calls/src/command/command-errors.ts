// What can go wrong with a program that is a task, told so that it can be understood far from the
// machine it ran on.

import { AcmeError } from "@acme/protocol";
import { type Spelling, shellQuote, shortenEnd, type Wording, worded } from "@acme/runtime/text";

/** Where a program was started. */
export interface ProgramPlace {
  /** As it was called, arguments filled in. */
  readonly program: string;
  readonly args: readonly string[];
  readonly host: string;
  readonly folder: string;
}

/** How a program ended. */
interface ProgramEnd {
  /** Undefined if a signal ended it. */
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  /** The last lines of its standard error; of its standard output if that is all it wrote. Undefined: not kept. */
  readonly errorTail: string | undefined;
  /** Its log, if it has one. */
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

  constructor(place: ProgramPlace, end: ProgramEnd, accepted: readonly number[]) {
    const { exitCode, signal, errorTail, log } = end;
    const how = (spell: Spelling) =>
      signal === undefined
        ? `ended with exit code ${exitCode}, where ${accepted.join(" or ")} means success`
        : `was killed by ${signal}${signal === "SIGKILL" ? killedAdvice(spell) : ""}`;
    const tail = errorTail === "" ? "; its stderr is empty" : `; last output:\n${errorTail}`;
    const whole = log === undefined ? "" : `\nfull log: ${log}`;
    super(
      (spell) => `${placeText(place)} ${how(spell)}${errorTail === undefined ? "" : tail}${whole}`,
    );
    this.program = place.program;
    this.args = place.args;
    this.host = place.host;
    this.folder = place.folder;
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

  constructor({ program, host }: ProgramPlace, why: string, path: string) {
    super(`${program} cannot be started on ${host}: ${why}`);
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

  constructor(place: ProgramPlace, timeLimitMs: number, errorTail: string) {
    const tail = errorTail === "" ? "" : `; last output:\n${errorTail}`;
    super(
      (spell) =>
        `${placeText(place)} took longer than ${timeLimitMs} ms and was killed: raise ` +
        `${spell("timeLimitMs")}, or check whether it hangs${tail}`,
    );
    this.timeLimitMs = timeLimitMs;
    this.errorTail = errorTail;
  }
}

/** Thrown when a program's output cannot be parsed as its `output` option specifies. */
export class CommandOutputError extends AcmeError {
  readonly code = "COMMAND_OUTPUT";

  constructor(place: ProgramPlace, why: Wording, cause?: unknown) {
    super((spell) => `${placeText(place)} ${worded(why, spell)}`, { cause });
  }
}

/** Thrown when the inputs of a call do not fit the placeholders in a program's arguments. */
export class CommandInputError extends AcmeError {
  readonly code = "COMMAND_INPUT";
}

/** The program's words, the machine and the folder. */
export function placeText({ program, args, host, folder }: ProgramPlace): string {
  const words = [program, ...args].map(shellQuote).join(" ");
  const text = shortenEnd(words, programLimits.wordsShown);
  return `${text} (on ${host}, in ${folder})`;
}

const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const programLimits = Object.freeze({
  /** What a program may write to its standard output, if that is its result. */
  outputBytes: 256 * MiB,
  /** The end of what it writes to standard error is kept this long, for the error of its call. */
  errorTailBytes: 16 * KiB,
  /** Lines of that which a message shows. */
  errorTailLines: 20,
  /** Between SIGTERM and SIGKILL, and for helpers that outlive a program, unless an option says. */
  gracePeriodMs: 5_000,
  gracePeriodMaxMs: 86_400_000,
  /** @deprecated The grace period has replaced these three. */
  cancelGraceMs: 5_000,
  /** @deprecated */
  timeLimitGraceMs: 5_000,
  /** @deprecated */
  leftoverMs: 5_000,
  /** Between two looks whether they have ended. */
  pollMs: 100,
  /** Until their memory is first sampled; the pause doubles up to `sampleMs`. */
  firstSampleMs: 25,
  sampleMs: 200,
  /** A daemon that a program has started may go on writing to its streams this long. */
  daemonMs: 2_000,
  /** Lists and objects inside each other in an input that becomes text; more are a circle. */
  inputDepth: 100,
  /** Characters of an output that a message shows. */
  outputShown: 200,
  /** Characters of a `PATH` that a message shows; of a longer one it says how many folders there are. */
  pathShown: 60,
  /** Characters of a program's arguments that a message shows. */
  wordsShown: 600,
});
