// Formats the labels (readable stand-ins) of a Python map's arguments in Python syntax, for messages and
// reports. Labels do not distinguish tuples from lists, and represent other objects by a description.
import { inspect } from "node:util";
import { floatText, isPlainObject, isWholeFloat } from "@acme/runtime/values";

/** @internal Formats plain data as a Python expression. */
export function pythonText(label: unknown): string {
  if (label === null || label === undefined) return "None";
  if (typeof label === "boolean") return label ? "True" : "False";
  if (typeof label === "string") {
    // `inspect` uses backticks for a text with both kinds of quotes.
    if (label.includes("'")) return JSON.stringify(label);
    return inspect(label, { breakLength: Infinity, maxStringLength: null });
  }
  if (isWholeFloat(label)) return floatText(label);
  if (typeof label === "number" && !Number.isFinite(label)) {
    return `float('${String(label).replace("Infinity", "inf").toLowerCase()}')`;
  }
  if (Array.isArray(label)) return `[${label.map(pythonText).join(", ")}]`;
  if (!isPlainObject(label)) return String(label);
  return `{${Object.entries(label)
    .map((entry) => entry.map(pythonText).join(": "))
    .join(", ")}}`;
}
