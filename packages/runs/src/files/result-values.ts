// Converts a function's return value to the arrays that are stored, by ACME's rules. Start at `storedOutputs`. A list
// of scalars becomes one array, and any other list becomes one array per element. The option `resultShape` prescribes
// the shape of the first array. This file also validates that option and its companions, and defines `tuple()` and the
// markers that record a result's Python types.

import {
  asArray,
  convert,
  Hdf5Error,
  isStorableText,
  type NDArray,
  parseDtype,
  type TypedArray,
  textWidth,
} from "@acme/hdf5";
import { ArgumentError } from "@acme/protocol";
import { renderWording, type Wording } from "@acme/runtime/text";
import { isPlainObject, orElse } from "@acme/runtime/values";
import { ResultShapeError, ResultValueError } from "../errors.js";
import { isArrayView } from "./array-values.js";

const brand = Symbol.for("acme.tuple");

/**
 * Marks several return values of one call, each stored as its own dataset: `result_0`, `result_1`, … A plain list is
 * split this way only if it contains an array; a list of numbers is one dataset.
 *
 * @returns the same values as a list, which is what `output: "memory"` yields
 * @example
 * ```ts
 * const meanAndCount = (xs: number[]) => tuple(mean(xs), xs.length);
 * await new ParallelMap(meanAndCount, each(subjects)).compute(); // result_0 and result_1
 * ```
 */
export function tuple<const T extends readonly unknown[]>(...results: T): T {
  return Object.defineProperty(results, brand, { value: true }) as T;
}

/** Whether a list was made by {@link tuple}, by any copy of this package. */
export const isTuple = (value: unknown): value is readonly unknown[] =>
  Array.isArray(value) && brand in value;

const pythonTuple = Symbol.for("acme.pythonTuple");

/**
 * Marks a list as a tuple returned by Python, whose members become columns of the table.
 *
 * @param names - the member names of a named tuple
 */
export const markPythonTuple = <T extends readonly unknown[]>(
  list: T,
  names: readonly string[] = [],
): T => Object.defineProperty(list, pythonTuple, { value: names });

/** Returns a Python tuple's member names: empty for a plain tuple, and undefined for any other value. */
export const pythonTupleNames = (value: unknown): readonly string[] | undefined =>
  Array.isArray(value) ? Reflect.get(value, pythonTuple) : undefined;

/** The information needed to restore a result's exact Python types. */
export interface PythonTypes {
  /** A pickle in base64 that refers to the datasets; only Python reads it. */
  readonly recipe: string;
  /** The column name of each member, if the result was a tuple of scalars, which ACME stores as one dataset. */
  readonly columns?: readonly string[] | undefined;
  /** For each column: `bool`, `int`, `float`, `complex`, or the digits of an integer that a float cannot hold. */
  readonly members?: readonly string[] | undefined;
  /** The numbers that such a tuple has beside its members, as SciPy's results do. As texts, since JSON lacks NaN. */
  readonly further?: Readonly<Record<string, string>> | undefined;
}

const pythonTypes = Symbol.for("acme.pythonTypes");

export const markPythonTypes = <T extends object>(outputs: T, types: PythonTypes): T =>
  Object.defineProperty(outputs, pythonTypes, { value: types });

export const getPythonTypes = (value: unknown): PythonTypes | undefined =>
  Array.isArray(value) ? Reflect.get(value, pythonTypes) : undefined;

/** What a function returned. The outputs of a `list` or `tuple` are its entries. */
export type ReturnedKind = "scalar" | "array" | "list" | "tuple";

const pythonKind = Symbol.for("acme.pythonKind");

/** Notes what Python has made these outputs from. */
export const markPythonOriginal = <T extends object>(outputs: T, kind: ReturnedKind): T =>
  Object.defineProperty(outputs, pythonKind, { value: kind });

export const pythonOriginal = (value: unknown): ReturnedKind | undefined =>
  Array.isArray(value) ? Reflect.get(value, pythonKind) : undefined;

