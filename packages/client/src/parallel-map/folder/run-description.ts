// What a run is, written before its first call: `run.json`, its inputs and the numbers of its calls.
// Comparing them with those of a later map is the job of `rerun/`.

import { readFile } from "node:fs/promises";
import { publishBytes } from "@acme/hdf5";
import type { Wording } from "@acme/runtime/text";
import { decodeValue, type EncodedValue, encodeValue, hashFrames, relocate } from "@acme/serialize";
import { mapLimits, recordLimits } from "../../limits.js";
import { readFrames, writeFrames } from "../calls/frame-files.js";
import type { CallLayout } from "../calls/make-calls.js";
import type { FileOutputKind, ResultLayout, StorageRules } from "../calls/result-values.js";
import {
  type ArgumentColumn,
  argumentColumns,
  type TakenEntries,
  takenColumns,
} from "../given-arguments.js";
import { type Inputs, makeInputs } from "../inputs.js";
import { NoRunError, systemCodeOf } from "../map-errors.js";
import type { CallList } from "../rerun/match-calls.js";
import type { Move, RunPlace } from "../rerun/project-move.js";
import { firstPlace } from "./earlier-options.js";
import {
  fileNameOf,
  markedFileNameOf,
  plainFileNameOf,
  type RunPaths,
  runPaths,
} from "./run-paths.js";
import { isCount, isFileName } from "./run-trust.js";

/** What is written; `schema` changes when an older reader would misunderstand. */
export interface RunFile {
  /** 2: it has been updated, and has a `revision`. */
  readonly schema: 1 | 2;
  readonly runId: string;
  /** The function's own name, and its name in file names. */
  readonly function: string;
  readonly name: string;
  /** null: as many as came. */
  readonly count: number | null;
  readonly created: string;
  readonly resultShape: { readonly slot: readonly (number | "inf")[]; readonly at: number } | null;
  readonly resultDtype: string | null;
  /** Default: `"files"`. */
  readonly output?: FileOutputKind;
  readonly fsync: boolean;
  /** The container holds all results, and the files of the calls may be gone. */
  readonly tidied?: true;
  /** From which the seeds of calls are made; default 0. */
  readonly seed?: number;
  /** How often its inputs were replaced, or results declared outdated; default 0. */
  readonly revision?: number;
  /** Where it was started last; the paths in its function and inputs are those of that place. */
  readonly place?: RunPlace | undefined;
  /** The file of a Python function whose text is stored. */
  readonly pythonFile?: string | undefined;
  /** Every version of the code that was accepted, the newest last. */
  readonly code: readonly {
    /** The `code_hash` of its results. */
    readonly sha256: string;
    /** The hash in the name of the function's file; default: the same. */
    readonly stored?: string;
    readonly since: string;
  }[];
  readonly inputs: {
    readonly sha256: string;
    readonly bytes: number;
    /** False: too large to keep, so that a run goes on only where its inputs are made again. */
    readonly stored: boolean;
  };
}

/** A run as its folder tells it. */
export interface KnownRun {
  readonly run: RunFile;
  readonly rules: StorageRules;
  readonly paths: RunPaths;
  readonly calls: CallList;
}

/** @param isGuest - another function was in the folder first @throws NoRunError */
export async function knownRun(run: RunFile, folder: string, isGuest: boolean): Promise<KnownRun> {
  const { name, output: kind, revision } = run;
  const paths = runPaths(folder, { name, kind, isGuest, revision });
  const place = run.place ?? (await firstPlace(paths));
  let calls: CallList = { removed: [] };
  try {
    calls = (await decodeValue(readFrames(paths.calls), { onlyData: true })) as CallList;
  } catch (error) {
    if (revision)
      throw new NoRunError(paths.calls, `cannot be read: ${(error as Error).message}`, error);
  }
  // They become parts of file names.
  if (![...(calls.ids ?? []), ...calls.removed.map(({ id }) => id)].every(isCount)) {
    throw new NoRunError(paths.calls, "is damaged: the number of a call is not valid");
  }
  return { run: { ...run, place }, rules: rulesOf(run), paths, calls };
}

