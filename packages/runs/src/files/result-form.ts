// A result is stored as HDF5 datasets, which lose some of its structure: `["a"]` and `"a"` look the same. `formOf`
// records what is lost, called the "form" of the result. `restoredOutput` rebuilds a value from its dataset and the
// form.
import { asArray, type NDArray } from "@acme/hdf5";
import { onlyElement } from "./array-values.js";
import {
  isScalar,
  isTuple,
  pythonOriginal,
  type ReturnedKind,
  type StoredOutputs,
} from "./result-values.js";

/**
 * Most results need no form: a single output with one element is then a scalar, and several outputs are a
 * tuple.
 */
export interface ResultForm {
  readonly of: ReturnedKind;
  /** The outputs that were empty lists, which have no type of element. */
  readonly empty?: readonly number[];
  /** The outputs that were a bigint. Other 64-bit integers are read as numbers if they fit. */
  readonly bigints?: readonly number[];
  /** The outputs that were a `Buffer` or Python's `bytes`, and so no series of numbers. */
  readonly bytes?: readonly number[];
}

/** Returns the form of a result that is not stacked, or undefined if it needs none. */
export function formOf(value: unknown, { arrays }: StoredOutputs): ResultForm | undefined {
  if (typeof value !== "object" && typeof value !== "bigint") return undefined;
  const of = pythonOriginal(value) ?? kindOf(value);
  const isSplit = isTuple(value) || of === "list";
  const outputs = isSplit ? (value as readonly unknown[]) : [value];
  const empty: number[] = [];
  const bigints: number[] = [];
  const bytes: number[] = [];
  outputs.forEach((output, k) => {
    if (Array.isArray(output) && output.length === 0) empty.push(k);
    else if (typeof output === "bigint") bigints.push(k);
    else if (Buffer.isBuffer(output)) bytes.push(k);
  });
  const isAmbiguous = {
    scalar: false,
    array: arrays[0]?.shape.length === 1 && arrays[0].shape[0] === 1,
    list: true,
    tuple: outputs.length === 1,
  }[of];
  if (!isAmbiguous && empty.length + bigints.length + bytes.length === 0) return undefined;
  return {
    of,
    ...(empty.length > 0 && { empty }),
    ...(bigints.length > 0 && { bigints }),
    ...(bytes.length > 0 && { bytes }),
  };
}

function kindOf(value: unknown): ReturnedKind {
  if (isTuple(value)) return "tuple";
  if (Array.isArray(value)) return value.every(isScalar) ? "array" : "list";
  return isScalar(value) ? "scalar" : "array";
}

/** Converts the array of output `k` back to the value that the function returned. */
export function restoredOutput(array: NDArray, k: number, form: ResultForm): unknown {
  const { data, shape } = array;
  if (form.empty?.includes(k)) return [];
  if (form.bigints?.includes(k)) return data[0];
  const isText = !ArrayBuffer.isView(data);
  // As in ACME, a result that is one scalar is stored as an array of length one.
  const element = shape.length <= Number(form.of === "scalar") ? onlyElement(array) : undefined;
  if (element !== undefined) return element;
  if (shape.length === 1 && array.dtype === "bool") return Array.from(data as Uint8Array, Boolean);
  if (shape.length === 1 && (isText || asArray(data).dtype === array.dtype)) return data;
  return isText ? { ...array, dtype: "str" } : array;
}
