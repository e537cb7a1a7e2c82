// A run folder for those who look at it: which run it holds, what is done and what failed, and
// values that are not in HDF5. Changes nothing and computes nothing.
import { existsSync } from "node:fs";
import { readdir, readFile, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type FileSummary, inspectFile } from "@acme/hdf5";
import { expectKind } from "@acme/protocol";
import { readPythonPickle } from "@acme/python";
import { decodeValue, FunctionShipError } from "@acme/serialize";
import { ArgumentError } from "../../errors.js";
import type { All } from "../../known-options.js";
import { nameText } from "../advice.js";
import { readFrames } from "../calls/frame-files.js";
import { holdsNothing, type WrittenResult } from "../calls/result-files.js";
import type { ComputeMapOptions } from "../compute-options.js";
import { type DetachedStatus, statusOf } from "../detached/status.js";
import { submissionIn } from "../detached/submission.js";
import { plainEntries } from "../given-arguments.js";
import type { Inputs } from "../inputs.js";
import { NoRunError, SerializedFileError, systemCodeOf } from "../map-errors.js";
import { byPosition, otherTaskId } from "../rerun/match-calls.js";
import { moveBetween, workingFolder } from "../rerun/project-move.js";
import { type ContainerFields, fieldsIn, resultsInside } from "./container.js";
import { earlierOptions } from "./earlier-options.js";
import { callsIn, currentFiles, resultNames } from "./found-results.js";
import { Journal } from "./journal.js";
import { otherAuthorOf } from "./run-author.js";
import {
  givenArguments,
  isInContainer,
  type KnownRun,
  knownRun,
  readRunFile,
  restoreInputs,
} from "./run-description.js";
import { ownerOf } from "./run-owner.js";
import {
  fileNameOf,
  forEachFile,
  givenFolder,
  guestIn,
  mainRecords,
  runPaths,
} from "./run-paths.js";
import { restoreFunction } from "./stored-code.js";

/** A run, given as its folder or as the map that computed it. */
export type RunTarget =
  | string
  | {
      /** The path of the map's container. */
      readonly resultsContainer: string | undefined;
    };

/** The folder of a run. */
export function folderOf(target: RunTarget): string {
  if (typeof target === "string") return target;
  expectKind(["the run", target], "object", '"results", its folder, or the map that wrote it');
  const { resultsContainer } = target;
  if (resultsContainer !== undefined) return dirname(resultsContainer);
  throw new ArgumentError("this map has written no files yet: compute() it, or give a folder");
}

/** Selects a run in a folder that holds runs of several functions. */
export interface WhichRun {
  /** The function's name, as used in file names. */
  readonly name?: string | undefined;
}

/** Selects a run, and the version of its function to resume with. */
export interface WhichMap extends WhichRun {
  /** Function to use instead of the one stored with the run. */
  readonly fn?: ((...args: never[]) => unknown) | undefined;
  /**
   * Whether to load the function's current source files. By default edited files are refused, unless the run is resumed
   * with `update`, `plan` or `acceptNewCode`.
   */
  readonly reload?: boolean | undefined;
  /** Whether to ask on a terminal before the code of another user's run is loaded; default true. */
  readonly interactive?: boolean | undefined;
}

export const whichMapNames = Object.keys({
  name: true,
  fn: true,
  reload: true,
  interactive: true,
} satisfies All<WhichMap>);

/** @throws NoRunError if there is none, or several and no name */
export async function findRun(dir: string, { name }: WhichRun = {}): Promise<KnownRun> {
  const folder = givenFolder(dir);
  const runs: KnownRun[] = [];
  for (const guest of await guestsOf(folder)) {
    const place = guest === undefined ? { name: "" } : { name: guest, isGuest: true };
    const run = await readRunFile(runPaths(folder, place).run);
    if (run !== undefined) runs.push(await knownRun(run, folder, guest !== undefined));
  }
  const names = runs.map(({ run }) => run.name).join(", ");
  const isWanted = ({ run }: KnownRun) => run.name === name || run.function === name;
  const wanted = name === undefined ? runs : runs.filter(isWanted);
  const [found] = wanted;
  if (found === undefined) {
    if (!(await isFolder(folder))) throw new NoRunError(folder, "there is no such folder");
    const there = names === "" ? "" : ` of ${name}, only of ${names}`;
    throw new NoRunError(folder, `holds no run${there}: give the folder that has .acme in it`);
  }
  if (wanted.length === 1) return found;
  // Programs and the command both ask, and neither says which of them it is.
  const ways = `${nameText(found.run.name)} or ${nameText(found.run.name, "shell")}`;
  throw new NoRunError(folder, `holds runs of ${names}: say which, as in ${ways}`);
}

