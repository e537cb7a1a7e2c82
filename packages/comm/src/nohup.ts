// Whether this process is meant to outlive its terminal. Knows nothing of what it does on SIGHUP.
import { fstatSync, lstatSync } from "node:fs";
import { isatty } from "node:tty";

/**
 * Whether this process looks as if `nohup` had started it. Node resets the ignored SIGHUP before any
 * program runs, so this goes by the other things that `nohup` leaves. Ask while the terminal is there.
 *
 * @example
 * ```ts
 * if (isUnderNohup()) process.on("SIGHUP", () => {});
 * ```
 */
export function isUnderNohup(): boolean {
  // GNU's replaces a terminal on standard input too; that of macOS does not.
  if (isatty(1) || isatty(2) || (process.platform === "linux" && isatty(0))) return false;
  const errors = fstatSync(2);
  if (!errors.isFIFO() && !errors.isSocket()) return true;
  // Before a pipe only these tell: the shell's note of its command, and an input that cannot be read.
  const input = lstatSync("/proc/self/fd/0", { throwIfNoEntry: false });
  return /(?:^|\/)nohup$/.test(process.env._ ?? "") || ((input?.mode ?? 0o400) & 0o400) === 0;
}
