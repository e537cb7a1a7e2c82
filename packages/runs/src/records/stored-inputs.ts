// The inputs of a run as its folder keeps them: whole for a resume, and as columns for those who only look.
// Comparing them with those of a later map is not done here.

import type { Wording } from "@acme/runtime/text";
import {
  decodeValue,
  type EncodedValue,
  encodeValue,
  hashFrames,
  relocate,
  type Snapshot,
  withCurrentModules,
} from "@acme/serialize";
import { NoRunError } from "../errors.js";
import { readFrames, writeFrames } from "../files/frame-files.js";
import { areLazy, type CallInputs } from "../inputs/call-layout.js";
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

/** Inputs as one value. */
interface InputsDocument extends Omit<CallInputs, "columns"> {
  /** One list per argument that is spread. */
  readonly columns: readonly (readonly unknown[])[];
}

interface StoredInputs extends CallInputs {
  readonly columns: readonly { readonly values: readonly unknown[] }[];
}

/** Inputs encoded, so that they can be told from others. */
export interface EncodedInputs extends Pick<EncodedValue, "frames"> {
  readonly facts: RunFile["inputs"];
}

/** @throws FunctionShipError for arguments that cannot leave the process */
export async function encodeInputs(
  inputs: CallInputs & { readonly snapshot?: Snapshot | undefined },
): Promise<EncodedInputs> {
  const columns = areLazy(inputs)
    ? undefined
    : inputs.columns.map(({ values = [] }) => Array.from(values));
  const { count, layout, description, shared, snapshot } = inputs;
  const document = { count, layout, description, shared, columns: columns ?? [] };
  const { frames } = await encodeValue(document, { refOf, snapshot });
  const bytes = frames.reduce((sum, frame) => sum + frame.byteLength, 0);
  const stored = columns !== undefined && bytes <= recordLimits.inputsKeptBytes;
  return { frames, facts: { sha256: hashFrames(frames), bytes, stored } };
}

/** A future stands for a value that goes with its cluster: its key is what can be compared. */
export function refOf(value: object): string | undefined {
  return "key" in value && "release" in value && typeof value.key === "string"
    ? value.key
    : undefined;
}

export interface InputsReading {
  /** Functions among them are not made. */
  readonly skipsCode?: boolean;
  /** Classes and functions among them come from their files as they are now, also from edited ones. */
  readonly reload?: boolean;
  /** For the paths among them. */
  readonly move?: Move | undefined;
  /** URL of a module that sees the packages of ours which such functions need. */
  readonly from?: string;
}

/** @throws NoRunError if they were too large to be kept, or are damaged */
export async function readInputs(
  { run, paths }: Pick<StoredRun, "run" | "paths">,
  { skipsCode, reload, move, from = import.meta.url }: InputsReading = {},
): Promise<StoredInputs> {
  const why: Wording = (spell) =>
    `its inputs were too large to be kept: make the map again, with the same ${spell("outputDir")}`;
  if (!run.inputs.stored) throw new NoRunError(paths.run, why);
  let document: InputsDocument;
  const futures: string[] = [];
  const resolveRef = (key: string) => futures.push(key);
  try {
    const frames = readFrames(paths.inputs);
    if (hashFrames(frames) !== run.inputs.sha256) throw new Error("the checksum is wrong");
    const moved = relocate(frames, from, move);
    const here = reload ? withCurrentModules(moved) : moved;
    document = (await decodeValue(here, { skipsCode, resolveRef })) as InputsDocument;
  } catch (error) {
    throw new NoRunError(paths.inputs, `cannot be read: ${(error as Error).message}`, error);
  }
  if (futures.length > 0) {
    const lost = "its inputs contain a future, whose value was not stored";
    throw new NoRunError(paths.folder, `${lost}: run the map's own program again`);
  }
  const { columns, ...rest } = document;
  return { ...rest, columns: columns.map((values) => ({ values })) };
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
  !inputs.stored || inputs.bytes > storageLimits.inputsBytes;

interface ColumnsRecord {
  /** Of the inputs that they show: an update may have been cut short. */
  readonly sha256: string;
  readonly columns: readonly ArgumentColumn[];
}

/** Records what the container shows of large inputs, so that it is known without them. */
export async function recordColumns(
  { run, paths }: StoredRun,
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
  storedRun: StoredRun,
  count: number,
): Promise<readonly ArgumentColumn[] | undefined> {
  const { run } = storedRun;
  const taken = await readTaken(storedRun.paths);
  if (taken !== undefined) return takenColumns(taken, count);
  try {
    if (!areLarge(run)) return argumentColumns(await readInputs(storedRun, { skipsCode: true }));
    const record = await decodeValue(readFrames(storedRun.paths.inputColumns), { onlyData: true });
    const { sha256, columns } = record as ColumnsRecord;
    return sha256 === run.inputs.sha256 ? columns : undefined;
  } catch {
    return undefined;
  }
}
