// Appends a worker thread's observations to that thread's own file in `.acme/.observed/`.

import { randomUUID } from "node:crypto";
import { closeSync, fdatasyncSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeError } from "@acme/hdf5";
import { ignoreIfGone, makeSubfolder } from "@acme/runtime/files";
import type { ObservedLine } from "../core/observed-lines.js";

/** This thread's file name. The prefix sorts it after the files with merged, earlier observations. */
const threadFileName = `2-${randomUUID()}.ndjson`;

/**
 * Appends lines and closes the file, because NFS shows new content to other hosts only after a close.
 *
 * @param options - with `syncs`, the lines are on disk when this returns
 * @throws Hdf5Error
 */
export function appendObserved(
  folder: string,
  lines: readonly ObservedLine[],
  { syncs }: { readonly syncs: boolean },
): void {
  // Start with a newline, in case a full disk has left a partial line.
  const text = `\n${lines.map((line) => JSON.stringify(line)).join("\n")}\n`;
  try {
    const file = openThreadFile(folder);
    try {
      writeFileSync(file, text);
      if (syncs) fdatasyncSync(file);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    throw writeError(join(folder, threadFileName), text.length, error);
  }
}

function openThreadFile(folder: string): number {
  const path = join(folder, threadFileName);
  try {
    return openSync(path, "a");
  } catch (error) {
    ignoreIfGone(error);
  }
  makeSubfolder(folder);
  return openSync(path, "a");
}
