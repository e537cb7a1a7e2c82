// Stores and reads the inputs of a run: in full for resuming it, and as columns for displaying them.
//
// `encodeInputs` and `readInputs` handle the full inputs. `recordColumns` and `givenArguments` handle the columns.

import type { Wording } from "@acme/runtime/text";
import {
  decodeValue,
  type EncodedValue,
  encodeValue,
  hashFrames,
  relocate,
  type SavedValues,
  withCurrentModules,
} from "@acme/serialize";
import { NoRunError } from "../errors.js";
import { readFrames, writeFrames } from "../files/frame-files.js";
import { type CallInputs, hasLazyInputs } from "../inputs/call-layout.js";
import {
  type ArgumentColumn,
  argumentColumns,
  type TakenEntries,
  takenColumns,
} from "../inputs/given-arguments.js";
import { recordLimits, storageLimits } from "../limits.js";
import type { Move } from "./project-move.js";
import type { RunFile, StoredRun } from "./run-file.js";
import type { RunPaths } from "./run-paths.js";
import { submittedArguments } from "./submitted-calls.js";

/** The stored form of the inputs. */
interface InputsDocument extends Omit<CallInputs, "columns"> {
  /** One list for each argument that varies between calls. */
  readonly columns: readonly (readonly unknown[])[];
}

interface StoredInputs extends CallInputs {
  readonly columns: readonly { readonly values: readonly unknown[] }[];
}

/** Serialized inputs, with the hash by which they are compared. */
export interface EncodedInputs extends Pick<EncodedValue, "frames"> {
  readonly facts: RunFile["inputs"];
}

/** @throws FunctionShipError if an argument cannot be serialized */
export async function encodeInputs(
  inputs: CallInputs & { readonly saved?: SavedValues | undefined },
): Promise<EncodedInputs> {
  const columns = hasLazyInputs(inputs)
    ? undefined
    : inputs.columns.map(({ values = [] }) => Array.from(values));
  const { count, layout, description, shared, saved } = inputs;
  const document = { count, layout, description, shared, columns: columns ?? [] };
  const { frames } = await encodeValue(document, { refOf, saved });
  const bytes = frames.reduce((sum, frame) => sum + frame.byteLength, 0);
  const stored = columns !== undefined && bytes <= recordLimits.inputsKeptBytes;
  return { frames, facts: { sha256: hashFrames(frames), bytes, stored } };
}

/** Returns a future's key. Only the key is stored and compared, because the value exists only on its cluster. */
export function refOf(value: object): string | undefined {
  return "key" in value && "release" in value && typeof value.key === "string"
    ? value.key
    : undefined;
}

export interface InputsReading {
  /** If true, functions among the inputs are not loaded. */
  readonly skipsCode?: boolean;
  /** If true, classes and functions among the inputs are loaded from their current files, even if edited. */
  readonly reload?: boolean;
  /** Translates paths among the inputs if the project has moved. */
  readonly move?: Move | undefined;
  /** The URL of a module from which the acme packages that those functions need can be resolved. */
  readonly from?: string;
}

/** @throws NoRunError if the inputs were not stored or are damaged */
export async function readInputs(
  { run, paths }: Pick<StoredRun, "run" | "paths">,
  { skipsCode, reload, move, from = import.meta.url }: InputsReading = {},
): Promise<StoredInputs> {
  const isTooLarge = run.inputs.bytes > recordLimits.inputsKeptBytes;
  const reason = isTooLarge
    ? "were too large to be kept"
    : "came from an iterator or an Executor and were not stored";
  const notStoredMessage: Wording = (spell) =>
    `its inputs ${reason}: run its program again, with the same ${spell("outputDir")}`;
  if (!run.inputs.stored) throw new NoRunError(paths.run, notStoredMessage);
  let document: InputsDocument;
  const futures: string[] = [];
  const resolveRef = (key: string) => futures.push(key);
  try {
    const frames = readFrames(paths.inputs);
    if (hashFrames(frames) !== run.inputs.sha256) throw new Error("the checksum is wrong");
    const relocatedFrames = relocate(frames, from, move);
    const currentFrames = reload ? withCurrentModules(relocatedFrames) : relocatedFrames;
    document = (await decodeValue(currentFrames, { skipsCode, resolveRef })) as InputsDocument;
  } catch (error) {
    throw new NoRunError(paths.inputs, `cannot be read: ${(error as Error).message}`, error);
  }
  if (futures.length > 0) {
    const problem = "its inputs contain a future, whose value was not stored";
    throw new NoRunError(paths.folder, `${problem}: run the map's own program again`);
  }
  const { columns, ...rest } = document;
  return { ...rest, columns: columns.map((values) => ({ values })) };
}

/** Reads the recorded arguments of lazy inputs. Returns undefined if there are none. */
export async function readTaken({ taken }: RunPaths): Promise<TakenEntries | undefined> {
  try {
    return (await decodeValue(readFrames(taken), { onlyData: true })) as TakenEntries;
  } catch {
    return undefined;
  }
}

/** Whether the inputs are not stored, or are too large to load just for display. */
const hasLargeInputs = ({ inputs }: RunFile): boolean =>
  !inputs.stored || inputs.bytes > storageLimits.inputsBytes;

interface ColumnsRecord {
  /** The hash of the inputs that the columns describe, which may be stale after an interrupted update. */
  readonly sha256: string;
  readonly columns: readonly ArgumentColumn[];
}

/** Stores the display columns of large inputs, so that readers need not load the inputs themselves. */
export async function recordColumns(
  { run, paths }: StoredRun,
  columns: readonly ArgumentColumn[],
): Promise<void> {
  if (!hasLargeInputs(run)) return;
  const record: ColumnsRecord = { sha256: run.inputs.sha256, columns };
  await writeFrames(paths.inputColumns, (await encodeValue(record)).frames, { replace: true });
}

/** Returns the calls' arguments as columns for display, or undefined if they were not stored. */
export async function givenArguments(
  storedRun: StoredRun,
  count: number,
): Promise<readonly ArgumentColumn[] | undefined> {
  const { run } = storedRun;
  const recorded = (await readTaken(storedRun.paths)) ?? submittedArguments(storedRun.paths);
  if (recorded !== undefined) return takenColumns(recorded, count);
  try {
    if (!hasLargeInputs(run))
      return argumentColumns(await readInputs(storedRun, { skipsCode: true }));
    const record = await decodeValue(readFrames(storedRun.paths.inputColumns), { onlyData: true });
    const { sha256, columns } = record as ColumnsRecord;
    return sha256 === run.inputs.sha256 ? columns : undefined;
  } catch {
    return undefined;
  }
}
