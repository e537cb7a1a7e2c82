// The file of one call: written where the call runs, those of calls that end soon after each other
// made durable together, and described from the file alone. How calls are made is not known here.

import { createReadStream, existsSync } from "node:fs";
import { hostname } from "node:os";
import { join, sep } from "node:path";
import { crc32 } from "node:zlib";
import {
  dataset,
  encodeFile,
  type FileSummary,
  file,
  type GroupNode,
  inspectFile,
  type Member,
  type NDArray,
  PublishBatch,
  Stencil,
  type TypedArray,
  writeError,
} from "@acme/hdf5";
import { isAcmeError } from "@acme/protocol";
import { isGone, removeFile, systemCodeOf } from "@acme/runtime/files";
import { runningTask } from "@acme/runtime/task";
import { totalBytes } from "@acme/runtime/values";
import { encodeValue } from "@acme/serialize";
import { ResultValueError } from "../errors.js";
import { storageLimits } from "../limits.js";
import { frameParts, locateFrames, readPart, readStart, tupleFrame } from "./frame-files.js";
import { type ArrayHolder, HeldParts } from "./held-parts.js";
import {
  isListOfRows,
  PickledResult,
  type PythonTypes,
  passesOnUnread,
  pythonTupleNames,
  pythonTypesOf,
  type StorageRules,
  type StoredOutputs,
  storedOutputs,
} from "./result-values.js";
import { inFixedWidth, offsetInStack, type SmallArray, smallArrays } from "./stacked-arrays.js";

/** How and where the results of a run are stored. */
export interface StorePlace extends StorageRules {
  /** The function's name in file names, and the folder of the files. */
  readonly name: string;
  readonly payload: string;
  readonly origin: ResultOrigin;
  /** Of the plan; default 0. */
  readonly revision?: number | undefined;
}

/** What is on disk of one call. */
export interface WrittenResult {
  /** Name of the file in the payload folder. */
  readonly file: string;
  readonly bytes: number;
  readonly crc32: number;
  /** Shape of each dataset; undefined when the value is no HDF5 but `.msgpack` or `.pickle`. */
  readonly shapes?: readonly (readonly number[])[];
  /** Type of the first dataset; undefined: float64. */
  readonly dtype?: string;
  /** The code that made it, where that is not the code of this session. */
  readonly codeHash?: string;
  /** Names of further files, with outputs that HDF5 cannot hold. */
  readonly apart?: readonly string[];
  /** What a named tuple of Python calls the datasets. */
  readonly names?: readonly string[];
  /** Of a function that Python has pickled. */
  readonly types?: PythonTypes;
  /** It was a list of equally long lists of numbers, each of which is an output now. */
  readonly isRows?: boolean;
  /** Where its files are instead, one after the other, if they are in a pack. */
  readonly packed?:
    | { readonly pack: string; readonly at: number; readonly apartBytes?: readonly number[] }
    | undefined;
  /** The arrays themselves, where they are small and have just been written. */
  readonly small?: { readonly host: string; readonly arrays: readonly SmallArray[] } | undefined;
  /** The bytes of a small `.msgpack` or `.pickle` file that has just been written, in base64. */
  readonly content?: string | undefined;
}

/** What every result keeps of the run that made it. */
export interface ResultOrigin {
  readonly runId: string;
  /** SHA-256 of the function. */
  readonly codeHash: string;
  /** False: results are not flushed to the disk before they get their names. */
  readonly fsync: boolean;
  /** From which the seeds of calls are made. */
  readonly seed: number;
}

/** A file that waits for its name. */
interface Unnamed {
  readonly name: string;
  /** The file of the call, where this is another one. */
  readonly partOf?: string;
  readonly contents?: Omit<WrittenResult, "file" | "bytes" | "crc32">;
}

/** What takes the files of results. */
export interface FileBatch
  extends Pick<PublishBatch, "size" | "bytes" | "publish" | "discard" | "keepName"> {
  /** How many files may wait. The default is for files that stay open until they are published. */
  readonly sizeMax?: number;
  /** @param holder - only a {@link PublishBatch} gets one */
  addBytes(path: string, parts: readonly Uint8Array[], holder?: ArrayHolder): Promise<void>;
}

