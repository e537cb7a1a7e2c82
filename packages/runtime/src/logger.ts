// Loggers that load their logging library on the first message. Most processes never log, and loading the
// library would take a large part of their startup time.
//
// The entry point is `processLogger`. It uses `recordLogger` if the program takes the records through a callback.
// Both are built on `lazyLogger`.
import { writeSync } from "node:fs";
import { stderr, terminalLines } from "./terminal-lines.js";

const levels = ["debug", "info", "warn", "error", "fatal"] as const;
type Level = (typeof levels)[number];

interface Log {
  (fields: object, message: string): void;
  (message: string): void;
}

/** A logger, with one method per level. */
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

/** Returns a logger that passes records to a callback, for programs with their own logging. */
export function recordLogger(
  level: string,
  name: string,
  write: (record: LogRecord) => void,
): Logger {
  return lazyLogger(level, () => {
    const log = (messageLevel: Level): Log => {
      return (...line: readonly unknown[]) => {
        const fields = line.length > 1 ? toJsonData(line[0]) : {};
        write({ ...fields, level: messageLevel, name, message: String(line.at(-1)) });
      };
    };
    const [debug, info, warn, error, fatal] = levels.map(log) as [Log, Log, Log, Log, Log];
    return { debug, info, warn, error, fatal };
  });
}

/** Converts fields to JSON data, so that records look the same whichever process they come from. */
function toJsonData(fields: unknown): object {
  const text = JSON.stringify(fields, (_, value: unknown) => {
    if (typeof value === "bigint") return String(value);
    if (!(value instanceof Error)) return value;
    return { ...value, name: value.name, message: value.message, stack: value.stack };
  });
  return JSON.parse(text) as object;
}

/**
 * Returns a logger that is created when the first message at or above `level` is logged.
 *
 * @param level - messages below this level are dropped; "silent" drops all
 * @param createLogger - creates the real logger. If it throws, the message goes to standard error as plain text,
 *   and the next message tries again.
 * @example
 * ```ts
 * const logger = lazyLogger("warn", () => makeLogger("warn"));
 * logger.info("the real one is not made for this");
 * ```
 */
export function lazyLogger(level: string, createLogger: () => Logger): Logger {
  const minLevelIndex = level === "silent" ? levels.length : levels.indexOf(level as Level);
  let logger: Logger | undefined;
  const log = (messageLevel: Level): Log => {
    if (levels.indexOf(messageLevel) < minLevelIndex) return () => {};
    return (...line: readonly unknown[]) => {
      try {
        logger ??= createLogger();
      } catch {
        writePlainly(messageLevel, line);
        return;
      }
      (logger[messageLevel] as (...line: readonly unknown[]) => void)(...line);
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
 * The fallback for when the library cannot be loaded, as when file descriptors run out. Outside connections
 * can cause that, so it must not crash the process.
 */
function writePlainly(messageLevel: Level, line: readonly unknown[]): void {
  try {
    writeSync(2, `acme ${messageLevel}: ${line.at(-1)}\n`);
  } catch {
    // There is nowhere left to report the error.
  }
}

/** A logging library with pino's interface. */
type LoggingLibrary = ((options: object, destination: object) => Logger) & {
  destination(bindings: object): Destination;
};

interface Destination {
  write(line: string): unknown;
  on(event: "error", listener: () => void): unknown;
}

/**
 * A destination that drops unwritable lines, as on a full disk. The library's own would throw and buffer
 * them all.
 */
function jsonLines(writer: LoggingLibrary): { write(line: string): void } {
  let destination: Destination | undefined;
  const resetDestination = () => {
    destination = undefined;
  };
  return {
    write: (line) => {
      if (destination === undefined) {
        destination = writer.destination({ fd: stderr, sync: true });
        destination.on("error", resetDestination);
      }
      destination.write(line);
    },
  };
}

/**
 * Returns a process's logger. It writes JSON, or text on a terminal, to standard error, because standard
 * output belongs to the user's program.
 *
 * @param load - loads the logging library; called for the first message
 * @param onLog - if given, receives the records instead of standard error
 */
export function processLogger(
  name: string,
  level: string,
  load: () => LoggingLibrary,
  onLog?: (record: LogRecord) => void,
): Logger {
  if (onLog !== undefined) return recordLogger(level, name, onLog);
  const options = { name, level, base: { name, pid: process.pid } };
  return lazyLogger(level, () => {
    const writer = load();
    return writer(options, terminalLines() ?? jsonLines(writer));
  });
}