/** @returns undefined if there is none */
export async function readRunFile(path: string): Promise<RunFile | undefined> {
  let text: string;
  try {
    text = await readFile(path, "utf8");
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT" || systemCodeOf(error) === "ENOTDIR") return undefined;
    throw error;
  }
  let run: RunFile;
  try {
    run = JSON.parse(text) as RunFile;
  } catch (error) {
    throw new NoRunError(
      path,
      (spell) => `is damaged: give another folder (${spell("outputDir")})`,
      error,
    );
  }
  if (run.schema !== 1 && run.schema !== 2) {
    const why = `was written by a newer version (schema ${run.schema}): use that one`;
    throw new NoRunError(path, why);
  }
  // Paths are made of these, which must not lead out of the folder.
  const isHash = (hash: unknown) => hash === undefined || isFileName(hash);
  const hasCode =
    Array.isArray(run.code) &&
    run.code.every((one) => one && isHash(one.sha256) && isHash(one.stored));
  if (!isCount(run.revision ?? 0) || !hasCode) {
    throw new NoRunError(path, "is damaged: its revision or the hash of its code is not valid");
  }
  if (fileNameOf({ name: String(run.name) }) === run.name) return run;
  throw new NoRunError(
    path,
    `has files named ${JSON.stringify(run.name)}, which is not a valid name`,
  );
}

/**
 * The name of a function in the files of a folder, where runs may be: that of its own run, which an earlier
 * version may have named otherwise, and never that of another function.
 */
export async function recordedName(
  fn: { readonly name: string },
  runFolder: string,
): Promise<string> {
  const [usual, former] = [fileNameOf(fn), plainFileNameOf(fn)];
  const title = fn.name || "anonymous";
  // What is wrong with the folder is told by whoever makes the run.
  const read = (name: string, isGuest: boolean) =>
    readRunFile(runPaths(runFolder, { name, isGuest }).run).catch(() => undefined);
  const main = await read(usual, false);
  for (const name of new Set([usual, former])) {
    const guest = await read(name, true);
    const found = [main, guest].find((run) => run?.name === name);
    if (found?.function === title) return name;
    if (found !== undefined && name === usual) return markedFileNameOf(fn);
  }
  return usual;
}

/** @returns false if there is one already and it is not to be replaced */
export async function writeRunFile(path: string, run: RunFile, replace: boolean): Promise<boolean> {
  const content = Buffer.from(`${JSON.stringify(run, null, 2)}\n`);
  return (await publishBytes(path, [content], { replace })).published;
}

/** Whether results are to be looked for in the container, and not in files of their own. */
export const isInContainer = ({ output, tidied }: RunFile): boolean =>
  output === "single" || tidied === true;

/** How results are stored, as JSON can say it. */
export function storedRules({ layout, dtype, kind = "files" }: StorageRules) {
  const slot = layout?.slot.map((size) => (size === Number.POSITIVE_INFINITY ? "inf" : size));
  const resultShape = layout === null || slot === undefined ? null : { slot, at: layout.stackAt };
  return { resultShape, resultDtype: dtype, output: kind } as const;
}

function rulesOf(run: RunFile): StorageRules {
  const { resultShape, resultDtype: dtype, output: kind } = run;
  if (resultShape === null) return { layout: null, dtype, kind };
  const slot = resultShape.slot.map((size) => (size === "inf" ? Number.POSITIVE_INFINITY : size));
  const layout: ResultLayout = { slot, stackAt: resultShape.at, dtype };
  return { layout, dtype, kind };
}

/** Inputs as one value. */
interface InputsDocument {
  readonly count: number;
  readonly layout: CallLayout;
  readonly description: string;
  readonly shared: readonly unknown[];
  /** One list per argument that is spread. */
  readonly columns: readonly (readonly unknown[])[];
}

/** Inputs encoded, so that they can be told from others. */
export interface EncodedInputs extends Pick<EncodedValue, "frames"> {
  readonly facts: RunFile["inputs"];
}

