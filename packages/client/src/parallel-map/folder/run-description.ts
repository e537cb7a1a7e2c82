// What a run is, written before its first call: `run.json`, the function and the inputs, which
// later sessions compare with theirs.
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { publishBytes } from "@acme/hdf5";
import {
  codeHash,
  decodeValue,
  type EncodedValue,
  encodeValue,
  encodeValues,
  formerCodeHash,
  packFunction,
  type Snapshot,
} from "@acme/serialize";
import type { AnyFunction } from "../../graph/call-batch.js";
import { mapLimits, recordLimits } from "../../limits.js";
import { type PythonFacts, python, pythonFacts } from "../../python/python-function.js";
import type { CallLayout } from "../calls/make-calls.js";
import { readFrames } from "../calls/result-files.js";
import type { FileOutputKind, ResultLayout, StorageRules } from "../calls/result-values.js";
import {
  type ArgumentColumn,
  argumentColumns,
  type TakenEntries,
  takenColumns,
} from "../given-arguments.js";
import { type Inputs, makeInputs } from "../inputs.js";
import { InputsChangedError, NoRunError, systemCodeOf } from "../map-errors.js";
import {
  codePath,
  fileNameOf,
  markedFileNameOf,
  plainFileNameOf,
  type RunPaths,
  runPaths,
} from "./run-paths.js";

/** What is written; `schema` changes when an older reader would misunderstand. */
export interface RunFile {
  readonly schema: 1;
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
  /** Every function that was accepted, the newest last. */
  readonly code: readonly { readonly sha256: string; readonly since: string }[];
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
}

/** @param isGuest - another function was in the folder first */
export const knownRun = (run: RunFile, folder: string, isGuest: boolean): KnownRun => {
  const { name, output: kind } = run;
  return { run, rules: rulesOf(run), paths: runPaths(folder, { name, kind, isGuest }) };
};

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
    throw new NoRunError(path, "is damaged: give another folder (outputDir, --output-dir)", error);
  }
  if (run.schema !== 1) {
    const why = `was written by a newer version (schema ${run.schema}): use that one`;
    throw new NoRunError(path, why);
  }
  // Paths are made of it, which must not lead out of the folder.
  if (fileNameOf({ name: String(run.name) }) === run.name) return run;
  throw new NoRunError(path, `has files named ${JSON.stringify(run.name)}, which none can be`);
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

/** A function as a run knows it. */
export interface Code {
  /** Of what it does: its place may change. */
  readonly hash: string;
  /** What records have that are older than hashes of imported modules. */
  readonly formerHash?: string;
  readonly frames: readonly Uint8Array[];
}

const restored = new WeakMap<object, Code>();

/** Whether a function came out of the records of a run. */
export const isRestored = (fn: AnyFunction): boolean => restored.has(fn);

/**
 * @param snapshot - knows what it had captured when the run was asked for
 * @throws FunctionShipError if it cannot leave the process
 */
export async function storedCodeOf(fn: AnyFunction, snapshot?: Snapshot): Promise<Code> {
  const known = restored.get(fn);
  if (known !== undefined) return known;
  const facts = pythonFacts(fn);
  const packing =
    facts === undefined
      ? packFunction(fn, { snapshot })
      : encodeValue(storedFacts(facts), { refOf });
  const { frames } = await packing;
  return { hash: codeHash(frames), formerHash: formerCodeHash(frames), frames };
}

/** The function that a run was last computed with. */
export async function readCode({ run, paths }: Pick<KnownRun, "run" | "paths">): Promise<Code> {
  const hash = run.code.at(-1)?.sha256 ?? "";
  return { hash, frames: await readFrames(codePath(paths, hash)) };
}

/** As runs have always had them. */
const storedFacts = ({ target, keywords }: PythonFacts): PythonFacts => ({ target, keywords });

/**
 * The function of a run, which is known by what it was stored as from then on.
 *
 * @throws FunctionShipError if it cannot be loaded here
 */
export async function restoreFunction(code: Code): Promise<AnyFunction> {
  const stored = await decodeValue(code.frames);
  const fn = typeof stored === "function" ? stored : pythonFunction(stored as PythonFacts);
  restored.set(fn, code);
  return fn as AnyFunction;
}