/** Whether a run in this folder has to be named. */
export const holdsSeveral = async (folder: string): Promise<boolean> =>
  (await guestsOf(folder)).length > 1;

async function isFolder(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  return found?.isDirectory() === true;
}

/** The functions that have records there; undefined: the one that was first. None without a folder. */
async function guestsOf(folder: string): Promise<(string | undefined)[]> {
  try {
    const entries = await readdir(mainRecords(folder), { withFileTypes: true });
    const guests = entries.map((entry) => (entry.isDirectory() ? guestIn(entry.name) : undefined));
    return [undefined, ...guests.filter((name) => name !== undefined)];
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT" || systemCodeOf(error) === "ENOTDIR") return [];
    throw error;
  }
}

/** A map and where its results go. */
export interface RestoredRun {
  readonly fn: (...args: never[]) => unknown;
  readonly inputs: Inputs;
  /** Where its calls read relative paths. */
  readonly cwd: string;
  /** Where results go, and the resources, limits and retries that the run had. */
  readonly options: ComputeMapOptions;
}

async function storedFunction(
  known: KnownRun,
  how: Parameters<typeof restoreFunction>[1],
): Promise<RestoredRun["fn"]> {
  const { run, paths } = known;
  const fn = await restoreFunction(known, how).catch((error: unknown) => {
    if (error instanceof FunctionShipError) throw error;
    throw new NoRunError(paths.records, "its function cannot be read", error);
  });
  // A bound function that was given another name arrives without it.
  if (fileNameOf(fn) !== run.name) Object.defineProperty(fn, "name", { value: run.function });
  return fn;
}

/**
 * @throws NoRunError if there is no run, or it cannot be restored; FunctionShipError if its
 *   function cannot be loaded here
 */
export async function restoreRun(dir: string, which: WhichMap): Promise<RestoredRun> {
  const known = await findRun(dir, which);
  const cwd = workingFolder(known.run.place, known.paths.folder);
  const move = moveBetween(known.run.place?.cwd, cwd);
  const inputs = await restoreInputs(known, { move });
  const fn = which.fn ?? (await storedFunction(known, { move, reload: which.reload ?? false }));
  const { layout, dtype, kind } = known.rules;
  const shape = layout?.slot.slice() as (number | null)[] | undefined;
  const options = {
    ...(await earlierOptions(known.paths)),
    output: kind,
    outputDir: known.paths.folder,
    resultShape: layout === null ? undefined : shape?.toSpliced(layout.stackAt, 0, null),
    resultDtype: dtype ?? undefined,
  };
  return { fn, inputs, cwd, options };
}

/**
 * The working directory in which a run is resumed: where it was started, or the same place in its
 * project if that has moved.
 *
 * @param dir - the folder of the run
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * console.log(await workingFolderOf("results"));
 * ```
 */
export async function workingFolderOf(dir: string, which: WhichRun = {}): Promise<string> {
  expectKind(["the folder of a run", dir], "text", 'workingFolderOf("results")');
  const { run, paths } = await findRun(dir, which);
  return workingFolder(run.place, paths.folder);
}

