// Decides when text that a person typed, or saved in a table, may become a number or a boolean. Shared by lists,
// tables and JSON, so that one value is read in the same way everywhere. `convertText` applies a type that the user
// has stated. The functions above it help callers to guess a type, and to detect texts that a guess would misread.
import { isMissingText } from "@acme/runtime/text";
import { asFloat, type WholeFloat } from "@acme/runtime/values";
import type { ValueType } from "./names.js";
import { parseExactNumber } from "./units.js";

/** Like `parseExactNumber`, but also accepts infinity as Python, R and JavaScript write it. */
export function parseInputNumber(text: string): number | undefined {
  if (!/^[+-]?inf(?:inity)?$/i.test(text)) return parseExactNumber(text);
  return text.startsWith("-") ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

const isIntegerText = (text: string): boolean => /^[+-]?\d+$/.test(text);

/**
 * A number with the type that Python would give its text: `1` is an int, `1.0` and `1e3` are floats.
 *
 * @param sourceText - the text that the number was read from
 */
export function pythonNumber(value: number, sourceText: string): number | WholeFloat {
  // Adding zero turns -0 into 0, since Python's ints have no negative zero.
  return isIntegerText(sourceText) ? value + 0 : asFloat(value);
}

/**
 * Finds two different texts that would become the same number, such as `1.1` and `1.10`.
 *
 * @param isPython - whether `1` and `1.0` count as different, because their Python types differ
 * @returns undefined if there is no such pair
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
  // Two different texts in canonical form (`1.1`, but not `1.10`) never give the same number. So the first
  // pass collects only non-canonical texts, and the second compares the canonical ones with them. Most
  // lists have only canonical texts, and skip the second pass.
  for (const isCanonical of [false, true]) {
    if (isCanonical && seen.size === 0) break;
    for (const text of texts) {
      const value = Number(text);
      if ((String(value) === text) !== isCanonical || parseExactNumber(text) === undefined)
        continue;
      // Skip -0.0, which is a distinct number although a Map treats it as 0.
      if (Object.is(value, -0)) continue;
      const other = seen.get(value);
      if (other !== undefined && other !== text) return [other, text];
      if (!isCanonical) seen.set(value, text);
    }
  }
  return undefined;
}

/** Whether a text such as `12E3` may be a sample's name. A real number would usually read `1.2E+04` or `12e3`. */
export const looksLikeName = (text: string): boolean => /^\d+E\d+$/.test(text);

/** Whether a text spells "false" in any case. As a string, it would be truthy in JavaScript. */
export const looksLikeFalse = (text: string): boolean => /^false$/i.test(text);

/** A text that a Python user probably means as `None`, `True` or `False`. A plain `none` is often a name. */
export const looksLikePythonConstant = (text: string): boolean =>
  /^(?:None|null|NULL)$/.test(text) || /^(?:true|false)$/i.test(text);

/** A text such as `(64, 64)` or `("a",)`. Without a comma it is no tuple, and `(3.5)` may be a negative amount. */
export const looksLikeTuple = (text: string): boolean => /^\(\s*[-+.\d'"].*,.*\)$/s.test(text);

/** The result of converting a text. `WholeFloat` is used only for Python, and bigint only for the type `int`. */
export type TextValue = string | number | bigint | WholeFloat | boolean | null;

/**
 * Converts a text to the type that the user specified. `None` and `null` become null. Missing values become
 * NaN for numbers and floats, and null for ints and booleans.
 *
 * @param isPython - whether the value is for a Python function, which distinguishes floats from ints
 * @returns undefined if the text is not valid for that type
 */
export function convertText(
  text: string,
  type: ValueType,
  isPython = false,
): TextValue | undefined {
  if (type === "text") return text;
  if (text === "None" || text === "null") return null;
  if (isMissingText(text)) return type === "number" || type === "float" ? Number.NaN : null;
  if (type === "boolean") return parseBoolean(text);
  const digits = text.replace(/^([+-]?)0+(?=\d)/, "$1");
  if (type === "int") return parseInteger(digits);
  const isLongInteger = type === "float" && isIntegerText(digits);
  const value = isLongInteger ? Number(digits) : parseInputNumber(digits);
  if (value === undefined || !isPython) return value;
  return type === "float" ? asFloat(value) : pythonNumber(value, digits);
}

function parseBoolean(text: string): boolean | undefined {
  if (/^(?:true|t|yes|y|1)$/i.test(text)) return true;
  return /^(?:false|f|no|n|0)$/i.test(text) ? false : undefined;
}

/** Parses an integer. Accepts `1e6` and `3.0`, since pandas writes int columns with missing values as floats. */
function parseInteger(text: string): number | bigint | undefined {
  const value = parseExactNumber(text);
  if (Number.isSafeInteger(value)) return (value as number) + 0;
  return isIntegerText(text) ? BigInt(text) : undefined;
}
