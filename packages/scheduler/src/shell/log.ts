// Creates the scheduler's pino logger. It writes to stderr, because stdout belongs to the user's program.
import { createRequire } from "node:module";
import { type Logger, type LogRecord, processLogger } from "@acme/runtime";
import type { LogEntry } from "../core/index.js";

export type LogLevel = "debug" | "info" | "warn" | "error" | "silent";

const require = createRequire(import.meta.url);

/** @param onLog - receives log records instead of stderr */
export const makeLogger = (level: LogLevel, onLog?: (record: LogRecord) => void): Logger =>
  processLogger("scheduler", level, () => (require("pino") as typeof import("pino")).pino, onLog);

/** Writes a log entry that the scheduler's state machine (the "core") has produced. */
export function logCore(logger: Logger, { level, text, ...fields }: LogEntry): void {
  logger[level](fields, text);
}
