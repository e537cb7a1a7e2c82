// Encodes and decodes NumPy arrays and raw bytes in the format of Dask's own serializer
// (`distributed.protocol.numpy`), which needs no unpickling. Dtypes without a matching typed array
// (complex, dates, records, objects) are rejected.
import { copyInCOrder, isContiguous, sizeOf, stridesOf, swapBytes } from "@acme/runtime/values";
import { LimitError, WireFormatError } from "../errors.js";
import { broadcastBytesMax } from "../limits.js";
import { logicalFrames, Serialized, type ValuePart } from "./payloads.js";

const typedArrays = {
  f8: Float64Array,
  f4: Float32Array,
  i8: BigInt64Array,
  i4: Int32Array,
  i2: Int16Array,
  i1: Int8Array,
  u8: BigUint64Array,
  u4: Uint32Array,
  u2: Uint16Array,
  u1: Uint8Array,
  b1: Uint8Array,
} as const;

type DtypeCode = keyof typeof typedArrays;

/** The typed array that holds the elements of a NumPy array. */
export type NumpyData = InstanceType<(typeof typedArrays)[DtypeCode]>;

/** A numeric array of any number of dimensions. */
export interface NumpyArray {
  /** NumPy's name of the element type, little-endian: `"<f8"`, `"|u1"`, `"|b1"`, … */
  readonly dtype: string;
  readonly shape: readonly number[];
  /** The memory layout. In `"C"` order the last index varies fastest, and in `"F"` order the first. */
  readonly order: "C" | "F";
  readonly data: NumpyData;
}

// The output of `pickle.dumps` for the classes `numpy.ndarray` and `bytes`.
const ndarrayClass = fromHex("80059515000000000000008c056e756d7079948c076e6461727261799493942e");
const bytesClass = fromHex("80059516000000000000008c086275696c74696e73948c0562797465739493942e");

/**
 * Wraps an array for Python: it arrives there as a `numpy.ndarray`.
 *
 * @param data - the elements; not copied
 * @param shape - lengths of the dimensions; one dimension if omitted
 * @param order - how `data` is laid out
 * @throws WireFormatError if the shape does not fit the data
 */
export function encodeNumpy(
  data: NumpyData,
  shape: readonly number[] = [data.length],
  order: "C" | "F" = "C",
): Serialized {
  if (sizeOf(shape) !== data.length) {
    throw new WireFormatError(`shape [${shape}] does not hold ${data.length} elements`);
  }
  const header = {
    dtype: [0, dtypeOf(data)],
    shape,
    strides: stridesOf(shape, order).map((stride) => stride * data.BYTES_PER_ELEMENT),
    writeable: [true],
  };
  const bytes = new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  return daskPayload("numpy.ndarray", ndarrayClass, header, bytes);
}

/** Wraps raw bytes for Python: they arrive there as `bytes`. Not copied. */
export function encodeBytes(bytes: Uint8Array): Serialized {
  return daskPayload("bytes", bytesClass, {}, bytes);
}

function daskPayload(
  type: string,
  typeSerialized: Uint8Array,
  subHeader: object,
  bytes: Uint8Array,
) {
  const fields = {
    "sub-header": subHeader,
    type,
    "type-serialized": typeSerialized,
    serializer: "dask",
  };
  const splitFields = { "split-num-sub-frames": [1], "split-offsets": [0], compression: [null] };
  return new Serialized({ ...fields, ...splitFields }, [bytes]);
}

/** True if the payload is a NumPy array that {@link decodeNumpy} might read. */
export function isNumpy(payload: Serialized | ValuePart): boolean {
  return payload.header.get("type") === "numpy.ndarray";
}

/**
 * Reads raw bytes, or undefined if the payload is something else.
 *
 * @param payload - a payload, or one value of it from `openPayload`
 */
export function decodeBytes(payload: Serialized | ValuePart): Uint8Array | undefined {
  const { header } = payload;
  if (header.get("serializer") !== "dask") return undefined;
  const type = header.get("type");
  if (type !== "bytes" && type !== "builtins.bytes" && type !== "bytearray") return undefined;
  const frames = payloadFrames(payload);
  return frames.length === 1 ? frames[0] : undefined;
}

/**
 * Reads a NumPy array. The data is a view of the payload where its alignment allows.
 *
 * @param payload - a payload, or one value of it from `openPayload`
 * @throws WireFormatError if it is no array or its dtype has no typed array here; LimitError if a
 *   broadcast array is too large to be written out
 */
