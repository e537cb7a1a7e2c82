// Describes the parts of a result that have no cell in the report's table: `numericArray` finds those that can be
// drawn, and `describePart` gives each its type and shape. `resultReader` says how a program reads them.
import { convert, type NDArray } from "@acme/hdf5";
import type { ResultsPage, ReturnedField } from "@acme/protocol/dashboard";
import { PythonObject } from "@acme/python";
import {
  argumentsText,
  holdsSeveral,
  type NumericArray,
  pythonText,
  pythonValueText,
  type ResultPart,
  type StoredRun,
  tryAsArray,
} from "@acme/runs";
import { shortenEnd } from "@acme/runtime/text";
import { isPlainObject, orElse, sizeOf } from "@acme/runtime/values";
import { reportLimits } from "./limits.js";

type Language = ResultsPage["reader"]["language"];

export function resultReader({ paths, run }: StoredRun, language: Language): ResultsPage["reader"] {
  const quote = language === "python" ? pythonText : JSON.stringify;
  const name = language === "python" ? quote(run.name) : `{ name: ${quote(run.name)} }`;
  const args = [quote(paths.folder), ...(holdsSeveral(paths.folder) ? [name] : [])];
  return { language, args: args.join(", ") };
}

const arrayIn = ({ value, frame }: ResultPart): NDArray | undefined =>
  typeof value !== "object" || frame || Buffer.isBuffer(value) ? undefined : tryAsArray(value);

/** Returns a part as real numbers, if it has more than one. */
export function numericArray(part: ResultPart): NumericArray | undefined {
  const array = arrayIn(part);
  // The data of a complex array has two entries per element.
  if (array === undefined || array.data.length < 2 || array.data.length !== sizeOf(array.shape))
    return undefined;
  const data = orElse(() => convert(array, "float64").data as Float64Array, undefined);
  return data && { name: part.name, shape: array.shape, data, dtype: array.dtype };
}

/** @param isDrawn - its values then need no text */
export function describePart(
  part: ResultPart,
  language: Language,
  isDrawn: boolean,
): ReturnedField {
  const { name, access, value, frame } = part;
  const isDescribed = part.type !== undefined || frame !== undefined;
  if (!isDescribed && isSingle(value)) return { name, access, text: valueText(value, language) };
  const array = arrayIn(part);
  const frameShape = frame && [frame.rowCount, ...(frame.isSeries ? [] : [frame.columns.length])];
  const shown = array && !Array.isArray(value) ? fewElements(array) : value;
  // Other values would be printed as JavaScript has decoded them.
  const isPrintable = language === "javascript" || Buffer.isBuffer(shown) || isPlainData(shown);
  const hasText = !isDrawn && !frame && shown !== undefined && isPrintable;
  return {
    name,
    access,
    type:
      part.type ?? (frame && value === undefined ? "data frame" : typeName(value, array, language)),
    shape: frameShape ?? part.shape ?? array?.shape ?? lengthOf(value),
    text: hasText ? valueText(shown, language) : undefined,
  };
}

const isSingle = (value: unknown): boolean =>
  typeof value === "string"
    ? value.length <= reportLimits.cellChars
    : value === null || typeof value !== "object" || value instanceof Date;

/** Whether a value is a scalar, or a collection of lists and dicts of them. Only its first entries are printed. */
function isPlainData(value: unknown, depth = 0): boolean {
  if (value === null || typeof value !== "object") return true;
  const isCollection =
    Array.isArray(value) || (depth === 0 && (value instanceof Set || value instanceof Map));
  if (depth > plainDepth || !(isCollection || isPlainObject(value))) return false;
  const entries = isCollection ? [...(value as Iterable<unknown>)] : Object.values(value);
  return entries.slice(0, plainEntries).every((entry) => isPlainData(entry, depth + 1));
}

/** These bound the search, also in a value that contains itself. */
const [plainDepth, plainEntries] = [3, 20];

/** Returns the elements of a vector of texts, or of an array that is too small to draw. */
function fewElements(array: NDArray): unknown[] | undefined {
  const { data, shape, dtype } = array;
  if (!ArrayBuffer.isView(data)) return shape.length === 1 ? [...data] : undefined;
  if (data.length > 1) return undefined;
  if (dtype === "bool") return Array.from(data as Uint8Array, Boolean);
  return [...((dtype === "float16" ? convert(array, "float64").data : data) as Float64Array)];
}

function typeName(value: unknown, array: NDArray | undefined, language: Language): string {
  if (value instanceof PythonObject)
    return value.typeName === "builtins.Ellipsis" ? "object" : value.typeName;
  if (typeof value === "string") return "text";
  if (Buffer.isBuffer(value)) return "bytes";
  if (Array.isArray(value)) return "list";
  if (array) return `array of ${ArrayBuffer.isView(array.data) ? array.dtype : "text"}`;
  if (language === "python" && (value instanceof Map || isPlainObject(value))) return "dict";
  if (language === "python" && value instanceof Set) return "set";
  return (value as object).constructor?.name || "Object";
}

function lengthOf(value: unknown): number[] | undefined {
  if (value instanceof Map || value instanceof Set) return [value.size];
  if (isPlainObject(value)) return [Object.keys(value).length];
  const hasLength = typeof value === "string" || Array.isArray(value) || Buffer.isBuffer(value);
  return hasLength ? [value.length] : undefined;
}

function valueText(value: unknown, language: Language): string {
  const { cellChars } = reportLimits;
  if (typeof value === "string") return shortenEnd(value, cellChars);
  if (value instanceof Date) return value.toJSON() ?? String(value);
  if (Buffer.isBuffer(value))
    return shortenEnd(
      value.subarray(0, cellChars).toString("hex").replace(/..\B/g, "$& "),
      bytesChars,
    );
  if (language !== "python") return shortenEnd(argumentsText([value]), cellChars);
  if (!(value instanceof Set || value instanceof Map))
    return shortenEnd(pythonValueText(value), cellChars);
  const entries = [...value]
    .slice(0, cellChars)
    .map((entry) =>
      value instanceof Map
        ? (entry as unknown[]).map((one) => pythonValueText(one)).join(": ")
        : pythonValueText(entry),
    );
  return shortenEnd(`{${entries.join(", ")}}`, cellChars);
}

/** The first 16 bytes in hexadecimal, which tell a file format. */
const bytesChars = 49;
