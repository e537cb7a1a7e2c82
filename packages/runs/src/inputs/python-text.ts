// Formats the arguments of a Python function in Python syntax, for messages and reports. A map from Python
// has labels (readable stand-ins), which do not distinguish tuples from lists and describe other objects.
import { inspect } from "node:util";
import { shortenMiddle } from "@acme/runtime/text";
import { formatFloat, isPlainObject, isWholeFloat } from "@acme/runtime/values";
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
  if (isWholeFloat(label)) return formatFloat(label);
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
  const showsAll = isSmallJson(value, argumentsBytes);
  const formatChild = (one: unknown) => pythonValueText(one, showsAll ? depth : depth - 1);
  const joinItems = <T>(items: readonly T[], maxItems: number, format: (one: T) => string) => {
    const shown = showsAll ? items : items.slice(0, depth > 0 ? maxItems : 0);
    return [...shown.map(format), ...(shown.length < items.length ? ["..."] : [])].join(", ");
  };
  if (Array.isArray(value)) return `[${joinItems(value, argumentEntries, formatChild)}]`;
  if (!isPlainObject(value)) return `<${argumentsText([value])}>`;
  const fieldText = (name: string) => `${pythonText(name)}: ${formatChild(value[name])}`;
  return `{${joinItems(Object.keys(value), argumentFields, fieldText)}}`;
}
