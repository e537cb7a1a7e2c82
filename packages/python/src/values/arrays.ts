// Converts pickled NumPy arrays and scalars to JavaScript. One-dimensional numeric arrays become typed
// arrays, and others a `PythonArray`. The functions return undefined for unsupported dtypes and layouts.
//
// There is one entry point for each way in which Python serializes them: `arrayFromHeader`, `arrayFromBuffer`,
// `arrayFromState`, `arrayFromCall` and `numpyScalar`. All use `toJsArray`. The exports for dtypes and
// `encodeStrings` serve the other direction, in write-value.ts.

import { broadcastBytesMax, LimitError, WireFormatError } from "@acme/protocol";
import { copyInCOrder, isContiguous, sizeOf, stridesOf, swapBytes } from "@acme/runtime/values";
import { pickleLimits } from "../limits.js";
import { type PickleNode, PyGlobal, PyObject, PyTuple } from "../pickle/nodes.js";

/** The typed arrays that can hold an array's elements. */
export type ArrayData =
  | Float64Array
  | Float32Array
  | BigInt64Array
  | BigUint64Array
  | Int32Array
  | Uint32Array
  | Int16Array
  | Uint16Array
  | Int8Array
  | Uint8Array
  | Uint8ClampedArray;

/** A NumPy array that does not map to a plain typed array, because of its dimensions or its dtype. */
export interface PythonArray {
  /** The elements. Complex numbers are interleaved, float16 values are bits, and booleans are 0 and 1. */
  readonly data: ArrayData | readonly string[];
  /** Size of each dimension. */
  readonly shape: readonly number[];
  /** NumPy's name of the dtype, such as `"float64"`; `"str"` for text. */
  readonly dtype: string;
  /** Stride of each dimension in elements, if the array is not in C order. */
  readonly strides?: readonly number[];
}

interface DtypeInfo {
  readonly name: string;
  readonly of: new (buffer: ArrayBuffer, offset: number, length: number) => ArrayData;
  /** Entries of the typed array per element. */
  readonly entries: 1 | 2;
  /** Whether the typed array's class identifies the dtype by itself. */
  readonly isIdentifiedByClass: boolean;
}

const dtypeInfos: Readonly<Record<string, DtypeInfo>> = {
  f8: { name: "float64", of: Float64Array, entries: 1, isIdentifiedByClass: true },
  f4: { name: "float32", of: Float32Array, entries: 1, isIdentifiedByClass: true },
  f2: { name: "float16", of: Uint16Array, entries: 1, isIdentifiedByClass: false },
  c16: { name: "complex128", of: Float64Array, entries: 2, isIdentifiedByClass: false },
  c8: { name: "complex64", of: Float32Array, entries: 2, isIdentifiedByClass: false },
  i8: { name: "int64", of: BigInt64Array, entries: 1, isIdentifiedByClass: true },
  i4: { name: "int32", of: Int32Array, entries: 1, isIdentifiedByClass: true },
  i2: { name: "int16", of: Int16Array, entries: 1, isIdentifiedByClass: true },
  i1: { name: "int8", of: Int8Array, entries: 1, isIdentifiedByClass: true },
  u8: { name: "uint64", of: BigUint64Array, entries: 1, isIdentifiedByClass: true },
  u4: { name: "uint32", of: Uint32Array, entries: 1, isIdentifiedByClass: true },
  u2: { name: "uint16", of: Uint16Array, entries: 1, isIdentifiedByClass: true },
  u1: { name: "uint8", of: Uint8Array, entries: 1, isIdentifiedByClass: true },
  b1: { name: "bool", of: Uint8Array, entries: 1, isIdentifiedByClass: false },
};

/** Memory of an array as Python describes it. */
interface ArrayMemory {
  /** Such as `"<f8"`. */
  readonly dtype: string;
  readonly shape: readonly number[];
  /** The stride of each dimension, in elements. */
  readonly strides: readonly number[];
  readonly bytes: Uint8Array;
}

