// Recognizes that the folder of a run has no room, which no retry and no other call can get around.
// Does not know how a run is stopped.

import { sep } from "node:path";
import { AcmeError } from "@acme/protocol";
import { commandText } from "@acme/runtime";
import { isOutOfSpace, systemCodeOf } from "@acme/runtime/files";
import { shellQuote } from "@acme/runtime/text";

/** Thrown when a run stops because the disk of its folder, or a quota of bytes or files, is exhausted. */
export class DiskFullError extends AcmeError {
  readonly code = "DISK_FULL";
  /** Path of the run folder. */
  readonly folder: string;
  /** `EDQUOT` for a quota, `ENOSPC` for the disk itself. */
  readonly systemCode: string;

  constructor(folder: string, systemCode: string, cause: unknown) {
    const what =
      systemCode === "EDQUOT"
        ? `your quota of bytes or files in ${folder} is exhausted`
        : `the disk of ${folder} is full, or has no room for more files`;
    const command = `${commandText("acme")} resume ${shellQuote(folder)}`;
    super(
      (spell) =>
        `the run has stopped because ${what} (${systemCode}). Finished results are kept: make room, and ` +
        `resume the run with ${spell("ParallelMap.resume()", command)}`,
      { cause },
    );
    this.folder = folder;
    this.systemCode = systemCode;
  }
}

/** Errors that come back from workers have kept their fields, but not their class. */
interface WriteFailure {
  readonly code?: unknown;
  readonly fields?: { readonly path?: unknown; readonly systemCode?: unknown };
}

/**
 * The error for the whole run, if a call has failed because its result did not fit. What a function itself
 * cannot write elsewhere, such as on the disk of one node, is a failure of that call alone.
 */
export function diskFullOfCall(error: unknown, folder: string): DiskFullError | undefined {
  const { code, fields }: WriteFailure = Object(error);
  if (code !== "disk-full" || !String(fields?.path).startsWith(folder + sep)) return undefined;
  return new DiskFullError(folder, String(fields?.systemCode), error);
}

/** The same error, unless the system has refused this process a write for lack of room. */
export function namingFullDisk(error: unknown, folder: string | undefined): unknown {
  if (folder === undefined) return error;
  if (isOutOfSpace(error)) return new DiskFullError(folder, String(systemCodeOf(error)), error);
  return diskFullOfCall(error, folder) ?? error;
}
