// `asArray` normalises typed arrays, nested lists and strided views to a C-ordered NDArray, the one form that the
// encoders accept. Conversion between dtypes is in convert.ts.
import { isContiguous, sizeOf, stridesOf } from "@acme/runtime/values";
import { Hdf5Error } from "../errors.js";
import { convert } from "./convert.js";
import {
  type Dtype,
  isNumericDtype,
  type NDArray,
  type NumericDtype,
  nativeArray,
  numericInfo,
  parseDtype,
  type TypedArray,
} from "./dtype.js";

/** An array as libraries such as `ndarray`, `numpy-ts` and zarr represent it. */
export interface NDArrayLike {
  readonly data: TypedArray | ArrayLike<number | bigint | boolean | string>;
  readonly shape: ArrayLike<number>;
  /** The stride of each dimension, in elements. A complex number is one element. */
  readonly stride?: ArrayLike<number>;
  readonly strides?: ArrayLike<number>;
  /** Index of the first element in `data`, in elements. */
  readonly offset?: number;
  /** How to interpret `data`. Required for float16 (Uint16Array), complex and bool. */
  readonly dtype?: string;
}

/** Nested arrays of one shape, or a single value. */
export type Nested<T> = T | readonly Nested<T>[];

/** Everything {@link asArray} understands. */
export type ArrayInput =
  | TypedArray
  | NDArrayLike
  | Nested<TypedArray>
  | Nested<number>
  | Nested<bigint>
  | Nested<boolean>
  | Nested<string>;

export interface AsArrayOptions {
  /** The dtype to convert to. The input's own dtype determines how its `data` is interpreted. */
  readonly dtype?: string;
  /** Allow the conversion to lose information; see {@link convert}. Default false. */
  readonly lossy?: boolean;
}

/**
 * Normalises a value to a contiguous, C-ordered array.
 *
 * - typed array: 1-d, same dtype, not copied
 * - `{ data, shape, stride? | strides?, offset?, dtype? }`: copied only when not contiguous
 * - number, bigint, boolean, string: scalar (shape `[]`) of float64, int64, bool, str
 * - nested rectangular arrays of one of those: float64, int64, bool or str
 * - lists of arrays of one shape and dtype, such as typed rows: these, with a dimension more
 *
 * @param value - the value to normalise
 * @param options - `dtype` to convert to
 * @throws Hdf5Error `unsupported-value`, `ragged-array`, `mixed-array`, `invalid-view`,
 *   `unknown-dtype`, `lossy-conversion`
 * @example
 * asArray([[1, 2], [3, 4]]); // { data: Float64Array [1, 2, 3, 4], shape: [2, 2], dtype: "float64" }
 */
export function asArray(value: unknown, options: AsArrayOptions = {}): NDArray {
  const array = normalise(value);
  if (options.dtype === undefined) return array;
  return convert(array, options.dtype, { lossy: options.lossy ?? false });
}

function isTypedArray(value: unknown): value is TypedArray {
  return ArrayBuffer.isView(value) && !(value instanceof DataView);
}

function normalise(value: unknown): NDArray {
  if (isTypedArray(value)) return fromTyped(value);
  if (Array.isArray(value)) {
    return holdsArrays(value) ? stackRows(value, normalise) : fromNested(value);
  }
  switch (typeof value) {
    case "number":
    case "bigint":
    case "boolean":
    case "string":
      return fromNested(value);
    case "object":
      if (value !== null && isView(value)) return fromView(value);
      break;
    default:
  }
  const kind = value === null ? "null" : typeof value;
  throw new Hdf5Error(
    "unsupported-value",
    `a value of type ${kind} is not an array; give a number, string, boolean, bigint, ` +
      "typed array, nested array or { data, shape }",
    { type: kind },
  );
}

/** Whether the innermost entries are typed arrays or views, judging by the first. */
function holdsArrays(list: readonly unknown[]): boolean {
  let entry: unknown = list;
  while (Array.isArray(entry)) entry = entry[0];
  return isTypedArray(entry) || (typeof entry === "object" && entry !== null && isView(entry));
}

function fromTyped(value: TypedArray): NDArray {
  const { data, dtype } = nativeArray(value);
  return { data, shape: [data.length], dtype };
}

function isView(value: object): value is NDArrayLike {
  if (!("data" in value && "shape" in value)) return false;
  const isList = (part: unknown) => Array.isArray(part) || isTypedArray(part);
  return isList(value.data) && isList(value.shape);
}

