// Node starts no thread in a process whose working folder is deleted. A scheduler or worker that is
// started again after weeks may find it so.
import { standardError } from "./standard-error.js";

/**
 * Goes to the root folder, with a warning, if the working folder is gone.
 *
 * @param name - of this process, for the warning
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
