// Names and creates the temporary files that publish-file.ts writes before publishing them.

import { hostname } from "node:os";
import { basename } from "node:path";
import { pid } from "node:process";
import { systemErrorCode } from "@acme/runtime/files";
import { Hdf5Error } from "../errors.js";
import { TEMPORARY_NAMES_MAX } from "../limits.js";
import { afterCall, type FileCalls, type MaybePromise, type OpenFile } from "./write-parts.js";

export interface TemporaryFile<F extends OpenFile = OpenFile> {
  readonly path: string;
  readonly handle: F;
}

/**
 * Whether a name is that of a temporary file of {@link publishFile}. If no process is still writing such a
 * file, it was left by a crash and may be deleted.
 *
 * @param name - the base name of a file
 * @example
 * isTemporaryName(".f_0.h5.node7.4711.1.tmp"); // true
 */
export function isTemporaryName(name: string): boolean {
  return /^\..+\.[0-9]+\.[^.]+\.tmp$/.test(name);
}

/** Asking for it takes a system call. A name that is out of date does no harm. */
let host: string | undefined;

/**
 * Returns the name of a temporary file, without its ending `.tmp`.
 *
 * @example
 * temporaryStem("out/f_0.h5", 1); // such as "out/.f_0.h5.node7.4711.1"
 */
export function temporaryStem(finalPath: string, attempt: number | string): string {
  const name = basename(finalPath);
  const folder = finalPath.slice(0, finalPath.lastIndexOf(name));
  host ??= hostname();
  return `${folder}.${name}.${host}.${pid}.${attempt}`;
}

/** Exclusively creates a temporary file in the folder of `finalPath`. */
export function openTemporary<F extends OpenFile>(
  finalPath: string,
  attempt: number | string,
  calls: FileCalls<F>,
  mode?: number,
): MaybePromise<TemporaryFile<F>> {
  if (!/^[\w-]+$/.test(`${attempt}`)) {
    throw new Hdf5Error(
      "invalid-option",
      `"${attempt}" cannot name an attempt; use a whole number or letters, digits, "_" and "-"`,
      { attempt },
    );
  }
  const stem = temporaryStem(finalPath, attempt);
  const tryName = (i: number): MaybePromise<TemporaryFile<F>> => {
    const path = i === 1 ? `${stem}.tmp` : `${stem}-${i}.tmp`;
    const onError = (error: unknown) => {
      // Never reuse an existing file. It may be stale, from a process with the same id, but another thread
      // of this process may also be writing it.
      if (systemErrorCode(error) !== "EEXIST" || i === TEMPORARY_NAMES_MAX) throw error;
      return tryName(i + 1);
    };
    return afterCall(
      () => calls.open(path, "wx", mode),
      (handle) => ({ path, handle }),
      onError,
    );
  };
  return tryName(1);
}
