// Stacks the results of all calls into one array at the byte level. Converts them to a common type, gives
// strings a fixed width, and pads results of different lengths.
//
// `stackedElements` streams the stacked array from one `ElementSource` per call, and `stackValues` builds it in memory.
// A "slot" is the shape of one padded result. The helpers at the end create sources, convert small arrays for a
// worker's report, and choose the width of strings.

import {
  arrayOfBytes,
  asArray,
  convert,
  type Dtype,
  type FileRange,
  missingElement,
  type NDArray,
  parseDtype,
  readInto,
  SHARED_MIN_BYTES,
  type TypedArray,
  textWidth,
} from "@acme/hdf5";
import { sizeOf } from "@acme/runtime/values";
import { storageLimits } from "../limits.js";
import { commonDtype, type ResultLayout } from "./result-values.js";

/** The result of `compute({ output: "memory", resultShape })`: all results as one array. */
export interface StackedResults {
  /** Elements in C order; complex numbers are interleaved, `float16` are bits, `bool` are 0 and 1. */
  readonly data: TypedArray;
  /** Size of each dimension. */
  readonly shape: readonly number[];
  /** numpy's name of the element type. */
  readonly dtype: Dtype;
  /** Length of each result along the dimension that is `Infinity` in `resultShape`. */
  readonly lengths?: readonly number[];
  /** Additional return values of each call, if any call had some. */
  readonly others?: readonly (readonly NDArray[])[];
}

/** @param values - the arrays of each call; a call that failed has none, and shows as NaN or 0 */
export function stackValues(
  layout: ResultLayout,
  values: readonly (readonly NDArray[] | null | undefined)[],
): StackedResults {
  const arrays = values.map((outputs) => outputs?.[0]);
  const sources = arrays.map((array) => array && toElementSource(array));
  const stream = stackedElements(layout, sources);
  const bytes = new Uint8Array(stream.length);
  let at = 0;
  for (const chunk of stream.blocks(new Uint8Array(storageLimits.blockBytes))) {
    // All sources are in memory, so no chunk is a file range.
    bytes.set(chunk as Uint8Array, at);
    at += chunk.length;
  }
  const lengths = raggedLengths(
    layout,
    arrays.map((array) => array?.shape),
  );
  const others = values.map((outputs) => outputs?.slice(1) ?? []);
  return {
    data: asTypedArray(bytes.buffer, stream.dtype),
    shape: stackedShape(layout, sources),
    dtype: parseDtype(stream.dtype),
    ...(lengths === undefined ? {} : { lengths }),
    ...(others.some(({ length }) => length > 0) ? { others } : {}),
  };
}

/** The elements of one result, in C order. */
export interface ElementSource {
  /** The NumPy name of the element type. */
  readonly dtype: string;
  readonly shape: readonly number[];
  /** Fills `into` with the bytes from byte `at` on. */
  read(at: number, into: Uint8Array): void;
  /** The elements' location, if a file holds them in exactly this byte layout. */
  readonly file?: Omit<FileRange, "length">;
}

/** A result per call; undefined where there is none. */
export type ElementSources = readonly (ElementSource | undefined)[];

/** Returns the shape of the stacked array. */
export function stackedShape(layout: ResultLayout, sources: ElementSources): number[] {
  return resolveSlot(layout, sources).toSpliced(layout.stackAt, 0, sources.length);
}

/** Returns each result's length along the variable dimension, or undefined if there is no such dimension. */
export function raggedLengths(
  { slot }: ResultLayout,
  shapes: readonly (readonly number[] | undefined)[],
): number[] | undefined {
  const growsAt = slot.indexOf(Number.POSITIVE_INFINITY);
  return growsAt < 0 ? undefined : shapes.map((shape) => shape?.[growsAt] ?? 0);
}

/** The elements of the stacked array, produced on demand. */
export interface StackedElements {
  readonly dtype: string;
  /** The total size in bytes. */
  readonly length: number;
  /** Yields the data in blocks. Each block is valid only until the next is requested. */
  blocks(buffer: Uint8Array): Iterable<Uint8Array | FileRange>;
}

/**
 * Streams the stacked array in blocks of limited size.
 *
 * @param missing - the value of elements that no call has returned, in place of NaN or 0
 */
