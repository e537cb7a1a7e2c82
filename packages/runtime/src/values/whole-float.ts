// JavaScript has one number type, and whole numbers reach Python as `int`. A float such as `1.0` is
// therefore boxed in a `Number` object, which the codec, `SavedValues` and `JSON.stringify` all understand.
import { isPlainObject } from "./objects.js";

/** A whole number that Python should receive as a `float`. */
// biome-ignore lint/complexity/noBannedTypes: the object is meant, not the primitive
export type WholeFloat = Number;

export const isWholeFloat = (value: unknown): value is WholeFloat => value instanceof Number;

/** Boxes a whole number, so that Python receives a `float`. Other numbers are returned unchanged. */
export const asFloat = (value: number): number | WholeFloat =>
  Number.isInteger(value) ? Object(value) : value;

/** Plain data with ordinary numbers in place of whole floats. Lists and objects are copied. */
export function withPlainNumbers(value: unknown): unknown {
  if (isWholeFloat(value)) return value.valueOf();
  if (Array.isArray(value)) return value.map(withPlainNumbers);
  if (!isPlainObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, withPlainNumbers(field)]);
  return Object.fromEntries(fields);
}

/** Python prints floats of at least this size with an exponent. */
const exponentThreshold = 1e16;

/** Formats a float as Python does: `1.0`, `-0.0`, `1e+16`. */
export function formatFloat(float: WholeFloat): string {
  const value = float.valueOf();
  if (!Number.isInteger(value)) return String(value);
  if (Math.abs(value) >= exponentThreshold) return value.toExponential();
  return Object.is(value, -0) ? "-0.0" : `${value}.0`;
}
