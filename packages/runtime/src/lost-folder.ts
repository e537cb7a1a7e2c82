// Recovers from a deleted working directory, in which Node cannot start threads. This can happen to a
// scheduler or worker that restarts after weeks.
import { standardError } from "./standard-error.js";

/**
 * Changes to the root directory, with a warning, if the working directory has been deleted.
 *
 * @param name - the process name to use in the warning
 * @example
 * ```ts
 * leaveLostFolder("acme-worker");
 * ```
 */
export function leaveLostFolder(name: string): void {
  try {
    process.cwd();
  } catch {
    process.chdir("/");
    standardError.write(
      `${name}: WARNING: its working directory was deleted; relative paths are resolved from /\n`,
    );
  }
}