/** The state of a run as recorded on disk; returned by {@link describeRun}. */
export interface RunDescription {
  /** Path of the run folder. */
  readonly folder: string;
  /** Name of the mapped function. */
  readonly function: string;
  /** The function's name, as used in file names. */
  readonly name: string;
  /** Start time of the run, in ISO 8601 format. */
  readonly created: string;
  /** Name of the user who owns the run; null if it is your own. */
  readonly owner: string | null;
  /** How the results are stored. */
  readonly output: "files" | "single" | "serialized";
  /** Total number of calls; null until lazy inputs are exhausted. */
  readonly calls: number | null;
  /** Number of successful calls. */
  readonly done: number;
  /** Number of failed calls. */
  readonly failed: number;
  /** Number of calls that are neither done nor failed; null if `calls` is. */
  readonly missing: number | null;
  /** Number of results stored as `.msgpack` or `.pickle` files, which {@link readSerialized} reads. */
  readonly notHdf5: number;
  /** Fields of object results that the container holds; null if none, as while the run is in progress. */
  readonly fields: ContainerFields | null;
  /** The process that is computing the run; null if there is none or it is not visible from here. */
  readonly computedBy: { readonly host: string; readonly pid: number } | null;
  /** Status of the detached run; null if it was not detached, or was since resumed in the foreground. */
  readonly detached: DetachedStatus | null;
  /** Resource usage of the calls, and what to request next time; null if there is no advice. */
  readonly advice: string | null;
  /** Total size of all result files in bytes, including the container. */
  readonly bytes: number;
  /** Path of the HDF5 container; null if there is none. */
  readonly container: string | null;
  /** Whether the container holds the results (true) or links to the per-call files (false); null if there is none. */
  readonly holdsResults: boolean | null;
  /** Number of result files that the container links to but that are missing. */
  readonly lost: number;
  /** Shape of `result_0` in the container; null if the results are not stacked. */
  readonly shape: readonly number[] | null;
  /** The failed calls in input order, each with its `taskId` if an update made that differ from its index. */
  readonly failures: readonly {
    readonly index: number;
    readonly taskId?: number;
    readonly error: string;
  }[];
  /** Path of the file with the arguments and stack traces of failed calls; null if there is none. */
  readonly failuresFile: string | null;
  /** Inputs by argument name: `inputs.subject[17]` belongs to call 17. Null if not recorded or too large. */
  readonly inputs: Readonly<Record<string, readonly unknown[]>> | null;
  /** Paths of result files, by index of the call. */
  readonly paths: readonly string[];
}

/**
 * Reads the progress, failures and file locations of a run from its folder.
 *
 * @param target - the run folder, or the map
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * const { done, calls, failures } = await describeRun("results");
 * console.log(`${done} of ${calls}, ${failures.length} failed`);
 * ```
 */
export async function describeRun(
  target: RunTarget,
  which: WhichRun = {},
): Promise<RunDescription> {
  const known = await findRun(folderOf(target), which);
  const { run, paths } = known;
  const { name, count: calls, created, output = "files" } = run;
  const { files, done, failures, written, usages } = await endedCalls(known);
  const ended = done.size + failures.length;
  const submitted = submissionIn(paths);
  const owner = submitted ? submitted.otherOwner : otherAuthorOf(known);
  const held = await inspectFile(paths.container, ["result_0"]);
  const all = [...files.values()].map((file) => join(paths.payload, file));
  const count = calls ?? Math.max(callsIn(written, files), (failures.at(-1)?.index ?? -1) + 1);
  const given = await givenArguments(known, count);
  const isLost = (index: number) => !files.has(index);
  return {
    folder: paths.folder,
    function: run.function,
    name,
    created,
    owner: owner ?? null,
    output,
    calls,
    done: done.size,
    failed: failures.length,
    missing: calls === null ? null : calls - ended,
    notHdf5: output === "files" ? await countApart(files, written) : 0,
    fields: fieldsIn(held) ?? null,
    // Of a folder of ours that may not be written to, a machine elsewhere cannot be told.
    computedBy: (await ownerOf(paths.records, { mayWrite: !owner }).catch(() => undefined)) ?? null,
    detached: submitted
      ? await statusOf(submitted, { ended, missing: (calls ?? 0) - ended })
      : null,
    advice: usages.advice({ ...(await earlierOptions(paths)), advice: "shell" }) ?? null,
    bytes: (await sizeOf(all)) + (held?.bytes ?? 0),
    container: held === undefined ? null : paths.container,
    holdsResults: held === undefined ? null : !refersToFiles(held),
    lost: held && refersToFiles(held) ? [...written.keys()].filter(isLost).length : 0,
    shape: held?.datasets.find((one) => one.name === "result_0")?.shape ?? null,
    failures,
    failuresFile: existsSync(paths.failures) ? paths.failures : null,
    inputs: given
      ? Object.fromEntries(given.map((column) => [column.name, plainEntries(column, count)]))
      : null,
    paths: all,
  };
}

