// Whether this process is meant to outlive its terminal. Node resets an ignored SIGHUP before any
// program runs, so only traces of `nohup` are left. Knows nothing of what is done on SIGHUP.
import { fstatSync } from "node:fs";
import { createRequire } from "node:module";
import { constants } from "node:os";
import { isatty } from "node:tty";

let answer: boolean | undefined;

/**
 * Whether `nohup` has started this process. Ask before anything listens for SIGHUP; the answer stays.
 *
 * @param options - with `guess`, the standard streams alone decide, which saves loading a native module
 * @example
 * ```ts
 * if (isUnderNohup()) process.on("SIGHUP", () => {});
 * ```
 */
export function isUnderNohup({ guess = false } = {}): boolean {
  // `nohup` leaves no output on a terminal; who reads from a pipe mostly goes with the terminal.
  const writesToFile = () => !fstatSync(2).isFIFO() && !fstatSync(2).isSocket();
  answer ??= !isatty(1) && !isatty(2) && ((guess ? undefined : wasIgnored()) ?? writesToFile());
  return answer;
}

/** Place of `sa_flags` in a `struct sigaction` of x86-64 Linux, and `SA_RESTORER` in it. */
const [flagsAt, restorer] = [136, 0x04000000];

/**
 * Node resets only the signals that were ignored, and the C library marks every action that it has set.
 *
 * @returns undefined where that cannot be told
 */
function wasIgnored(): boolean | undefined {
  if (process.platform !== "linux" || process.arch !== "x64") return undefined;
  try {
    const koffi: typeof import("koffi") = createRequire(import.meta.url)("koffi");
    const sigaction = koffi.load(null).func("int sigaction(int signal, void *to, void *from)");
    const wasSet = (signal: number) => {
      const action = Buffer.alloc(256);
      sigaction(signal, null, action);
      return (action.readInt32LE(flagsAt) & restorer) !== 0;
    };
    const { SIGHUP, SIGPIPE, SIGALRM } = constants.signals;
    // Node always sets the first. The second shows a library that has listened for all signals.
    return wasSet(SIGPIPE) && !wasSet(SIGALRM) ? wasSet(SIGHUP) : undefined;
  } catch {
    // The package is optional.
    return undefined;
  }
}
