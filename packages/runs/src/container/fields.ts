// Flattens values into named fields, in the same way for a run's HDF5 container and its results table.
import { isPlainObject, temporalType } from "@acme/runtime/values";
import { isArrayView } from "../files/array-values.js";
import { rawNumber } from "../inputs/call-layout.js";
import { resultLimits } from "../limits.js";

/** A leaf of a flattened value. */
export interface Field {
  /** The names that lead to it: `["scores", "f1"]`. */
  readonly path: readonly string[];
  readonly value: unknown;
}

export type Scalar = number | bigint | boolean | string;

/** Returns a unique key for a field, whatever characters its names contain. */
export const fieldKey = (path: readonly string[]): string => JSON.stringify(path);

/**
 * Flattens nested plain objects into fields. Any other value is a single field, as is an object that is
 * empty, is circular, or has so many keys that they must be data.
 *
 * @param path - the path of `value` itself
 */
export function flattenFields(value: unknown, path: readonly string[] = []): Field[] {
  const fields: Field[] = [];
  const add = (item: unknown, itemPath: readonly string[], ancestors: readonly unknown[]): void => {
    const canDescend = ancestors.length < resultLimits.fieldDepth && !ancestors.includes(item);
    const entries = canDescend && isRecord(item) ? Object.entries(item) : [];
    if (entries.length === 0 || entries.length > resultLimits.fields) {
      fields.push({ path: itemPath, value: item });
    } else
      for (const [name, child] of entries) add(child, [...itemPath, name], [...ancestors, item]);
  };
  add(value, path, []);
  return fields;
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  isPlainObject(value) && !isArrayView(value) && rawNumber(value) === undefined;

/** @returns undefined unless the value is a single number, text, boolean or date */
export function toScalar(value: unknown): Scalar | undefined {
  if (value instanceof Date) return value.toJSON() ?? undefined;
  if (temporalType(value) !== undefined) return String(value);
  const isScalar = ["number", "bigint", "boolean", "string"].includes(typeof value);
  return isScalar ? (value as Scalar) : rawNumber(value);
}

/**
 * Returns a unique name for each field. A top-level key that is already a valid name has priority, so `{
 * "val.loss": 5 }` keeps its name even if `{ val: { loss: 1 } }` comes first.
 *
 * @param nameOf - returns a field's preferred name
 */
export function fieldNames(
  paths: readonly Field["path"][],
  nameOf: (path: Field["path"]) => string = (path) => path.join("."),
): string[] {
  const keepsName = (path: Field["path"]) => path.length === 1 && nameOf(path) === path[0];
  const usedNames = new Set(paths.filter(keepsName).map(nameOf));
  // The columns of a data frame may repeat a name, which only the first one keeps.
  const unclaimed = new Set(usedNames);
  return paths.map((path) =>
    keepsName(path) && unclaimed.delete(nameOf(path))
      ? nameOf(path)
      : reserveName(nameOf(path), usedNames),
  );
}

/** Shortens a name, and replaces the characters that HDF5 or netCDF refuse in any text. */
export const storableName = (name: string): string =>
  name.slice(0, resultLimits.nameChars).replaceAll(/[\p{Cc}\p{Cs}]/gu, "_");

export const datasetName = (path: readonly string[]): string =>
  storableName(path.join(".")).replaceAll(/\/|^\.?$/g, "_");

/** Reserves a name for something that acme adds. A user's name stays, and acme's gets a prefix. */
export const ownName = (name: string, usedNames: Set<string>): string =>
  reserveName(name, usedNames, "acme_");

/** Reserves and returns an unused name. One that is taken gets the prefix, and then `_2`, `_3`, … if necessary. */
export function reserveName(preferredName: string, usedNames: Set<string>, prefix = ""): string {
  const stem = usedNames.has(preferredName) ? prefix + preferredName : preferredName;
  let name = stem;
  for (let n = 2; usedNames.has(name); n++) name = `${stem}_${n}`;
  usedNames.add(name);
  return name;
}