/**
 * How many calls of a run have ended.
 *
 * @returns undefined if there is no run, or it cannot be read
 */
export async function countEnded(
  folder: string,
  name: string,
): Promise<Pick<RunDescription, "done" | "failed" | "calls"> | undefined> {
  try {
    const known = await findRun(folder, { name });
    const { done, failures } = await endedCalls(known);
    return { done: done.size, failed: failures.length, calls: known.run.count };
  } catch {
    return undefined;
  }
}

/** By the positions of the calls. */
export async function endedCalls(known: KnownRun) {
  const { run, paths, calls } = known;
  const journal = await Journal.read(paths.journal);
  const names = await resultNames(paths);
  const files = byPosition(calls, currentFiles(known, journal, names));
  const written = byPosition(calls, journal.done);
  // Results that were put into one file have none of their own any more.
  const held = isInContainer(run) ? await resultsInside(known, journal.done) : undefined;
  const inside = held && byPosition(calls, held);
  const done = new Set([
    ...(inside ?? (isInContainer(run) ? written : files)).keys(),
    ...files.keys(),
  ]);
  const failures = [...byPosition(calls, journal.failed)]
    .filter(([index]) => !done.has(index))
    .sort(([a], [b]) => a - b)
    .map(([index, error]) => ({ index, ...otherTaskId(calls, index), error }));
  return { names, files, written, inside, done, failures, usages: journal.usages };
}

/** Only views have elements that are in no one place. */
const refersToFiles = ({ hasLinks, datasets }: FileSummary): boolean =>
  hasLinks || datasets.some(({ contiguous }) => contiguous === undefined);

/** Results that are no HDF5, without those that hold nothing. */
async function countApart(
  files: ReadonlyMap<number, string>,
  journal: ReadonlyMap<number, WrittenResult>,
): Promise<number> {
  const isEmpty = await holdsNothing();
  return [...files].filter(([index, file]) => {
    const result = journal.get(index);
    return !file.endsWith(".h5") && !(result !== undefined && isEmpty(result));
  }).length;
}

async function sizeOf(files: readonly string[]): Promise<number> {
  let bytes = 0;
  await forEachFile(files, async (path) => {
    // Not in one step: others add to it while the file is looked at.
    const { size } = await stat(path);
    bytes += size;
  });
  return bytes;
}

/**
 * Reads a result from a `.msgpack` or `.pickle` file, as written by `output: "serialized"` and for values that HDF5
 * cannot hold. Functions in a msgpack file are loaded, so read only files you trust. Pickles are never executed:
 * Python-only values become a `PythonObject`.
 *
 * @param path - one of the paths that `compute()` returns
 * @throws SerializedFileError if the file is missing, damaged or of another format
 * @example
 * ```ts
 * const paths = await new ParallelMap(fit, subjects).compute({ output: "serialized" });
 * const fits = await Promise.all(paths.map((path) => readSerialized<Fit>(path)));
 * ```
 */
export async function readSerialized<T = unknown>(path: string): Promise<T> {
  expectKind(["the file of readSerialized()", path], "text", 'readSerialized("f_0.msgpack")');
  try {
    if (path.endsWith(".pickle")) return readPythonPickle(await readFile(path)) as T;
    return (await decodeValue(readFrames(path))) as T;
  } catch (error) {
    throw new SerializedFileError(path, whyNot(path, error), error);
  }
}

function whyNot(path: string, error: unknown): string {
  if (systemCodeOf(error) === "ENOENT")
    return "there is no such file; see the paths that compute() gives";
  if (path.endsWith(".h5")) return "it is HDF5: read it with readResults(folder), h5wasm or h5py";
  return `${(error as Error).message}. If it is damaged, delete it and resume the run`;
}