export function stackedElements(
  layout: ResultLayout,
  sources: ElementSources,
  missing?: bigint,
): StackedElements {
  const slot = resolveSlot(layout, sources);
  const dtype = layout.dtype ?? commonDtype(sources.map((source) => source?.dtype));
  const fill =
    missing === undefined ? missingElement(dtype) : bytesOf(asArray([missing], { dtype }));
  const outer = sizeOf(slot.slice(0, layout.stackAt));
  const rowBytes = sizeOf(slot.slice(layout.stackAt)) * fill.length;
  const length = outer * sources.length * rowBytes;
  const growsAt = layout.slot.indexOf(Number.POSITIVE_INFINITY);
  const plan: StackPlan = { slot, growsAt, outer, rowBytes, fill };
  const convertedSources = sources.map((source) => source && withDtype(source, dtype));
  const blocks = (buffer: Uint8Array) => {
    if (length === 0) return [];
    return outer === 1
      ? sequentialBlocks(convertedSources, plan, buffer)
      : interleavedBlocks(convertedSources, plan);
  };
  return { dtype, length, blocks };
}

/** Wraps a source to convert its type on each read. Results rarely differ in type, so nothing is cached. */
function withDtype(source: ElementSource, dtype: string): ElementSource {
  if (source.dtype === dtype) return source;
  const from = missingElement(source.dtype).length;
  const to = missingElement(dtype).length;
  const convertBytes = (bytes: Uint8Array): Uint8Array => {
    if (textWidth(source.dtype) !== undefined) return widenFields(bytes, from, to);
    if (textWidth(dtype) !== undefined) return numbersToText(bytes, source.dtype, to);
    const array = arrayOfBytes(bytes, parseDtype(source.dtype), [bytes.length / from]);
    return bytesOf(convert(array, dtype, { lossy: true }));
  };
  const read = (at: number, into: Uint8Array) => {
    const bytes = new Uint8Array((into.length / to) * from);
    source.read((at / to) * from, bytes);
    into.set(convertBytes(bytes));
  };
  return { shape: source.shape, dtype, read };
}

function bytesOf(array: NDArray): Uint8Array {
  const { buffer, byteOffset, byteLength } = array.data as TypedArray;
  return new Uint8Array(buffer, byteOffset, byteLength);
}

function numbersToText(bytes: Uint8Array, dtype: string, width: number): Uint8Array {
  const out = Buffer.alloc((bytes.length / missingElement(dtype).length) * width);
  const numbers = asTypedArray(bytes.slice().buffer, dtype) as ArrayLike<number | bigint>;
  for (let i = 0; i * width < out.length; i++) out.write(String(numbers[i]), i * width, width);
  return out;
}

function widenFields(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const out = new Uint8Array((bytes.length / from) * to);
  for (let at = 0, writeOffset = 0; at < bytes.length; at += from, writeOffset += to) {
    out.set(bytes.subarray(at, at + from), writeOffset);
  }
  return out;
}

/** Views bytes as the typed array for a dtype. */
const asTypedArray = (bytes: ArrayBufferLike, dtype: string): TypedArray =>
  arrayOfBytes(new Uint8Array(bytes), parseDtype(dtype), []).data as TypedArray;

interface StackPlan {
  /** Shape of a padded result. */
  readonly slot: readonly number[];
  readonly growsAt: number;
  /** The number of pieces that each result is split into. `rowBytes` is the size of a piece. */
  readonly outer: number;
  readonly rowBytes: number;
  /** The bytes of one padding element. */
  readonly fill: Uint8Array;
}

/** Yields blocks when calls are the first dimension. Small results share a block, and large ones span several. */
function* sequentialBlocks(sources: ElementSources, plan: StackPlan, buffer: Uint8Array) {
  const { rowBytes, fill } = plan;
  const alignedBytes = buffer.length - (buffer.length % fill.length);
  const block = alignedBytes === 0 ? new Uint8Array(fill.length) : buffer.subarray(0, alignedBytes);
  let usedBytes = 0;
  for (const source of sources) {
    if (source?.file && rowBytes >= SHARED_MIN_BYTES && !needsPadding(source, plan)) {
      yield block.subarray(0, usedBytes);
      usedBytes = 0;
      yield { ...source.file, length: rowBytes };
      continue;
    }
    const read = paddedReader(source, plan);
    for (let at = 0; at < rowBytes; ) {
      const into = block.subarray(usedBytes, usedBytes + rowBytes - at);
      read(at, into);
      at += into.length;
      usedBytes = (usedBytes + into.length) % block.length;
      if (usedBytes === 0) yield block;
    }
  }
  yield block.subarray(0, usedBytes);
}