export class ResultFiles {
  /** Only a file of its own can be filled in by another process. */
  readonly takesHeldArrays: boolean;
  readonly #place: StorePlace;
  readonly #batch: FileBatch;
  #waiting: Unnamed[] = [];
  #sinceMs = 0;
  #hasOwn = false;
  /** Of the result that is being put. */
  #held: HeldParts | undefined;
  /** Of the batch: they have never been in this process. */
  #heldBytes = 0;
  readonly #host = hostname();

  constructor(place: StorePlace, batch?: FileBatch) {
    const { fsync } = place.origin;
    this.#place = place;
    this.takesHeldArrays = batch === undefined;
    this.#batch = batch ?? new PublishBatch({ syncs: fsync, syncsFolders: fsync });
  }

  /**
   * What another worker has published, that was lost before it could say so. It made the calls in the same
   * order: once this one has a result of its own, there is nothing more to find.
   */
  find(index: number): Promise<WrittenResult | undefined> | undefined {
    return this.#hasOwn ? undefined : this.#lookFor(index);
  }

  async #lookFor(index: number): Promise<WrittenResult | undefined> {
    const { payload, name, origin } = this.#place;
    for (const extension of ["h5", "msgpack", "pickle"]) {
      const file = payloadFile(name, index, extension);
      // Asked of every task, and hardly ever so: the thread's own question is the cheap one.
      if (!existsSync(join(payload, file))) continue;
      const found = await describeResult(payload, file, origin.runId);
      if (found === undefined) continue;
      this.#batch.keepName(join(payload, file));
      return found;
    }
    return undefined;
  }

  /**
   * One result at a time.
   *
   * @param holder - has the elements of the value's large arrays, and writes them unless they need converting
   * @throws ResultShapeError, ResultValueError, Hdf5Error; PythonCrashError if the holder dies
   */
  put(index: number, value: unknown, holder?: ArrayHolder): Promise<void> {
    return holder === undefined ? this.#put(index, value) : this.#putHeld(index, value, holder);
  }

  async #putHeld(index: number, value: unknown, holder: ArrayHolder): Promise<void> {
    const { layout, dtype, kind } = this.#place;
    const isUnread =
      kind === "serialized" ||
      passesOnUnread(value, { index, layout, dtype }, (data) => holder.holds(data));
    if (isUnread) this.#held = new HeldParts(holder);
    else await holder.fetch();
    try {
      await this.#put(index, value);
      for (const { byteLength } of holder.buffers) this.#heldBytes += byteLength;
    } catch (error) {
      // The disk is not at fault, and the map may give the call more memory.
      const { cause } = error as Error;
      throw isAcmeError(cause, "PYTHON_CRASHED") ? cause : error;
    } finally {
      this.#held = undefined;
    }
  }

  #put(index: number, value: unknown): Promise<void> {
    const { layout, dtype, kind, name } = this.#place;
    this.#hasOwn = true;
    if (this.#batch.size === 0) this.#sinceMs = performance.now();
    if (value instanceof PickledResult) {
      return this.#addObject(payloadFile(name, index, "pickle"), [value.bytes]);
    }
    const found =
      kind === "serialized"
        ? undefined
        : storedOutputs(value, { index, layout, dtype, texts: true });
    if (found === undefined) {
      const file = payloadFile(name, index, "msgpack");
      return serialized(index, value).then((parts) => this.#addObject(file, parts));
    }
    const isRows = layout === null && isListOfRows(value);
    const names = pythonTupleNames(value) ?? [];
    const types = pythonTypesOf(value);
    const putArrays = (apart: string[]) =>
      this.#putArrays(index, found, { isRows, apart, names, types });
    // Named before the file that speaks of them, and that alone says that the call is done.
    return found.others.size === 0 ? putArrays([]) : this.#putApart(index, found).then(putArrays);
  }

  /** @returns the names of the files */
  async #putApart(index: number, { others }: StoredOutputs): Promise<string[]> {
    const { name } = this.#place;
    const apart: string[] = [];
    for (const [k, other] of others) {
      const part = outputFile(name, index, k);
      await this.#add(
        { name: part, partOf: payloadFile(name, index) },
        await serialized(index, other),
      );
      apart.push(part);
    }
    return apart;
  }

  #putArrays(
    index: number,
    { arrays: given }: StoredOutputs,
    { isRows, apart, names, types }: OutputFacts & { readonly isRows: boolean },
  ): Promise<void> {
    const { name } = this.#place;
    const file = payloadFile(name, index);
    const outputs = given.map((array) => array && inFixedWidth(array));
    const arrays = outputs.filter((array) => array !== undefined);
    const small = smallArrays(arrays);
    const contents = {
      ...(isRows && { isRows }),
      ...shapesAndDtype(arrays),
      ...(apart.length === 0 ? {} : { apart }),
      ...(names.length === 0 ? {} : { names }),
      ...(types && { types }),
      ...(small && apart.length === 0 ? { small: { host: this.#host, arrays: small } } : {}),
    };
    const parts = resultParts(this.#place, index, outputs, { apart, names, types });
    return this.#add({ name: file, contents }, parts);
  }

  /** A small object is also sent to the client, which then need not open its file for the container. */
  #addObject(name: string, parts: readonly Uint8Array[]): Promise<void> {
    const isSmall = this.#held === undefined && totalBytes(parts) <= storageLimits.contentBytes;
    if (!isSmall || this.#place.kind === "serialized") return this.#add({ name }, parts);
    const content = Buffer.concat(parts).toString("base64");
    return this.#add({ name, contents: { content } }, parts);
  }

  #add(file: Unnamed, parts: readonly Uint8Array[]): Promise<void> {
    this.#held?.place(parts, file.partOf === undefined);
    // One that cannot be written is no part of the batch, and the next takes its place.
    this.#waiting[this.#batch.size] = file;
    return this.#batch.addBytes(this.#place.payload + sep + file.name, parts, this.#held?.holder);
  }

  get isDue(): boolean {
    const { filesTogether, bytesTogether, togetherMs } = storageLimits;
    const { size, bytes, sizeMax = filesTogether } = this.#batch;
    if (size === 0) return false;
    if (size >= sizeMax || bytes >= bytesTogether) return true;
    return performance.now() - this.#sinceMs >= togetherMs;
  }

  discard(): Promise<void> {
    this.#waiting = [];
    return this.#batch.discard();
  }

  async flush(): Promise<PromiseSettledResult<WrittenResult>[]> {
    const waiting = this.#waiting;
    this.#waiting = [];
    runningTask()?.dropped?.(this.#batch.bytes - this.#heldBytes);
    this.#heldBytes = 0;
    const outcomes = await this.#batch.publish();
    const failed = new Map<string, unknown>();
    const written: PromiseSettledResult<WrittenResult>[] = [];
    for (const [at, outcome] of outcomes.entries()) {
      const { name: file, partOf, contents } = waiting[at] as Unnamed;
      if (partOf !== undefined) {
        if (outcome.status === "rejected") failed.set(partOf, outcome.reason);
      } else if (outcome.status === "rejected") written.push(outcome);
      else if (outcome.value.published && !failed.has(file)) {
        const { bytes, crc32 } = outcome.value;
        written.push({ status: "fulfilled", value: { file, bytes, crc32, ...contents } });
      } else written.push(...(await Promise.allSettled([this.#instead(file, failed)])));
    }
    return written;
  }

  /**
   * What there is of a file that somebody else had published before, or that is worth nothing.
   *
   * @param failed - why a part of a file could not be written
   */
  async #instead(file: string, failed: ReadonlyMap<string, unknown>): Promise<WrittenResult> {
    const { payload, origin } = this.#place;
    const found = failed.has(file) ? undefined : await describeResult(payload, file, origin.runId);
    if (found !== undefined) return found;
    const path = join(payload, file);
    await removeFile(path);
    throw (
      failed.get(file) ??
      writeError(path, 0, new Error("a file that is no result of this run had its name"))
    );
  }
}

/** Above so many bytes copying them costs more than is saved. */
const patternArrayBytesMax = 16_384;

interface Pattern {
  /** Type and shape of each array. */
  readonly kind: string;
  readonly stencil: Stencil;
}

/** The last of each run that this thread makes calls of. */
const patterns = new WeakMap<ResultOrigin, Pattern>();

/** What the attributes of a result say of its outputs. */
type OutputFacts = Required<Pick<WrittenResult, "apart" | "names">> & {
  readonly types: PythonTypes | undefined;
};

/** The attributes that say so. */
export const outputAttributes = ({ apart, names = [], types }: Partial<OutputFacts>) => ({
  ...outputsApart(apart),
  ...(names.length === 0 ? {} : { [namesAttribute]: JSON.stringify(names) }),
  ...(types && { [typesAttribute]: JSON.stringify(types) }),
});

const namesAttribute = "output_names";
const typesAttribute = "python_types";

/**
 * @param outputs - by their numbers; undefined for those that are in files of their own
 * @throws Hdf5Error for what HDF5 cannot hold
 */
function resultParts(
  place: StorePlace,
  index: number,
  outputs: readonly (NDArray | undefined)[],
  facts: OutputFacts,
): readonly Uint8Array[] {
  const { origin } = place;
  const arrays = outputs as readonly NDArray[];
  const isAlike = facts.apart.length === 0 && arrays.every(isFewNumbers);
  if (!isAlike) return encodeFile(resultTree(place, index, outputs, facts));
  const forms = arrays.map(({ dtype, shape }) => `${dtype}[${shape}]`);
  const kind = [...forms, ...facts.names, facts.types?.recipe].join();
  let pattern = patterns.get(origin);
  if (pattern?.kind !== kind) {
    pattern = { kind, stencil: new Stencil(resultTree(place, index, arrays, facts)) };
    patterns.set(origin, pattern);
  }
  const numbers = arrays.map(({ data }) => data as TypedArray);
  return [pattern.stencil.fill([...numbers, BigInt64Array.of(BigInt(index))])];
}

const isFewNumbers = ({ data }: NDArray): boolean =>
  ArrayBuffer.isView(data) && data.byteLength <= patternArrayBytesMax;

function resultTree(
  { origin: { runId, codeHash }, layout }: StorePlace,
  index: number,
  outputs: readonly (NDArray | undefined)[],
  facts: OutputFacts,
): GroupNode {
  const members = new Map<string, Member>();
  for (const [k, array] of outputs.entries()) {
    if (array === undefined) continue;
    const copiedTo = k === 0 ? offsetInStack(layout, index, array) : 0;
    members.set(`result_${k}`, dataset(array, { copiedTo }));
  }
  const own = { task_id: BigInt(index), host: hostname(), run_id: runId, code_hash: codeHash };
  return file({ members, attributes: { ...own, ...outputAttributes(facts) } });
}

/** @returns undefined if the file is missing, cut, not of our making, or of another run */
export async function describeResult(
  payload: string,
  file: string,
  runId: string,
): Promise<WrittenResult | undefined> {
  const path = join(payload, file);
  if (!file.endsWith(".h5")) return describeSerialized(path, file);
  const found = await inspectFile(path);
  if (found === undefined || (found.attributes.get("run_id") ?? runId) !== runId) return undefined;
  const codeHash = found.attributes.get("code_hash");
  const names = found.attributes.get(namesAttribute);
  const types = found.attributes.get(typesAttribute);
  return {
    file,
    bytes: found.bytes,
    crc32: await checksum(path),
    ...shapesAndDtype(
      found.datasets.map(({ shape, dtype, textType }) => ({ shape, dtype: dtype ?? textType })),
    ),
    ...(typeof codeHash === "string" ? { codeHash } : {}),
    ...apartIn(found),
    ...(typeof names === "string" ? { names: JSON.parse(names) } : {}),
    ...(typeof types === "string" ? { types: JSON.parse(types) } : {}),
  };
}

/** Outputs that are in files of their own, of which the attributes tell. */
function apartIn({ attributes }: FileSummary): Pick<WrittenResult, "apart"> {
  const named = [...attributes].filter(([name]) => /^result_\d+$/.test(name));
  // Somebody else may have written the file, and a path in it would lead out of the folder.
  const apart = named.map(([, file]) => file).filter(isFileName);
  return apart.length === 0 ? {} : { apart };
}

/** What is known of the arrays of a result. */
function shapesAndDtype(
  arrays: readonly { readonly shape: readonly number[]; readonly dtype: string | undefined }[],
): Pick<WrittenResult, "shapes" | "dtype"> {
  const shapes = arrays.map(({ shape }) => shape);
  const dtype = arrays[0]?.dtype;
  return dtype === undefined || dtype === "float64" ? { shapes } : { shapes, dtype };
}

/** What the pickle of a value ends with. */
const pickleStop = 0x2e;

async function describeSerialized(path: string, file: string): Promise<WrittenResult | undefined> {
  try {
    const start = readStart(path);
    // Its own lengths tell whether it is whole.
    if (file.endsWith(".msgpack")) locateFrames(start);
    else if (readPart(start, { at: start.size - 1, length: 1 })[0] !== pickleStop) return undefined;
    return { file, bytes: start.size, crc32: await checksum(path) };
  } catch (error) {
    if (systemCodeOf(error) === undefined || isGone(error)) return undefined;
    throw error;
  }
}

/** CRC-32 of a whole file. */
export async function checksum(path: string): Promise<number> {
  let sum = 0;
  for await (const chunk of createReadStream(path, { highWaterMark: 1 << 18 })) {
    sum = crc32(chunk as Buffer, sum);
  }
  return sum;
}

/** `f_3.h5`; the name of call 3's file. */
export const payloadFile = (name: string, index: number, extension = "h5"): string =>
  `${name}_${index}.${extension}`;

/** `f_3.result_1.msgpack`: an output of call 3 that HDF5 cannot hold, beside the file of the others. */
const outputFile = (name: string, index: number, output: number): string =>
  `${name}_${index}.result_${output}.msgpack`;

/** The outputs that are in such files, as attributes tell of them: `{ result_1: "f_3.result_1.msgpack" }`. */
export const outputsApart = (
  files: readonly string[] = [],
  folder = "",
): Readonly<Record<string, string>> =>
  Object.fromEntries(files.map((file) => [file.split(".").at(-2) as string, folder + file]));

/**
 * One msgpack list of binaries, the frames that `encodeValue` makes: the first is a document of
 * msgpack itself, whose second entry is the value if it is plain data.
 *
 * @param index - number of the call, for messages
 * @throws ResultValueError for what cannot be serialized either
 */
async function serialized(index: number, value: unknown): Promise<Uint8Array[]> {
  try {
    const { frames } = await encodeValue(value, { isResult: true });
    return frameParts(pythonTupleNames(value) ? [...frames, tupleFrame] : frames);
  } catch (error) {
    throw new ResultValueError(index, (error as Error).message, error);
  }
}

/** Whether a file holds undefined: its call has done its work elsewhere, and nothing is missing. */
export async function holdsNothing(): Promise<(file: FileSum) => boolean> {
  const nothing = Buffer.concat(await serialized(0, undefined));
  const sum = crc32(nothing);
  return (file) => file.crc32 === sum && file.bytes === nothing.byteLength;
}

interface FileSum {
  readonly bytes: number;
  readonly crc32: number;
}

/** Whether a value is the name of a file, and no path. */
export const isFileName = (name: unknown): name is string =>
  typeof name === "string" && /^[^/\\\0]+$/.test(name) && name !== "." && name !== "..";
