// A logger that comes into being with its first line: most processes never log one, and loading a
// logging library takes a good part of their start. It must not know which library that is.
import { writeSync } from "node:fs";
import { isatty } from "node:tty";
import { type CommLimits, commLimits } from "./limits.js";
import type { CommLogEntry } from "./types.js";

const levels = ["debug", "info", "warn", "error", "fatal"] as const;
type Level = (typeof levels)[number];

interface Log {
  (fields: object, message: string): void;
  (message: string): void;
}

/** What is logged with, by level. */
export type Logger = { readonly [level in Level]: Log };

/** One line of a log as an object: its fields stand beside these. Plain data. */
export interface LogRecord {
  readonly level: Level;
  /** Who says so, such as `"scheduler"` or `"local-0"`. */
  readonly name: string;
  readonly message: string;
  readonly [field: string]: unknown;
}

/** A logger whose lines are objects, for programs that have a log of their own. */
export function recordLogger(
  level: string,
  name: string,
  write: (record: LogRecord) => void,
): Logger {
  return lazyLogger(level, () => {
    const log = (at: Level): Log => {
      return (...line: readonly unknown[]) => {
        const fields = line.length > 1 ? plain(line[0]) : {};
        write({ ...fields, level: at, name, message: String(line.at(-1)) });
      };
    };
    const [debug, info, warn, error, fatal] = levels.map(log) as [Log, Log, Log, Log, Log];
    return { debug, info, warn, error, fatal };
  });
}

/** As it would stand in a file: it may come from another process. */
function plain(fields: unknown): object {
  const text = JSON.stringify(fields, (_, value: unknown) => {
    if (typeof value === "bigint") return String(value);
    if (!(value instanceof Error)) return value;
    return { ...value, name: value.name, message: value.message, stack: value.stack };
  });
  return JSON.parse(text) as object;
}

/**
 * A logger that is made when the first line of its level, or of a higher one, is logged.
 *
 * @param level - lines below are dropped; "silent" drops all
 * @param make - makes the logger that writes; called until it succeeds. While it throws, lines go to
 *   standard error as plain text
 * @example
 * ```ts
 * const logger = lazyLogger("warn", () => makeLogger("warn"));
 * logger.info("the real one is not made for this");
 * ```
 */
export function lazyLogger(level: string, make: () => Logger): Logger {
  const lowest = level === "silent" ? levels.length : levels.indexOf(level as Level);
  let made: Logger | undefined;
  const log = (at: Level): Log => {
    if (levels.indexOf(at) < lowest) return () => {};
    return (...line: readonly unknown[]) => {
      try {
        made ??= make();
      } catch {
        writePlainly(at, line);
        return;
      }
      (made[at] as (...line: readonly unknown[]) => void)(...line);
    };
  };
  return {
    debug: log("debug"),
    info: log("info"),
    warn: log("warn"),
    error: log("error"),
    fatal: log("fatal"),
  };
}

/**
 * A library cannot be loaded while the process has too many files open. That is no reason to die, least
 * of all of what a stranger has caused.
 */
function writePlainly(at: Level, line: readonly unknown[]): void {
  try {
    writeSync(2, `acme ${at}: ${line.at(-1)}\n`);
  } catch {
    // Nobody can be told.
  }
}

/** What writes the lines; pino is one. */
type LineWriter = ((options: object, destination: object) => Logger) & {
  destination(place: object): Destination;
};

interface Destination {
  write(line: string): unknown;
  on(event: "error", listener: () => void): unknown;
}

/** Lines that cannot be written are lost, as on a full disk: a destination would throw, and keep them all. */
function jsonLines(writer: LineWriter): { write(line: string): void } {
  let destination: Destination | undefined;
  const forget = () => {
    destination = undefined;
  };
  return {
    write: (line) => {
      if (destination === undefined) {
        destination = writer.destination({ fd: stderr, sync: true });
        destination.on("error", forget);
      }
      destination.write(line);
    },
  };
}

/**
 * The log of a process. It goes to standard error, as JSON or at a terminal as text, since standard output
 * belongs to the user's program.
 *
 * @param load - loads the library that writes it, with the first line
 * @param onLog - takes the lines instead
 */
