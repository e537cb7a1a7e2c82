// Formats a call's arguments, of any type and size, as short text for messages and files.
//
// Use `argumentsText` in messages, `wholeArgumentsText` in text files, and `argumentsRecord` in JSON files.
import { inspect } from "node:util";
import { shortenMiddle } from "@acme/runtime/text";
import { formatFloat, isPlainObject, isWholeFloat, temporalType } from "@acme/runtime/values";
import { storageLimits } from "../limits.js";

/** Formats arguments for a message. Shortens them in the middle, because paths usually differ at their ends. */
export function argumentsText(args: readonly unknown[]): string {
  const texts = args.map((value) => valueText(value, 1, storageLimits.argumentTextChars));
  return shortenMiddle(texts.join(", "), storageLimits.argumentsChars);
}

/** Formats arguments for a file. Paths are kept whole, and only large data is shortened. */
export function wholeArgumentsText(args: readonly unknown[]): string {
  const { argumentsBytes } = storageLimits;
  const inspectOptions = {
    depth: null,
    maxArrayLength: null,
    breakLength: Infinity,
    compact: true,
  };
  const formatValue = (value: unknown) =>
    isSmallJson(value, argumentsBytes)
      ? inspect(withFloatsShown(value), inspectOptions)
      : valueText(value, 1, argumentsBytes);
  return args.map(formatValue).join(", ");
}

/** Copies small, plain data so that `inspect` shows `1.0` instead of `[Number: 1]`. */
function withFloatsShown(value: unknown): unknown {
  if (isWholeFloat(value)) return { [inspect.custom]: () => formatFloat(value) };
  if (Array.isArray(value)) return value.map(withFloatsShown);
  if (!isPlainObject(value)) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, withFloatsShown(field)]);
  return Object.fromEntries(fields);
}

/** Returns arguments for a JSON file: unchanged if they are small and plain, and otherwise as text. */
export function argumentsRecord(args: readonly unknown[]): readonly unknown[] | string {
  try {
    return isSmallJson(args, storageLimits.argumentsBytes) ? args : wholeArgumentsText(args);
  } catch {
    return wholeArgumentsText(args);
  }
}

/** Whether a value fits into about `bytes` of JSON, and survives a JSON round trip. */
export function isSmallJson(value: unknown, bytes: number): boolean {
  try {
    return value !== undefined && bytesLeft(value, bytes) > 0;
  } catch {
    return false;
  }
}

/** Formats a value briefly. `inspect` alone would list every field of an object, which can take seconds. */
function valueText(value: unknown, depth: number, chars: number): string {
  try {
    if (typeof value === "string")
      return inspect(shortenMiddle(value, chars), { breakLength: Infinity });
    if (isWholeFloat(value)) return formatFloat(value);
    // `inspect` shows only the class of such a value.
    if (temporalType(value) !== undefined) return String(value);
    if (depth >= 0 && Array.isArray(value)) return listText(value, depth, chars);
    if (depth >= 0 && isPlainObject(value)) return fieldsText(value, depth, chars);
    const isNested = Array.isArray(value) || isPlainObject(value);
    const inspectOptions = {
      maxArrayLength: storageLimits.argumentEntries,
      maxStringLength: chars,
      breakLength: Infinity,
    };
    return inspect(value, { depth: isNested ? -1 : 0, ...inspectOptions });
  } catch {
    // Getters and custom inspect methods are user code, and may throw.
    return `[${typeof value}]`;
  }
}

function listText(list: readonly unknown[], depth: number, chars: number): string {
  const shown = list.slice(0, storageLimits.argumentEntries);
  const texts = shown.map((value) => valueText(value, depth - 1, chars));
  const omittedCount = list.length - shown.length;
  if (omittedCount > 0) texts.push(`... ${omittedCount} more item${omittedCount > 1 ? "s" : ""}`);
  return texts.length === 0 ? "[]" : `[ ${texts.join(", ")} ]`;
}

function fieldsText(
  fields: Readonly<Record<string, unknown>>,
  depth: number,
  chars: number,
): string {
  const texts: string[] = [];
  for (const name in fields) {
    if (texts.length === storageLimits.argumentFields) {
      texts.push("...");
      break;
    }
    const key = /^[A-Za-z_$][\w$]*$/.test(name) ? name : inspect(name);
    texts.push(`${key}: ${valueText(fields[name], depth - 1, chars)}`);
  }
  return texts.length === 0 ? "{}" : `{ ${texts.join(", ")} }`;
}

/**
 * Subtracts a value's estimated JSON size from a budget. Stops at zero, so large and circular values are
 * quick.
 *
 * @returns 0 or less if the value is too large or would not survive a JSON round trip
 */
function bytesLeft(value: unknown, bytes: number): number {
  if (value === null || typeof value === "boolean") return bytes - 5;
  if (typeof value === "number") return Number.isFinite(value) ? bytes - 8 : 0;
  if (isWholeFloat(value)) return bytesLeft(value.valueOf(), bytes);
  if (typeof value === "string") return bytes - value.length - 2;
  let remainingBytes = bytes - 2;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length && remainingBytes > 0; i++)
      remainingBytes = bytesLeft(value[i], remainingBytes);
    return remainingBytes;
  }
  if (!isPlainObject(value)) return 0;
  for (const name in value) {
    remainingBytes = bytesLeft(value[name], remainingBytes - name.length - 2);
    if (remainingBytes <= 0) break;
  }
  return remainingBytes;
}
