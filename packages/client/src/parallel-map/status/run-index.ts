// Where this user's recent runs are: a small file for each below ACME_HOME, since several machines
// write there, and appending to one file is not safe on NFS. The state of a run is only in its folder.

import { createHash } from "node:crypto";
import { mkdir, readFile, realpath } from "node:fs/promises";
import { isAbsolute, join, resolve } from "node:path";
import { clustersFolder } from "@acme/credentials";
import { publishBytes } from "@acme/hdf5";
import { forEachFile, type StoredRun } from "@acme/runs";
import { namesIn, removeFile, statCached } from "@acme/runtime/files";
import { runListLimits } from "./limits.js";

export interface IndexedRun {
  /** Tells the run from a later one in the same folder. */
  readonly runId: string;
  readonly folder: string;
  readonly function: string;
  readonly name: string;
  /** When it was last started or resumed, in ISO 8601 format. */
  readonly started: string;
}

const indexFolder = (): string => resolve(clustersFolder(), "..", "runs");

/** Never rejects: a map does not need the list, and may have a home folder that is full or read-only. */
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
    // Named after the place, so that a run replaces the one that was there before, and itself.
    const place = JSON.stringify([await realpath(paths.folder), name]);
    const file = `${createHash("sha256").update(place).digest("hex").slice(0, 24)}.json`;
    await mkdir(index, { recursive: true, mode: 0o700 });
    const bytes = Buffer.from(JSON.stringify(entry));
    await publishBytes(join(index, file), [bytes], { replace: true, syncsFile: false });
    await dropOldest(index);
  } catch {
    // The run is missing from the list, and nothing else is lost.
  }
}

/** Many at a time, so that few maps have to look at every file. */
async function dropOldest(index: string): Promise<void> {
  const names = await namesIn(index);
  if (names.length <= runListLimits.remembered + runListLimits.surplus) return;
  const files: { path: string; changedMs: number }[] = [];
  await forEachFile(names, async (name) => {
    const path = join(index, name);
    const found = statCached(path);
    if (found !== undefined) files.push({ path, changedMs: found.mtimeMs });
  });
  const old = files.sort((a, b) => b.changedMs - a.changedMs).slice(runListLimits.remembered);
  await forEachFile(old, ({ path }) => removeFile(path));
}

/** Newest first. Damaged entries are left out. @throws errors of the file system */
export async function indexedRuns(): Promise<IndexedRun[]> {
  const index = indexFolder();
  const names = await namesIn(index);
  const entries: IndexedRun[] = [];
  const published = names.filter((name) => /^[0-9a-f]+\.json$/.test(name));
  await forEachFile(published, async (name) => {
    const entry: unknown = await readFile(join(index, name), "utf8")
      .then(JSON.parse)
      .catch(() => undefined);
    if (isEntry(entry)) entries.push(entry);
  });
  return entries.sort((a, b) => Date.parse(b.started) - Date.parse(a.started));
}

function isEntry(value: unknown): value is IndexedRun {
  const { runId, folder, function: title, name, started } = Object(value);
  const areTexts = [runId, folder, title, name, started].every((one) => typeof one === "string");
  return areTexts && isAbsolute(folder) && Number.isFinite(Date.parse(started));
}
