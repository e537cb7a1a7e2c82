// Converts input values to program arguments, written as a person would type them. A value that cannot be
// represented causes an error instead of being silently dropped.

import { isUtf8 } from "node:buffer";
import { fileURLToPath } from "node:url";
import { rawNumber } from "@acme/runs/write";
import { formatFloat, isList, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import { CommandInputError, programLimits } from "./command-errors.js";

/**
 * Converts one input to text.
 *
 * @param location - the placeholder, for error messages
 * @throws CommandInputError if the value cannot be represented as text
 */
export function textOf(value: unknown, location: string): string {
  const converted = toNaturalForm(value, location);
  if (typeof converted === "number") return numberText(converted);
  if (typeof converted !== "string") return jsonText(converted, location, 0);
  if (converted.includes("\0")) throw new CommandInputError(`${location} contains a NUL character`);
  return converted;
}

/** Formats a number, writing 1e21 rather than 1e+21, which fewer programs accept. */
const numberText = (value: number): string => String(value).replace("e+", "e");

/** Converts values with a natural text form, such as dates, URLs and decimal types. Returns others unchanged. */
function toNaturalForm(value: unknown, location: string): unknown {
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
  const elementText = (element: unknown): string => {
    const converted = toNaturalForm(element, location);
    if (converted === undefined || converted === null || Number.isNaN(converted)) return "null";
    return typeof converted === "string"
      ? JSON.stringify(converted)
      : jsonText(converted, location, depth + 1);
  };
  if (typeof value === "bigint" || typeof value === "boolean") return String(value);
  const digits = isWholeFloat(value) ? formatFloat(value) : rawNumber(value);
  if (digits !== undefined) return digits;
  if (typeof value === "number" && Number.isFinite(value)) return numberText(value);
  if (isList(value)) return `[${Array.from(value, elementText).join(",")}]`;
  if (typeof value === "object" && value !== null) {
    const fields = Object.entries(value).filter(([, field]) => field !== undefined);
    if (fields.length > 0 || isPlainObject(value)) {
      return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${elementText(field)}`).join(",")}}`;
    }
  }
  const verb = depth === 0 ? "is" : "holds";
  throw new CommandInputError(
    `${location} ${verb} ${describeType(value)}, which cannot be converted to text: ${conversionHint(value)}`,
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
export function describeType(value: unknown): string {
  if (value === null || value === undefined || typeof value === "number") return String(value);
  if (isList(value)) return "a list";
  if (typeof value !== "object" || isPlainObject(value)) return `a value of type ${typeof value}`;
  return `an object of class ${value.constructor.name}`;
}