/** Yields blocks when other dimensions precede the call dimension. Each block has some rows of every result. */
function* interleavedBlocks(sources: ElementSources, plan: StackPlan) {
  const { outer, rowBytes } = plan;
  const count = sources.length;
  const rows = Math.min(
    outer,
    Math.max(1, Math.floor(storageLimits.stackBytes / (count * rowBytes))),
  );
  const block = new Uint8Array(rows * rowBytes);
  const out = new Uint8Array(rows * count * rowBytes);
  // Copy in a loop: if calls are the last dimension, a row is one element, for which `set` is too slow.
  const Unit = rowBytes % 4 === 0 ? Uint32Array : Uint8Array;
  const blockUnits = new Unit(block.buffer);
  const target = new Unit(out.buffer);
  const width = rowBytes / Unit.BYTES_PER_ELEMENT;
  for (let from = 0; from < outer; from += rows) {
    const rowCount = Math.min(rows, outer - from);
    for (let i = 0; i < count; i++) {
      paddedReader(sources[i], plan)(from * rowBytes, block.subarray(0, rowCount * rowBytes));
      for (let row = 0, at = 0; row < rowCount; row++) {
        const start = (row * count + i) * width;
        for (let k = 0; k < width; k++) target[start + k] = blockUnits[at++] as number;
      }
    }
    yield out.subarray(0, rowCount * count * rowBytes);
  }
}

const needsPadding = ({ shape }: ElementSource, { slot, growsAt }: StackPlan): boolean =>
  growsAt >= 0 && shape[growsAt] !== slot[growsAt];

/**
 * Predicts a result's byte offset in the stacked array. A wrong prediction, as after an update that has
 * moved calls, only makes the container's copy take more time and space.
 */
export function offsetInStack(layout: ResultLayout | null, index: number, array: NDArray): number {
  const isOnePiece = layout !== null && sizeOf(layout.slot.slice(0, layout.stackAt)) === 1;
  return isOnePiece && ArrayBuffer.isView(array.data) ? index * array.data.byteLength : 0;
}

/** Reads one result as if it had the shape of the longest; a missing one is all padding. */
function paddedReader(source: ElementSource | undefined, plan: StackPlan): ElementSource["read"] {
  const { slot, growsAt, fill } = plan;
  const pad = (into: Uint8Array) =>
    Buffer.from(into.buffer, into.byteOffset, into.length).fill(fill);
  if (source === undefined) return (_, into) => pad(into);
  if (!needsPadding(source, plan)) return source.read;
  // The unpadded and padded size of one line. A line is a contiguous block made of the variable dimension
  // and all later dimensions.
  const [usedBytes = 0, paddedLineBytes = 0] = [source.shape, slot].map(
    (shape) => sizeOf(shape.slice(growsAt)) * fill.length,
  );
  const toUnpaddedOffset = (at: number) =>
    Math.floor(at / paddedLineBytes) * usedBytes + Math.min(at % paddedLineBytes, usedBytes);
  return (at, into) => {
    pad(into);
    const sourceBytes = new Uint8Array(toUnpaddedOffset(at + into.length) - toUnpaddedOffset(at));
    source.read(toUnpaddedOffset(at), sourceBytes);
    for (let from = 0, writeOffset = 0; writeOffset < into.length; ) {
      const column = (at + writeOffset) % paddedLineBytes;
      const piece = sourceBytes.subarray(from, from + Math.max(0, usedBytes - column));
      into.set(piece, writeOffset);
      from += piece.length;
      writeOffset += paddedLineBytes - column;
    }
  };
}

function resolveSlot({ slot }: ResultLayout, sources: ElementSources): number[] {
  const growsAt = slot.indexOf(Number.POSITIVE_INFINITY);
  let longest = 0;
  for (const source of sources) longest = Math.max(longest, source?.shape[growsAt] ?? 0);
  return slot.map((size, at) => (at === growsAt ? longest : size));
}

