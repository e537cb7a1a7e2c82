// Where the worker's log lines go: pino, to stderr, since stdout belongs to the user's program.
// Also turns the entries of comm into lines.
import { createRequire } from "node:module";
import { type Logger, type LogRecord, processLogger } from "@acme/runtime";
import { shellLimits } from "../limits.js";

const require = createRequire(import.meta.url);

/** @param onLog - takes the lines in place of standard error */
export const makeLogger = (
  name: string,
  level: string,
  onLog?: (record: LogRecord) => void,
): Logger =>
  processLogger(name, level, () => (require("pino") as typeof import("pino")).pino, onLog);

/** The latest lines of a log as dask's workers tell them to who asks: [level, line]. */
export class LatestLines {
  readonly #lines: [level: string, line: string][] = [];

  /** A logger whose lines are remembered too, also those that are too unimportant to be written. */
  of(logger: Logger): Logger {
    const log = (level: Exclude<keyof Logger, "debug">) => {
      return (...line: readonly unknown[]) => {
        this.#keep(level === "warn" ? "WARNING" : level.toUpperCase(), String(line.at(-1)));
        (logger[level] as (...line: readonly unknown[]) => void)(...line);
      };
    };
    const { debug } = logger;
    return {
      debug,
      info: log("info"),
      warn: log("warn"),
      error: log("error"),
      fatal: log("fatal"),
    };
  }

  #keep(level: string, text: string): void {
    const time = new Date().toISOString().replace("T", " ").replace(".", ",").slice(0, 23);
    this.#lines.push([level, `${time} - acme.worker - ${level} - ${text}`]);
    const { logLines } = shellLimits;
    if (this.#lines.length >= 2 * logLines) this.#lines.splice(0, this.#lines.length - logLines);
  }

  /** @param most - all that are remembered if absent */
  latest(most: number = shellLimits.logLines): [string, string][] {
    return most === 0 ? [] : this.#lines.slice(-Math.min(most, shellLimits.logLines));
  }
}
