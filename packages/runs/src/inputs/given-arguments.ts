// Converts the calls' arguments to columns of limited size, for the container (the run's HDF5 file) and other readers.
// Start at `argumentColumns`, which builds a column per argument. Lazy inputs are not known in advance, so
// `TakenArguments` records them as they are read. `inputsGroup` and `inputAttributes` convert columns to HDF5.

import { isDeepStrictEqual } from "node:util";
import {
  type Attributes,
  asArray,
  dataset,
  type FilledValue,
  type GroupNode,
  group,
  isStorableText,
  type Member,
  type NDArray,
  repeatedDataset,
  textWidth,
} from "@acme/hdf5";
import { shortenEnd } from "@acme/runtime/text";
import { formatFloat, isPlainObject, isWholeFloat } from "@acme/runtime/values";
import { toFixedWidth } from "../files/stacked-arrays.js";
import { storageLimits } from "../limits.js";
import { argumentsText, isSmallJson } from "./arguments-text.js";
import type { ArgumentSource, CallInputs } from "./call-layout.js";
import { hasLazyInputs, rawNumber, shownArguments } from "./call-layout.js";
import { jsonText } from "./json-text.js";

/** One argument of all calls. */
export interface ArgumentColumn {
  readonly name: string;
  /** One entry per call, or a scalar if all calls share the value. */
  readonly array: NDArray;
  /** Whether the entries are JSON strings. */
  readonly isJson: boolean;
  /** Set if the entries are labels for the arguments of a Python map. */
  readonly isLabel?: true;
}

/** A value that is neither a number nor a text. */
interface Json {
  readonly json: string;
  /** The value of a whole float such as `1.0`. Its JSON text is used only in a column that is not numeric. */
  readonly float?: number;
}

/** One argument of one call, in the form in which a column stores it. Undefined if it was not recorded. */
type Entry = number | bigint | string | Json | undefined;

export function toEntry(value: unknown): Entry {
  if (typeof value === "number" || typeof value === "bigint") return value;
  if (isWholeFloat(value)) return { json: formatFloat(value), float: value.valueOf() };
  if (typeof value === "string" && isStorableText(value)) return truncate(value);
  return { json: rawNumber(value) ?? toShortJson(value) };
}

const truncate = (text: string): string => shortenEnd(text, storageLimits.inputChars);

function toShortJson(value: unknown): string {
  const isTyped = ArrayBuffer.isView(value) && !(value instanceof DataView);
  const isShort = isTyped && (value as Uint8Array).length <= storageLimits.argumentEntries;
  const plain = isShort ? Array.from(value as Uint8Array, Number) : value;
  return isSmallJson(plain, storageLimits.inputChars)
    ? jsonText(plain)
    : argumentsText([value]).replaceAll("\0", "\\0");
}

/** Returns the columns of all arguments, or undefined for lazy inputs. */
export function argumentColumns(inputs: CallInputs): readonly ArgumentColumn[] | undefined {
  if (hasLazyInputs(inputs)) return undefined;
  const names = argumentNames(inputs);
  const columns = shownArguments(inputs.layout, inputs.layout.arguments).flatMap((source, k) => {
    const name = names[k] as string;
    if (source.from === "shared") {
      return buildColumn(name, [toEntry(inputs.shared[source.at])], { isShared: true });
    }
    const values = source.from === "own" ? inputs.columns[source.at]?.values : undefined;
    if (ArrayBuffer.isView(values)) return { name, array: asArray(values), isJson: false };
    const callValues = Array.from({ length: inputs.count }, (_, i) =>
      values === undefined ? assembleFields(source, inputs, i) : values[i],
    );
    const fields = isUnnamed(name) ? commonFields(callValues) : undefined;
    if (fields === undefined) return boundedColumn(name, callValues);
    return fields.map((field) => {
      const values = callValues.map((one) => (one as Record<string, unknown>)[field]);
      return boundedColumn(field.replaceAll("/", "_"), values);
    });
  });
  const hasUniqueNames = new Set(columns.map(({ name }) => name)).size === columns.length;
  const uniqueColumns = hasUniqueNames
    ? columns
    : columns.map((one, at) => ({ ...one, name: `input_${at + 1}` }));
  return inputs.layout.isLabelled
    ? uniqueColumns.map((one) => ({ ...one, isLabel: true }))
    : uniqueColumns;
}

