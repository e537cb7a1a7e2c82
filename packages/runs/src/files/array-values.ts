// Tells arrays from other values, and scalars from arrays.
import { convert, type NDArray } from "@acme/hdf5";
import { isList, isPlainObject } from "@acme/runtime/values";

const viewNames = new Set(["data", "shape", "dtype", "stride", "strides", "offset", "order"]);

/**
 * Whether a value is an array given as `{ data, shape }`. A plain object with unrelated fields is not,
 * since they would be lost.
 */
export function isArrayView(value: unknown): value is Pick<NDArray, "data" | "shape"> {
  const { data, shape } = Object(value) as Partial<NDArray>;
  if (!isList(data) || !isList(shape)) return false;
  return !isPlainObject(value) || Object.keys(value).every((name) => viewNames.has(name));
}

/** Returns the only element of an array. Undefined for any other size, and for a complex number. */
export function onlyElement(array: NDArray): number | bigint | boolean | string | undefined {
  if (array.data.length !== 1) return undefined;
  const [element] = (array.dtype === "float16" ? convert(array, "float64") : array).data;
  if (array.dtype === "bool") return element === 1;
  // Python's whole numbers are stored as int64.
  const isSafe = typeof element === "bigint" && Number.isSafeInteger(Number(element));
  return isSafe ? Number(element) : element;
}