/** The values of the `output` option for which acme writes result files. */
export type FileOutputKind = "files" | "packed" | "single" | "serialized";

/** How results are stored. */
export interface StorageRules {
  readonly layout: ResultLayout | null;
  readonly dtype: string | null;
  /** Default: `"files"`. */
  readonly kind?: FileOutputKind | undefined;
}

/** Shape of the stacked results: `null` is the call axis, `Infinity` a length that varies between results. */
export type ResultShape = readonly (number | null)[];

/** How results become one array. */
export interface ResultLayout {
  /** Shape of one result; one entry may be `Infinity`. */
  readonly slot: readonly number[];
  /** The index of the call dimension in the stacked array. */
  readonly stackAt: number;
  /** The NumPy name of the element type. Null to use the results' own type. */
  readonly dtype: string | null;
}

/**
 * Validates `resultShape` and converts it to a layout.
 *
 * @throws ArgumentError unless it has exactly one null, at most one Infinity, and otherwise non-negative
 *   integers
 */
export function resultLayout(shape: ResultShape, dtype: string | null): ResultLayout {
  const invalid = (reason: string) =>
    new ArgumentError((spell) => `${spell("resultShape")} ${shapeText(shape)}: ${reason}`);
  if (!Array.isArray(shape))
    throw new ArgumentError((spell) => `${spell("resultShape")} is not a list of dimensions`);
  const stackAt = shape.indexOf(null);
  const slot = shape.filter((size) => size !== null);
  if (slot.length !== shape.length - 1) {
    throw invalid("exactly one dimension must be null, the one along which results are stacked");
  }
  if (slot.filter((size) => size === Number.POSITIVE_INFINITY).length > 1) {
    throw invalid("only one dimension may be Infinity");
  }
  const isSize = (size: unknown) =>
    size === Number.POSITIVE_INFINITY || (Number.isSafeInteger(size) && (size as number) >= 0);
  if (!slot.every(isSize)) throw invalid("dimensions must be non-negative integers");
  return { slot, stackAt, dtype };
}

/** Names of datasets and groups that are in every container. */
const reservedNames = /^(?:completed|inputs|result_\d+(?:_lengths)?|comp_\d+)$/;

/** @throws ArgumentError unless each dimension has a valid, unique name */
export function checkDims(names: readonly string[], shape: ResultShape | undefined): void {
  const invalid = (reason: Wording) =>
    new ArgumentError(
      (spell) => `${spell("resultDims")} ${JSON.stringify(names)}: ${renderWording(reason, spell)}`,
    );
  if (!Array.isArray(names) || names.length !== shape?.length) {
    throw invalid((spell) => `give a name for each dimension of ${spell("resultShape")}`);
  }
  if (new Set(names).size < names.length) throw invalid("dimension names must be unique");
  const invalidName = names.find(
    (name) => !/^[^\0./][^\0/]*$/.test(name) || reservedNames.test(name),
  );
  if (invalidName !== undefined)
    throw invalid(`${JSON.stringify(invalidName)} is not a valid dimension name`);
}

/** @throws ArgumentError unless the name is a numeric NumPy type */
export function resultDtype(name: string): string {
  try {
    const dtype = parseDtype(name);
    if (dtype !== "str" && textWidth(dtype) === undefined) return dtype;
  } catch (cause) {
    throw new ArgumentError((spell) => `${spell("resultDtype")}: ${(cause as Error).message}`, {
      cause,
    });
  }
  throw new ArgumentError(
    (spell) => `${spell("resultDtype")} "${name}" is text: give a numeric type`,
  );
}

/** Whether a result of this shape fits into the stacked array. */
export function fitsSlot({ slot }: ResultLayout, shape: readonly number[]): boolean {
  if (shape.length !== slot.length) return false;
  return slot.every((size, at) => size === Number.POSITIVE_INFINITY || size === shape[at]);
}

