// For a map from Python, tables and messages show each argument as a "label", a readable stand-in that arrives as JSON.
// This file converts such a label to a JavaScript value.
import { asFloat, isPlainObject } from "@acme/runtime/values";

/**
 * Decodes the `$int` and `$float` wrappers. JSON cannot distinguish `1.0` from `1`, and lacks NaN and large
 * integers.
 */
export function decodeLabel(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(decodeLabel);
  if (!isPlainObject(value)) return value;
  if (typeof value.$int === "string") return BigInt(value.$int);
  if (typeof value.$float !== "string") {
    return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, decodeLabel(one)]));
  }
  const number = Number(value.$float.replace("inf", "Infinity"));
  return asFloat(number);
}
