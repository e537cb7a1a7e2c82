// JSON that keeps what `JSON.stringify` loses of numbers, for the table and for inputs in the container.
// Reads and writes no files.
import { floatText, isPlainObject, isWholeFloat } from "@acme/runtime/values";

/**
 * Plain data as JSON, in which Python's whole floats stay floats. JSON has no NaN, which becomes null,
 * and no infinity, which becomes a number that is too large for every reader.
 */
export function jsonText(value: unknown): string {
  if (typeof value === "bigint") return String(value);
  if (isWholeFloat(value)) return floatText(value);
  if (value === Number.POSITIVE_INFINITY) return "1e999";
  if (value === Number.NEGATIVE_INFINITY) return "-1e999";
  if (Array.isArray(value)) return `[${value.map(jsonText).join(",")}]`;
  if (!isPlainObject(value)) return JSON.stringify(value) ?? "null";
  const fields = Object.entries(value)
    .filter(([, field]) => field !== undefined)
    .map(([name, field]) => `${JSON.stringify(name)}:${jsonText(field)}`);
  return `{${fields.join(",")}}`;
}
