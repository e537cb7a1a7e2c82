// The end of a job's own output, from the file that the batch system writes.
// Must not know what the job was.

import { existsSync } from "node:fs";
import { open } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { cleanUpSync, namesIn, namesInSync, statCached } from "@acme/runtime/files";

/**
 * Empty when there is none: the job may not have started, or its node cannot write there.
 *
 * @param path - one `*` in the file's name stands for anything
 */
export async function readTail(path: string | null, bytes: number): Promise<string> {
  if (path === null) return "";
  try {
    await using file = await open(await found(path));
    const { size } = await file.stat();
    const length = Math.min(size, bytes);
    const { buffer } = await file.read(Buffer.alloc(length), 0, length, size - length);
    const text = buffer.toString("utf8").trimEnd();
    // The first line is only a part of one.
    return length < size ? text.slice(text.indexOf("\n") + 1) : text;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== undefined) return "";
    throw error;
  }
}

async function found(path: string): Promise<string> {
  const [start = "", end] = basename(path).split("*");
  if (end === undefined) return path;
  const names = await namesIn(dirname(path));
  const name = names.find((each) => each.startsWith(start) && each.endsWith(end));
  return name === undefined ? path : join(dirname(path), name);
}

// Clears away what jobs of clusters that are long gone have printed: it was kept since something had
// gone wrong.

/**
 * @param logs - folder with one folder per cluster
 * @param clusters - where those that are there have a folder of the same name
 */
export function removeOldLogs(logs: string, clusters: string, olderThanMs: number): void {
  for (const name of namesInSync(logs)) {
    if (existsSync(join(clusters, name))) continue;
    const folder = join(logs, name);
    const changed = statCached(folder)?.mtimeMs ?? olderThanMs;
    if (changed < olderThanMs) cleanUpSync(folder);
  }
}