export function decodeNumpy(payload: Serialized | ValuePart): NumpyArray {
  const subHeader = payload.header.get("sub-header");
  const bytes = payloadFrames(payload)[0];
  if (!isNumpy(payload) || !(subHeader instanceof Map) || bytes === undefined) {
    throw new WireFormatError("the payload is not a NumPy array");
  }
  const { dtype, kind, swap } = readDtype(subHeader.get("dtype"));
  const shape = readLengths(subHeader.get("shape"), "shape");
  const itemBytes = typedArrays[kind].BYTES_PER_ELEMENT;
  if (sizeOf(shape) * itemBytes !== bytes.byteLength) {
    throw new WireFormatError(
      `shape [${shape}] of ${dtype} does not fit ${bytes.byteLength} bytes`,
    );
  }
  const data = toTypedArray(kind, swap ? swapBytes(bytes, itemBytes) : bytes);
  const array = {
    dtype,
    shape,
    order: readOrder(subHeader.get("strides"), shape, itemBytes),
    data,
  };
  if (!subHeader.has("broadcast_to")) return array;
  return broadcast(array, readLengths(subHeader.get("broadcast_to"), "shape"));
}

function payloadFrames(payload: Serialized | ValuePart): readonly Uint8Array[] {
  return payload instanceof Serialized ? logicalFrames(payload) : payload.frames;
}

function readDtype(wire: unknown): { dtype: string; kind: DtypeCode; swap: boolean } {
  const name: unknown = Array.isArray(wire) && wire[0] === 0 ? wire[1] : undefined;
  const kind = typeof name === "string" ? name.slice(1) : "";
  if (typeof name !== "string" || !Object.hasOwn(typedArrays, kind)) {
    throw new WireFormatError(
      `arrays of dtype ${String(name ?? "record or object")} are not supported`,
    );
  }
  const isBigEndian = name.startsWith(">");
  return { dtype: isBigEndian ? `<${kind}` : name, kind: kind as DtypeCode, swap: isBigEndian };
}

function toTypedArray(kind: DtypeCode, bytes: Uint8Array): NumpyData {
  const Typed = typedArrays[kind];
  const aligned = bytes.byteOffset % Typed.BYTES_PER_ELEMENT === 0 ? bytes : new Uint8Array(bytes);
  return new Typed(
    aligned.buffer as ArrayBuffer,
    aligned.byteOffset,
    aligned.byteLength / Typed.BYTES_PER_ELEMENT,
  );
}

function readOrder(strides: unknown, shape: readonly number[], itemBytes: number): "C" | "F" {
  if (!Array.isArray(strides) || strides.length !== shape.length) {
    throw new WireFormatError("an array has no strides");
  }
  const layout = {
    shape,
    strides: strides.map((step) => (typeof step === "number" ? step / itemBytes : -1)),
  };
  for (const order of ["C", "F"] as const) if (isContiguous(layout, order)) return order;
  throw new WireFormatError(`strides [${strides}] of an array are neither C nor Fortran order`);
}

// Expands the broadcast dimensions, for which Dask sends only a single element.
function broadcast(array: NumpyArray, shape: readonly number[]): NumpyArray {
  const fits = array.shape.every((length, i) => length === shape[i] || length === 1);
  if (array.shape.length !== shape.length || !fits) {
    throw new WireFormatError(`an array of [${array.shape}] cannot be broadcast to [${shape}]`);
  }
  const { buffer, byteOffset, BYTES_PER_ELEMENT: itemBytes } = array.data;
  const byteLength = sizeOf(shape) * itemBytes;
  if (byteLength > broadcastBytesMax) {
    throw new LimitError("broadcastBytesMax", byteLength, broadcastBytesMax);
  }
  const strides = stridesOf(array.shape, array.order).map((step, i) =>
    array.shape[i] === 1 ? 0 : step,
  );
  const bytes = copyInCOrder(new Uint8Array(buffer, byteOffset), itemBytes, { shape, strides });
  return {
    ...array,
    shape,
    order: "C",
    data: toTypedArray(readDtype([0, array.dtype]).kind, bytes),
  };
}

function dtypeOf(data: NumpyData): string {
  for (const [kind, Typed] of Object.entries(typedArrays)) {
    if (data instanceof Typed) return data.BYTES_PER_ELEMENT === 1 ? `|${kind}` : `<${kind}`;
  }
  throw new WireFormatError("only typed arrays of numbers can be sent as NumPy arrays");
}

function readLengths(value: unknown, field: string): number[] {
  const fits = (item: unknown) => Number.isSafeInteger(item) && (item as number) >= 0;
  if (Array.isArray(value) && value.every(fits)) return value;
  throw new WireFormatError(`\`${field}\` of an array is not a list of lengths`);
}

function fromHex(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g)!, (pair) => Number.parseInt(pair, 16));
}
