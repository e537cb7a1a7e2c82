// Writes per-call result files on the worker. Start at `ResultFiles`: `put` encodes a result as HDF5, msgpack or a
// pickle, and `flush` gives the files their final names. Results that finish close together are synced to disk as one
// batch. `describeResult` reads the size, checksum and shapes of a file that already exists.

import { createReadStream, existsSync } from "node:fs";
import { hostname } from "node:os";
import { join, sep } from "node:path";
import { crc32 } from "node:zlib";
import {
  dataset,
  encodeFile,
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
import { isGone, removeFile, systemErrorCode } from "@acme/runtime/files";
import { runningTask } from "@acme/runtime/task";
import { totalBytes } from "@acme/runtime/values";
import { encodeValue } from "@acme/serialize";
import { ResultValueError } from "../errors.js";
import { storageLimits } from "../limits.js";
import { frameParts, locateFrames, readPart, readStart, tupleFrame } from "./frame-files.js";
import { type ArrayHolder, HeldParts } from "./held-parts.js";
import { type OutputInfo, outputAttributes, outputInfoIn } from "./output-attributes.js";
import { formOf, type ResultForm } from "./result-form.js";
import { outputFile, payloadFile } from "./result-names.js";
import {
  getPythonTypes,
  isListOfRows,
  PickledResult,
  type PythonTypes,
  passesThroughUnread,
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

/** A file that is written but not yet published under its final name. */
interface UnpublishedFile {
  readonly name: string;
  /** The result's main file, if this file holds an additional output. */
  readonly partOf?: string;
  readonly contents?: Omit<WrittenResult, "file" | "bytes" | "crc32">;
}

/** A destination that collects result files and publishes them together. */
export interface FileBatch
  extends Pick<PublishBatch, "size" | "bytes" | "publish" | "discard" | "keepName"> {
  /** How many files may wait. The default is for files that stay open until they are published. */
  readonly sizeMax?: number;
  /** @param holder - only passed to a {@link PublishBatch} */
  addBytes(path: string, parts: readonly Uint8Array[], holder?: ArrayHolder): Promise<void>;
}

/**
 * Stores the results of one task. `put` each result, and `flush` whenever `isDue` and at the end. `discard` drops the
 * files that are not yet published.
 */
export class ResultFiles {
  /** False for packs, because another process can only write into a separate file. */
  readonly takesHeldArrays: boolean;
  readonly #location: StorePlace;
  readonly #batch: FileBatch;
  #unpublished: UnpublishedFile[] = [];
  #batchStartMs = 0;
  #hasWritten = false;
  /** The held arrays of the result that is being stored. */
  #held: HeldParts | undefined;
  /** The bytes in this batch that a holder wrote, and that never used this process's memory. */
  #heldBytes = 0;
  readonly #host = hostname();

  constructor(location: StorePlace, batch?: FileBatch) {
    const { fsync } = location.origin;
    this.#location = location;
    this.takesHeldArrays = batch === undefined;
    this.#batch = batch ?? new PublishBatch({ syncs: fsync, syncsFolders: fsync });
  }

  /**
   * Finds a result that a lost worker published but never reported. That worker ran the calls in the same
   * order, so the search stops once this task has had to compute a result.
   */
  find(index: number): Promise<WrittenResult | undefined> | undefined {
    return this.#hasWritten ? undefined : this.#findResult(index);
  }

  async #findResult(index: number): Promise<WrittenResult | undefined> {
    const { payload, name, origin } = this.#location;
    for (const extension of ["h5", "msgpack", "pickle"]) {
      const file = payloadFile(name, index, extension);
      // Every task checks this and the file rarely exists, so a synchronous check is cheapest.
      if (!existsSync(join(payload, file))) continue;
      const result = await describeResult(payload, file, origin.runId);
      if (result === undefined) continue;
      this.#batch.keepName(join(payload, file));
      return result;
    }
    return undefined;
  }

  /**
   * Stores a result. Calls of this method must not overlap.
   *
   * @param holder - holds the value's large arrays, and writes them itself unless they need converting
   * @throws ResultShapeError, ResultValueError, Hdf5Error; PythonCrashError if the holder dies
   */
  put(index: number, value: unknown, holder?: ArrayHolder): Promise<void> {
    return holder === undefined ? this.#put(index, value) : this.#putHeld(index, value, holder);
  }

  async #putHeld(index: number, value: unknown, holder: ArrayHolder): Promise<void> {
    const { layout, dtype, kind } = this.#location;
    const passesThrough =
      kind === "serialized" ||
      passesThroughUnread(value, { index, layout, dtype }, (data) => holder.holds(data));
    if (passesThrough) this.#held = new HeldParts(holder);
    else await holder.fetch();
    try {
      await this.#put(index, value);
      for (const { byteLength } of holder.buffers) this.#heldBytes += byteLength;
    } catch (error) {
      // Report a Python crash instead of a write error, so that the map can retry with more memory.
      const { cause } = error as Error;
      throw isAcmeError(cause, "PYTHON_CRASHED") ? cause : error;
    } finally {
      this.#held = undefined;
    }
  }

  #put(index: number, value: unknown): Promise<void> {
    const { layout, dtype, kind, name } = this.#location;
    this.#hasWritten = true;
    if (this.#batch.size === 0) this.#batchStartMs = performance.now();
    if (value instanceof PickledResult) {
      return this.#addObject(payloadFile(name, index, "pickle"), [value.bytes]);
    }
    const splitValue =
      kind === "serialized"
        ? undefined
        : storedOutputs(value, { index, layout, dtype, texts: true });
    if (splitValue === undefined) {
      const file = payloadFile(name, index, "msgpack");
      return serializeValue(index, value).then((parts) => this.#addObject(file, parts));
    }
    const isRows = layout === null && isListOfRows(value);
    const names = pythonTupleNames(value) ?? [];
    const types = getPythonTypes(value);
    const form = layout === null ? formOf(value, splitValue) : undefined;
    const putArrays = (apart: string[]) =>
      this.#putArrays(index, splitValue, { isRows, apart, names, types, form });
    // Publish additional files before the main file, which refers to them and marks the call as done.
    return splitValue.others.size === 0
      ? putArrays([])
      : this.#putSeparate(index, splitValue).then(putArrays);
  }

  /** @returns the names of the files */
  async #putSeparate(index: number, { others }: StoredOutputs): Promise<string[]> {
    const { name } = this.#location;
    const apart: string[] = [];
    for (const [k, other] of others) {
      const part = outputFile(name, index, k);
      await this.#add(
        { name: part, partOf: payloadFile(name, index) },
        await serializeValue(index, other),
      );
      apart.push(part);
    }
    return apart;
  }

  #putArrays(
    index: number,
    { arrays: rawArrays }: StoredOutputs,
    { isRows, apart, names, types, form }: OutputInfo & { readonly isRows: boolean },
  ): Promise<void> {
    const { name } = this.#location;
    const file = payloadFile(name, index);
    const outputs = rawArrays.map((array) => array && toFixedWidth(array));
    const arrays = outputs.filter((array) => array !== undefined);
    const small = smallArrays(arrays);
    const contents = {
      ...(isRows && { isRows }),
      ...shapesAndDtype(arrays),
      ...(apart.length === 0 ? {} : { apart }),
      ...(names.length === 0 ? {} : { names }),
      ...(types && { types }),
      ...(form && { form }),
      ...(small && apart.length === 0 ? { small: { host: this.#host, arrays: small } } : {}),
    };
    const parts = resultParts(this.#location, index, outputs, { apart, names, types, form });
    return this.#add({ name: file, contents }, parts);
  }

  /** A small object is also sent to the client, which then need not open its file for the container. */
  #addObject(name: string, parts: readonly Uint8Array[]): Promise<void> {
    const isSmall = this.#held === undefined && totalBytes(parts) <= storageLimits.contentBytes;
    if (!isSmall || this.#location.kind === "serialized") return this.#add({ name }, parts);
    const content = Buffer.concat(parts).toString("base64");
    return this.#add({ name, contents: { content } }, parts);
  }

  #add(file: UnpublishedFile, parts: readonly Uint8Array[]): Promise<void> {
    this.#held?.recordParts(parts, file.partOf === undefined);
    // If writing fails, the batch does not grow, and the next file overwrites this entry.
    this.#unpublished[this.#batch.size] = file;
    return this.#batch.addBytes(
      this.#location.payload + sep + file.name,
      parts,
      this.#held?.holder,
    );
  }

  /** Whether the batch is large or old enough to be flushed. */
  get isDue(): boolean {
    const { filesTogether, bytesTogether, togetherMs } = storageLimits;
    const { size, bytes, sizeMax = filesTogether } = this.#batch;
    if (size === 0) return false;
    if (size >= sizeMax || bytes >= bytesTogether) return true;
    return performance.now() - this.#batchStartMs >= togetherMs;
  }

  discard(): Promise<void> {
    this.#unpublished = [];
    return this.#batch.discard();
  }

  /** Publishes the batch, and returns the outcome for each result in the order of `put`. */
  async flush(): Promise<PromiseSettledResult<WrittenResult>[]> {
    const pendingFiles = this.#unpublished;
    this.#unpublished = [];
    runningTask()?.dropped?.(this.#batch.bytes - this.#heldBytes);
    this.#heldBytes = 0;
    const outcomes = await this.#batch.publish();
    const errors = new Map<string, unknown>();
    const written: PromiseSettledResult<WrittenResult>[] = [];
    for (const [at, outcome] of outcomes.entries()) {
      const { name: file, partOf, contents } = pendingFiles[at] as UnpublishedFile;
      if (partOf !== undefined) {
        if (outcome.status === "rejected") errors.set(partOf, outcome.reason);
      } else if (outcome.status === "rejected") written.push(outcome);
      else if (outcome.value.published && !errors.has(file)) {
        const { bytes, crc32 } = outcome.value;
        written.push({ status: "fulfilled", value: { file, bytes, crc32, ...contents } });
      } else written.push(...(await Promise.allSettled([this.#useExisting(file, errors)])));
    }
    return written;
  }

  /**
   * Returns the result that another attempt published first. Deletes the file and throws if it is unusable.
   *
   * @param errors - the errors from writing additional files, by main file
   */
  async #useExisting(file: string, errors: ReadonlyMap<string, unknown>): Promise<WrittenResult> {
    const { payload, origin } = this.#location;
    const result = errors.has(file) ? undefined : await describeResult(payload, file, origin.runId);
    if (result !== undefined) return result;
    const path = join(payload, file);
    await removeFile(path);
    throw (
      errors.get(file) ??
      writeError(path, 0, new Error("a damaged or unrelated file already had that name"))
    );
  }
}

/** A pre-encoded HDF5 file, which is filled with the numbers of each result. */
interface Pattern {
  /** Type and shape of each array. */
  readonly kind: string;
  readonly stencil: Stencil;
}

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
  const arrayTypes = arrays.map(({ dtype, shape }) => `${dtype}[${shape}]`);
  const kind = [...arrayTypes, ...info.names, info.types?.recipe, JSON.stringify(info.form)].join();
  let pattern = patterns.get(origin);
  if (pattern?.kind !== kind) {
    pattern = { kind, stencil: new Stencil(resultTree(location, index, arrays, info)) };
    patterns.set(origin, pattern);
  }
  const numbers = arrays.map(({ data }) => data as TypedArray);
  const copiedTo = arrays[0] && offsetInStack(layout, index, arrays[0]);
  return pattern.stencil.fill([...numbers, BigInt64Array.of(BigInt(index))], copiedTo);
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
    host: hostname(),
    run_id: runId,
    code_hash: codeHash,
  };
  return file({ members, attributes: { ...identity, ...outputAttributes(info) } });
}

/** Describes a result file. Undefined if it is missing, truncated, not written by acme, or from another run. */
export async function describeResult(
  payload: string,
  file: string,
  runId: string,
): Promise<WrittenResult | undefined> {
  const path = join(payload, file);
  if (!file.endsWith(".h5")) return describeSerialized(path, file);
  const summary = await inspectFile(path);
  if (summary === undefined || (summary.attributes.get("run_id") ?? runId) !== runId)
    return undefined;
  const codeHash = summary.attributes.get("code_hash");
  return {
    file,
    bytes: summary.bytes,
    crc32: await checksum(path),
    ...shapesAndDtype(
      summary.datasets.map(({ shape, dtype, textType }) => ({ shape, dtype: dtype ?? textType })),
    ),
    ...(typeof codeHash === "string" ? { codeHash } : {}),
    ...outputInfoIn(summary),
  };
}

function shapesAndDtype(
  arrays: readonly { readonly shape: readonly number[]; readonly dtype: string | undefined }[],
): Pick<WrittenResult, "shapes" | "dtype"> {
  const shapes = arrays.map(({ shape }) => shape);
  const dtype = arrays[0]?.dtype;
  return dtype === undefined || dtype === "float64" ? { shapes } : { shapes, dtype };
}

/** The STOP opcode, with which every pickle ends. */
const pickleStop = 0x2e;

async function describeSerialized(path: string, file: string): Promise<WrittenResult | undefined> {
  try {
    const start = readStart(path);
    // The length fields show whether the file is complete.
    if (file.endsWith(".msgpack")) locateFrames(start);
    else if (readPart(start, { at: start.size - 1, length: 1 })[0] !== pickleStop) return undefined;
    return { file, bytes: start.size, crc32: await checksum(path) };
  } catch (error) {
    if (systemErrorCode(error) === undefined || isGone(error)) return undefined;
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