function fromView(view: NDArrayLike): NDArray {
  const shape = checkedShape(view.shape);
  const { data, dtype } = resolveDataAndDtype(view);
  const entries = isNumericDtype(dtype) ? numericInfo(dtype).entries : 1;
  const declaredStrides = view.stride ?? view.strides;
  const strides =
    declaredStrides === undefined ? stridesOf(shape, "C") : Array.from(declaredStrides);
  const layout = { shape, strides, offset: view.offset ?? 0, entries };
  const areIntegers = [layout.offset, ...strides].every(Number.isSafeInteger);
  const [first, last] = viewRange(layout);
  if (!areIntegers || strides.length !== shape.length || first < 0 || last > data.length) {
    throw new Hdf5Error(
      "invalid-view",
      `an array of shape [${shape}], strides [${strides}] and offset ${layout.offset} reaches ` +
        `outside its ${data.length} data entries; check shape, strides and offset`,
      { shape: shape.join(), entries: data.length },
    );
  }
  if (!isContiguous(layout, "C")) return { data: gather(data, layout), shape, dtype };
  const end = first + sizeOf(shape) * entries;
  if (first === 0 && end === data.length) return { data, shape, dtype };
  return {
    data: isTypedArray(data) ? data.subarray(first, end) : data.slice(first, end),
    shape,
    dtype,
  };
}

function checkedShape(dimensions: ArrayLike<number>): number[] {
  const shape = Array.from(dimensions);
  if (shape.every((n) => Number.isSafeInteger(n) && n >= 0)) return shape;
  throw new Hdf5Error(
    "invalid-view",
    `[${shape}] is not a shape; every dimension is a whole number, 0 or more`,
    { shape: shape.join() },
  );
}

function resolveDataAndDtype(view: NDArrayLike): Pick<NDArray, "data" | "dtype"> {
  const declared = view.dtype;
  const isUnspecified = declared === undefined || declared === "generic" || declared === "array";
  if (!isTypedArray(view.data)) {
    const flat = fromNested(Array.from(view.data));
    return isUnspecified ? flat : convert(flat, declared);
  }
  const { data, dtype: native } = nativeArray(view.data);
  const dtype = isUnspecified ? native : parseDtype(declared);
  if (dtype === native) return { data, dtype };
  if (!STORAGE_DTYPES[dtype]?.includes(native)) {
    throw new Hdf5Error(
      "invalid-view",
      `a ${native} array cannot carry ${dtype} elements; convert it or correct its dtype`,
      { dtype, carrier: native },
    );
  }
  if (dtype === "bool" && !hasOnlyBits(data as Uint8Array)) {
    throw new Hdf5Error("invalid-view", "a bool array may hold only 0 and 1", { dtype });
  }
  return { data, dtype };
}

/** A loop, since `some` takes a minute for a mask of two gigabytes. */
function hasOnlyBits(data: Uint8Array): boolean {
  for (let at = 0; at < data.length; at++) if ((data[at] as number) & ~1) return false;
  return true;
}

/** The storage types allowed for dtypes that have no typed array of their own. */
const STORAGE_DTYPES: Readonly<Record<string, readonly NumericDtype[]>> = {
  float16: ["uint16"],
  bool: ["uint8", "int8"],
  complex64: ["float32"],
  complex128: ["float64"],
};

type Leaf = number | bigint | boolean | string;
type LeafType = "number" | "bigint" | "boolean" | "string";

const INT64_MAX = 2n ** 63n - 1n;
const INT64_MIN = -(2n ** 63n);
const UINT64_MAX = 2n ** 64n - 1n;

/** Converts a scalar or a nested rectangular array. An empty array becomes float64. */
function fromNested(value: unknown): NDArray {
  const shape: number[] = [];
  for (let level = value; Array.isArray(level); level = level[0]) shape.push(level.length);
  const leaves: Leaf[] = [];
  if (shape.length === 0) leaves.push(checkedLeaf(value, undefined));
  else flatten(value as readonly unknown[], shape, 0, leaves);
  return { shape, ...packLeaves(leaves) };
}

function flatten(
  level: readonly unknown[],
  shape: readonly number[],
  depth: number,
  leaves: Leaf[],
): void {
  if (level.length !== shape[depth]) throw raggedError(shape, depth);
  if (depth < shape.length - 1) {
    for (const item of level) {
      if (!Array.isArray(item)) throw raggedError(shape, depth + 1);
      flatten(item, shape, depth + 1, leaves);
    }
    return;
  }
  // A plain index loop sees holes (as undefined) and refuses them; for-of on 10^6 rows is slower.
  for (let i = 0; i < level.length; i++) {
    if (Array.isArray(level[i])) throw raggedError(shape, depth + 1);
    leaves.push(checkedLeaf(level[i], leaves[0]));
  }
}

function checkedLeaf(value: unknown, first: Leaf | undefined): Leaf {
  const type = typeof value;
  if (type !== "number" && type !== "bigint" && type !== "boolean" && type !== "string") {
    const name = value === null ? "null" : type;
    throw new Hdf5Error(
      "unsupported-value",
      `an array element is ${name}; elements must all be numbers, bigints, booleans or strings`,
      { type: name },
    );
  }
  if (first !== undefined && typeof first !== type) {
    throw new Hdf5Error(
      "mixed-array",
      `an array holds both ${typeof first} and ${type}; use one kind of value per array`,
      { first: typeof first, other: type },
    );
  }
  return value as Leaf;
}

