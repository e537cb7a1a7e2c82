// Appends what a worker's thread has observed of its calls to a file of its own in `.acme/.observed/`.
// What the lines mean is not known here.

import { randomUUID } from "node:crypto";
import { closeSync, fdatasyncSync, mkdirSync, openSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeError } from "@acme/hdf5";
import { systemCodeOf, unlessGone } from "@acme/runtime/files";
import type { ObservedLine } from "../core/observed-lines.js";

/** Sorts after the files that the owner of a run has merged. */
const ownName = `2-${randomUUID()}.ndjson`;

/**
 * The file is closed each time, which is when NFS shows its content to other hosts.
 *
 * @param options - `syncs`: the lines are on the disk when this returns
 * @throws Hdf5Error
 */
export function appendObserved(
  folder: string,
  lines: readonly ObservedLine[],
  { syncs }: { readonly syncs: boolean },
): void {
  // Half a line from a full disk would swallow the first of these.
  const text = `\n${lines.map((line) => JSON.stringify(line)).join("\n")}\n`;
  try {
    const file = openOwn(folder);
    try {
      writeFileSync(file, text);
      if (syncs) fdatasyncSync(file);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    throw writeError(join(folder, ownName), text.length, error);
  }
}

function openOwn(folder: string): number {
  const path = join(folder, ownName);
  try {
    return openSync(path, "a");
  } catch (error) {
    unlessGone(error);
  }
  try {
    // Not recursively: a run folder that was deleted is not to come back.
    mkdirSync(folder);
  } catch (error) {
    if (systemCodeOf(error) !== "EEXIST") throw error;
  }
  return openSync(path, "a");
}
