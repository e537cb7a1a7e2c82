// Encodes the result of a call as the files that store it: HDF5, msgpack or a pickle. Start at `encodeResult`.
// `result-files.ts` writes the files.

import { hostname } from "node:os";
import { crc32 } from "node:zlib";
import {
  dataset,
  encodeFile,
  file,
  type GroupNode,
  type Member,
  type NDArray,
  Stencil,
  type TypedArray,
} from "@acme/hdf5";
import { totalBytes } from "@acme/runtime/values";
import { encodeValue } from "@acme/serialize";
import { ResultValueError } from "../errors.js";
import { storageLimits } from "../limits.js";
import { frameParts, tupleFrame } from "./frame-files.js";
import { type OutputInfo, outputAttributes } from "./output-attributes.js";
import { formOf, type ResultForm } from "./result-form.js";
import { outputFile, payloadFile } from "./result-names.js";
import {
  getPythonTypes,
  isListOfRows,
  PickledResult,
  type PythonTypes,
  pythonTupleNames,
  type StorageRules,
  type StoredOutputs,
  storedOutputs,
} from "./result-values.js";
import { offsetInStack, type SmallArray, smallArrays, toFixedWidth } from "./stacked-arrays.js";

/** How and where the results of a run are stored. */
export interface StorePlace extends StorageRules {
  /** The function's name in file names, and the folder of the files. */
  readonly name: string;
  readonly payload: string;
  readonly origin: ResultOrigin;
  /** The plan's revision. Defaults to 0. */
  readonly revision?: number | undefined;
}

/** Describes the stored result of one call. */
export interface WrittenResult {
  /** Name of the file in the payload folder. */
  readonly file: string;
  readonly bytes: number;
  readonly crc32: number;
  /** The shape of each dataset. Undefined for a `.msgpack` or `.pickle` file. */
  readonly shapes?: readonly (readonly number[])[];
  /** The type of the first dataset. Undefined means float64. */
  readonly dtype?: string;
  /** The hash of the code that computed the result, if it may differ from this session's. */
  readonly codeHash?: string;
  /** Names of further files, with outputs that HDF5 cannot hold. */
  readonly apart?: readonly string[];
  /** The datasets' names, if Python returned a named tuple. */
  readonly names?: readonly string[];
  /** The result's Python types, if the function was pickled by Python. */
  readonly types?: PythonTypes;
  /** What the datasets do not tell about the value. */
  readonly form?: ResultForm;
  /** True if the result was a list of equally long number lists, which became separate outputs. */
  readonly isRows?: boolean;
  /** The location of a packed result, whose files are stored consecutively in the pack. */
  readonly packed?:
    | { readonly pack: string; readonly at: number; readonly apartBytes?: readonly number[] }
    | undefined;
  /** The arrays themselves, where they are small and have just been written. */
  readonly small?: { readonly host: string; readonly arrays: readonly SmallArray[] } | undefined;
  /** The bytes of a small `.msgpack` or `.pickle` file that has just been written or verified, in base64. */
  readonly content?: string | undefined;
}

/** The properties of a run that apply to all its results. */
export interface ResultOrigin {
  readonly runId: string;
  /** SHA-256 of the function. */
  readonly codeHash: string;
  /** Whether results are synced to disk before they get their final names. */
  readonly fsync: boolean;
  /** The run's seed, from which the calls' seeds are derived. */
  readonly seed: number;
}

/** One file of a result. */
export interface EncodedFile {
  readonly name: string;
  readonly parts: readonly Uint8Array[];
  /** The result's main file, if this file holds an additional output. */
  readonly partOf?: string | undefined;
  readonly contents?: Omit<WrittenResult, "file" | "bytes" | "crc32"> | undefined;
}

const host = hostname();

/**
 * Returns the files of a result. The main file comes last, since it refers to the others and marks the call as done.
 * Large arrays are in the parts by reference.
 *
 * @throws ResultShapeError, ResultValueError, Hdf5Error
 */
export function encodeResult(
  location: StorePlace,
  index: number,
  value: unknown,
): EncodedFile[] | Promise<EncodedFile[]> {
  const { layout, dtype, kind, name } = location;
  if (value instanceof PickledResult)
    return [objectFile(location, payloadFile(name, index, "pickle"), value.parts)];
  const outputs =
    kind === "serialized" ? undefined : storedOutputs(value, { index, layout, dtype, texts: true });
  if (outputs === undefined) {
    const fileName = payloadFile(name, index, "msgpack");
    return serializeValue(index, value).then((parts) => [objectFile(location, fileName, parts)]);
  }
  const mainFile = (apart: string[]) => arraysFile(location, index, { value, outputs, apart });
  if (outputs.others.size === 0) return [mainFile([])];
  return separateFiles(name, index, outputs).then((files) => [
    ...files,
    mainFile(files.map((one) => one.name)),
  ]);
}

async function separateFiles(
  name: string,
  index: number,
  { others }: StoredOutputs,
): Promise<EncodedFile[]> {
  const files: EncodedFile[] = [];
  for (const [k, other] of others) {
    const parts = await serializeValue(index, other);
    files.push({ name: outputFile(name, index, k), partOf: payloadFile(name, index), parts });
  }
  return files;
}

/** A small object is also sent to the client, which then need not open its file for the container. */
function objectFile({ kind }: StorePlace, name: string, parts: readonly Uint8Array[]): EncodedFile {
  const isSent = kind !== "serialized" && totalBytes(parts) <= storageLimits.contentBytes;
  const contents = isSent ? { content: Buffer.concat(parts).toString("base64") } : undefined;
  return { name, parts, contents };
}