/**
 * Converts an array, or returns undefined if its dtype or layout is unsupported. Aligned numeric data in C
 * or Fortran order is not copied; other layouts are copied into C order.
 *
 * @throws WireFormatError if the shape does not fit the memory; LimitError
 */
function toJsArray(memory: ArrayMemory): ArrayData | PythonArray | undefined {
  const { dtype, shape, strides } = memory;
  const kind = dtypeInfos[dtype.replace(/^[<>=|]/, "")];
  if (kind === undefined && !textDtype.test(dtype)) return undefined;
  if (strides.length !== shape.length || !strides.every(isLength)) return undefined;
  const isC = isContiguous(memory, "C");
  const isFortran = !isC && kind !== undefined && isContiguous(memory, "F");
  const bytes = isC || isFortran ? memory.bytes : toCOrderBytes(memory);
  if (sizeOf(shape) * itemBytesOf(dtype) !== bytes.byteLength) throw sizeMismatchError(memory);
  if (kind === undefined) return { data: decodeStrings({ ...memory, bytes }), shape, dtype: "str" };
  const entryBytes = itemBytesOf(dtype) / kind.entries;
  const littleEndian = dtype.startsWith(">")
    ? swapBytes(bytes, entryBytes)
    : alignBytes(bytes, entryBytes);
  const data = new kind.of(
    littleEndian.buffer as ArrayBuffer,
    littleEndian.byteOffset,
    littleEndian.length / entryBytes,
  );
  if (kind.isIdentifiedByClass && shape.length === 1) return data;
  const array = { data, shape, dtype: kind.name };
  return isFortran ? { ...array, strides: stridesOf(shape, "F") } : array;
}

const textDtype = /^[<>=|]?U\d+$/;

/** NumPy keeps text as code points of 32 bits. */
const itemBytesOf = (dtype: string): number =>
  Number(/\d+$/.exec(dtype)?.[0]) * (textDtype.test(dtype) ? 4 : 1);

const isLength = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;

const sizeMismatchError = ({ shape, dtype, bytes }: ArrayMemory): WireFormatError =>
  new WireFormatError(`[${shape}] of ${dtype} does not fit ${bytes.byteLength} bytes`);

/** A copy of an array whose axes are permuted or broadcast. */
function toCOrderBytes(memory: ArrayMemory): Uint8Array {
  const { shape, strides, bytes } = memory;
  const itemBytes = itemBytesOf(memory.dtype);
  const lastIndex = shape.reduce((sum, length, axis) => sum + (length - 1) * strides[axis]!, 0);
  if (itemBytes === 0 || (lastIndex + 1) * itemBytes > bytes.byteLength)
    throw sizeMismatchError(memory);
  const byteLength = sizeOf(shape) * itemBytes;
  if (byteLength > Math.max(bytes.byteLength, broadcastBytesMax)) {
    throw new LimitError("broadcastBytesMax", byteLength, broadcastBytesMax);
  }
  return copyInCOrder(bytes, itemBytes, memory);
}

/** Returns a dtype's short form, such as `"<c16"` for `"complex128"`, or undefined if it is unsupported. */
export function shortDtype(name: string): string | undefined {
  const shortName = name.replace(/^[<=|]/, "");
  if (dtypeInfos[shortName] !== undefined) return withByteOrder(shortName);
  const entry = Object.entries(dtypeInfos).find(([, kind]) => kind.name === shortName);
  return entry && withByteOrder(entry[0]);
}

/** The dtype of the elements of a typed array. */
export function dtypeOfData(data: ArrayBufferView): string | undefined {
  if (data instanceof Uint8ClampedArray) return "|u1";
  const entry = Object.entries(dtypeInfos).find(
    ([, { of, isIdentifiedByClass }]) => isIdentifiedByClass && data instanceof of,
  );
  return entry && withByteOrder(entry[0]);
}

