// The elements of arrays as bytes: in one type, in fields of one width, and those of all calls as
// one array, padded where results differ in length. Knows no format of files.

import {
  arrayOfBytes,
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
  const sources = arrays.map((array) => array && elementsOf(array));
  const stream = stackedElements(layout, sources);
  const bytes = new Uint8Array(stream.length);
  let at = 0;
  for (const chunk of stream.blocks(new Uint8Array(storageLimits.blockBytes))) {
    // No source is in a file.
    bytes.set(chunk as Uint8Array, at);
    at += chunk.length;
  }
  const lengths = raggedLengths(
    layout,
    arrays.map((array) => array?.shape),
  );
  const others = values.map((outputs) => outputs?.slice(1) ?? []);
  return {
    data: elementsIn(bytes.buffer, stream.dtype),
    shape: stackedShape(layout, sources),
    dtype: parseDtype(stream.dtype),
    ...(lengths === undefined ? {} : { lengths }),
    ...(others.some(({ length }) => length > 0) ? { others } : {}),
  };
}

/** The elements of one result, in C order. */
export interface ElementSource {
  /** numpy name of their type. */
  readonly dtype: string;
  readonly shape: readonly number[];
  /** Fills `into` with the bytes from byte `at` on. */
  read(at: number, into: Uint8Array): void;
  /** Where they begin, if they lie in a file exactly as they are read. */
  readonly file?: Omit<FileRange, "length">;
}

/** A result per call; undefined where there is none. */
export type ElementSources = readonly (ElementSource | undefined)[];

/** Shape of the whole. */
export function stackedShape(layout: ResultLayout, sources: ElementSources): number[] {
  return presentSlot(layout, sources).toSpliced(layout.stackAt, 0, sources.length);
}

/** Length of each result where lengths may differ; undefined where they may not. */
export function raggedLengths(
  { slot }: ResultLayout,
  shapes: readonly (readonly number[] | undefined)[],
): number[] | undefined {
  const growsAt = slot.indexOf(Number.POSITIVE_INFINITY);
  return growsAt < 0 ? undefined : shapes.map((shape) => shape?.[growsAt] ?? 0);
}

/** The elements of the whole, made when they are asked for. */
export interface StackedElements {
  readonly dtype: string;
  /** How many bytes they are. */
  readonly length: number;
  /** Each is valid until the next is asked for. */
  blocks(buffer: Uint8Array): Iterable<Uint8Array | FileRange>;
}

/** All elements, a limited number of bytes at a time. */
export function stackedElements(layout: ResultLayout, sources: ElementSources): StackedElements {
  const slot = presentSlot(layout, sources);
  const dtype = layout.dtype ?? commonDtype(sources.map((source) => source?.dtype));
  const fill = missingElement(dtype);
  const outer = sizeOf(slot.slice(0, layout.stackAt));
  const rowBytes = sizeOf(slot.slice(layout.stackAt)) * fill.length;
  const length = outer * sources.length * rowBytes;
  const growsAt = layout.slot.indexOf(Number.POSITIVE_INFINITY);
  const plan: Plan = { slot, growsAt, outer, rowBytes, fill };
  const alike = sources.map((source) => source && inType(source, dtype));
  const blocks = (buffer: Uint8Array) => {
    if (length === 0) return [];
    return outer === 1 ? oneAfterAnother(alike, plan, buffer) : interleaved(alike, plan);
  };
  return { dtype, length, blocks };
}

/** Results hardly ever differ in type; where they do, what is read is converted each time. */
function inType(source: ElementSource, dtype: string): ElementSource {
  if (source.dtype === dtype) return source;
  const from = missingElement(source.dtype).length;
  const to = missingElement(dtype).length;
  const converted = (bytes: Uint8Array): Uint8Array => {
    if (textWidth(source.dtype) !== undefined) return inWiderFields(bytes, from, to);
    if (textWidth(dtype) !== undefined) return writtenOut(bytes, source.dtype, to);
    const array = arrayOfBytes(bytes, parseDtype(source.dtype), [bytes.length / from]);
    const data = convert(array, dtype, { lossy: true }).data as TypedArray;
    return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  };
  const read = (at: number, into: Uint8Array) => {
    const bytes = new Uint8Array((into.length / to) * from);
    source.read((at / to) * from, bytes);
    into.set(converted(bytes));
  };
  return { shape: source.shape, dtype, read };
}

