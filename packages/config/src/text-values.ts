// Decides when text that a person typed, or saved in a table, may become a number or a boolean.
// Shared by lists, tables and JSON, so that one value is read in the same way everywhere.
import { parseExactNumber } from "./units.js";

/** The types that a user can state for an input or a column. */
export const valueTypes = ["text", "number", "boolean"] as const;

export type ValueType = (typeof valueTypes)[number];

/** A number that keeps all digits of an id, or infinity as Python, R and JavaScript write it. */
export function parseInputNumber(text: string): number | undefined {
  if (!/^[+-]?inf(?:inity)?$/i.test(text)) return parseExactNumber(text);
  return text.startsWith("-") ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

/** Whether a cell stands for a missing value: `n/a`, `NA`, `NaN` or nothing. */
export const isMissingText = (text: string): boolean => /^(?:n\/a|na|nan)?$/i.test(text);

/**
 * Two different texts that would become the same number, such as `1.1` and `1.10`.
 *
 * @returns undefined if numbers tell all of them apart
 */
export function findSameNumber(texts: readonly string[]): readonly [string, string] | undefined {
  const seen = new Map<number, string>();
  // Texts in a number's shortest form cannot collide with each other, and most lists have no others.
  for (const isShortest of [false, true]) {
    if (isShortest && seen.size === 0) break;
    for (const text of texts) {
      const value = Number(text);
      if ((String(value) === text) !== isShortest || parseExactNumber(text) === undefined) continue;
      // -0.0 is a number of its own, which a Map would take for 0.
      if (Object.is(value, -0)) continue;
      const other = seen.get(value);
      if (other !== undefined && other !== text) return [other, text];
      if (!isShortest) seen.set(value, text);
    }
  }
  return undefined;
}

/** `12E3` is as likely the name of a sample as a number: programs write `1.2E+04` or `12e3`. */
export const looksLikeName = (text: string): boolean => /^\d+E\d+$/.test(text);

/** A text such as `FALSE`, which JavaScript would take for true. */
export const looksLikeFalse = (text: string): boolean => /^false$/i.test(text);

/**
 * A text as the type that the user stated. Missing values are NaN among numbers, null among booleans.
 *
 * @returns undefined if it is not of that type
 */
export function convertText(
  text: string,
  type: ValueType,
): string | number | boolean | null | undefined {
  if (type === "text") return text;
  if (isMissingText(text)) return type === "number" ? Number.NaN : null;
  if (type === "number") return parseInputNumber(text.replace(/^([+-]?)0+(?=\d)/, "$1"));
  if (/^(?:true|t|yes|y|1)$/i.test(text)) return true;
  return /^(?:false|f|no|n|0)$/i.test(text) ? false : undefined;
}
