// Where the shell's log lines go: pino, to stderr, since stdout belongs to the user's program.
// What is worth a line is decided by the core and the rest of the shell.
import { createRequire } from "node:module";
import { type Logger, type LogRecord, processLogger } from "@acme/runtime";
import type { LogEntry } from "../core/index.js";

export type LogLevel = "debug" | "info" | "warn" | "error" | "silent";

const require = createRequire(import.meta.url);

/** @param onLog - takes the lines in place of standard error */
export const makeLogger = (level: LogLevel, onLog?: (record: LogRecord) => void): Logger =>
  processLogger("scheduler", level, () => (require("pino") as typeof import("pino")).pino, onLog);

export function logCore(logger: Logger, { level, text, ...fields }: LogEntry): void {
  logger[level](fields, text);
}
