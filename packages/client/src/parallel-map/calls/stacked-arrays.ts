// The elements of arrays as bytes: in one type, in fields of one width, and those of all calls as
// one array, padded where results differ in length. Knows no files.

import {
  asArray,
  convert,
  type Dtype,
  missingElement,
  type NDArray,
  parseDtype,
  type TypedArray,
  textWidth,
} from "@acme/hdf5";
import { sizeOf } from "@acme/runtime/values";
import { isPromise } from "@acme/serialize";
import { mapLimits } from "../../limits.js";
import { commonDtype, type ResultLayout } from "./result-values.js";

/** What `compute({ output: "memory", resultShape })` gives. */
export interface StackedResults {
  /** Elements in C order; complex numbers are interleaved, `float16` are bits, `bool` are 0 and 1. */
  readonly data: TypedArray;
  readonly shape: readonly number[];
  /** numpy's name of the element type. */
  readonly dtype: Dtype;
  /** Length of each result along the dimension that is `Infinity` in `resultShape`. */
  readonly lengths?: readonly number[];
  /** What calls returned besides, per call; only if one did. */
  readonly others?: readonly (readonly NDArray[])[];
}

/** @param values - the arrays of each call; a call that failed has none, and shows as NaN or 0 */
export async function stackValues(
  layout: ResultLayout,
  values: readonly (readonly NDArray[] | null | undefined)[],
): Promise<StackedResults> {
  const arrays = values.map((outputs) => outputs?.[0]);
  const sources = arrays.map((array) => array && elementsOf(array));
  const stream = stackedElements(layout, sources);
  const bytes = new Uint8Array(stream.length);
  let at = 0;
  for await (const chunk of stream.blocks()) {
    bytes.set(chunk, at);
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
  /** `length` bytes from byte `at` on. */
  read(at: number, length: number): Uint8Array | Promise<Uint8Array>;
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
  blocks(): AsyncIterable<Uint8Array>;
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
  return { dtype, length, blocks: () => (length === 0 ? nothing() : blocksOf(alike, plan)) };
}

/** Results hardly ever differ in type; where they do, what is read is converted each time. */
function inType(source: ElementSource, dtype: string): ElementSource {
  if (source.dtype === dtype) return source;
  const [from, to] = [missingElement(source.dtype).length, missingElement(dtype).length];
  if (textWidth(dtype) !== undefined) {
    const isText = textWidth(source.dtype) !== undefined;
    const read = async (at: number, length: number) => {
      const bytes = await source.read((at / to) * from, (length / to) * from);
      return isText ? inWiderFields(bytes, from, to) : writtenOut(bytes, source.dtype, to);
    };
    return { shape: source.shape, dtype, read };
  }
  const read = async (at: number, length: number) => {
    const bytes = await source.read((at / to) * from, (length / to) * from);
    const elements = elementsIn(bytes.slice().buffer, source.dtype);
    const array = { data: elements, shape: [length / to], dtype: parseDtype(source.dtype) };
    const { buffer, byteOffset } = convert(array, dtype, { lossy: true }).data as TypedArray;
    return new Uint8Array(buffer, byteOffset, length);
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
export function elementsIn(bytes: ArrayBufferLike, dtype: string): TypedArray {
  // An empty array of the right type tells which class carries it.
  const { data } = asArray({ data: [], shape: [0] }, { dtype });
  const View = data.constructor as new (buffer: ArrayBufferLike) => TypedArray;
  return new View(bytes);
}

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

async function* nothing(): AsyncGenerator<Uint8Array> {}

async function* blocksOf(sources: ElementSources, plan: Plan): AsyncGenerator<Uint8Array> {
  const { outer, rowBytes } = plan;
  const count = sources.length;
  if (outer === 1) {
    // Small results go together: every block is a question to the disk.
    const together = Math.max(1, Math.floor(mapLimits.blockBytes / rowBytes));
    for (let from = 0; from < count; from += together) {
      const end = Math.min(count, from + together);
      if (end - from === 1) {
        yield await piece(sources[from], plan, 0, 1);
        continue;
      }
      const out = new Uint8Array((end - from) * rowBytes);
      for (let i = from; i < end; i++) {
        const bytes = piece(sources[i], plan, 0, 1);
        out.set(isPromise(bytes) ? await bytes : bytes, (i - from) * rowBytes);
      }
      yield out;
    }
    return;
  }
  const rows = Math.max(1, Math.floor(mapLimits.stackBytes / (count * rowBytes)));
  for (let from = 0; from < outer; from += rows) {
    const end = Math.min(outer, from + rows);
    const out = new Uint8Array((end - from) * count * rowBytes);
    for (let i = 0; i < count; i++) {
      const bytes = await piece(sources[i], plan, from, end);
      for (let row = 0; row < end - from; row++) {
        const at = row * rowBytes;
        out.set(bytes.subarray(at, at + rowBytes), (row * count + i) * rowBytes);
      }
    }
    yield out;
  }
}

/** Some rows of one padded result. */
function piece(
  source: ElementSource | undefined,
  plan: Plan,
  from: number,
  end: number,
): Uint8Array | Promise<Uint8Array> {
  const { slot, growsAt, rowBytes } = plan;
  if (source === undefined) return repeated(plan.fill, (end - from) * rowBytes);
  if (growsAt < 0 || source.shape[growsAt] === slot[growsAt]) {
    return source.read(from * rowBytes, (end - from) * rowBytes);
  }
  return padded(source, plan).then((all) => all.subarray(from * rowBytes, end * rowBytes));
}

async function padded({ shape, read }: ElementSource, plan: Plan): Promise<Uint8Array> {
  const { slot, growsAt, fill } = plan;
  const lines = sizeOf(slot.slice(0, growsAt));
  const after = sizeOf(slot.slice(growsAt + 1)) * fill.length;
  const bytes = (shape[growsAt] as number) * after;
  const room = (slot[growsAt] as number) * after;
  const given = await read(0, lines * bytes);
  const out = repeated(fill, lines * room);
  for (let line = 0; line < lines; line++) {
    out.set(given.subarray(line * bytes, (line + 1) * bytes), line * room);
  }
  return out;
}

function repeated(fill: Uint8Array, bytes: number): Uint8Array {
  // An empty pattern cannot be repeated, and zeros need not be.
  return fill.every((byte) => byte === 0) ? new Uint8Array(bytes) : Buffer.alloc(bytes, fill);
}

function presentSlot({ slot }: ResultLayout, sources: ElementSources): number[] {
  const growsAt = slot.indexOf(Number.POSITIVE_INFINITY);
  let longest = 0;
  for (const source of sources) longest = Math.max(longest, source?.shape[growsAt] ?? 0);
  return slot.map((size, at) => (at === growsAt ? longest : size));
}

/** The elements of an array in memory; text has to be in fields of one width. */
export function elementsOf({ data, shape, dtype }: NDArray): ElementSource {
  const bytes = ArrayBuffer.isView(data)
    ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength)
    : fixedBytes(data as readonly string[], textWidth(dtype) as number);
  return { shape, dtype, read: (at, length) => bytes.subarray(at, at + length) };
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
  if (count > mapLimits.elementsTold) return undefined;
  const isShort = ({ dtype }: NDArray) => (textWidth(dtype) ?? 0) <= mapLimits.elementsTold;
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
  const { paddedBytes, paddedFactor } = mapLimits;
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

/** The texts that lie in fields of a width. */
export function textsIn(bytes: Uint8Array, width: number): string[] {
  const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return Array.from({ length: all.length / width }, (_, i) => {
    const field = all.subarray(i * width, (i + 1) * width);
    const end = field.indexOf(0);
    return field.toString("utf8", 0, end < 0 ? width : end);
  });
}
