// The index of this user's recent runs, which stores their locations but not their state. Each run has its
// own file below ACME_HOME, since appending to one file from several machines is not safe on NFS.

import { createHash } from "node:crypto";
import { mkdir, readFile, realpath } from "node:fs/promises";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { type Observations, outputFolders } from "@acme/changes";
import { clustersFolder } from "@acme/credentials";
import { publishBytes } from "@acme/hdf5";
import { forEachFile, type StoredRun } from "@acme/runs";
import { namesIn, removeFile, statCached, tryLstat } from "@acme/runtime/files";
import { runListLimits } from "./limits.js";
import { stageLimits } from "./stages/limits.js";

export interface IndexedRun {
  /** Distinguishes the run from a later run in the same folder. */
  readonly runId: string;
  readonly folder: string;
  readonly function: string;
  readonly name: string;
  /** When it was last started or resumed, in ISO 8601 format. */
  readonly started: string;
  /** The folders below which its calls have written files. Undefined until its session has ended. */
  readonly writes?: readonly string[] | undefined;
}

const indexFolder = (): string => resolve(clustersFolder(), "..", "runs");

let lastWrite: Promise<void> = Promise.resolve();

/** Changes run one after another, and never reject: a map must work even if the home folder is full or read-only. */
function changeEntry(paths: StoredRun["paths"], change: (path: string) => Promise<void>) {
  const index = indexFolder();
  const write = async () => {
    // Name the file after the run's location, so that it replaces any earlier entry for that location.
    const location = JSON.stringify([await realpath(paths.folder), paths.name]);
    const file = `${createHash("sha256").update(location).digest("hex").slice(0, 24)}.json`;
    await change(join(index, file));
  };
  lastWrite = lastWrite.then(write).catch(() => {});
  return lastWrite;
}

const writeEntry = (path: string, entry: IndexedRun) =>
  publishBytes(path, [Buffer.from(JSON.stringify(entry))], { replace: true, syncsFile: false });

/** Adds a run to the index. */
export function indexRun({ run, paths }: Pick<StoredRun, "run" | "paths">): Promise<void> {
  const { runId, name } = run;
  const started = new Date().toISOString();
  return changeEntry(paths, async (path) => {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeEntry(path, { runId, folder: paths.folder, function: run.function, name, started });
    await dropOldest(dirname(path));
  });
}

/** Adds where a run has written, so that the search for the writer of a file need not open every run. */
export const indexOutputs = ({ paths }: StoredRun, observations: Observations): Promise<void> =>
  changeEntry(paths, async (path) => {
    const writes = outputFolders(observations, stageLimits.outputFolders);
    await writeEntry(path, { ...JSON.parse(await readFile(path, "utf8")), writes });
  });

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

/** What this process has read, by file and version. Reading a full list for each map would add half to a small one. */
let readEntries = new Map<string, IndexedRun>();

/** Returns the indexed runs, newest first, skipping damaged entries. File system errors are thrown. */
export async function indexedRuns(): Promise<IndexedRun[]> {
  const index = indexFolder();
  const names = await namesIn(index);
  const entries = new Map<string, IndexedRun>();
  const entryNames = names.filter((name) => /^[0-9a-f]+\.json$/.test(name));
  await forEachFile(entryNames, async (name) => {
    const path = join(index, name);
    // An entry is replaced and never rewritten, so the listing has made NFS forget its earlier attributes.
    const stats = tryLstat(path);
    const version = `${path} ${stats?.ino} ${stats?.size} ${stats?.ctimeMs}`;
    const entry: unknown =
      readEntries.get(version) ??
      (await readFile(path, "utf8")
        .then(JSON.parse)
        .catch(() => undefined));
    if (isEntry(entry)) entries.set(version, entry);
  });
  readEntries = entries;
  return [...entries.values()].sort((a, b) => Date.parse(b.started) - Date.parse(a.started));
}

function isEntry(value: unknown): value is IndexedRun {
  const { runId, folder, function: functionName, name, started, writes = [] } = Object(value);
  const areStrings = [runId, folder, functionName, name, started].every(
    (one) => typeof one === "string",
  );
  return (
    areStrings &&
    Array.isArray(writes) &&
    isAbsolute(folder) &&
    Number.isFinite(Date.parse(started))
  );
}
