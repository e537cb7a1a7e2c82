// A logger that comes into being with its first line: most processes never log one, and loading a
// logging library takes a good part of their start. It must not know which library that is.
import { writeSync } from "node:fs";
import { stderr, terminalLines } from "./terminal-lines.js";

const levels = ["debug", "info", "warn", "error", "fatal"] as const;
type Level = (typeof levels)[number];

interface Log {
  (fields: object, message: string): void;
  (message: string): void;
}

/** What is logged with, by level. */
export type Logger = { readonly [level in Level]: Log };

/** A structured log record, as plain data. */
export interface LogRecord {
  /** Severity of the entry. */
  readonly level: Level;
  /** Name of the component that logged it, such as `"scheduler"` or `"local-0"`. */
  readonly name: string;
  /** Human-readable text. */
  readonly message: string;
  /** Additional fields of the record. */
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
