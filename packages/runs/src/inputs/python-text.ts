// Formats the arguments of a Python function in Python syntax, for messages and reports. A map from Python
// has labels (readable stand-ins), which do not distinguish tuples from lists and describe other objects.
import { inspect } from "node:util";
import { shortenMiddle } from "@acme/runtime/text";
import { floatText, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import { storageLimits } from "../limits.js";
import { argumentsText, isSmallJson } from "./arguments-text.js";
import { rawNumber } from "./call-layout.js";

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

/** Like {@link pythonText}, for a JavaScript value of any type and size. Large values are shortened. */
export function pythonValueText(
  value: unknown,
  depth: number = storageLimits.argumentLevels,
): string {
  const { argumentsBytes, argumentEntries, argumentFields } = storageLimits;
  if (typeof value === "string") return pythonText(shortenMiddle(value, argumentsBytes));
  if (value === null || typeof value !== "object" || isWholeFloat(value)) return pythonText(value);
  const digits = rawNumber(value);
  if (digits !== undefined) return digits;
  const isWhole = isSmallJson(value, argumentsBytes);
  const inner = (one: unknown) => pythonValueText(one, isWhole ? depth : depth - 1);
  const joined = <T>(all: readonly T[], most: number, textOf: (one: T) => string) => {
    const shown = isWhole ? all : all.slice(0, depth > 0 ? most : 0);
    return [...shown.map(textOf), ...(shown.length < all.length ? ["..."] : [])].join(", ");
  };
  if (Array.isArray(value)) return `[${joined(value, argumentEntries, inner)}]`;
  if (!isPlainObject(value)) return `<${argumentsText([value])}>`;
  const fieldText = (name: string) => `${pythonText(name)}: ${inner(value[name])}`;
  return `{${joined(Object.keys(value), argumentFields, fieldText)}}`;
}
