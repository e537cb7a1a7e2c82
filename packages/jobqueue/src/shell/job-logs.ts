// Reads the end of a job's log file, and removes old logs.

import { existsSync } from "node:fs";
import { open } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { cleanUpSync, namesIn, namesInSync, statCached } from "@acme/runtime/files";

/**
 * Returns the end of a log, or "" if there is none. The job may not have started, or may be unable to write
 * it.
 *
 * @param path - the file name may contain one `*` wildcard
 */
export async function readTail(path: string | null, bytes: number): Promise<string> {
  if (path === null) return "";
  try {
    await using file = await open(await resolveLogPath(path));
    const { size } = await file.stat();
    const length = Math.min(size, bytes);
    const { buffer } = await file.read(Buffer.alloc(length), 0, length, size - length);
    const text = buffer.toString("utf8").trimEnd();
    // Drop the incomplete first line.
    return length < size ? text.slice(text.indexOf("\n") + 1) : text;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== undefined) return "";
    throw error;
  }
}

async function resolveLogPath(path: string): Promise<string> {
  const [prefix = "", suffix] = basename(path).split("*");
  if (suffix === undefined) return path;
  const names = await namesIn(dirname(path));
  const name = names.find((each) => each.startsWith(prefix) && each.endsWith(suffix));
  return name === undefined ? path : join(dirname(path), name);
}

/**
 * Removes the old logs of clusters that no longer exist. Such logs were kept because something went wrong.
 *
 * @param logsFolder - the folder with one log folder per cluster
 * @param clustersFolder - the folder with the directories of existing clusters
 * @param olderThanMs - a time in epoch milliseconds; folders last modified before it are removed
 */
export function removeOldLogs(
  logsFolder: string,
  clustersFolder: string,
  olderThanMs: number,
): void {
  for (const name of namesInSync(logsFolder)) {
    if (existsSync(join(clustersFolder, name))) continue;
    const folder = join(logsFolder, name);
    const modifiedMs = statCached(folder)?.mtimeMs ?? olderThanMs;
    if (modifiedMs < olderThanMs) cleanUpSync(folder);
  }
}