/** Builds a column, or a short placeholder if its strings are too large in total. */
function boundedColumn(name: string, values: readonly unknown[]): ArgumentColumn {
  let remainingBytes: number = storageLimits.inputsBytes;
  const entries: Entry[] = [];
  for (const value of values) {
    const entry = toEntry(value);
    if (typeof entry === "string") remainingBytes -= entry.length;
    else if (typeof entry === "object" && entry.float === undefined)
      remainingBytes -= entry.json.length;
    if (remainingBytes < 0) return buildColumn(name, ["too large to show"], { isShared: true });
    entries.push(entry);
  }
  return buildColumn(name, entries);
}

/** An unnamed argument is destructured by the function, so its fields provide the column names. */
const isUnnamed = (name: string): boolean => /^argument_\d+$/.test(name);

function commonFields(values: readonly unknown[]): readonly string[] | undefined {
  const [first] = values;
  const fields = isPlainObject(first) ? Object.keys(first) : [];
  const hasSameFields = (value: unknown) =>
    isPlainObject(value) && Object.keys(value).join("\0") === fields.join("\0");
  const hasFewFields = fields.length > 0 && fields.length <= storageLimits.argumentFields;
  const areValidNames = fields.every((field) => /^[^.\0][^\0]*$/.test(field));
  return hasFewFields && areValidNames && values.every(hasSameFields) ? fields : undefined;
}

function assembleFields(
  source: ArgumentSource,
  { columns, shared }: CallInputs,
  i: number,
): object {
  const perCall = source.from === "fields" ? source.own : [];
  const fields = perCall.map(([field, at]) => [field, columns[at]?.values?.[i]]);
  return { ...(shared[source.at] as object), ...Object.fromEntries(fields) };
}

function buildColumn(
  name: string,
  entries: readonly Entry[],
  { isShared = false }: { readonly isShared?: boolean } = {},
): ArgumentColumn {
  const shape = isShared ? [] : [entries.length];
  const definedEntries = entries.filter((entry) => entry !== undefined);
  const allHaveType = (type: string) => definedEntries.every((entry) => typeof entry === type);
  const numberOf = (entry: Entry) => (typeof entry === "object" ? entry.float : entry);
  if (definedEntries.every((entry) => typeof numberOf(entry) === "number")) {
    const data = Float64Array.from(entries, (entry) => Number(numberOf(entry)));
    return { name, array: { data, shape, dtype: "float64" }, isJson: false };
  }
  const fitsInt64 = (entry: unknown) => BigInt.asIntN(64, entry as bigint) === entry;
  if (
    allHaveType("bigint") &&
    definedEntries.length === entries.length &&
    definedEntries.every(fitsInt64)
  ) {
    const data = BigInt64Array.from(entries as bigint[]);
    return { name, array: { data, shape, dtype: "int64" }, isJson: false };
  }
  const isJson = !allHaveType("string");
  const data = entries.map((entry) => {
    if (entry === undefined) return "";
    if (typeof entry === "object") return entry.json;
    return isJson && typeof entry === "string" ? JSON.stringify(entry) : String(entry);
  });
  return { name, array: { data, shape, dtype: "str" }, isJson };
}

/** Returns the function's name for each argument. A destructured parameter gets a name like `argument_2`. */
export function argumentNames({
  layout,
  description,
}: Pick<CallInputs, "layout" | "description">): string[] {
  const describedNames = description
    .split(" · ")
    .map((note) => (/^[^.:]+/.exec(note)?.[0] ?? "").trim());
  // The description lists the fields of one argument consecutively.
  const names = describedNames.filter((name, at) => name !== describedNames[at - 1]);
  const { length } = shownArguments(layout, layout.arguments);
  const hasUniqueNames = names.length === length && new Set(names).size === length;
  return Array.from({ length }, (_, k) => {
    return hasUniqueNames ? (names[k] as string).replaceAll(/[\s/]/g, "_") : `argument_${k + 1}`;
  });
}

/** The names of the arguments, and for each an entry per call; plain data, to be stored with the run. */
export interface TakenEntries {
  readonly names: readonly string[];
  readonly entries: Entry[][];
  readonly areLabels?: true;
}

/** Records the arguments of calls as they are read from lazy inputs. */
export class TakenArguments {
  readonly taken: TakenEntries;

  /** @param earlier - the arguments recorded by earlier sessions */
  constructor(inputs: CallInputs, earlier?: TakenEntries) {
    const names = argumentNames(inputs);
    this.taken = { names, entries: names.map((_, k) => earlier?.entries[k] ?? []) };
  }

