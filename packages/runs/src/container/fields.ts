// Takes values apart into fields, and names them: the rule that the container and the table share.
// Reads no files.
import { convert, type NDArray } from "@acme/hdf5";
import { isList, isPlainObject } from "@acme/runtime/values";
import { rawNumber } from "../inputs/call-layout.js";
import { resultLimits } from "../limits.js";

/** A part of a value that is not taken apart any further. */
export interface Field {
  /** The names that lead to it: `["scores", "f1"]`. */
  readonly path: readonly string[];
  readonly value: unknown;
}

export type Scalar = number | bigint | boolean | string;

/** Tells fields apart, whatever characters their names have. */
export const keyOf = (path: readonly string[]): string => JSON.stringify(path);

/**
 * The fields of a plain object, and of plain objects inside it; any other value is one field. So is an
 * object that is empty, contains itself, or has so many names that they must be data.
 *
 * @param path - of the value itself
 */
export function fieldsOf(value: unknown, path: readonly string[] = []): Field[] {
  const fields: Field[] = [];
  const add = (one: unknown, at: readonly string[], around: readonly unknown[]): void => {
    const isOpen = around.length < resultLimits.fieldDepth && !around.includes(one);
    const entries = isOpen && isRecord(one) ? Object.entries(one) : [];
    if (entries.length === 0 || entries.length > resultLimits.fields) {
      fields.push({ path: at, value: one });
    } else for (const [name, inner] of entries) add(inner, [...at, name], [...around, one]);
  };
  add(value, path, []);
  return fields;
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  isPlainObject(value) && !isArrayView(value) && rawNumber(value) === undefined;

const viewNames = new Set(["data", "shape", "dtype", "stride", "strides", "offset", "order"]);

/** `{ data, shape }`. A plain object with other fields besides is not one, or those would be lost. */
export function isArrayView(value: unknown): value is Pick<NDArray, "data" | "shape"> {
  const { data, shape } = Object(value) as Partial<NDArray>;
  if (!isList(data) || !isList(shape)) return false;
  return !isPlainObject(value) || Object.keys(value).every((name) => viewNames.has(name));
}

/** @returns undefined unless the value is a single number, text, boolean or date */
export function scalarOf(value: unknown): Scalar | undefined {
  if (value instanceof Date) return value.toJSON() ?? undefined;
  const isScalar = ["number", "bigint", "boolean", "string"].includes(typeof value);
  return isScalar ? (value as Scalar) : rawNumber(value);
}

/** The only element of an array; undefined if it has more or none, as a complex number has. */
export function onlyElement(array: NDArray): Scalar | undefined {
  if (array.data.length !== 1) return undefined;
  const [element] = (array.dtype === "float16" ? convert(array, "float64") : array).data;
  if (array.dtype === "bool") return element === 1;
  // Python's whole numbers are stored as int64.
  const isSafe = typeof element === "bigint" && Number.isSafeInteger(Number(element));
  return isSafe ? Number(element) : element;
}

/**
 * A name of its own for each field. One whose key will do as it is keeps that, also if a nested field
 * comes first and would get the same: `{ "val.loss": 5 }` before `{ val: { loss: 1 } }`.
 *
 * @param nameOf - the name that a field gets unless another one has it
 */
export function fieldNames(
  paths: readonly Field["path"][],
  nameOf: (path: Field["path"]) => string = (path) => path.join("."),
): string[] {
  const isOwn = (path: Field["path"]) => path.length === 1 && nameOf(path) === path[0];
  const taken = new Set(paths.filter(isOwn).map(nameOf));
  return paths.map((path) => (isOwn(path) ? nameOf(path) : takeName(nameOf(path), taken)));
}

/** Takes a name that nobody has: the wanted one, else with `_2`, `_3`, … */
export function takeName(wanted: string, taken: Set<string>): string {
  let name = wanted;
  for (let n = 2; taken.has(name); n++) name = `${wanted}_${n}`;
  taken.add(name);
  return name;
}
