// Detects that the run folder is out of space. This stops the whole run, since retries and other calls
// would fail too.

import { sep } from "node:path";
import { AcmeError } from "@acme/protocol";
import { commandText } from "@acme/runtime";
import { isOutOfSpace, systemErrorCode } from "@acme/runtime/files";
import { shellQuote } from "@acme/runtime/text";

/** Thrown when a run stops because the disk of its folder, or a quota of bytes or files, is exhausted. */
export class DiskFullError extends AcmeError {
  readonly code = "DISK_FULL";
  /** Path of the run folder. */
  readonly folder: string;
  /** `EDQUOT` for a quota, `ENOSPC` for the disk itself. */
  readonly systemCode: string;

  constructor(folder: string, systemCode: string, cause: unknown) {
    const problemText =
      systemCode === "EDQUOT"
        ? `your quota of bytes or files in ${folder} is exhausted`
        : `the disk of ${folder} is full, or has no room for more files`;
    const command = `${commandText("acme")} resume ${shellQuote(folder)}`;
    super(
      (spell) =>
        `the run has stopped because ${problemText} (${systemCode}). Finished results are kept: make room, and ` +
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
 * Returns a `DiskFullError` if a call failed because its result did not fit in the run folder. A full disk
 * elsewhere, such as a node's local disk, fails only that call.
 */
export function findDiskFullError(error: unknown, folder: string): DiskFullError | undefined {
  const { code, fields }: WriteFailure = Object(error);
  if (code !== "disk-full" || !String(fields?.path).startsWith(folder + sep)) return undefined;
  return new DiskFullError(folder, String(fields?.systemCode), error);
}

/** Converts an out-of-space error into a `DiskFullError`, and returns other errors unchanged. */
export function wrapDiskFullError(error: unknown, folder: string | undefined): unknown {
  if (folder === undefined) return error;
  if (isOutOfSpace(error)) return new DiskFullError(folder, String(systemErrorCode(error)), error);
  return findDiskFullError(error, folder) ?? error;
}
