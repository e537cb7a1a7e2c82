// Formats the line of JSON that `acme map --output memory` prints for each result.

import { PythonObject, pythonFields } from "@acme/python";
import { jsonText } from "@acme/runs";
import { isList, temporalType } from "@acme/runtime/values";

/**
 * Formats a result as JSON. Infinity is written as `1e999`, as in a run's table.
 *
 * @param isPython - whether the result is from Python; if so, bigints are written as numbers, not strings
 */
export function resultToJsonLine(result: unknown, isPython: boolean): string {
  /** Converts a value to plain data. Typed arrays, sets and maps become arrays. */
  function toPlainData(value: unknown): unknown {
    if (typeof value === "bigint") return isPython ? value : String(value);
    if (value instanceof PythonObject)
      return toPlainData(pythonFields(value) ?? `<${value.typeName}>`);
    if (isList(value) || value instanceof Set || value instanceof Map) {
      return Array.from(value as Iterable<unknown>, toPlainData);
    }
    if (temporalType(value) !== undefined) return String(value);
    if (typeof value !== "object" || value === null || value instanceof Date) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, field]) => [name, toPlainData(field)]),
    );
  }
  return jsonText(toPlainData(result));
}