function arraysFile(
  location: StorePlace,
  index: number,
  result: { value: unknown; outputs: StoredOutputs; apart: string[] },
): EncodedFile {
  const { value, apart } = result;
  const isStacked = location.layout !== null;
  const names = pythonTupleNames(value) ?? [];
  const types = getPythonTypes(value);
  const form = isStacked ? undefined : formOf(value, result.outputs);
  const outputs = result.outputs.arrays.map((array) => array && toFixedWidth(array));
  const arrays = outputs.filter((array) => array !== undefined);
  const small = apart.length === 0 ? smallArrays(arrays) : undefined;
  const contents: Mutable<EncodedFile["contents"] & object> = shapesAndDtype(arrays);
  if (!isStacked && isListOfRows(value)) contents.isRows = true;
  if (apart.length > 0) contents.apart = apart;
  if (names.length > 0) contents.names = names;
  if (types) contents.types = types;
  if (form) contents.form = form;
  if (small) contents.small = { host, arrays: small };
  const parts = resultParts(location, index, outputs, { apart, names, types, form });
  return { name: payloadFile(location.name, index), parts, contents };
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** A pre-encoded HDF5 file, which is filled with the numbers of each result of the same kind. */
interface Pattern {
  /** The type and shape of each array, and all else that the file says about the result. */
  readonly kind: readonly unknown[];
  readonly stencil: Stencil;
}

function kindOf(arrays: readonly NDArray[], { names, types, form }: OutputInfo): unknown[] {
  const kind: unknown[] = [types?.recipe, form && JSON.stringify(form), names.length, ...names];
  for (const { dtype, shape } of arrays) kind.push(dtype, ...shape);
  return kind;
}

const isSameKind = (one: readonly unknown[], other: readonly unknown[]): boolean =>
  one.length === other.length && one.every((item, k) => item === other[k]);

const taskId = new BigInt64Array(1);
/** The most recently used pattern for each run on this thread. */
const patterns = new WeakMap<ResultOrigin, Pattern>();

/**
 * @param outputs - the arrays by output index; undefined for outputs in separate files
 * @throws Hdf5Error for values that HDF5 cannot hold
 */
function resultParts(
  location: StorePlace,
  index: number,
  outputs: readonly (NDArray | undefined)[],
  info: OutputInfo,
): readonly Uint8Array[] {
  const { origin, layout } = location;
  const arrays = outputs as readonly NDArray[];
  const canUsePattern =
    info.apart.length === 0 && arrays.every(({ data }) => ArrayBuffer.isView(data));
  if (!canUsePattern) return encodeFile(resultTree(location, index, outputs, info));
  const kind = kindOf(arrays, info);
  let pattern = patterns.get(origin);
  if (pattern === undefined || !isSameKind(pattern.kind, kind)) {
    pattern = { kind, stencil: new Stencil(resultTree(location, index, arrays, info)) };
    patterns.set(origin, pattern);
  }
  const numbers = arrays.map(({ data }) => data as TypedArray);
  taskId[0] = BigInt(index);
  numbers.push(taskId);
  const copiedTo = arrays[0] && offsetInStack(layout, index, arrays[0]);
  return pattern.stencil.fill(numbers, copiedTo);
}

function resultTree(
  { origin: { runId, codeHash }, layout }: StorePlace,
  index: number,
  outputs: readonly (NDArray | undefined)[],
  info: OutputInfo,
): GroupNode {
  const members = new Map<string, Member>();
  for (const [k, array] of outputs.entries()) {
    if (array === undefined) continue;
    const copiedTo = k === 0 ? offsetInStack(layout, index, array) : 0;
    members.set(`result_${k}`, dataset(array, { copiedTo }));
  }
  const identity = {
    task_id: BigInt(index),
    host,
    run_id: runId,
    code_hash: codeHash,
  };
  return file({ members, attributes: { ...identity, ...outputAttributes(info) } });
}

export function shapesAndDtype(
  arrays: readonly { readonly shape: readonly number[]; readonly dtype: string | undefined }[],
): Pick<WrittenResult, "shapes" | "dtype"> {
  const shapes = arrays.map(({ shape }) => shape);
  const dtype = arrays[0]?.dtype;
  return dtype === undefined || dtype === "float64" ? { shapes } : { shapes, dtype };
}

/**
 * Serializes a value as a msgpack list of the binary frames from `encodeValue`. The first frame is itself
 * msgpack, and its second entry is the value if that is plain data.
 *
 * @param index - the call's number, for messages
 * @throws ResultValueError if the value cannot be serialized
 */
async function serializeValue(index: number, value: unknown): Promise<Uint8Array[]> {
  try {
    const { frames } = await encodeValue(value, { isResult: true });
    return frameParts(pythonTupleNames(value) ? [...frames, tupleFrame] : frames);
  } catch (error) {
    throw new ResultValueError(index, (error as Error).message, error);
  }
}

/** Returns a test for files that hold only `undefined`, as from a call that writes its own output. */
export async function holdsNothing(): Promise<(file: FileSum) => boolean> {
  const emptyPayload = Buffer.concat(await serializeValue(0, undefined));
  const sum = crc32(emptyPayload);
  return (file) => file.crc32 === sum && file.bytes === emptyPayload.byteLength;
}

interface FileSum {
  readonly bytes: number;
  readonly crc32: number;
}
