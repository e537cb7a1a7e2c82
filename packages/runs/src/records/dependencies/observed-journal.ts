// Reads and merges the workers' file observations in `.acme/.observed/`. Each worker thread appends to its
// own file, so losing a coordinator loses no observations. The run's owner merges these files into one.

import { open, rename } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ObservedLine, Output } from "@acme/changes";
import {
  absentFile,
  type Dependency,
  moveDependency,
  Observations,
  rerunLimits,
  stampOf,
} from "@acme/changes";
import { makeSubfolder, namesIn, readTextNow } from "@acme/runtime/files";
import { convertLines, type EarlierLine, isEarlierLine } from "../migrations/observations.js";
import type { Move } from "../project-move.js";
import type { Ownership } from "../run-owner.js";
import type { RunPaths } from "../run-paths.js";
import { isNonNegativeInteger } from "../run-trust.js";

/** The names sort so that each process's lines are read in call order. */
const mergedFileName = "0-all.ndjson";
const mergingPrefix = "1-";

/**
 * @param moveFrom - translates the paths of calls that ran in another working directory
 * @returns also the revisions whose converted lines had gaps
 * @throws errors of the file system
 */
export async function readObservations(
  { observed }: RunPaths,
  moveFrom: (cwd: string) => Move | undefined,
  resultCount: number,
): Promise<{ observations: Observations; earlierGaps: ReadonlySet<number> }> {
  const observations = new Observations();
  const earlierLines: EarlierLine[] = [];
  let lineCount = 0;
  for (const name of (await namesIn(observed)).sort()) {
    for (const text of readTextOrEmpty(join(observed, name)).split("\n")) {
      try {
        const line = text === "" ? undefined : parseLine(text);
        if (line && isEarlierLine(line)) earlierLines.push(line);
        else if (line) observations.add(withLastStates(relocateLine(line, moveFrom)));
      } catch {
        // Skip a partial line from a crash. Its result was never published.
      }
      if (++lineCount % rerunLimits.linesPerTurn === 0) await nextTurn();
    }
  }
  for (const line of convertLines(earlierLines, resultCount))
    observations.add(relocateLine(line, moveFrom));
  const earlierGaps = new Set(earlierLines.flatMap(({ gaps, revision }) => (gaps ? revision : [])));
  return { observations, earlierGaps };
}

/** Empty if the file has just been merged. */
const readTextOrEmpty = (path: string): string => readTextNow(path) ?? "";

function parseLine(text: string): ObservedLine | EarlierLine {
  const line = JSON.parse(text) as ObservedLine;
  if (Number.isSafeInteger(line.i) && isNonNegativeInteger(line.revision)) return line;
  throw new SyntaxError("the line has no valid call number or revision");
}

/** A call that was killed could not record how it left its outputs, so they count as it left them. */
function withLastStates(line: ObservedLine): ObservedLine {
  if (!("cwd" in line) || !line.isUnfinished) return line;
  const outputs = (line.outputs ?? []).map(([path, how, stamp]): Output => {
    if (how === "folder") return [path, how, stamp];
    const now = stampOf(path);
    return [path, how === "removed" && now ? "made" : how, now ?? absentFile];
  });
  return { ...line, outputs };
}

function relocateLine(
  line: ObservedLine,
  moveFrom: (cwd: string) => Move | undefined,
): ObservedLine {
  if (!("cwd" in line)) return line;
  const move = moveFrom(line.cwd);
  if (move === undefined) return line;
  const moveAll = (all: readonly Dependency[] = []) => all.map((one) => moveDependency(one, move));
  return {
    ...line,
    used: moveAll(line.used),
    defines: (line.defines ?? []).map(([id, entries]) => [id, moveAll(entries)]),
    persistent: moveAll(line.persistent),
    common: moveAll(line.common),
    uses: (line.uses ?? []).map(([path, ...rest]) => [move(path), ...rest]),
    outputs: (line.outputs ?? []).map(([path, ...rest]) => [move(path), ...rest]),
    stale: (line.stale ?? []).map(move),
    ...(line.hashes && { hashes: line.hashes.map(([path, hashed]) => [move(path), hashed]) }),
  };
}

/**
 * Merges the workers' files, so that they do not accumulate over sessions, and deletes their overwrite logs.
 *
 * @param ownerLines - lines to add
 * @param filesLeft - without such lines, up to this many files stay as they are
 */
export async function mergeObservations(
  owner: Ownership,
  { observed, overwrites }: RunPaths,
  ownerLines: readonly ObservedLine[],
  filesLeft = 0,
): Promise<void> {
  await mergeFiles(owner, observed, ownerLines, filesLeft);
  // This comes last, since the owner's lines include those from the trails of killed calls in that folder. A worker
  // that is still stopping may add an entry. The next session then deletes the folder.
  await owner.delete(overwrites).catch(() => undefined);
}

async function mergeFiles(
  owner: Ownership,
  observed: string,
  ownerLines: readonly ObservedLine[],
  filesLeft: number,
): Promise<void> {
  const names = (await namesIn(observed)).filter((name) => name !== mergedFileName).sort();
  if (names.length <= filesLeft && ownerLines.length === 0) return;
  makeSubfolder(observed);
  const mergedPaths: string[] = [];
  const mergedFile = await open(join(observed, mergedFileName), "a");
  try {
    for (const name of names) {
      // Rename first, so that a running worker starts a new file instead of appending to one that is about
      // to be deleted.
      const path = join(observed, `${mergingPrefix}${name}`);
      await rename(join(observed, name), path);
      await mergedFile.appendFile(`\n${readTextOrEmpty(path)}`);
      mergedPaths.push(path);
    }
    await mergedFile.appendFile(ownerLines.map((line) => `\n${JSON.stringify(line)}\n`).join(""));
    await mergedFile.sync();
  } finally {
    await mergedFile.close();
  }
  for (const path of mergedPaths) await owner.delete(path);
}