/** Entries of a typed array per element of a dtype in short form. */
export const entryCountForDtype = (shortName: string): number =>
  dtypeInfos[shortName.slice(1)]?.entries ?? 1;

const withByteOrder = (shortName: string): string =>
  shortName.endsWith("1") ? `|${shortName}` : `<${shortName}`;

function alignBytes(bytes: Uint8Array, entryBytes: number): Uint8Array {
  // Copy unaligned bytes with the constructor, because `slice` on a Buffer returns a view.
  return bytes.byteOffset % entryBytes === 0 ? bytes : new Uint8Array(bytes);
}

/** Decodes a string array, removing the NUL padding. */
function decodeStrings({ dtype, shape, bytes }: ArrayMemory): string[] {
  const width = itemBytesOf(dtype) / 4;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const isLittle = !dtype.startsWith(">");
  return Array.from({ length: sizeOf(shape) }, (_, i) => {
    let text = "";
    for (let at = 0; at < width; at++) {
      const code = view.getUint32((i * width + at) * 4, isLittle);
      if (code > 0x10ffff) throw new WireFormatError(`${code} is not a valid code point`);
      text += String.fromCodePoint(code);
    }
    return text.replace(/\0+$/, "");
  });
}

/** Encodes strings in NumPy's layout; the inverse of {@link decodeStrings}. */
export function encodeStrings(texts: readonly string[]): { data: Uint32Array; dtype: string } {
  const codes = texts.map((text) => Array.from(text, (sign) => sign.codePointAt(0) as number));
  const width = codes.reduce((most, { length }) => Math.max(most, length), 1);
  const data = new Uint32Array(texts.length * width);
  for (const [i, text] of codes.entries()) data.set(text, i * width);
  return { data, dtype: `<U${width}` };
}

/** Reads an array written by Dask's own serializer, given its header fields. */
export function arrayFromHeader(
  fields: ReadonlyMap<unknown, unknown>,
  bytes: Uint8Array,
): ArrayData | PythonArray | undefined {
  const [dtypeField, byteStrides] = [fields.get("dtype"), fields.get("strides")];
  const shape = readShape(fields.get("broadcast_to") ?? fields.get("shape"));
  if (!Array.isArray(dtypeField) || !Array.isArray(byteStrides) || shape === undefined)
    return undefined;
  const [isCustom, dtype] = dtypeField;
  if (isCustom !== 0 || typeof dtype !== "string") return undefined;
  // Ignore the stride of an axis of length 1, which may be arbitrary or even negative.
  const isUsed = (axis: number) => shape[axis] !== 1 && bytes.byteLength > 0;
  const strides = byteStrides.map((stride, axis) =>
    isUsed(axis) ? stride / itemBytesOf(dtype) : 0,
  );
  return toJsArray({ dtype, shape, strides, bytes });
}

/**
 * An array of pickle protocol 5: `_frombuffer(memory, dtype, shape, order, axes)`. With order `K`, the
 * shape is that of the memory, and the array is its transpose by `axes`.
 */
export function arrayFromBuffer({ args }: PyObject): ArrayData | PythonArray | undefined {
  const [bytes, dtype, shape, order, axisOrder = null, ...extraArgs] = args;
  const memory = toArrayMemory(dtypeName(dtype), shape, order === "K" ? "C" : order, bytes);
  if (memory === undefined || extraArgs.length > 0) return undefined;
  if (order !== "K") return axisOrder === null ? toJsArray(memory) : undefined;
  const axes = readShape(axisOrder);
  if (axes?.length !== memory.shape.length) return undefined;
  if (!axes.every((_, axis) => axes.includes(axis))) return undefined;
  const permuted = (values: readonly number[]) => axes.map((axis) => values[axis]!);
  return toJsArray({ ...memory, shape: permuted(memory.shape), strides: permuted(memory.strides) });
}