function writtenOut(bytes: Uint8Array, dtype: string, width: number): Uint8Array {
  const out = Buffer.alloc((bytes.length / missingElement(dtype).length) * width);
  const numbers = elementsIn(bytes.slice().buffer, dtype) as ArrayLike<number | bigint>;
  for (let i = 0; i * width < out.length; i++) out.write(String(numbers[i]), i * width, width);
  return out;
}

function inWiderFields(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const out = new Uint8Array((bytes.length / from) * to);
  for (let at = 0, put = 0; at < bytes.length; at += from, put += to) {
    out.set(bytes.subarray(at, at + from), put);
  }
  return out;
}

/** Bytes as the typed array that carries elements of a type. */
const elementsIn = (bytes: ArrayBufferLike, dtype: string): TypedArray =>
  arrayOfBytes(new Uint8Array(bytes), parseDtype(dtype), []).data as TypedArray;

interface Plan {
  /** Shape of a padded result. */
  readonly slot: readonly number[];
  readonly growsAt: number;
  /** Pieces that a result is cut into, and the bytes of each. */
  readonly outer: number;
  readonly rowBytes: number;
  /** One element. */
  readonly fill: Uint8Array;
}

/** With the calls as the first dimension. Small results share a block, and large ones take several. */
function* oneAfterAnother(sources: ElementSources, plan: Plan, buffer: Uint8Array) {
  const { rowBytes, fill } = plan;
  const whole = buffer.length - (buffer.length % fill.length);
  const block = whole === 0 ? new Uint8Array(fill.length) : buffer.subarray(0, whole);
  let used = 0;
  for (const source of sources) {
    if (source?.file && rowBytes >= SHARED_MIN_BYTES && !needsPadding(source, plan)) {
      yield block.subarray(0, used);
      used = 0;
      yield { ...source.file, length: rowBytes };
      continue;
    }
    const read = paddedReader(source, plan);
    for (let at = 0; at < rowBytes; ) {
      const into = block.subarray(used, used + rowBytes - at);
      read(at, into);
      at += into.length;
      used = (used + into.length) % block.length;
      if (used === 0) yield block;
    }
  }
  yield block.subarray(0, used);
}

/** With other dimensions in front of that of the calls: a block has some rows of every result. */
function* interleaved(sources: ElementSources, plan: Plan) {
  const { outer, rowBytes } = plan;
  const count = sources.length;
  const rows = Math.min(
    outer,
    Math.max(1, Math.floor(storageLimits.stackBytes / (count * rowBytes))),
  );
  const own = new Uint8Array(rows * rowBytes);
  const out = new Uint8Array(rows * count * rowBytes);
  // With the calls as the last dimension a row is one element, too little for a call of `set`.
  const Unit = rowBytes % 4 === 0 ? Uint32Array : Uint8Array;
  const given = new Unit(own.buffer);
  const target = new Unit(out.buffer);
  const width = rowBytes / Unit.BYTES_PER_ELEMENT;
  for (let from = 0; from < outer; from += rows) {
    const taken = Math.min(rows, outer - from);
    for (let i = 0; i < count; i++) {
      paddedReader(sources[i], plan)(from * rowBytes, own.subarray(0, taken * rowBytes));
      for (let row = 0, at = 0; row < taken; row++) {
        const start = (row * count + i) * width;
        for (let k = 0; k < width; k++) target[start + k] = given[at++] as number;
      }
    }
    yield out.subarray(0, taken * count * rowBytes);
  }
}

const needsPadding = ({ shape }: ElementSource, { slot, growsAt }: Plan): boolean =>
  growsAt >= 0 && shape[growsAt] !== slot[growsAt];

/**
 * The byte offset of a result in the array over all calls, as far as its worker can tell. Where that is
 * wrong, as after an update that has moved calls, the container's copy only takes more time and space.
 */
export function offsetInStack(layout: ResultLayout | null, index: number, array: NDArray): number {
  const isOnePiece = layout !== null && sizeOf(layout.slot.slice(0, layout.stackAt)) === 1;
  return isOnePiece && ArrayBuffer.isView(array.data) ? index * array.data.byteLength : 0;
}

