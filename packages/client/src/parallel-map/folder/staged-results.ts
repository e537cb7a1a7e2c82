// In a run that has been updated, workers write into a hidden folder, and each result is moved to its
// name when it is safe. So an outdated result stays until its successor exists, and after a crash the
// place of a file tells which of the two it is.
import { existsSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describeResult, payloadFile, type WrittenResult } from "../calls/result-files.js";
import { resultNames } from "./found-results.js";
import type { DoneEntry, Journal } from "./journal.js";
import type { KnownRun } from "./run-description.js";
import type { RunPaths } from "./run-paths.js";
import { isFileName } from "./run-trust.js";

/**
 * Moves one result to its name. The journal is written first: a crash in between leaves the result in
 * the hidden folder, where it is found again.
 *
 * @param older - the further files of the result that it replaces
 */
export function promote(
  { payload, staging, name }: RunPaths,
  { journal, entry }: { readonly journal: Journal; readonly entry: DoneEntry },
  older: readonly string[] = [],
): void {
  const { i, file, apart = [] } = entry;
  journal.addNow([entry]);
  const forms = ["h5", "msgpack", "pickle"].map((extension) => payloadFile(name, i, extension));
  for (const other of [...forms, ...older]) {
    if (other !== file && !apart.includes(other)) rmSync(join(payload, other), { force: true });
  }
  // The file that names the others comes last; they may have been moved before a crash.
  for (const part of apart.filter((one) => existsSync(join(staging, one)))) {
    renameSync(join(staging, part), join(payload, part));
  }
  renameSync(join(staging, file), join(payload, file));
}

/** The whole results in the hidden folder, by the numbers of their calls. */
export async function stagedResults(
  { run, paths }: KnownRun,
  journal: Journal,
): Promise<Map<number, WrittenResult>> {
  const found = new Map<number, WrittenResult>();
  for (const [i, file] of (await resultNames({ ...paths, payload: paths.staging })).files) {
    const result = await describeResult(paths.staging, file);
    const told = journal.done.get(i);
    // Without flushing, only a checksum in the journal shows that a file is whole.
    const isRight = told === undefined ? run.fsync : told.crc32 === result?.crc32;
    // The names of its further files come from the file itself, and are moved.
    const hasOwnParts = (result?.apart ?? []).every(isFileName);
    if (result !== undefined && isRight && hasOwnParts) found.set(i, result);
  }
  return found;
}

/** Takes in what a process that died has left in the hidden folder, and removes that. */
export async function promoteLeftOver(known: KnownRun, journal: Journal): Promise<void> {
  const { run, paths } = known;
  for (const [i, written] of await stagedResults(known, journal)) {
    const { codeHash: code = run.code.at(-1)?.sha256 ?? "", ...result } = written;
    const entry = { state: "done", t: Date.now(), i, ...result, code, adopted: true } as const;
    promote(paths, { journal, entry }, journal.outdated.get(i));
  }
  rmSync(paths.staging, { recursive: true, force: true });
}
