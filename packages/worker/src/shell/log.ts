// Creates the worker's pino logger, and keeps recent lines for `get_logs`. Logs go to stderr, because
// stdout belongs to the user's program.
import { createRequire } from "node:module";
import { type Logger, type LogRecord, processLogger } from "@acme/runtime";
import { shellLimits } from "../limits.js";

const require = createRequire(import.meta.url);

/** @param onLog - if given, receives the records instead of standard error */
export const makeLogger = (
  name: string,
  level: string,
  onLog?: (record: LogRecord) => void,
): Logger =>
  processLogger(name, level, () => (require("pino") as typeof import("pino")).pino, onLog);

/** The latest log lines, in the [level, line] format of Dask's `get_logs`. */
export class RecentLogLines {
  readonly #lines: [level: string, line: string][] = [];

  /** Wraps a logger to record all lines except debug, regardless of the log level. */
  wrap(logger: Logger): Logger {
    const log = (level: Exclude<keyof Logger, "debug">) => {
      return (...line: readonly unknown[]) => {
        this.#store(level === "warn" ? "WARNING" : level.toUpperCase(), String(line.at(-1)));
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

  #store(level: string, text: string): void {
    const time = new Date().toISOString().replace("T", " ").replace(".", ",").slice(0, 23);
    this.#lines.push([level, `${time} - acme.worker - ${level} - ${text}`]);
    const { logLines } = shellLimits;
    if (this.#lines.length >= 2 * logLines) this.#lines.splice(0, this.#lines.length - logLines);
  }

  /** @param maxLines - the maximum number of lines; defaults to all that are kept */
  latest(maxLines: number = shellLimits.logLines): [string, string][] {
    return maxLines === 0 ? [] : this.#lines.slice(-Math.min(maxLines, shellLimits.logLines));
  }
}
