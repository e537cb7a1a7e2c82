// Finds the results that are on disk, by the names of their files and by what the journal says of them.
// Calls appear under their numbers, not their positions, unless a function says otherwise.
import { statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isTemporaryName } from "@acme/hdf5";
import { mapLimits } from "../../limits.js";
import { checksum, describeResult, type WrittenResult } from "../calls/result-files.js";
import { byPosition } from "../rerun/match-calls.js";
import { firstOf } from "../rerun/plan-text.js";
import type { Journal } from "./journal.js";
import type { KnownRun } from "./run-description.js";
import { forEachFile, namesIn, type RunPaths } from "./run-paths.js";

/** How many calls there must be, as far as results tell. */
export function callsIn(...results: readonly ReadonlyMap<number, unknown>[]): number {
  let last = -1;
  for (const one of results) for (const index of one.keys()) last = Math.max(last, index);
  return last + 1;
}

/** What lies in the folder of the results of a run, by name. */
export interface ResultNames {
  /** The file of each call that has one, by index. */
  readonly files: ReadonlyMap<number, string>;
  /** Temporary files, and outputs without the file that tells of them: their processes died. */
  readonly leftOver: readonly string[];
  /** What belongs to no call. */
  readonly others: readonly string[];
}

export async function resultNames({
  payload,
  name,
  staging,
}: Pick<RunPaths, "payload" | "name" | "staging">): Promise<ResultNames> {
  const found = new Map<number, string>();
  const [leftOver, others]: [string[], string[]] = [[], []];
  const there = new Set(await namesIn(payload));
  for (const file of there) {
    const index = indexOf(file, name);
    const output = /^(.+)\.result_\d+\.msgpack$/.exec(file)?.[1];
    const isOutput = output !== undefined && indexOf(`${output}.h5`, name) !== undefined;
    if (isTemporaryName(file) || (isOutput && !there.has(`${output}.h5`))) leftOver.push(file);
    else if (index === undefined && !isOutput && file !== basename(staging)) others.push(file);
    // Of two forms of one result, by two attempts, the container can show the first.
    else if (index !== undefined && (file.endsWith(".h5") || !found.has(index)))
      found.set(index, file);
  }
  return { files: new Map([...found].sort(([a], [b]) => a - b)), leftOver, others };
}

/** The number of the call that a file name belongs to. */
export function indexOf(file: string, name: string): number | undefined {
  if (!file.startsWith(`${name}_`)) return undefined;
  const digits = /^(0|[1-9]\d*)\.(?:h5|msgpack|pickle)$/.exec(file.slice(name.length + 1))?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Results that are on disk, whole. */
export interface FoundResults {
  readonly done: Map<number, WrittenResult>;
  /** Calls whose files were whole but not in the journal. */
  readonly adopted: readonly number[];
  /** Files whose content has changed since they were written. */
  readonly damaged: readonly string[];
}

export const damagedText = (damaged: readonly string[]): string =>
  `damaged, with a wrong checksum: ${firstOf(damaged, ", ", mapLimits.fallbacksTold)}`;

/** The files of the results that count: those of calls that the run has or had, unless outdated. */
export function currentFiles(
  { run, calls }: KnownRun,
  journal: Journal,
  { files }: ResultNames,
): Map<number, string> {
  const numbers = (run.count ?? Number.POSITIVE_INFINITY) + calls.removed.length;
  return new Map([...files].filter(([id]) => id < numbers && !journal.outdated.has(id)));
}

/** Whether the container of a run is going to get a copy of its results, unasked. */
export function isCopied({ run }: KnownRun, journal: Journal, isLinked: boolean): boolean {
  const arrays = [...journal.done.values()].filter(({ shapes }) => shapes !== undefined);
  // The fields of objects are in every container.
  if (arrays.length < journal.done.size) return true;
  if (isLinked) return false;
  if (run.resultShape !== null && (run.count ?? arrays.length) > mapLimits.viewFiles) return true;
  const bytes = arrays.reduce((sum, result) => sum + result.bytes, 0);
  return arrays.length <= mapLimits.componentsHeld && bytes <= mapLimits.containerBytes;
}

/**
 * Looks which results are there. A file that the journal knows must have its size, and its checksum
 * where that is asked for; every other file is opened.
 *
 * @param options - `removes`: what is no result is removed, halves of files and temporary ones;
 *   `checksSinceMs`: files that were modified later are read for their checksums
 */
export async function findResults(
  known: KnownRun,
  journal: Journal,
  { removes, checksSinceMs }: { readonly removes: boolean; readonly checksSinceMs: number },
): Promise<FoundResults> {
  const { run, paths } = known;
  const { payload } = paths;
  const names = await resultNames(paths);
  const remove = async (file: string): Promise<void> => {
    if (removes) await rm(join(payload, file), { force: true });
  };
  for (const file of names.leftOver) await remove(file);
  const found: [number, WrittenResult, boolean][] = [];
  const damaged: string[] = [];
  await forEachFile(currentFiles(known, journal, names), async ([index, file]) => {
    const [path, told] = [join(payload, file), journal.done.get(index)];
    const { size, mtimeMs } = statSync(path);
    if (told?.file === file && size === told.bytes) {
      const isBelieved = run.fsync && mtimeMs <= checksSinceMs;
      if (isBelieved || (await checksum(path)) === told.crc32)
        return void found.push([index, told, false]);
      damaged.push(file);
      return remove(file);
    }
    // Nothing was flushed: headers may be there without elements, and only a checksum tells.
    const result = run.fsync ? await describeResult(payload, file) : undefined;
    if (result !== undefined) found.push([index, result, true]);
    else await remove(file);
  });
  found.sort(([a], [b]) => a - b);
  return {
    done: new Map(found.map(([index, result]) => [index, result])),
    adopted: found.filter(([, , isNew]) => isNew).map(([index]) => index),
    damaged: damaged.sort(),
  };
}

/** Passes on, by position, the results of cancelled calls that finish anyway, until no more arrive. */
export async function collectLateResults(
  run: Pick<KnownRun, "paths" | "calls"> & { readonly done: ReadonlyMap<number, unknown> },
  payload: string,
  onResult: (index: number, result: WrittenResult) => void,
): Promise<void> {
  for (let before = -1; before !== run.done.size; ) {
    await sleep(mapLimits.cancelledMs);
    const { files } = await resultNames({ ...run.paths, payload });
    const late = [...byPosition(run.calls, files)].filter(([i]) => !run.done.has(i));
    before = run.done.size;
    await forEachFile(late, async ([i, name]) => {
      const result = await describeResult(payload, name);
      if (result !== undefined) onResult(i, result);
    });
  }
}
