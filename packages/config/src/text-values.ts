// Decides when text that a person typed, or saved in a table, may become a number or a boolean.
// Shared by lists, tables and JSON, so that one value is read in the same way everywhere.
import { asFloat, type WholeFloat } from "@acme/runtime/values";
import type { ValueType } from "./names.js";
import { parseExactNumber } from "./units.js";

/** A number that keeps all digits of an id, or infinity as Python, R and JavaScript write it. */
export function parseInputNumber(text: string): number | undefined {
  if (!/^[+-]?inf(?:inity)?$/i.test(text)) return parseExactNumber(text);
  return text.startsWith("-") ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

const isIntegerText = (text: string): boolean => /^[+-]?\d+$/.test(text);

/**
 * A number with the type that Python would give its text: `1` is an int, `1.0` and `1e3` are floats.
 *
 * @param written - the text that the number was read from
 */
export function pythonNumber(value: number, written: string): number | WholeFloat {
  // Adding zero makes the int 0 of "-0".
  return isIntegerText(written) ? value + 0 : asFloat(value);
}

/** Whether a cell stands for a missing value: `n/a`, `NA`, `NaN` or nothing. */
export const isMissingText = (text: string): boolean => /^(?:n\/a|na|nan)?$/i.test(text);

/**
 * Two different texts that would become the same number, such as `1.1` and `1.10`.
 *
 * @param isPython - `1` and `1.0` differ by their types
 * @returns undefined if numbers tell all of them apart
 */
export function findSameNumber(
  texts: readonly string[],
  isPython = false,
): readonly [string, string] | undefined {
  if (isPython) {
    const floats = texts.filter((text) => !isIntegerText(text));
    return findSameNumber(floats) ?? findSameNumber(texts.filter(isIntegerText));
  }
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

/** A text that a Python user probably means as `None`, `True` or `False`. A plain `none` is often a name. */
export const looksLikePythonConstant = (text: string): boolean =>
  /^(?:None|null|NULL)$/.test(text) || /^(?:true|false)$/i.test(text);

/** What a text can become. Only Python gets whole floats, and only the type `int` gives a bigint. */
export type TextValue = string | number | bigint | WholeFloat | boolean | null;

/**
 * A text as the type that the user stated. `None` and `null` are null. Missing values are NaN among
 * numbers and floats, and null among ints and booleans.
 *
 * @param isPython - the value is for a Python function, which tells floats from ints
 * @returns undefined if it is not of that type
 */
export function convertText(
  text: string,
  type: ValueType,
  isPython = false,
): TextValue | undefined {
  if (type === "text") return text;
  if (text === "None" || text === "null") return null;
  if (isMissingText(text)) return type === "number" || type === "float" ? Number.NaN : null;
  if (type === "boolean") return booleanOf(text);
  const digits = text.replace(/^([+-]?)0+(?=\d)/, "$1");
  if (type === "int") return integerOf(digits);
  const isLongInteger = type === "float" && isIntegerText(digits);
  const value = isLongInteger ? Number(digits) : parseInputNumber(digits);
  if (value === undefined || !isPython) return value;
  return type === "float" ? asFloat(value) : pythonNumber(value, digits);
}

function booleanOf(text: string): boolean | undefined {
  if (/^(?:true|t|yes|y|1)$/i.test(text)) return true;
  return /^(?:false|f|no|n|0)$/i.test(text) ? false : undefined;
}

/** Also `1e6` and `3.0`, which is how pandas writes a column of ints with missing values. */
function integerOf(text: string): number | bigint | undefined {
  const value = parseExactNumber(text);
  if (Number.isSafeInteger(value)) return (value as number) + 0;
  return isIntegerText(text) ? BigInt(text) : undefined;
}