/** An array that is pickled as `_reconstruct(...)` and a state `(version, shape, dtype, F, bytes)`. */
export function arrayFromState({ state }: PyObject): ArrayData | PythonArray | undefined {
  if (!(state instanceof PyTuple) || state.items.length !== 5) return undefined;
  const [version, shape, dtype, isFortran, data] = state.items;
  if (version !== 1 || typeof isFortran !== "boolean") return undefined;
  const memory = toArrayMemory(dtypeName(dtype), shape, isFortran ? "F" : "C", data);
  return memory && toJsArray(memory);
}

/** `numpy.ndarray(shape, dtype, buffer, 0, None, order)`, as this package writes them. */
export function arrayFromCall({ args }: PyObject): ArrayData | PythonArray | undefined {
  const [shape, dtype, bytes, offset = 0, strides = null, order = "C"] = args;
  if (typeof dtype !== "string" || offset !== 0 || strides !== null) return undefined;
  const memory = toArrayMemory(dtype, shape, order, bytes);
  return memory && toJsArray(memory);
}

function toArrayMemory(
  dtype: string | undefined,
  lengths: PickleNode | undefined,
  order: PickleNode | undefined,
  data: PickleNode | undefined,
): ArrayMemory | undefined {
  const [shape, bytes] = [readShape(lengths), readBytes(data)];
  if (dtype === undefined || shape === undefined || bytes === undefined) return undefined;
  if (order !== "C" && order !== "F") return undefined;
  return { dtype, shape, strides: stridesOf(shape, order), bytes };
}

/** A scalar: `scalar(dtype, bytes)`. */
export function numpyScalar({ args }: PyObject): unknown {
  const dtype = dtypeName(args[0]);
  const bytes = readBytes(args[1]);
  if (dtype === undefined || bytes === undefined) return undefined;
  const array = toJsArray({ dtype, shape: [1], strides: [1], bytes });
  if (array === undefined) return undefined;
  if (ArrayBuffer.isView(array)) return exactNumber(array[0]!);
  const { data, dtype: name } = array;
  if (name === "bool") return data[0] === 1;
  return name === "str" ? data[0] : undefined;
}

/** Converts a 64-bit integer to a number if no precision is lost. */
function exactNumber(value: number | bigint): number | bigint {
  const number = Number(value);
  return typeof value === "bigint" && !Number.isSafeInteger(number) ? value : number;
}

/** Returns a pickled dtype's short form, such as `"<f8"`, or undefined if the node is not recognized. */
function dtypeName(node: PickleNode | undefined): string | undefined {
  if (!(node instanceof PyObject) || !node.isMadeBy("numpy", "dtype")) return undefined;
  const [name] = node.args;
  const state = node.state instanceof PyTuple ? node.state.items : [];
  const order = typeof state[1] === "string" ? state[1] : "|";
  return typeof name === "string" && /^[a-zA-Z]\d+$/.test(name) ? `${order}${name}` : undefined;
}

/** Reads a shape, or returns undefined if the node is not a valid one. */
function readShape(node: unknown): number[] | undefined {
  const items = node instanceof PyTuple ? node.items : node;
  const isShape = Array.isArray(items) && items.length <= pickleLimits.dimensions;
  return isShape && items.every(isLength) ? items : undefined;
}

/** Reads bytes, including protocol 2's encoding of them as Latin-1 text. */
export function readBytes(node: PickleNode | undefined): Uint8Array | undefined {
  if (node instanceof Uint8Array) return node;
  if (!(node instanceof PyObject)) return undefined;
  const [first, second] = node.args;
  const isText = node.isMadeBy("_codecs", "encode") && second === "latin1";
  if (isText && typeof first === "string") return Buffer.from(first, "latin1");
  const isBytes = node.callable instanceof PyGlobal && node.isMadeBy("builtins", "bytes");
  return isBytes && node.args.length === 0 ? new Uint8Array(0) : undefined;
}