/** Returns the shape for a flat result of `count` elements, or undefined if that count does not fit the layout. */
function shapeForFlatCount({ slot }: ResultLayout, count: number): readonly number[] | undefined {
  const fixed = slot.filter((size) => size !== Number.POSITIVE_INFINITY);
  const product = fixed.reduce((all, size) => all * size, 1);
  if (fixed.length === slot.length) return product === count ? slot : undefined;
  const rest = count / product;
  if (!Number.isSafeInteger(rest)) return undefined;
  return slot.map((size) => (size === Number.POSITIVE_INFINITY ? rest : size));
}

/** The maximum length of a number as text. */
const numberChars = 24;

/** Returns a type that can hold values of all the given types. */
export function commonDtype(dtypes: Iterable<string | undefined>): string {
  const distinctDtypes = [...new Set(dtypes)].filter((dtype) => dtype !== undefined);
  const [firstDtype = "float64"] = distinctDtypes;
  if (distinctDtypes.length <= 1) return firstDtype;
  if (distinctDtypes.some((dtype) => textWidth(dtype) !== undefined)) {
    // If texts and numbers are mixed, the numbers are converted to text.
    const widths = distinctDtypes.map((dtype) => textWidth(dtype) ?? numberChars);
    return `${distinctDtypes.some((dtype) => dtype.startsWith("S")) ? "S" : "A"}${Math.max(...widths)}`;
  }
  if (distinctDtypes.some((dtype) => dtype.startsWith("complex"))) return "complex128";
  const areAllIntegers = distinctDtypes.every((dtype) => /^u?int|^bool/.test(dtype));
  return areAllIntegers && !distinctDtypes.includes("uint64") ? "int64" : "float64";
}

/** Formats a shape for messages, as in `[28, 28]`. */
function shapeText(shape: ResultShape): string {
  return shape.length === 0 ? "[] (a single value)" : `[${Array.from(shape, String).join(", ")}]`;
}

export interface ValueRules {
  /** Number of the call, for messages. */
  readonly index: number;
  /** Set if results are stacked. Their shape is then checked, and plain values stay scalars. */
  readonly layout: ResultLayout | null;
  /** The element type of the first dataset. Null to keep the result's type. */
  readonly dtype: string | null;
  /** Whether strings may be stacked too. In memory, only numbers can be. */
  readonly texts?: boolean;
}

/**
 * The arrays `result_0`, `result_1`, … of one returned value.
 *
 * @returns undefined for what HDF5 cannot hold: null, objects, mixed or ragged lists, text with a NUL
 * @throws ResultShapeError, ResultValueError
 */
export function resultArrays(value: unknown, rules: ValueRules): NDArray[] | undefined {
  const splitValue = storedOutputs(value, rules);
  return splitValue?.others.size === 0 ? (splitValue.arrays as NDArray[]) : undefined;
}

/** A call's outputs, divided into arrays and other values. */
export interface StoredOutputs {
  /** The arrays by output index. Undefined for outputs that are in `others`. */
  readonly arrays: readonly (NDArray | undefined)[];
  /** The outputs that HDF5 cannot hold, by index. */
  readonly others: ReadonlyMap<number, unknown>;
}

/**
 * Like `resultArrays`, but allows some outputs to be objects while the rest become arrays.
 *
 * @returns undefined if HDF5 can hold no part of the value, or it is a single list that HDF5 cannot
 *   represent
 * @throws ResultShapeError, ResultValueError
 */
export function storedOutputs(value: unknown, rules: ValueRules): StoredOutputs | undefined {
  const { index, layout } = rules;
  const outputs = splitOutputs(value, layout);
  // An object with `data`, `shape` and further fields would lose those as an array.
  const isRecord = (output: unknown) =>
    layout === null && isPlainObject(output) && !isArrayView(output);
  const arrays = outputs.map((one) => (isRecord(one) ? undefined : plainArray(one, index)));
  const others = new Map<number, unknown>();
  for (let k = 0; k < arrays.length; k++) if (arrays[k] === undefined) others.set(k, outputs[k]);
  if (others.size > 0 && !splitsIntoOutputs(value, outputs, arrays)) return undefined;
  if (layout !== null && others.has(0)) return undefined;
  const first = layout === null ? arrays[0] : fitToSlot(arrays[0], layout, index);
  if (first === undefined) return { arrays, others };
  const keepsDtype =
    layout === null || isTyped(outputs[0]) || (rules.texts && first.dtype === "str");
  const dtype = rules.dtype ?? (keepsDtype ? first.dtype : "float64");
  return { arrays: [convertDtype(first, dtype, index), ...arrays.slice(1)], others };
}

