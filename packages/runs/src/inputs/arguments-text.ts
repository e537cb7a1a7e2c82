// Formats a call's arguments, of any type and size, as short text for messages and files.
import { inspect } from "node:util";
import { shortenMiddle } from "@acme/runtime/text";
import { floatText, isPlainObject, isWholeFloat, temporalType } from "@acme/runtime/values";
import { storageLimits } from "../limits.js";

/** Formats arguments for a message. Shortens them in the middle, because paths usually differ at their ends. */
export function argumentsText(args: readonly unknown[]): string {
  const texts = args.map((value) => valueText(value, 1, storageLimits.argumentTextChars));
  return shortenMiddle(texts.join(", "), storageLimits.argumentsChars);
}

/** Formats arguments for a file. Paths are kept whole, and only large data is shortened. */
export function wholeArgumentsText(args: readonly unknown[]): string {
  const { argumentsBytes } = storageLimits;
  const all = { depth: null, maxArrayLength: null, breakLength: Infinity, compact: true };
  const textOf = (value: unknown) =>
    isSmallJson(value, argumentsBytes)
      ? inspect(withFloatsShown(value), all)
      : valueText(value, 1, argumentsBytes);
  return args.map(textOf).join(", ");
}

/** Copies small, plain data so that `inspect` shows `1.0` instead of `[Number: 1]`. */
function withFloatsShown(value: unknown): unknown {
  if (isWholeFloat(value)) return { [inspect.custom]: () => floatText(value) };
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
    if (isWholeFloat(value)) return floatText(value);
    // `inspect` shows only the class of such a value.
    if (temporalType(value) !== undefined) return String(value);
    if (depth >= 0 && Array.isArray(value)) return listText(value, depth, chars);
    if (depth >= 0 && isPlainObject(value)) return fieldsText(value, depth, chars);
    const isInner = Array.isArray(value) || isPlainObject(value);
    const rest = {
      maxArrayLength: storageLimits.argumentEntries,
      maxStringLength: chars,
      breakLength: Infinity,
    };
    return inspect(value, { depth: isInner ? -1 : 0, ...rest });
  } catch {
    // Getters and custom inspect methods are user code, and may throw.
    return `[${typeof value}]`;
  }
}

function listText(list: readonly unknown[], depth: number, chars: number): string {
  const shown = list.slice(0, storageLimits.argumentEntries);
  const texts = shown.map((value) => valueText(value, depth - 1, chars));
  const more = list.length - shown.length;
  if (more > 0) texts.push(`... ${more} more item${more > 1 ? "s" : ""}`);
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
    const title = /^[A-Za-z_$][\w$]*$/.test(name) ? name : inspect(name);
    texts.push(`${title}: ${valueText(fields[name], depth - 1, chars)}`);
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
  let left = bytes - 2;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length && left > 0; i++) left = bytesLeft(value[i], left);
    return left;
  }
  if (!isPlainObject(value)) return 0;
  for (const name in value) {
    left = bytesLeft(value[name], left - name.length - 2);
    if (left <= 0) break;
  }
  return left;
}