  has(index: number): boolean {
    return this.taken.entries[0]?.[index] !== undefined;
  }

  /** Whether a call's arguments differ from the recorded ones. False if none are recorded. */
  differs(index: number, args: readonly unknown[]): boolean {
    const isDifferent = (entries: Entry[], k: number) =>
      !isDeepStrictEqual(entries[index], toEntry(args[k]));
    return this.has(index) && this.taken.entries.some(isDifferent);
  }

  add(index: number, args: readonly unknown[]): void {
    if (index >= storageLimits.inputsTaken) return;
    for (const [k, entries] of this.taken.entries.entries()) entries[index] = toEntry(args[k]);
  }
}

/** Converts recorded arguments to columns. Returns undefined if there were too many calls to record. */
export function takenColumns(
  { names, entries, areLabels }: TakenEntries,
  count: number,
): readonly ArgumentColumn[] | undefined {
  if (count > storageLimits.inputsTaken) return undefined;
  return names.map((name, k) => {
    const columnEntries = Array.from({ length: count }, (_, i) => entries[k]?.[i]);
    return { ...buildColumn(name, columnEntries), ...(areLabels && { isLabel: true }) };
  });
}

/** Converts a column to JavaScript values: numbers, strings and parsed JSON. */
export function plainEntries({ array, isJson }: ArgumentColumn, count: number): unknown[] {
  const entries = Array.from(array.data as ArrayLike<unknown>, (entry) => {
    if (typeof entry === "bigint")
      return Number.isSafeInteger(Number(entry)) ? Number(entry) : `${entry}`;
    return isJson ? parseEntry(entry as string) : entry;
  });
  return array.shape.length === 0 ? new Array(count).fill(entries[0]) : entries;
}

function parseEntry(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/**
 * Builds the container's `inputs` group, with one dataset per argument.
 *
 * @param dimension - the name of the call dimension
 */
export function inputsGroup(
  columns: readonly ArgumentColumn[],
  count: number,
  dimension: string,
): GroupNode {
  const members = new Map<string, Member>();
  const leftOut: string[] = [];
  for (const { name, array } of columns) {
    const member = buildInputDataset(array, count, [dimension]);
    if (member === undefined) leftOut.push(name);
    else members.set(name, member);
  }
  const attributes = leftOut.length === 0 ? {} : { left_out_as_too_large: leftOut.join(", ") };
  return group({ members, attributes });
}

function buildInputDataset(
  columnArray: NDArray,
  count: number,
  dimensions: readonly string[],
): Member | undefined {
  const isShared = columnArray.shape.length === 0;
  if (isShared && ArrayBuffer.isView(columnArray.data))
    return repeatedDataset(columnArray, [count], { dimensions });
  const array = toFixedWidth(columnArray);
  const width = textWidth(array.dtype) ?? Buffer.byteLength(String(array.data[0]));
  if (width * count > storageLimits.inputsBytes) return isShared ? dataset(array) : undefined;
  if (!isShared) return dataset(array, { dimensions });
  const data = new Array<string>(count).fill(array.data[0] as string);
  return dataset({ ...array, data, shape: [count] }, { dimensions });
}

/** Attribute names that are reserved in a call's group. */
const reservedNames = /^(?:task_id|host|run_id|code_hash|result_\d+)$/;

/** The arguments of one call as attributes. */
export function inputAttributes(columns: readonly ArgumentColumn[], index: number): Attributes {
  return Object.fromEntries(
    columns.map(({ name, array }) => {
      const data = entryAt(array, index);
      const attribute = {
        data: typeof data === "string" ? [data] : data,
        shape: [],
        dtype: array.dtype,
      };
      return [reservedNames.test(name) ? `input_${name}` : name, attribute as NDArray];
    }),
  );
}

/** Returns only the values of `inputAttributes`, to fill into an HDF5 group that was encoded for another call. */
export const inputValues = (columns: readonly ArgumentColumn[], index: number): FilledValue[] =>
  columns.map(({ array }) => {
    if (array.shape.length === 0) return undefined;
    const isPlain = array.dtype === "float64";
    return isPlain ? [(array.data as Float64Array)[index] as number] : entryAt(array, index);
  });

function entryAt({ data, shape }: NDArray, index: number): Exclude<FilledValue, undefined> {
  const at = shape.length === 0 ? 0 : index;
  if (!ArrayBuffer.isView(data)) return (data as readonly string[])[at] ?? "";
  return (data as Float64Array).subarray(at, at + 1);
}
