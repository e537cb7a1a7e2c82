// Turns the arguments of a map into its calls, by deciding which are distributed and which are shared. As in ACME,
// lists are zipped and everything else is broadcast. Start at `zipInputs`; `repeatInputs` and `inputsForCount` are
// for maps with a given number of calls. `callArguments` returns the arguments of one call.

import type { AnyFunction } from "@acme/futures";
import { getPythonInfo, RemoteValue } from "@acme/futures";
import type { TypedArray } from "@acme/hdf5";
import { ArgumentError } from "@acme/protocol";
import {
  type ArgumentSource,
  argumentsText,
  assembleArguments,
  type CallLayout,
  shownArguments,
} from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { pluralize } from "@acme/runtime/text";
import { isList, isPlainObject } from "@acme/runtime/values";
import { findSetUp, type Parameter, parametersOf, SavedValues } from "@acme/serialize";
import { commandSpec, requiredInputCount } from "../command/command.js";
import type { CallRequests } from "./call-requests.js";
import {
  type CallArgs,
  type CallReader,
  CallSource,
  type Column,
  isMutable,
} from "./call-source.js";
import { Each, Grid, NamedGrid, Shared } from "./markers.js";
import { argumentName, parameterAt, parameterLabel, usesArguments } from "./parameters.js";

/**
 * Copies the inputs for one session, since the program may modify them while calls are waiting. Lazy
 * values are copied when they are read.
 *
 * @param fn - the mapped function, whose captured variables are included
 * @param isHere - whether the calls run in this process, so that nothing stays behind
 */
export function copyInputs(fn: AnyFunction, inputs: Inputs, isHere = false): Inputs {
  const saved = new SavedValues((value) => value instanceof RemoteValue);
  // The constructor copied the lists, but only shallowly.
  const hasMutableValues = ({ values }: Column) => Array.isArray(values) && values.some(isMutable);
  const mutableLists = inputs.columns.map((column) =>
    hasMutableValues(column) ? column.values : undefined,
  );
  const captured = getPythonInfo(fn) === undefined ? fn : undefined;
  try {
    if (captured && commandSpec(fn) === undefined)
      saved.setUp = findSetUp(fn, [...inputs.shared, ...mutableLists]);
  } catch (error) {
    if (!isHere) throw error;
  }
  const { setUp } = saved;
  const copied = saved.take({ open: mutableLists, shared: inputs.shared, captured, setUp });
  const columns = inputs.columns.map((column, at) => {
    const values = copied.open[at];
    return values === undefined ? column : { ...column, values, isOwn: values !== column.values };
  });
  return makeInputs({ ...inputs, columns, shared: copied.shared, saved });
}

/**
 * Zips lists and broadcasts the rest.
 *
 * @throws ArgumentError if there is no list, or lists differ in length
 */
export function zipInputs(fn: AnyFunction, args: readonly unknown[]): Inputs {
  const reader = new InputReader(fn, args, isList);
  const lengths = reader.lengths();
  if (lengths.size === 1) return reader.inputs([...lengths][0] as number);
  if (lengths.size === 0 && reader.columns.length > 0) return reader.inputs(Infinity);
  if (lengths.size === 0) {
    throw new ArgumentError(
      "the number of calls is unknown: give a list, range(n) or each(values) as an " +
        "argument, or ParallelMap.times(n, f, ...args) for n calls with the same arguments",
    );
  }
  throw new ArgumentError(
    `lists of different length cannot be zipped: ${formatColumns(reader.columns)}; ${gridHint(fn, args)}` +
      "make them equally long, or wrap values meant for every call in shared()",
  );
}

/**
 * Creates `count` calls. Only arguments wrapped in `each()` are distributed.
 *
 * @throws ArgumentError if `count` is invalid, or an `each()` has a different length
 */
export function repeatInputs(count: number, fn: AnyFunction, args: readonly unknown[]): Inputs {
  if (!Number.isSafeInteger(count) || count < 0) {
    throw new ArgumentError(`${count} calls cannot be made: give a whole number of at least 0`);
  }
  const reader = new InputReader(fn, args, () => false);
  const wrongLengthColumns = reader.columns.filter(
    ({ values }) => (values?.length ?? count) !== count,
  );
  if (wrongLengthColumns.length === 0) return reader.inputs(count);
  throw new ArgumentError(
    `${pluralize(count, "call")} ${wasOrWere(count)} asked for, but the length is ${formatColumns(wrongLengthColumns)}`,
  );
}

