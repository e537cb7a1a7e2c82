// The file system steps of publish-file.ts. `claimName` gives a finished temporary file its final name, and
// `syncFolder` makes that name durable; both allow for file systems that lack the usual support. The other helpers
// measure an existing file and clean up.

import { createReadStream } from "node:fs";
import { crc32 } from "node:zlib";
import { systemErrorCode } from "@acme/runtime/files";
import {
  afterCall,
  backgroundCalls,
  type FileCalls,
  type MaybePromise,
  type OpenFile,
  type WriteResult,
} from "./write-parts.js";

/** Error codes that mean the file system or a kernel setting forbids hard links. */
const NO_HARD_LINKS = new Set(["EPERM", "EACCES", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EMLINK"]);
/** Error codes that mean the file system cannot sync folders, or the folder no longer exists. */
const NO_FOLDER_SYNC = new Set(["ENOENT", "EINVAL", "EISDIR", "EPERM", "EBADF", "ENOTSUP"]);

interface Claim {
  readonly temporary: string;
  readonly path: string;
  readonly replace: boolean;
}

/** Gives the temporary file its name; false when the name was taken and must be kept. */
export function claimName(claim: Claim, calls: FileCalls): MaybePromise<boolean> {
  const { temporary, path, replace } = claim;
  return afterCall(
    () => (replace ? calls.rename(temporary, path) : calls.link(temporary, path)),
    () => true,
    (error) => (replace ? Promise.reject(error) : claimWithoutLink(claim, error, calls)),
  );
}

/** Handles the `error` of a failed hard link, falling back to a rename if links are not allowed. */
async function claimWithoutLink({ temporary, path }: Claim, error: unknown, calls: FileCalls) {
  // A network file system may fail a retransmitted request although the original succeeded. If the name
  // points to our inode, the link worked.
  const temporaryStats = await calls.stat(temporary);
  const targetStats = await statIfExists(path, calls);
  if (
    targetStats !== undefined &&
    temporaryStats.ino === targetStats.ino &&
    temporaryStats.dev === targetStats.dev
  )
    return true;
  if (systemErrorCode(error) === "EEXIST") return false;
  if (!NO_HARD_LINKS.has(systemErrorCode(error) ?? "")) throw error;
  if (targetStats !== undefined) return false;
  await calls.rename(temporary, path);
  return true;
}

async function statIfExists(path: string, calls: FileCalls) {
  try {
    return await calls.stat(path);
  } catch {
    return undefined;
  }
}

/**
 * Flushes a folder's entries to disk. Does nothing if the file system does not support this.
 *
 * @param folder - the folder's path
 * @example
 * const tree = file({ members: { result_0: dataset([1]) } });
 * await publishFile("out/f_0.h5", tree, { syncsFolder: false });
 * await syncFolder("out");
 */
export async function syncFolder(
  folder: string,
  calls: FileCalls = backgroundCalls,
): Promise<void> {
  try {
    const handle = await calls.open(folder, "r");
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (!NO_FOLDER_SYNC.has(systemErrorCode(error) ?? "")) throw error;
  }
}

/** Returns the size and checksum of an existing file. */
export async function measureFile(path: string): Promise<WriteResult> {
  let bytes = 0;
  let sum = 0;
  for await (const chunk of createReadStream(path, { highWaterMark: 1 << 20 })) {
    bytes += (chunk as Buffer).length;
    sum = crc32(chunk as Buffer, sum);
  }
  return { bytes, crc32: sum };
}

/** Deletes a temporary file. Errors are ignored, so that they neither fail a publication nor hide another error. */
export function removeTemporary(path: string, calls: FileCalls): MaybePromise<void> {
  const ignore = () => {};
  return afterCall(() => calls.unlink(path), ignore, ignore);
}

/** Closes a file after a failure, without hiding the original error. */
export async function closeQuietly(handle: OpenFile): Promise<void> {
  try {
    await handle.close();
  } catch {
    // The descriptor is released even if closing fails.
  }
}
