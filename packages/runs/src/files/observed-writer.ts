// Appends a slot's observations to that slot's own file in `.acme/.observed/`.

import { randomUUID } from "node:crypto";
import { closeSync, fdatasync, openSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import type { ObservedLine } from "@acme/changes/records";
import { writeError } from "@acme/hdf5";
import { ignoreIfGone, makeSubfolder } from "@acme/runtime/files";
import { perSlot } from "@acme/runtime/task";

/** This slot's file name. The prefix sorts it after the files with merged, earlier observations. */
const slotFileName = perSlot(() => `2-${randomUUID()}.ndjson`);

/**
 * Appends lines at once, and closes the file, because NFS shows new content to other hosts only after a close.
 *
 * @returns with `syncs`, a promise that resolves when the lines are on disk
 * @throws Hdf5Error, which is also the reason of the promise
 */
export function appendObserved(
  folder: string,
  lines: readonly ObservedLine[],
  { syncs }: { readonly syncs: boolean },
): Promise<void> | undefined {
  const path = join(folder, slotFileName());
  // Start with a newline, in case a full disk has left a partial line.
  const text = `\n${lines.map((line) => JSON.stringify(line)).join("\n")}\n`;
  const fail = (error: unknown): never => {
    throw writeError(path, text.length, error);
  };
  try {
    const file = openToAppend(path);
    let syncing: Promise<void> | undefined;
    try {
      writeFileSync(file, text);
      if (syncs) syncing = promisify(fdatasync)(file);
    } finally {
      if (syncing === undefined) closeSync(file);
    }
    return syncing?.finally(() => closeSync(file)).catch(fail);
  } catch (error) {
    return fail(error);
  }
}

function openToAppend(path: string): number {
  try {
    return openSync(path, "a");
  } catch (error) {
    ignoreIfGone(error);
  }
  makeSubfolder(dirname(path));
  return openSync(path, "a");
}