/** @throws FunctionShipError for arguments that cannot leave the process */
export async function encodeInputs(inputs: Inputs): Promise<EncodedInputs> {
  const columns = columnsOf(inputs);
  const { count, layout, description, shared, snapshot } = inputs;
  const document = { count, layout, description, shared, columns: columns ?? [] };
  const { frames } = await encodeValue(document, { refOf, snapshot });
  const bytes = frames.reduce((sum, frame) => sum + frame.byteLength, 0);
  const stored = columns !== undefined && bytes <= recordLimits.inputsKeptBytes;
  return { frames, facts: { sha256: hashFrames(frames), bytes, stored } };
}

/** @returns undefined for inputs that come only when they are read, once */
function columnsOf(inputs: Inputs): unknown[][] | undefined {
  if (inputs.isLazy) return undefined;
  const { count, layout } = inputs;
  const columns = Array.from({ length: layout.ownCount }, () => new Array<unknown>(count));
  for (let i = 0; i < count; i++) {
    inputs.row(i).forEach((value, at) => {
      columns[at]![i] = value;
    });
  }
  return columns;
}

/** A future stands for a value that goes with its cluster: its key is what can be compared. */
export function refOf(value: object): string | undefined {
  return "key" in value && "release" in value && typeof value.key === "string"
    ? value.key
    : undefined;
}

/**
 * @param options - `skipsCode`: functions among them are not made; `move`: for the paths among them
 * @throws NoRunError if they were too large to be kept, or are damaged
 */
export async function restoreInputs(
  { run, paths }: Pick<KnownRun, "run" | "paths">,
  { skipsCode, move }: { readonly skipsCode?: boolean; readonly move?: Move | undefined } = {},
): Promise<Inputs> {
  const why: Wording = (spell) =>
    `its inputs were too large to be kept: make the map again, with the same ${spell("outputDir")}`;
  if (!run.inputs.stored) throw new NoRunError(paths.run, why);
  let document: InputsDocument;
  try {
    const frames = readFrames(paths.inputs);
    if (hashFrames(frames) !== run.inputs.sha256) throw new Error("the checksum is wrong");
    const here = relocate(frames, import.meta.url, move);
    document = (await decodeValue(here, { skipsCode })) as InputsDocument;
  } catch (error) {
    throw new NoRunError(paths.inputs, `cannot be read: ${(error as Error).message}`, error);
  }
  const { columns, ...rest } = document;
  const named = columns.map((values, at) => ({ name: `argument ${at + 1}`, values }));
  return makeInputs({ ...rest, columns: named });
}

/** Undefined unless the inputs could be read only once, and calls have been made. */
export async function readTaken({ taken }: RunPaths): Promise<TakenEntries | undefined> {
  try {
    return (await decodeValue(readFrames(taken), { onlyData: true })) as TakenEntries;
  } catch {
    return undefined;
  }
}

/** Too large to be read for a look at them, or not stored at all. */
const areLarge = ({ inputs }: RunFile): boolean =>
  !inputs.stored || inputs.bytes > mapLimits.inputsBytes;

interface ColumnsRecord {
  /** Of the inputs that they show: an update may have been cut short. */
  readonly sha256: string;
  readonly columns: readonly ArgumentColumn[];
}

/** Records what the container shows of large inputs, so that it is known without them. */
export async function recordColumns(
  { run, paths }: KnownRun,
  columns: readonly ArgumentColumn[],
): Promise<void> {
  if (!areLarge(run)) return;
  const record: ColumnsRecord = { sha256: run.inputs.sha256, columns };
  await writeFrames(paths.inputColumns, (await encodeValue(record)).frames, { replace: true });
}

/**
 * What the calls of a run were given, for those who only look.
 *
 * @returns undefined if that was not kept
 */
export async function givenArguments(
  known: KnownRun,
  count: number,
): Promise<readonly ArgumentColumn[] | undefined> {
  const { run } = known;
  const taken = await readTaken(known.paths);
  if (taken !== undefined) return takenColumns(taken, count);
  try {
    if (!areLarge(run)) return argumentColumns(await restoreInputs(known, { skipsCode: true }));
    const record = await decodeValue(readFrames(known.paths.inputColumns), { onlyData: true });
    const { sha256, columns } = record as ColumnsRecord;
    return sha256 === run.inputs.sha256 ? columns : undefined;
  } catch {
    return undefined;
  }
}
