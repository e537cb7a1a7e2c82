// Chooses the local folder for a worker's spilled values (`claimWorkFolder`), and removes the folders that
// dead processes have left behind.
import { lstatSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  makeFolder,
  nameForProcess,
  removeLeftovers,
  scriptFolderKind,
} from "@acme/credentials/process-space";
import { AcmeError } from "@acme/protocol";

/** The folder for values that do not fit in memory cannot be used. */
export class WorkFolderError extends AcmeError {
  readonly code = "WORK_FOLDER";
  readonly path: string;

  constructor(path: string, reason: string, cause?: unknown) {
    const advice = "Name another one with --local-directory, the option localDirectory, or TMPDIR";
    super(`Cannot use the folder ${path}: ${reason}. ${advice}.`, { cause });
    this.path = path;
  }
}

/** Returns the default base folder for spilled values, which is separate for each user. */
export function defaultWorkFolder(): string {
  return join(tmpdir(), `acme-worker-space-${process.getuid?.() ?? "all"}`);
}

/**
 * Chooses a folder for this process under `base`, and starts deleting the folders of dead processes and of
 * their batch scripts. If `base` is the default folder but belongs to another user, the temporary directory
 * is used instead.
 *
 * @param base - created if it does not exist
 * @param kind - the prefix of the folder's name
 * @returns a path that does not exist yet
 * @throws WorkFolderError
 */
export function claimWorkFolder(base: string, kind: "worker" | "cluster"): string {
  try {
    makeFolder(base);
  } catch (cause) {
    throw new WorkFolderError(base, (cause as Error).message, cause);
  }
  const isOwnedByOther = base === defaultWorkFolder() && !isOwnedByUser(base);
  const folder = isOwnedByOther ? tmpdir() : base;
  const prefix = isOwnedByOther ? "acme-" : "";
  void removeLeftovers(folder, [`${prefix}worker`, `${prefix}cluster`]);
  void removeLeftovers(tmpdir(), [scriptFolderKind]);
  return join(folder, nameForProcess(`${prefix}${kind}`));
}

/** Checks ownership, because any user can create the folder first in a shared temporary directory. */
function isOwnedByUser(folder: string): boolean {
  const stats = lstatSync(folder);
  return stats.isDirectory() && stats.uid === (process.getuid?.() ?? stats.uid);
}
