// The index of this user's recent runs, which stores their locations but not their state. Each run has its
// own file below ACME_HOME, since appending to one file from several machines is not safe on NFS.

import { createHash } from "node:crypto";
import { mkdir, readFile, realpath } from "node:fs/promises";
import { isAbsolute, join, resolve } from "node:path";
import { clustersFolder } from "@acme/credentials";
import { publishBytes } from "@acme/hdf5";
import { forEachFile, type StoredRun } from "@acme/runs";
import { namesIn, removeFile, statCached } from "@acme/runtime/files";
import { runListLimits } from "./limits.js";

export interface IndexedRun {
  /** Distinguishes the run from a later run in the same folder. */
  readonly runId: string;
  readonly folder: string;
  readonly function: string;
  readonly name: string;
  /** When it was last started or resumed, in ISO 8601 format. */
  readonly started: string;
}

const indexFolder = (): string => resolve(clustersFolder(), "..", "runs");

/** Adds a run to the index. Never rejects, since a map must work even if the home folder is full or read-only. */
export async function indexRun({ run, paths }: Pick<StoredRun, "run" | "paths">): Promise<void> {
  const { runId, name } = run;
  const started = new Date().toISOString();
  try {
    const index = indexFolder();
    const entry: IndexedRun = {
      runId,
      folder: paths.folder,
      function: run.function,
      name,
      started,
    };
    // Name the file after the run's location, so that it replaces any earlier entry for that location.
    const location = JSON.stringify([await realpath(paths.folder), name]);
    const file = `${createHash("sha256").update(location).digest("hex").slice(0, 24)}.json`;
    await mkdir(index, { recursive: true, mode: 0o700 });
    const bytes = Buffer.from(JSON.stringify(entry));
    await publishBytes(join(index, file), [bytes], { replace: true, syncsFile: false });
    await dropOldest(index);
  } catch {
    // The only consequence is that the run is not listed.
  }
}

/** Removes the oldest entries in bulk, so that most maps do not have to stat every file. */
async function dropOldest(index: string): Promise<void> {
  const names = await namesIn(index);
  if (names.length <= runListLimits.maxIndexedRuns + runListLimits.indexSlack) return;
  const files: { path: string; changedMs: number }[] = [];
  await forEachFile(names, async (name) => {
    const path = join(index, name);
    const stats = statCached(path);
    if (stats !== undefined) files.push({ path, changedMs: stats.mtimeMs });
  });
  const oldestFiles = files
    .sort((a, b) => b.changedMs - a.changedMs)
    .slice(runListLimits.maxIndexedRuns);
  await forEachFile(oldestFiles, ({ path }) => removeFile(path));
}

/** Returns the indexed runs, newest first, skipping damaged entries. File system errors are thrown. */
export async function indexedRuns(): Promise<IndexedRun[]> {
  const index = indexFolder();
  const names = await namesIn(index);
  const entries: IndexedRun[] = [];
  const entryNames = names.filter((name) => /^[0-9a-f]+\.json$/.test(name));
  await forEachFile(entryNames, async (name) => {
    const entry: unknown = await readFile(join(index, name), "utf8")
      .then(JSON.parse)
      .catch(() => undefined);
    if (isEntry(entry)) entries.push(entry);
  });
  return entries.sort((a, b) => Date.parse(b.started) - Date.parse(a.started));
}

function isEntry(value: unknown): value is IndexedRun {
  const { runId, folder, function: functionName, name, started } = Object(value);
  const areStrings = [runId, folder, functionName, name, started].every(
    (one) => typeof one === "string",
  );
  return areStrings && isAbsolute(folder) && Number.isFinite(Date.parse(started));
}