export function processLogger(
  name: string,
  level: string,
  load: () => LineWriter,
  onLog?: (record: LogRecord) => void,
): Logger {
  if (onLog !== undefined) return recordLogger(level, name, onLog);
  const options = { name, level, base: { name, pid: process.pid } };
  return lazyLogger(level, () => {
    const writer = load();
    return writer(options, terminalLines() ?? jsonLines(writer));
  });
}

/** Has what connections tell of stand in the log of whoever uses them. */
export function logComm(logger: Logger, { level, message, error, ...fields }: CommLogEntry): void {
  logger[level](error === undefined ? fields : { ...fields, err: error }, message);
}

// Keeps a flood of log entries from filling a disk: of each kind so many in a while, then one that
// says how many more there were. It must not know where entries go.

interface Budget {
  windowEndsMs: number;
  used: number;
  /** Entries left out since the window began. */
  leftOut: number;
  timer: NodeJS.Timeout | undefined;
}

/** Where entries go that pass, and where is said how many did not. */
export interface RateOptions<E> {
  readonly write: (entry: E) => void;
  readonly sumUp: (event: string, message: string) => void;
  readonly limits?: Partial<Pick<CommLimits, "logEntries" | "logWindowMs">> | undefined;
}

/**
 * Passes entries on until one kind (`event`) has used up its budget of a window; what is left out
 * is summed up in one line at the window's end.
 *
 * @param options - takes the entries that pass, and the sums
 * @example
 * ```ts
 * const onLog = limitRate<CommLogEntry>({
 *   write: (entry) => logger[entry.level](entry.message),
 *   sumUp: (event, message) => logger.warn({ event }, message),
 * });
 * ```
 */
export function limitRate<E extends { readonly event: string }>(
  options: RateOptions<E>,
): (entry: E) => void {
  const { write, sumUp } = options;
  const { logEntries, logWindowMs } = { ...commLimits, ...options.limits };
  const budgets = new Map<string, Budget>();
  const end = (event: string, { leftOut, timer }: Budget): void => {
    clearTimeout(timer);
    budgets.delete(event);
    if (leftOut === 0) return;
    sumUp(event, `${leftOut} more like this in ${logWindowMs / 1000} s were not logged`);
  };
  return (entry) => {
    const { event } = entry;
    const nowMs = performance.now();
    const known = budgets.get(event);
    if (known !== undefined && nowMs >= known.windowEndsMs) end(event, known);
    const budget = budgets.get(event) ?? {
      windowEndsMs: nowMs + logWindowMs,
      used: 0,
      leftOut: 0,
      timer: undefined,
    };
    budgets.set(event, budget);
    budget.used += 1;
    if (budget.used <= logEntries) write(entry);
    else {
      budget.leftOut += 1;
      budget.timer ??= setTimeout(() => end(event, budget), budget.windowEndsMs - nowMs).unref();
    }
  };
}

// Log lines for a person at a terminal. What is logged is JSON, one object a line, for files and
// machines; here such a line becomes text. It must not know who logs or why.

const stderr = 2;
const levelNames = new Map([
  [10, "trace"],
  [20, "debug"],
  [30, "info"],
  [40, "warning"],
  [50, "error"],
  [60, "fatal"],
]);

interface LogLine {
  readonly level?: number;
  readonly name?: string;
  readonly msg?: string;
  readonly err?: { readonly stack?: string };
}

/**
 * A destination for a JSON logger that prints text, or undefined where stderr is no terminal and
 * JSON is wanted.
 *
 * @example
 * ```ts
 * const logger = pino(options, terminalLines() ?? pino.destination(2));
 * ```
 */
export function terminalLines(): { write(line: string): void } | undefined {
  if (!isatty(stderr)) return undefined;
  return {
    write: (line) => {
      try {
        writeSync(stderr, textLine(line));
      } catch {
        // A terminal that is closed or slow must not end the program.
      }
    },
  };
}

/** `acme local-0 warning: message`, with the stack of an error below it. */
export function textLine(line: string): string {
  let fields: LogLine;
  try {
    fields = JSON.parse(line) as LogLine;
  } catch {
    return line;
  }
  const { level = 30, name = "", msg = "", err } = fields;
  const stack = err?.stack === undefined ? "" : `\n${err.stack}`;
  return `acme ${name} ${levelNames.get(level) ?? level}: ${msg}${stack}\n`;
}