/** Returns a source for an array that is stored contiguously in a file, from offset `start`. */
export const elementsInFile = (
  path: string,
  start: number,
  { shape, dtype }: Omit<ElementSource, "read">,
): ElementSource => ({
  shape,
  dtype,
  read: (at, into) => void readInto(path, start + at, into),
  file: { path, at: start },
});

/** Returns a source for an array in memory. Strings must have a fixed-width dtype. */
export function toElementSource({ data, shape, dtype }: NDArray): ElementSource {
  const bytes = ArrayBuffer.isView(data)
    ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
    : fixedBytes(data as readonly string[], textWidth(dtype) as number);
  return { shape, dtype, read: (at, into) => into.set(bytes.subarray(at, at + into.length)) };
}

export interface SmallArray {
  /** numpy name of the element type. */
  readonly dtype: string;
  /** The entries of the underlying typed array. Each 64-bit integer takes two entries. */
  readonly values: readonly (number | string)[];
}

/** Converts a result's arrays to plain data for the worker's report. Returns undefined if they are too large. */
export function smallArrays(arrays: readonly NDArray[]): readonly SmallArray[] | undefined {
  const count = arrays.reduce((sum, { data }) => sum + data.length, 0);
  if (count > storageLimits.inlineElements) return undefined;
  const isShort = ({ dtype }: NDArray) => (textWidth(dtype) ?? 0) <= storageLimits.inlineElements;
  if (!arrays.every((array) => array.dtype !== "str" && isShort(array))) return undefined;
  return arrays.map(({ data, dtype }) => ({ dtype, values: plainEntries(data) }));
}

function plainEntries(data: NDArray["data"]): (number | string)[] {
  const isBig = data instanceof BigInt64Array || data instanceof BigUint64Array;
  const entries = isBig ? new Uint32Array(data.buffer, data.byteOffset, 2 * data.length) : data;
  // `Array.from` would go through an iterator, which takes ten times as long.
  const values: (number | string)[] = [];
  for (let k = 0; k < entries.length; k++) values.push(entries[k] as number | string);
  return values;
}

/** Restores an array that `smallArrays` has converted. */
export function restoreSmallArray(
  { dtype, values }: SmallArray,
  shape: readonly number[],
): NDArray {
  const parsedDtype = parseDtype(dtype);
  if (textWidth(dtype) !== undefined)
    return { data: values as readonly string[], shape, dtype: parsedDtype };
  const numbers = values as readonly number[];
  if (dtype === "float64") return { data: Float64Array.from(numbers), shape, dtype: parsedDtype };
  if (dtype === "int64" || dtype === "uint64") {
    return {
      data: asTypedArray(Uint32Array.from(numbers).buffer, dtype),
      shape,
      dtype: parsedDtype,
    };
  }
  const ArrayClass = asTypedArray(new ArrayBuffer(0), dtype).constructor as Float64ArrayConstructor;
  return { data: ArrayClass.from(numbers) as TypedArray, shape, dtype: parsedDtype };
}

/** Gives a string array a fixed-width dtype, unless that wastes too much space. Returns other arrays unchanged. */
export function toFixedWidth(array: NDArray): NDArray {
  if (array.dtype !== "str") return array;
  const texts = array.data as readonly string[];
  let width = 1;
  let bytes = 0;
  let chars = 0;
  for (const text of texts) {
    const length = Buffer.byteLength(text);
    bytes += length;
    chars += text.length;
    if (length > width) width = length;
  }
  const { paddedBytes, paddedFactor } = storageLimits;
  const isWasteful = width * texts.length > Math.max(paddedBytes, paddedFactor * bytes);
  if (isWasteful) return array;
  // Octave can only read text that is marked as ASCII.
  return { ...array, dtype: bytes === chars ? `A${width}` : `S${width}` };
}

/** Encodes strings as zero-padded fields of `width` bytes. */
function fixedBytes(texts: readonly string[], width: number): Uint8Array {
  const bytes = Buffer.alloc(texts.length * width);
  for (let i = 0; i < texts.length; i++) bytes.write(texts[i] as string, i * width, width, "utf8");
  return bytes;
}

/**
 * Copies array data. A result that waits in a report needs this, because later calls may reuse its memory,
 * such as a work array or WebAssembly memory. A Buffer's `slice` would not copy.
 */
export const copyArrayData = <T extends NDArray["data"]>(data: T): T =>
  (Buffer.isBuffer(data) ? Buffer.from(data) : data.slice()) as T;