/**
 * Applies ACME's rule for `n_inputs`: lists with `count` entries are distributed, and everything else is
 * shared.
 *
 * @throws ArgumentError if `count` is invalid, or no list has that many entries
 */
export function inputsForCount(
  count: number | "auto",
  fn: AnyFunction,
  args: readonly unknown[],
): Inputs {
  if (count === "auto") return zipInputs(fn, args);
  if (!Number.isSafeInteger(count) || count < 1) {
    throw new ArgumentError(
      `nInputs is ${String(count)}: give a whole number of at least 1, or "auto"`,
    );
  }
  const allListsReader = new InputReader(fn, args, isList);
  const lengths = [...allListsReader.lengths()];
  const matchesCount = lengths.includes(count) || lengths.every((length) => length === 1);
  if (!matchesCount) {
    throw new ArgumentError(
      `no list has the ${count} entries of nInputs: ${formatColumns(allListsReader.columns)}`,
    );
  }
  const hasCountEntries = (value: unknown) =>
    isList(value) && (value as unknown[]).length === count;
  const reader = new InputReader(fn, args, hasCountEntries);
  const wrongLengthColumns = reader.columns.filter(
    ({ values }) => (values?.length ?? count) !== count,
  );
  if (wrongLengthColumns.length === 0) return reader.inputs(count);
  throw new ArgumentError(
    `nInputs is ${count}, but the length is ${formatColumns(wrongLengthColumns)}`,
  );
}

/** Sorts a map's arguments into per-call columns and shared values. `inputs` then returns the result. */
class InputReader {
  readonly columns: Column[] = [];
  readonly #shared: unknown[] = [];
  readonly #sources: ArgumentSource[] = [];
  readonly #notes: string[] = [];
  #hasUnmarkedList = false;

  constructor(
    fn: AnyFunction,
    rawArgs: readonly unknown[],
    shouldSpread: (value: unknown) => boolean,
  ) {
    const parameters = parametersOf(fn);
    const args = rawArgs.flatMap((value) => gridArguments(value, rawArgs.length, parameters));
    rejectExtraArguments(fn, parameters, args);
    args.forEach((value, at) => {
      const parameter = parameterAt(parameters, at);
      const name = parameterLabel(parameter, at);
      if (parameter?.hasPrimitiveDefault) rejectKeywordObject(name, value);
      this.#sources.push(this.#read(name, value, shouldSpread));
    });
    rejectMissingArguments(fn, args.length);
  }

