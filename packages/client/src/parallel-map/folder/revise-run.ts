// Brings the records of a run in line with a map that has been compared with it. Wherever a crash comes,
// the folder holds the old revision or the new one, and no outdated result counts as done.
import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { syncFolder } from "@acme/hdf5";
import { encodeValue } from "@acme/serialize";
import { pythonFacts, sourceFile } from "../../python/python-function.js";
import { writeFrames } from "../calls/frame-files.js";
import type { WrittenResult } from "../calls/result-files.js";
import { OutputExistsError } from "../map-errors.js";
import type { Comparison, RunAndMap } from "../rerun/compare-run.js";
import { byPosition, type CallList, taskIdAt } from "../rerun/match-calls.js";
import { placeOf } from "../rerun/project-move.js";
import { resultsInside } from "./container.js";
import type { Journal } from "./journal.js";
import { type KnownRun, type RunFile, writeRunFile } from "./run-description.js";
import { codePath, mainRecords, runPaths } from "./run-paths.js";
import { unpackContainer } from "./unpack-container.js";

interface Revision extends Pick<RunAndMap, "map" | "code" | "inputs" | "known" | "done"> {
  readonly journal: Journal;
  readonly compared: Comparison;
  /** The container has all results, and the files of the calls may be gone. */
  readonly isInside: boolean;
}

/** @returns the run as it is now, and the results that still count, by the numbers of their calls */
export async function reviseRun(given: Revision) {
  const { known, journal, compared } = given;
  const isRevised = compared.calls.isRevised || compared.stale.length > 0;
  const done = new Map(given.done);
  if (isRevised) {
    for (const [id, result] of await rescueResults(given)) done.set(id, result);
    // Lines that wait would come after these, and undo them.
    await journal.sync();
    journal.addNow(compared.stale.map((i) => ({ state: "outdated", t: Date.now(), i })));
    await journal.sync();
    for (const id of compared.stale) done.delete(id);
  }
  const next = nextRun(given, isRevised);
  await writeRecords(given, next, isRevised);
  compared.files.accept(next.run.revision ?? 0, { keepsOthers: next.calls.removed.length > 0 });
  if (isRevised)
    for (const old of [known.paths.inputs, known.paths.calls]) await rm(old, { force: true });
  await mkdir(next.paths.payload, { recursive: true });
  return { known: next, done, isInside: given.isInside && !isRevised };
}

/** The container is going to be replaced, and may have the only copy of some results. */
async function rescueResults({ known, journal, compared, isInside }: Revision) {
  const { paths, calls } = known;
  const dropped = new Set(compared.calls.dropped);
  const held = byPosition(calls, (await resultsInside(known, journal.done)) ?? new Map());
  const lost = [...held].filter(([at, { file, shapes }]) => {
    // Of a call that stays, deleting its file is a way to have it computed again.
    const isWanted = isInside || dropped.has(taskIdAt(calls, at));
    return isWanted && shapes !== undefined && !existsSync(join(paths.payload, file));
  });
  if (lost.length === 0) return new Map<number, WrittenResult>();
  await mkdir(paths.payload, { recursive: true });
  const written = await unpackContainer(known, new Map(lost), journal);
  await syncFolder(paths.payload);
  return written;
}

function nextRun({ map, code, inputs, known, compared }: Revision, isRevised: boolean): KnownRun {
  const { tidied: _, ...untidied } = known.run;
  const { name, output: kind, revision = 0, code: versions } = known.run;
  const { folder, records } = known.paths;
  const last = versions.at(-1);
  const isSame = last?.sha256 === compared.version;
  const since = isSame ? last.since : new Date().toISOString();
  const stored = code.hash === compared.version ? {} : { stored: code.hash };
  const target = pythonFacts(map.fn)?.target;
  const revised = {
    schema: 2,
    revision: revision + 1,
    count: map.inputs.count,
    inputs: inputs.facts,
  } as const;
  const run: RunFile = {
    ...(isRevised ? { ...untidied, ...revised } : known.run),
    fsync: known.run.fsync && (map.options.fsync ?? true),
    place: placeOf(map.cwd, folder),
    ...(target && { pythonFile: sourceFile(target) }),
    code: [
      ...(isSame ? versions.slice(0, -1) : versions),
      { sha256: compared.version, ...stored, since },
    ],
  };
  const isGuest = records !== mainRecords(folder);
  const paths = runPaths(folder, { name, kind, isGuest, revision: run.revision });
  const { ids, keys, removed } = compared.calls;
  const calls: CallList = isRevised || versions.length === 0 ? { ids, keys, removed } : known.calls;
  return { ...known, run, paths, calls };
}

/** `run.json` comes last, and flushes the names of the others with its own. */
async function writeRecords({ known, code, inputs }: Revision, next: KnownRun, isRevised: boolean) {
  const { run, paths, calls } = next;
  const isNew = known.run.code.length === 0;
  const how = { replace: true, syncsFolder: false };
  const writing = [writeFrames(codePath(paths, code.hash), code.frames, how)];
  if ((isNew || isRevised) && run.inputs.stored)
    writing.push(writeFrames(paths.inputs, inputs.frames, how));
  if (isRevised || (isNew && calls.keys !== undefined)) {
    writing.push(encodeValue(calls).then(({ frames }) => writeFrames(paths.calls, frames, how)));
  }
  await Promise.all(writing);
  if (isDeepStrictEqual(run, known.run)) return;
  if (!(await writeRunFile(paths.run, run, !isNew))) throw new OutputExistsError(paths.run);
}
