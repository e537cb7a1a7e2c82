// What is recorded of a file to notice that it has changed: size, modification time and hash.
// Sent by reference, so that large files are read on workers and not on a login node.
import { createHash, hash } from "node:crypto";
import { createReadStream, readFileSync, statSync } from "node:fs";
import { exportsOf } from "@acme/serialize";
import { ScriptEditedError } from "../map-errors.js";

export interface FileStamp {
  readonly bytes: number;
  readonly mtimeMs: number;
  /** Of the whole content; undefined while nobody has read it. */
  readonly sha256?: string | undefined;
}

/** Undefined unless the path is that of a regular file. */
export function stampOf(path: string): FileStamp | undefined {
  try {
    const found = statSync(path, { throwIfNoEntry: false });
    return found?.isFile() ? { bytes: found.size, mtimeMs: found.mtimeMs } : undefined;
  } catch {
    // Any text of an argument is tried: it may be too long for a path, or lead through a file.
    return undefined;
  }
}

export const isUntouched = (a: FileStamp, b: FileStamp | undefined): boolean =>
  a.bytes === b?.bytes && a.mtimeMs === b.mtimeMs;

/** The stamp with its hash; undefined if the file cannot be read, or changes while it is. */
export async function hashFile(path: string): Promise<FileStamp | undefined> {
  const before = stampOf(path);
  const content = createHash("sha256");
  try {
    for await (const chunk of createReadStream(path, { highWaterMark: 2 ** 20 }))
      content.update(chunk);
  } catch {
    return undefined;
  }
  return before && isUntouched(before, stampOf(path))
    ? { ...before, sha256: content.digest("hex") }
    : undefined;
}

/** A file that was only touched or saved again is the same. @throws ScriptEditedError */
export function refuseEdited(scripts: readonly (readonly [string, FileStamp])[] | undefined): void {
  if (scripts === undefined) return;
  for (const [path, before] of scripts) {
    const now = stampOf(path);
    if (isUntouched(before, now)) continue;
    const mayBeSame = before.sha256 !== undefined && now?.bytes === before.bytes;
    if (!mayBeSame || hash("sha256", readFileSync(path)) !== before.sha256)
      throw new ScriptEditedError(path);
  }
}

exportsOf(import.meta.url, { hashFile });