/**
 * Whether {@link storedOutputs} passes certain arrays through without reading their elements. Returns false
 * when in doubt.
 *
 * @param isTarget - selects the arrays in question
 */
export function passesThroughUnread(
  value: unknown,
  { layout, dtype }: ValueRules,
  isTarget: (data: ArrayBufferView) => boolean,
): boolean {
  return splitOutputs(value, layout).every((output, k) => {
    // The rows of a nested list are copied into one array, which reads them.
    if (Array.isArray(output)) return typeof firstLeaf(output) !== "object";
    if (typeof output !== "object" || output === null) return true;
    const isTypedArray = ArrayBuffer.isView(output);
    // Any other object is serialized, which does not read its large arrays.
    if (!isTypedArray && !("data" in output && "shape" in output)) return true;
    const { data, ...layoutFields } = (isTypedArray ? { data: output } : output) as {
      data: unknown;
    };
    // A user's dict may look like an array but contain more arrays in its fields.
    if (!ArrayBuffer.isView(data) || !Object.values(layoutFields).flat().every(isScalar))
      return false;
    if (!isTarget(data)) return true;
    if ("strides" in layoutFields || "stride" in layoutFields) return false;
    const array = orElse(() => asArray(output), undefined);
    if ((array?.data as TypedArray | undefined)?.byteLength !== data.byteLength) return false;
    // Boolean arrays are read, to check that they contain only 0 and 1.
    if (array?.dtype === "bool") return false;
    return k > 0 || dtype === null || parseDtype(dtype) === array?.dtype;
  });
}

const firstLeaf = (value: unknown): unknown => (Array.isArray(value) ? firstLeaf(value[0]) : value);

/**
 * Whether a value is a list of equally long number lists. Users often mean a matrix, but by ACME's rules
 * each row is a separate output.
 */
export function isListOfRows(value: unknown): boolean {
  if (!Array.isArray(value) || value.length < 2 || isTuple(value)) return false;
  const rows: readonly unknown[] = value;
  const [first] = rows;
  const isRow = (row: unknown) =>
    Array.isArray(row) &&
    row.length === (first as readonly unknown[]).length &&
    row.every((x) => typeof x === "number");
  return Array.isArray(first) && first.length > 0 && rows.every(isRow);
}

/**
 * Whether a list that HDF5 cannot fully hold is split into outputs. It is if HDF5 can hold at least one
 * entry, and the list is a tuple or contains an object or typed array.
 */
function splitsIntoOutputs(
  value: unknown,
  outputs: readonly unknown[],
  arrays: readonly (NDArray | undefined)[],
): boolean {
  if (arrays.every((array) => array === undefined)) return false;
  const isObject = (output: unknown) =>
    typeof output === "object" && output !== null && !Array.isArray(output);
  return isTuple(value) || outputs.some(isObject);
}

/** Splits a return value into one entry per dataset. */
function splitOutputs(value: unknown, layout: ResultLayout | null): readonly unknown[] {
  if (isTuple(value)) return value;
  if (!Array.isArray(value)) return layout === null && isScalar(value) ? [[value]] : [value];
  if (layout === null) return value.every(isScalar) ? [value] : value;
  // As in ACME, each entry of a list is a separate output. The exception is a list that fits the expected
  // result shape as a whole while its first entry does not.
  const rank = layout.slot.length;
  const listShape = inferShape(value);
  const entryShape = inferShape(value[0]);
  const isFlat = ([count, ...otherDims]: readonly number[]) =>
    count !== undefined && otherDims.length === 0 && shapeForFlatCount(layout, count) !== undefined;
  if (entryShape.length !== rank && listShape.length === rank) {
    return isFlat(entryShape) && !fitsSlot(layout, listShape) ? value : [value];
  }
  return rank > 1 && isFlat(listShape) && value.every(isScalar) ? [value] : value;
}