function pythonFunction({ target, keywords }: PythonFacts): AnyFunction {
  if (target.type === "module") return python(`${target.module}:${target.name}`).with(keywords);
  const { text, name, filename } = target.source;
  return python.source(text, name, filename).with(keywords);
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
  return { frames, facts: { sha256: sha256(frames), bytes, stored } };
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
function refOf(value: object): string | undefined {
  return "key" in value && "release" in value && typeof value.key === "string"
    ? value.key
    : undefined;
}

function sha256(frames: readonly Uint8Array[]): string {
  const hash = createHash("sha256");
  for (const frame of frames) hash.update(`${frame.byteLength}:`).update(frame);
  return hash.digest("hex");
}

/**
 * @param options - `onlyData`: functions among them are not made, but refused
 * @throws NoRunError if they were too large to be kept, or are damaged
 */
export async function restoreInputs(
  { run, paths }: Pick<KnownRun, "run" | "paths">,
  options: { readonly onlyData?: boolean } = {},
): Promise<Inputs> {
  const why = "its inputs were too large to be kept: make the map again, with the same outputDir";
  if (!run.inputs.stored) throw new NoRunError(paths.run, why);
  let document: InputsDocument;
  try {
    const frames = await readFrames(paths.inputs);
    if (sha256(frames) !== run.inputs.sha256) throw new Error("the checksum is wrong");
    document = (await decodeValue(frames, options)) as InputsDocument;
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
    return (await decodeValue(await readFrames(taken), { onlyData: true })) as TakenEntries;
  } catch {
    return undefined;
  }
}

/**
 * What the calls of a run were given, for those who only look.
 *
 * @returns undefined if that was not kept, is too much to be told, or has functions in it
 */
export async function givenArguments(
  known: KnownRun,
  count: number,
): Promise<readonly ArgumentColumn[] | undefined> {
  const { run } = known;
  const taken = await readTaken(known.paths);
  if (taken !== undefined) return takenColumns(taken, count);
  if (!run.inputs.stored || run.inputs.bytes > mapLimits.inputsBytes) return undefined;
  try {
    return argumentColumns(await restoreInputs(known, { onlyData: true }));
  } catch {
    return undefined;
  }
}

/**
 * Makes sure that a map has the inputs of the run that it goes on with.
 *
 * @throws InputsChangedError naming the first call that differs
 */
export async function compareInputs(
  inputs: Inputs,
  encoded: EncodedInputs,
  was: Pick<KnownRun, "run" | "paths">,
): Promise<void> {
  const { run } = was;
  const { records: folder } = was.paths;
  if (encoded.facts.sha256 === run.inputs.sha256) return;
  if (inputs.count !== (run.count ?? Number.POSITIVE_INFINITY)) {
    throw new InputsChangedError(
      folder,
      `${run.count ?? "any number of"} calls then, ${inputs.count} now`,
    );
  }
  if (!run.inputs.stored) throw new InputsChangedError(folder, "their checksum differs");
  const before = await restoreInputs(was);
  if (before.layout.ownCount !== inputs.layout.ownCount) {
    const what = `then ${before.description}, now ${inputs.description}`;
    throw new InputsChangedError(folder, what);
  }
  const { snapshot } = inputs;
  const given = await encodeValue([inputs.shared, inputs.layout], { refOf, snapshot });
  const known = await encodeValue([before.shared, before.layout]);
  if (sha256(known.frames) !== sha256(given.frames)) {
    throw new InputsChangedError(folder, "what all calls get has changed");
  }
  for (let from = 0; from < inputs.count; from += recordLimits.rowsCompared) {
    const to = Math.min(from + recordLimits.rowsCompared, inputs.count);
    await compareRows(folder, [before, inputs], { from, to });
  }
}

async function compareRows(
  folder: string,
  [before, now]: readonly [Inputs, Inputs],
  { from, to }: { readonly from: number; readonly to: number },
): Promise<void> {
  const indexes = Array.from({ length: to - from }, (_, k) => from + k);
  const old = await encodeValues(indexes.map((i) => before.row(i)));
  const given = await encodeValues(
    indexes.map((i) => now.row(i)),
    { refOf, snapshot: now.snapshot },
  );
  const first = indexes.find((_, k) => sha256(old[k]!.frames) !== sha256(given[k]!.frames));
  if (first === undefined) return;
  throw new InputsChangedError(folder, `call ${first} has other arguments`, first);
}
