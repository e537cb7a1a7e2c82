// The line of JSON that `acme map --output memory` prints for the result of one call.
// Knows nothing of maps.
import { jsonText, PythonObject, pythonFields } from "@acme/client";
import { isList } from "@acme/runtime/values";

/**
 * Infinity is `1e999`, as in the table of a run.
 *
 * @param isPython - its integers of any size are JSON numbers; a bigint of JavaScript is text
 */
export function memoryLine(result: unknown, isPython: boolean): string {
  /** Typed arrays, sets and maps as lists. */
  function plain(value: unknown): unknown {
    if (typeof value === "bigint") return isPython ? value : String(value);
    if (value instanceof PythonObject) return plain(pythonFields(value) ?? `<${value.typeName}>`);
    if (isList(value) || value instanceof Set || value instanceof Map) {
      return Array.from(value as Iterable<unknown>, plain);
    }
    if (typeof value !== "object" || value === null || value instanceof Date) return value;
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]));
  }
  return jsonText(plain(result));
}
