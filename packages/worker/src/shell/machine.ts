// What this process may use of the machine it runs on: a folder for values that do not fit in
// memory. How much each worker gets is decided elsewhere.
import { lstatSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { makeFolder, nameForProcess, removeLeftovers } from "@acme/credentials/process-space";
import { AcmeError } from "@acme/protocol";

/** The folder for values that do not fit in memory cannot be used. */
export class WorkFolderError extends AcmeError {
  readonly code = "WORK_FOLDER";
  readonly path: string;

  constructor(path: string, why: string, cause?: unknown) {
    const advice = "Name another one with --local-directory, the option localDirectory, or TMPDIR";
    super(`Cannot use the folder ${path}: ${why}. ${advice}.`, { cause });
    this.path = path;
  }
}

/** Where workers keep what does not fit in memory when nobody says where. One per user. */
export function defaultWorkFolder(): string {
  return join(tmpdir(), `acme-worker-space-${process.getuid?.() ?? "all"}`);
}

/**
 * Names a folder for this process below `base`, and begins to remove those of dead processes.
 *
 * @param base - made if it does not exist
 * @param kind - first word of the name
 * @returns a path at which nothing is yet; not below the default folder if that is another user's
 * @throws WorkFolderError
 */
export function claimWorkFolder(base: string, kind: "worker" | "cluster"): string {
  try {
    makeFolder(base);
  } catch (cause) {
    throw new WorkFolderError(base, (cause as Error).message, cause);
  }
  const isTaken = base === defaultWorkFolder() && !isOwn(base);
  const folder = isTaken ? tmpdir() : base;
  const prefix = isTaken ? "acme-" : "";
  void removeLeftovers(folder, [`${prefix}worker`, `${prefix}cluster`]);
  return join(folder, nameForProcess(`${prefix}${kind}`));
}

/** In a folder for all users anybody may have made it first. */
function isOwn(folder: string): boolean {
  const found = lstatSync(folder);
  return found.isDirectory() && found.uid === (process.getuid?.() ?? found.uid);
}