export function isScalar(value: unknown): boolean {
  const type = typeof value;
  return type === "number" || type === "string" || type === "boolean" || type === "bigint";
}

/** Infers a shape from the first element at each level. */
function inferShape(value: unknown): readonly number[] {
  if (Array.isArray(value)) return [value.length, ...inferShape(value[0])];
  if (typeof value !== "object" || value === null) return [];
  if (ArrayBuffer.isView(value)) return [(value as Float64Array).length];
  return "shape" in value && Array.isArray(value.shape) ? value.shape : [];
}

/** Whether the elements have an explicit dtype, which plain numbers do not. */
function isTyped(value: unknown): boolean {
  if (ArrayBuffer.isView(value)) return true;
  if (Array.isArray(value)) return isTyped(value[0]);
  if (typeof value !== "object" || value === null) return false;
  return "dtype" in value || ("data" in value && isTyped(value.data));
}

/**
 * With these error codes, a value is stored in another format. Any other code means a malformed array, and
 * fails the call.
 */
const unstorable = new Set(["unsupported-value", "mixed-array", "ragged-array"]);

function plainArray(output: unknown, index: number): NDArray | undefined {
  // Many functions return records or nothing, and an exception for each would cost more than storing it.
  if (output == null || (isPlainObject(output) && !("shape" in output))) return undefined;
  try {
    const array = asArray(output);
    return hasStorableTexts(array) ? array : undefined;
  } catch (error) {
    if (!(error instanceof Hdf5Error)) throw error;
    if (unstorable.has(error.code)) return undefined;
    throw new ResultValueError(index, error.message, error);
  }
}

export const hasStorableTexts = ({ data }: NDArray): boolean =>
  !Array.isArray(data) || data.every((text) => typeof text !== "string" || isStorableText(text));

function fitToSlot(first: NDArray | undefined, layout: ResultLayout, index: number): NDArray {
  if (first !== undefined && fitsSlot(layout, first.shape)) return first;
  const [count, ...otherDims] = first?.shape ?? [];
  const shape =
    count === undefined || otherDims.length > 0 ? undefined : shapeForFlatCount(layout, count);
  if (first !== undefined && shape !== undefined) return { ...first, shape };
  const got = first === undefined ? "of an empty list" : shapeText(first.shape);
  throw new ResultShapeError(index, shapeText(layout.slot), got);
}

function convertDtype(array: NDArray, dtype: string, index: number): NDArray {
  try {
    return convert(array, dtype);
  } catch (error) {
    if (!(error instanceof Hdf5Error)) throw error;
    throw new ResultValueError(index, conversionProblem(error, dtype), error);
  }
}

function conversionProblem({ code, message, fields }: Hdf5Error, dtype: string): Wording {
  if (code !== "lossy-conversion") return message;
  const { value, from, index: at } = fields;
  if (value === undefined) {
    const kind = from === "str" ? "text" : from;
    return (spell) =>
      `it is ${kind}, which does not convert to ${dtype}; convert it before it is returned, or ` +
      `compute without ${spell("resultShape")} and ${spell("resultDtype")} to keep it as it is`;
  }
  return (spell) =>
    `element ${at} (${value}) cannot be converted exactly from ${from} to ${dtype}; ` +
    `give another ${spell("resultDtype")}, or round it before it is returned`;
}

/** A result that only Python can read, as the pickle to write to its file. */
export class PickledResult {
  readonly parts: readonly Uint8Array[];

  constructor(...parts: Uint8Array[]) {
    this.parts = parts;
  }
}
