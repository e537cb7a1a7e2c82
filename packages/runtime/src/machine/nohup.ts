// A process started by `nohup` should survive the closing of its terminal, but Node resets an ignored SIGHUP at
// startup. `isUnderNohup` detects `nohup` from indirect evidence, so that the caller can ignore the signal again.
import { fstatSync } from "node:fs";
import { createRequire } from "node:module";
import { constants } from "node:os";
import { isatty } from "node:tty";

let cachedResult: boolean | undefined;

/**
 * Whether `nohup` started this process. Call this before adding any SIGHUP listener. The result is cached.
 *
 * @param options - with `guess`, only the standard streams are checked, which avoids loading a native
 *   module
 * @example
 * ```ts
 * if (isUnderNohup()) process.on("SIGHUP", () => {});
 * ```
 */
export function isUnderNohup({ guess = false } = {}): boolean {
  // `nohup` redirects terminal output to a file. A pipe is no evidence: its reader usually exits with the
  // terminal.
  const writesToFile = () => !fstatSync(2).isFIFO() && !fstatSync(2).isSocket();
  cachedResult ??=
    !isatty(1) && !isatty(2) && ((guess ? undefined : wasSighupIgnored()) ?? writesToFile());
  return cachedResult;
}

/** The offset of `sa_flags` in `struct sigaction` on x86-64 Linux, and the `SA_RESTORER` flag. */
const [flagsAt, restorerFlag] = [136, 0x04000000];

/**
 * Whether SIGHUP was ignored when the process started. At startup, Node resets only the signals that were
 * ignored, and libc adds `SA_RESTORER` to every action that it sets. So that flag shows that Node reset
 * SIGHUP.
 *
 * @returns undefined if this cannot be determined
 */
function wasSighupIgnored(): boolean | undefined {
  if (process.platform !== "linux" || process.arch !== "x64") return undefined;
  try {
    const koffi: typeof import("koffi") = createRequire(import.meta.url)("koffi");
    const sigaction = koffi.load(null).func("int sigaction(int signal, void *to, void *from)");
    const wasSet = (signal: number) => {
      const action = Buffer.alloc(256);
      sigaction(signal, null, action);
      return (action.readInt32LE(flagsAt) & restorerFlag) !== 0;
    };
    const { SIGHUP, SIGPIPE, SIGALRM } = constants.signals;
    // Check that the flag can be trusted. SIGPIPE must have it, since Node always sets that signal. SIGALRM
    // must not, since that would mean that a library has set all signals.
    return wasSet(SIGPIPE) && !wasSet(SIGALRM) ? wasSet(SIGHUP) : undefined;
  } catch {
    // The package is optional.
    return undefined;
  }
}