/** Reads one result as if it had the shape of the longest; a missing one is all padding. */
function paddedReader(source: ElementSource | undefined, plan: Plan): ElementSource["read"] {
  const { slot, growsAt, fill } = plan;
  const pad = (into: Uint8Array) =>
    Buffer.from(into.buffer, into.byteOffset, into.length).fill(fill);
  if (source === undefined) return (_, into) => pad(into);
  if (!needsPadding(source, plan)) return source.read;
  // A line: the elements for one index of the dimensions in front of the one that grows.
  const [used = 0, room = 0] = [source.shape, slot].map(
    (shape) => sizeOf(shape.slice(growsAt)) * fill.length,
  );
  const unpadded = (at: number) => Math.floor(at / room) * used + Math.min(at % room, used);
  return (at, into) => {
    pad(into);
    const given = new Uint8Array(unpadded(at + into.length) - unpadded(at));
    source.read(unpadded(at), given);
    for (let from = 0, put = 0; put < into.length; ) {
      const column = (at + put) % room;
      const piece = given.subarray(from, from + Math.max(0, used - column));
      into.set(piece, put);
      from += piece.length;
      put += room - column;
    }
  };
}

function presentSlot({ slot }: ResultLayout, sources: ElementSources): number[] {
  const growsAt = slot.indexOf(Number.POSITIVE_INFINITY);
  let longest = 0;
  for (const source of sources) longest = Math.max(longest, source?.shape[growsAt] ?? 0);
  return slot.map((size, at) => (at === growsAt ? longest : size));
}

/** The elements of an array that lies in one piece in a file, from a position on. */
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

/** The elements of an array in memory; text has to be in fields of one width. */
export function elementsOf({ data, shape, dtype }: NDArray): ElementSource {
  const bytes = ArrayBuffer.isView(data)
    ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
    : fixedBytes(data as readonly string[], textWidth(dtype) as number);
  return { shape, dtype, read: (at, into) => into.set(bytes.subarray(at, at + into.length)) };
}

export interface SmallArray {
  /** numpy name of the element type. */
  readonly dtype: string;
  /** Entries of the typed array that carries it; 64-bit whole numbers are two each. */
  readonly values: readonly (number | string)[];
}

/** What a worker tells of the arrays of one result; undefined: too much. */
export function smallArrays(arrays: readonly NDArray[]): readonly SmallArray[] | undefined {
  const count = arrays.reduce((sum, { data }) => sum + data.length, 0);
  if (count > storageLimits.elementsTold) return undefined;
  const isShort = ({ dtype }: NDArray) => (textWidth(dtype) ?? 0) <= storageLimits.elementsTold;
  if (!arrays.every((array) => array.dtype !== "str" && isShort(array))) return undefined;
  return arrays.map(({ data, dtype }) => ({ dtype, values: Array.from(plainEntries(data)) }));
}

function plainEntries(data: NDArray["data"]): Iterable<number | string> {
  if (data instanceof BigInt64Array || data instanceof BigUint64Array) {
    return new Uint32Array(data.buffer, data.byteOffset, 2 * data.length);
  }
  return data as Iterable<number | string>;
}

/** The array again. */
export function arrayOfSmall({ dtype, values }: SmallArray, shape: readonly number[]): NDArray {
  const known = parseDtype(dtype);
  if (textWidth(dtype) !== undefined)
    return { data: values as readonly string[], shape, dtype: known };
  const numbers = values as readonly number[];
  if (dtype === "float64") return { data: Float64Array.from(numbers), shape, dtype: known };
  if (dtype === "int64" || dtype === "uint64") {
    return { data: elementsIn(Uint32Array.from(numbers).buffer, dtype), shape, dtype: known };
  }
  const Kind = elementsIn(new ArrayBuffer(0), dtype).constructor as Float64ArrayConstructor;
  return { data: Kind.from(numbers) as TypedArray, shape, dtype: known };
}

/** The same array with its texts in fields of one width; numbers as they are. */
export function inFixedWidth(array: NDArray): NDArray {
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
  // Octave reads text that is marked as ASCII, and no other.
  return { ...array, dtype: bytes === chars ? `A${width}` : `S${width}` };
}

/** Texts as they lie in fields of a width. */
function fixedBytes(texts: readonly string[], width: number): Uint8Array {
  const bytes = Buffer.alloc(texts.length * width);
  for (let i = 0; i < texts.length; i++) bytes.write(texts[i] as string, i * width, width, "utf8");
  return bytes;
}

/**
 * For what waits in the report while further calls are made: they may fill the same memory again, as functions
 * do that keep an array to work in, and those of WebAssembly. The `slice` of a Buffer would not copy.
 */
export const copyOf = <T extends NDArray["data"]>(data: T): T =>
  (Buffer.isBuffer(data) ? Buffer.from(data) : data.slice()) as T;
