// Converts input values to program arguments, written as a person would type them. A value that cannot be
// represented causes an error instead of being silently dropped.

import { isUtf8 } from "node:buffer";
import { fileURLToPath } from "node:url";
import { rawNumber } from "@acme/runs/write";
import { floatText, isList, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import { CommandInputError, programLimits } from "./command-errors.js";

/**
 * Converts one input to text.
 *
 * @param location - the placeholder, for error messages
 * @throws CommandInputError if the value cannot be represented as text
 */
export function textOf(value: unknown, location: string): string {
  const natural = naturalText(value, location);
  if (typeof natural === "number") return numberText(natural);
  if (typeof natural !== "string") return jsonText(natural, location, 0);
  if (natural.includes("\0")) throw new CommandInputError(`${location} contains a NUL character`);
  return natural;
}

/** Formats a number, writing 1e21 rather than 1e+21, which fewer programs accept. */
const numberText = (value: number): string => String(value).replace("e+", "e");

/** Converts values with a natural text form, such as dates, URLs and decimal types. Returns others unchanged. */
function naturalText(value: unknown, location: string): unknown {
  if (value instanceof URL) return value.protocol === "file:" ? fileURLToPath(value) : value.href;
  if (Buffer.isBuffer(value)) {
    if (isUtf8(value)) return value.toString();
    throw new CommandInputError(`${location} is a binary Buffer: write a file, and give its path`);
  }
  if (value instanceof Date && Number.isNaN(value.getTime())) {
    throw new CommandInputError(`${location} is an invalid date`);
  }
  const { toJSON } = (value ?? {}) as { toJSON?: unknown };
  return typeof toJSON === "function" ? toJSON.call(value) : value;
}

/**
 * Like `JSON.stringify`, but throws for values that it would drop, and for infinity, which it would write
 * as null.
 */
function jsonText(value: unknown, location: string, depth: number): string {
  if (depth > programLimits.inputDepth) {
    throw new CommandInputError(`${location} is circular or nested too deeply`);
  }
  const elementText = (each: unknown): string => {
    const natural = naturalText(each, location);
    if (natural === undefined || natural === null || Number.isNaN(natural)) return "null";
    return typeof natural === "string"
      ? JSON.stringify(natural)
      : jsonText(natural, location, depth + 1);
  };
  if (typeof value === "bigint" || typeof value === "boolean") return String(value);
  const digits = isWholeFloat(value) ? floatText(value) : rawNumber(value);
  if (digits !== undefined) return digits;
  if (typeof value === "number" && Number.isFinite(value)) return numberText(value);
  if (isList(value)) return `[${Array.from(value, elementText).join(",")}]`;
  if (typeof value === "object" && value !== null) {
    const fields = Object.entries(value).filter(([, field]) => field !== undefined);
    if (fields.length > 0 || isPlainObject(value)) {
      return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${elementText(field)}`).join(",")}}`;
    }
  }
  const what = depth === 0 ? "is" : "holds";
  throw new CommandInputError(
    `${location} ${what} ${kindOf(value)}, which cannot be converted to text: ${conversionHint(value)}`,
  );
}

function conversionHint(value: unknown): string {
  if (value instanceof Map) return "give Object.fromEntries(map)";
  if (value instanceof Set) return "give a list, as [...set]";
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return "give a typed array";
  if (typeof value === "number")
    return "JSON cannot represent it. {name...} expands a list into arguments";
  return 'pass a string, which may be empty: ""';
}

/** Describes the type of a value for an error message. */
export function kindOf(value: unknown): string {
  if (value === null || value === undefined || typeof value === "number") return String(value);
  if (isList(value)) return "a list";
  if (typeof value !== "object" || isPlainObject(value)) return `a value of type ${typeof value}`;
  return `an object of class ${value.constructor.name}`;
}
