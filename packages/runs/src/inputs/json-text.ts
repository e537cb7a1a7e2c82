// Formats JSON without losing bigints, whole floats or infinities, for the table and the container's
// inputs.
import { formatFloat, isPlainObject, isWholeFloat } from "@acme/runtime/values";

/**
 * Formats plain data as JSON, keeping Python's whole floats as floats. NaN becomes null, and infinity
 * becomes 1e999, which overflows to infinity when parsed.
 */
export function jsonText(value: unknown): string {
  if (typeof value === "bigint") return String(value);
  if (isWholeFloat(value)) return formatFloat(value);
  if (value === Number.POSITIVE_INFINITY) return "1e999";
  if (value === Number.NEGATIVE_INFINITY) return "-1e999";
  if (Array.isArray(value)) return `[${value.map(jsonText).join(",")}]`;
  if (!isPlainObject(value)) return JSON.stringify(value) ?? "null";
  const fields = Object.entries(value)
    .filter(([, field]) => field !== undefined)
    .map(([name, field]) => `${JSON.stringify(name)}:${jsonText(field)}`);
  return `{${fields.join(",")}}`;
}
