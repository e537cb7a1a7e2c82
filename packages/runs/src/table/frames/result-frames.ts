// Presents the data frames, series and lists of records in results in one form, as columns of cells.
import { arrayOfBytes, convert, type Dtype } from "@acme/hdf5";
import type { Frame, FrameColumn, FrameValues } from "@acme/python";
import { asFloat, isPlainObject } from "@acme/runtime/values";
import { toScalar } from "../../container/fields.js";
import { isArrayView } from "../../files/array-values.js";
import { isSmallJson } from "../../inputs/arguments-text.js";
import { resultLimits } from "../../limits.js";
import { timeFormat } from "./time-cells.js";

export interface ResultFrame {
  readonly isSeries: boolean;
  readonly rowCount: number;
  /** Empty if the rows are only numbered. */
  readonly index: readonly FrameVector[];
  readonly columns: readonly FrameVector[];
}

/** A column, or a level of the index. */
export interface FrameVector {
  readonly name: string | null;
  /** Returns the first cells, with null for missing values. Undefined if only Python can read the column. */
  readonly read: ((count: number) => readonly unknown[]) | undefined;
}

/** Whether the name of a Python class is that of a data frame or series. */
export const isFrameType = (name: string): boolean => /(?:DataFrame|(?:^|\.)Series)$/.test(name);

/** @param rowCount - used if all columns hold objects, and so have no length */
export function storedFrame({ type, index, columns }: Frame, rowCount = 0): ResultFrame {
  const toVector = (column: FrameColumn): FrameVector => ({
    // Polars has an empty name where pandas has none.
    name: column.name || null,
    read: column.data && ((count) => readCells(column as FrameColumn & FrameValues, count)),
  });
  return {
    isSeries: type.endsWith("Series"),
    rowCount: [...index, ...columns].find(({ data }) => data !== undefined)?.length ?? rowCount,
    index: index.map(toVector),
    columns: columns.map(toVector),
  };
}

function readCells(column: FrameColumn & FrameValues, wanted: number): unknown[] {
  const count = Math.min(wanted, column.length);
  const cellAt = cellReader(column, count);
  return Array.from({ length: count }, (_, row) => (column.missing?.[row] ? null : cellAt(row)));
}

function cellReader(column: FrameValues, count: number): (row: number) => unknown {
  const { elements, data, length, isJson, unit } = column;
  if (elements === "str") {
    const texts = data.toString().split("\0", count);
    return (row) => (isJson ? jsonCell(texts[row] as string) : texts[row]);
  }
  // A copy is aligned.
  const bytes = new Uint8Array(data.subarray(0, (count * data.length) / (length || 1)));
  const array = arrayOfBytes(bytes, elements as Dtype, [count]);
  const numbers = (elements === "float16" ? convert(array, "float64") : array).data as Float64Array;
  const at = (row: number) => numbers[row] as number;
  if (unit !== undefined) {
    const format = timeFormat(column);
    return (row) => format(BigInt(at(row)));
  }
  if (elements === "bool") return (row) => at(row) !== 0;
  if (elements.startsWith("complex"))
    return (row) => `(${at(2 * row)}${at(2 * row + 1) < 0 ? "" : "+"}${at(2 * row + 1)}j)`;
  if (elements.startsWith("float")) return (row) => asFloat(at(row));
  return (row) => (Number.isSafeInteger(Number(at(row))) ? Number(at(row)) : at(row));
}

/** Converts an entry of a column of mixed types. Lists and dicts stay JSON. */
function jsonCell(json: string): unknown {
  if (/^-?\d{16,}$/.test(json)) return BigInt(json);
  if (/^(?:"|true|false|null)/.test(json)) return JSON.parse(json);
  return /^[[{]/.test(json) ? json : Number(json);
}

/**
 * Returns a list of plain objects as a frame, and undefined for any other value.
 *
 * @param isPickled - a `Date` has then lost whether Python's value had a zone
 */
export function recordsFrame(value: unknown, isPickled: boolean): ResultFrame | undefined {
  const isRecord = (one: unknown) => isPlainObject(one) && !isArrayView(one);
  if (!Array.isArray(value) || value.length === 0 || !value.every(isRecord)) return undefined;
  const records = value as readonly Record<string, unknown>[];
  const names = new Set(records.flatMap(Object.keys));
  if (names.size > resultLimits.fields) return undefined;
  const isCell = (one: unknown) =>
    one instanceof Date
      ? !isPickled
      : one === null || toScalar(one) !== undefined || isSmallJson(one, resultLimits.cellBytes);
  const columns = Array.from(names, (name): FrameVector => {
    const cells = records.map((record) =>
      Object.hasOwn(record, name) ? (record[name] ?? null) : null,
    );
    const read = (count: number) => cells.slice(0, count).map((one) => toScalar(one) ?? one);
    return { name, read: cells.every(isCell) ? read : undefined };
  });
  return { isSeries: false, rowCount: records.length, index: [], columns };
}
