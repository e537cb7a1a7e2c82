// The line of JSON that `acme map --output memory` prints for the result of one call.
// Knows nothing of maps.
import { jsonText, PythonObject, pythonFields } from "@acme/client";
import { isList } from "@acme/runtime/values";

/** Infinity is `1e999`, as in the table of a run. */
export const memoryLine = (result: unknown): string => jsonText(plain(result));

/** Typed arrays, sets and maps as lists, whole numbers of any size as text. */
function plain(value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (value instanceof PythonObject) return plain(pythonFields(value) ?? `<${value.typeName}>`);
  if (isList(value) || value instanceof Set || value instanceof Map) {
    return Array.from(value as Iterable<unknown>, plain);
  }
  if (typeof value !== "object" || value === null || value instanceof Date) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]));
}
