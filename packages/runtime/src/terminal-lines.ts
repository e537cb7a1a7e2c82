// Converts JSON log lines to readable text for a terminal.
import { writeSync } from "node:fs";
import { isatty } from "node:tty";

export const stderr = 2;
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
 * Returns a logger destination that prints text. Undefined if stderr is not a terminal, where JSON is
 * preferred.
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