  inputs(count: number): Inputs {
    const { columns } = this;
    const layout = { ownCount: columns.length, arguments: this.#sources };
    const description = this.#notes.join(" · ");
    const isGuessed = this.#hasUnmarkedList && this.#sources.length > 1;
    return makeInputs({ count, layout, columns, shared: this.#shared, description, isGuessed });
  }

  /** Returns the distinct lengths of the columns that are not lazy. */
  lengths(): Set<number> {
    return new Set(this.columns.flatMap(({ values }) => values?.length ?? []));
  }

  #read(name: string, value: unknown, shouldSpread: (value: unknown) => boolean): ArgumentSource {
    if (value instanceof Each) return { from: "own", at: this.#spread(name, value) };
    if (value instanceof Shared) return this.#broadcast(name, value.value);
    // Copy the list, since the user may change it between creating the map and computing it.
    if (shouldSpread(value)) {
      this.#hasUnmarkedList = true;
      const values = (value as unknown[] | TypedArray).slice();
      return { from: "own", at: this.#spread(name, { values }) };
    }
    if (hasMarkers(value)) return this.#readFields(name, value);
    return this.#broadcast(name, value);
  }

  #readFields(name: string, options: Record<string, unknown>): ArgumentSource {
    const rest: Record<string, unknown> = {};
    const perCall: [string, number][] = [];
    for (const [field, value] of Object.entries(options)) {
      if (value instanceof Each) {
        perCall.push([field, this.#spread(`${name}.${field}`, value)]);
      } else {
        rest[field] = value instanceof Shared ? value.value : value;
      }
    }
    const sharedFieldNames = Object.keys(rest);
    if (sharedFieldNames.length > 0)
      this.#notes.push(`${name}.{${sharedFieldNames.join(", ")}}: same for all calls`);
    return { from: "fields", at: this.#shared.push(rest) - 1, own: perCall };
  }

  #spread(name: string, { values, lazy }: Omit<Column, "name">): number {
    this.#notes.push(`${name}: one per call (${values?.length ?? "read as needed"})`);
    return this.columns.push({ name, values, lazy }) - 1;
  }

  #broadcast(name: string, value: unknown): ArgumentSource {
    this.#notes.push(`${name}: same for all calls`);
    return { from: "shared", at: this.#shared.push(value) - 1 };
  }
}

/** Expands a grid into one argument per list. */
function gridArguments(
  value: unknown,
  argCount: number,
  parameters: readonly Parameter[] | undefined,
): readonly unknown[] {
  if (value instanceof Grid) return value.columns.map((column) => new Each(column));
  if (!(value instanceof NamedGrid) || argCount > 1) return [value];
  const { columns, names = [] } = value.grid;
  const columnIndexes = parameters?.map(({ name }) => names.indexOf(name)) ?? [];
  const isByName =
    columnIndexes.length > 1 &&
    columnIndexes.length === names.length &&
    !columnIndexes.includes(-1);
  return isByName ? columnIndexes.map((at) => new Each(columns[at])) : [value];
}

/** Returns a hint that shows how to use `grid()`. It is empty unless the lists are adjacent top-level arguments. */
function gridHint(fn: AnyFunction, args: readonly unknown[]): string {
  const valuesOf = (value: unknown) => (value instanceof Each ? value.values : value);
  const listIndexes = args.flatMap((value, i) => (isList(valuesOf(value)) ? [i] : []));
  const [from = 0, to = 0] = [listIndexes[0], listIndexes.at(-1)];
  if (listIndexes.length < 2 || to - from + 1 > listIndexes.length) return "";
  const texts = args.map((value, i) => {
    const unwrapped = value instanceof Shared ? value.value : valuesOf(value);
    const isLong =
      isList(unwrapped) && (unwrapped as unknown[]).length > storageLimits.argumentEntries;
    const text = isLong
      ? argumentName(fn, i)
      : argumentsText([unwrapped]).replace(/^\[ (.*) \]$/, "[$1]");
    return value instanceof Shared ? `shared(${text})` : text;
  });
  const lists = `grid(${texts.slice(from, to + 1).join(", ")})`;
  const argumentTexts = [fn.name || "f", ...texts.slice(0, from), lists, ...texts.slice(to + 1)];
  const lengths = listIndexes.map((i) => (valuesOf(args[i]) as ArrayLike<unknown>).length);
  const count = lengths.reduce((product, length) => product * length, 1);
  return `for all ${count} combinations write new ParallelMap(${argumentTexts.join(", ")}); otherwise `;
}

function hasMarkers(value: unknown): value is Record<string, unknown> {
  if (!isPlainObject(value)) return false;
  return Object.values(value).some((field) => field instanceof Each || field instanceof Shared);
}

/**
 * Rejects an attempt at keyword arguments. Passing `{ y: 3 }` to `f(x, y = 1)` would silently compute and
 * store NaN.
 */
function rejectKeywordObject(name: string, value: unknown): void {
  const first = isList(value) ? (value as unknown[])[0] : value;
  const sampleValue =
    value instanceof Each ? value.values?.[0] : value instanceof Shared ? value.value : first;
  if (!isPlainObject(sampleValue)) return;
  throw new ArgumentError(
    `${name} is a number, text or boolean by default, but an object was given: arguments have no ` +
      "names here, give them in the order of the function's parameters",
  );
}

function rejectExtraArguments(
  fn: AnyFunction,
  parameters: readonly Parameter[] | undefined,
  args: readonly unknown[],
): void {
  if (parameters === undefined || args.length <= parameters.length) return;
  if (parameters.at(-1)?.isRest || usesArguments(fn)) return;
  const names = parameters.map((parameter, at) => parameterLabel(parameter, at)).join(", ");
  const count = pluralize(parameters.length, "argument");
  const last = args.at(-1);
  // An object that contains `each()` or `shared()` cannot have been meant as map options.
  const isOptions = isPlainObject(last) && !hasMarkers(last);
  const hint = isOptions ? "; options of the map go to compute({ … })" : "";
  throw new ArgumentError(
    `${fn.name || "the function"} takes ${count} (${names}), but ${args.length} ${wasOrWere(args.length)} given${hint}`,
  );
}

/** Checks that a command has an input for every placeholder. Functions may be called with fewer arguments. */
function rejectMissingArguments(fn: AnyFunction, argCount: number): void {
  const required = requiredInputCount(fn) ?? 0;
  if (argCount >= required) return;
  throw new ArgumentError(
    `${fn.name} has placeholders for ${pluralize(required, "input")}, but ${argCount} ${wasOrWere(argCount)} given`,
  );
}

const wasOrWere = (count: number): string => (count === 1 ? "was" : "were");

const formatColumns = (columns: readonly Column[]): string =>
  columns
    .flatMap(({ name, values }) => (values === undefined ? [] : `${name} has ${values.length}`))
    .join(", ");

/** The arguments of all calls of a map. */
export interface Inputs {
  /** The number of calls, or Infinity if it is unknown until the inputs end. */
  readonly count: number;
  readonly layout: CallLayout;
  /** Whether some values come from an iterator, which can be read only once. */
  readonly isLazy: boolean;
  /** Starts reading the per-call arguments from the first call. */
  open(): CallReader;
  /** Present if calls are submitted while the map runs. They are then found by their keys, not by position. */
  readonly growing?: GrowingReader | undefined;
  /**
   * Returns the per-call arguments at position `i`.
   *
   * @throws ArgumentError if the inputs are lazy
   */
  row(i: number): unknown[];
  /** The values that every call receives. */
  readonly shared: readonly unknown[];
  /** A summary for messages, such as `x: one per call (4) · y: same for all calls`. */
  readonly description: string;
  /** Whether one of several arguments was spread only because it is a list, which the user should check. */
  readonly isGuessed?: boolean | undefined;
  /** One column for each per-call argument. */
  readonly columns: readonly Column[];
  /** The variables captured by the mapped function and by functions among the arguments. */
  readonly saved?: SavedValues | undefined;
  /** The resources and time limit of each call, where the calls differ in them. */
  readonly requests?: CallRequests | undefined;
}

/** The data fields of `Inputs`. */
type InputParts = Omit<Inputs, "isLazy" | "open" | "row">;

export function makeInputs(parts: InputParts): Inputs {
  const { columns, count, saved } = parts;
  return {
    ...parts,
    isLazy: columns.some(({ values }) => values === undefined),
    open: () => parts.growing ?? new CallSource(columns, count, saved),
    row: (i) => columns.map((column) => requireValues(column)[i]),
  };
}

/** The whole argument list of call `i`. */
export function callArguments(inputs: Inputs, i: number): unknown[] {
  return allArguments(inputs, inputs.row(i));
}

/** Combines a call's own arguments with the shared values into its full argument list. */
export function allArguments(inputs: Inputs, row: CallArgs): unknown[] {
  return assembleArguments(inputs.layout, [...row, ...inputs.shared]);
}

/** Returns a call's arguments in the form shown to users. */
export const argumentsToShow = (inputs: Inputs, row: CallArgs): readonly unknown[] =>
  shownArguments(inputs.layout, allArguments(inputs, row));

function requireValues({ name, values }: Column): NonNullable<Column["values"]> {
  if (values !== undefined) return values;
  throw new ArgumentError(
    `${name} is read only while the map runs: its values are not known in advance`,
  );
}

/** What a map needs of `GrowingSource`. */
interface GrowingReader extends CallReader {
  readonly firstCount: number;
  withdrawFromMap: (() => Promise<readonly number[]>) | undefined;
}
