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
 * @param place - the placeholder, for error messages
 * @throws CommandInputError if the value cannot be represented as text
 */
export function textOf(value: unknown, place: string): string {
  const own = naturalText(value, place);
  if (typeof own === "number") return numberText(own);
  if (typeof own !== "string") return jsonText(own, place, 0);
  if (own.includes("\0")) throw new CommandInputError(`${place} contains a NUL character`);
  return own;
}

/** Formats a number, writing 1e21 rather than 1e+21, which fewer programs accept. */
const numberText = (value: number): string => String(value).replace("e+", "e");

/** Converts values with a natural text form, such as dates, URLs and decimal types. Returns others unchanged. */
function naturalText(value: unknown, place: string): unknown {
  if (value instanceof URL) return value.protocol === "file:" ? fileURLToPath(value) : value.href;
  if (Buffer.isBuffer(value)) {
    if (isUtf8(value)) return value.toString();
    throw new CommandInputError(`${place} is a binary Buffer: write a file, and give its path`);
  }
  if (value instanceof Date && Number.isNaN(value.getTime())) {
    throw new CommandInputError(`${place} is an invalid date`);
  }
  const { toJSON } = (value ?? {}) as { toJSON?: unknown };
  return typeof toJSON === "function" ? toJSON.call(value) : value;
}

/**
 * Like `JSON.stringify`, but throws for values that it would drop, and for infinity, which it would write
 * as null.
 */
function jsonText(value: unknown, place: string, depth: number): string {
  if (depth > programLimits.inputDepth) {
    throw new CommandInputError(`${place} is circular or nested too deeply`);
  }
  const inside = (each: unknown): string => {
    const own = naturalText(each, place);
    if (own === undefined || own === null || Number.isNaN(own)) return "null";
    return typeof own === "string" ? JSON.stringify(own) : jsonText(own, place, depth + 1);
  };
  if (typeof value === "bigint" || typeof value === "boolean") return String(value);
  const digits = isWholeFloat(value) ? floatText(value) : rawNumber(value);
  if (digits !== undefined) return digits;
  if (typeof value === "number" && Number.isFinite(value)) return numberText(value);
  if (isList(value)) return `[${Array.from(value, inside).join(",")}]`;
  if (typeof value === "object" && value !== null) {
    const fields = Object.entries(value).filter(([, field]) => field !== undefined);
    if (fields.length > 0 || isPlainObject(value)) {
      return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${inside(field)}`).join(",")}}`;
    }
  }
  const what = depth === 0 ? "is" : "holds";
  throw new CommandInputError(
    `${place} ${what} ${kindOf(value)}, which cannot be converted to text: ${conversionHint(value)}`,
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