function raggedError(shape: readonly number[], depth: number): Hdf5Error {
  return new Hdf5Error(
    "ragged-array",
    `a nested array is not rectangular: rows differ at depth ${depth} (first shape [${shape}]); ` +
      "pad the rows or store them one by one",
    { depth, shape: shape.join() },
  );
}

function packLeaves(leaves: readonly Leaf[]): { data: NDArray["data"]; dtype: Dtype } {
  switch ((leaves.length === 0 ? "number" : typeof leaves[0]) as LeafType) {
    case "number":
      return { data: Float64Array.from(leaves as number[]), dtype: "float64" };
    case "boolean":
      return { data: Uint8Array.from(leaves as boolean[], Number), dtype: "bool" };
    case "string":
      return { data: leaves as string[], dtype: "str" };
    case "bigint":
      return packBigInts(leaves as bigint[]);
  }
}

function packBigInts(values: readonly bigint[]): { data: NDArray["data"]; dtype: Dtype } {
  let low = 0n;
  let high = 0n;
  for (const value of values) {
    if (value < low) low = value;
    if (value > high) high = value;
  }
  if (low >= INT64_MIN && high <= INT64_MAX) {
    return { data: BigInt64Array.from(values), dtype: "int64" };
  }
  if (low >= 0n && high <= UINT64_MAX) {
    return { data: BigUint64Array.from(values), dtype: "uint64" };
  }
  throw new Hdf5Error(
    "unsupported-value",
    `bigints from ${low} to ${high} fit neither int64 nor uint64; store them as strings`,
    { low, high },
  );
}

/**
 * Stacks arrays of equal shape and dtype along a new first axis.
 *
 * @param list - must be non-empty at every level
 * @param read - converts an innermost entry to an array
 */
function stackRows(list: readonly unknown[], read: (row: unknown) => NDArray): NDArray {
  const rows = list.map((row) => (Array.isArray(row) ? stackRows(row, read) : read(row)));
  const [first] = rows;
  if (first === undefined) throw mismatchError("an empty list", "an array");
  const kind = describeArray(first);
  const mismatchedRow = rows.find((row) => describeArray(row) !== kind);
  if (mismatchedRow !== undefined) throw mismatchError(kind, describeArray(mismatchedRow));
  const { shape, dtype } = first;
  return { data: concatRows(rows), shape: [rows.length, ...shape], dtype };
}

const describeArray = ({ dtype, shape }: NDArray): string => `${dtype} [${shape}]`;

const mismatchError = (first: string, other: string): Hdf5Error =>
  new Hdf5Error(
    "ragged-array",
    `rows of a list are ${first} and ${other}; give them one length and type, or store them one by one`,
    { first, other },
  );

function concatRows(rows: readonly NDArray[]): NDArray["data"] {
  const parts = rows.map(({ data }) => data);
  if (!ArrayBuffer.isView(parts[0])) return (parts as readonly (readonly string[])[]).flat();
  const typed = parts as readonly TypedArray[];
  const length = typed.reduce((sum, part) => sum + part.length, 0);
  // Not the row's own constructor, which for a Buffer is deprecated.
  const { dtype } = nativeArray(typed[0] as TypedArray);
  const joined = numericInfo(dtype).create(length) as Float64Array;
  let at = 0;
  for (const part of typed as readonly Float64Array[]) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}

interface StridedLayout {
  readonly shape: readonly number[];
  /** In elements. */
  readonly strides: readonly number[];
  /** In elements. */
  readonly offset: number;
  /** Data entries per element: 2 for complex. */
  readonly entries: number;
}

/** Returns the half-open range of data entries that a view covers. */
function viewRange(layout: StridedLayout): [first: number, end: number] {
  const { shape, strides, offset, entries } = layout;
  if (sizeOf(shape) === 0) return [0, 0];
  let low = offset;
  let high = offset;
  for (const [i, stride] of strides.entries()) {
    const extent = ((shape[i] ?? 1) - 1) * stride;
    if (extent < 0) low += extent;
    else high += extent;
  }
  return [low * entries, (high + 1) * entries];
}

/** Copies the elements of a view to a new array in C order. */
function gather<T extends TypedArray | readonly string[]>(data: T, layout: StridedLayout): T {
  const { shape, strides, entries } = layout;
  const size = sizeOf(shape) * entries;
  const ArrayType = data.constructor as new (length: number) => T;
  const out = new ArrayType(size) as unknown as Record<number, unknown>;
  const source = data as unknown as Record<number, unknown>;
  const inner = shape.at(-1)!;
  const innerStep = strides.at(-1)! * entries;
  const index = new Array<number>(shape.length - 1).fill(0);
  let from = layout.offset * entries;
  let to = 0;
  while (to < size) {
    for (let i = 0, at = from; i < inner; i++, at += innerStep) {
      for (let e = 0; e < entries; e++) out[to++] = source[at + e];
    }
    for (let d = index.length - 1; d >= 0; d--) {
      from += strides[d]! * entries;
      index[d]!++;
      if (index[d]! < shape[d]!) break;
      from -= strides[d]! * entries * shape[d]!;
      index[d] = 0;
    }
  }
  return out as unknown as T;
}
