// Turns write failures into errors that name the file, the cause and a remedy.
import { isOutOfSpace, systemErrorCode } from "@acme/runtime/files";
import { Hdf5Error } from "../errors.js";

/**
 * Returns the error for a file that could not be written. An Hdf5Error is returned unchanged.
 *
 * @example
 * writeError("f.h5", 4096, { code: "ENOSPC" }).code; // "disk-full"
 */
export function writeError(path: string, bytes: number, error: unknown): Hdf5Error {
  if (error instanceof Hdf5Error) return error;
  const systemCode = systemErrorCode(error) ?? "";
  const fields = { path, bytes, systemCode };
  if (isOutOfSpace(error)) {
    const message = `not enough disk space for the ${bytes} bytes of ${path} (${systemCode}); free space or quota`;
    return new Hdf5Error("disk-full", `${message} and try again`, fields, error);
  }
  const reason = error instanceof Error ? error.message : String(error);
  return new Hdf5Error(
    "write-failed",
    `could not write ${path}: ${reason}; check that its folder exists and is writable`,
    fields,
    error,
  );
}
