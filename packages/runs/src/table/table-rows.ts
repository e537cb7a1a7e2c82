// Produces the rows of a run's table. It reads the results twice, first to find the columns and then for
// the rows, so that the rows need not be kept in memory.

import { setImmediate as nextTurn } from "node:timers/promises";
import type { NDArray } from "@acme/hdf5";
import { isGone } from "@acme/runtime/files";
import { getOrInsert, sizeOf } from "@acme/runtime/values";
import { type Field, fieldNames, keyOf, onlyElement, scalarOf } from "../container/fields.js";
import { objectFiles, readFields } from "../container/object-files.js";
import { NoResultError } from "../errors.js";
import type { WrittenResult } from "../files/result-files.js";
import { resultLimits } from "../limits.js";
import type { CallState, RunState, StoredResult } from "../state/run-state.js";
import { namesWithExtras } from "./column-names.js";
import { cellOf, type InputFields } from "./input-columns.js";
import { prefetch } from "./prefetch.js";
import {
  exactValue,
  hasNoCell,
  memberField,
  resultFields,
  type TableField,
} from "./result-fields.js";
import { callColumn, statusColumns } from "./results-table.js";
import { arrayShapes, arraysOf } from "./stored-calls.js";

/** The kinds of values that one field has had in any call. */
interface FieldKinds {
  readonly path: readonly string[];
  scalar: boolean;
  /** A list or another non-scalar value. */
  other: boolean;
  /** An output with several elements. The field then counts as an array even in calls where it has one. */
  array: boolean;
  /** Whether the field has occurred as an extra field (see `TableField.isExtra`), and as a regular one. */
  extra: boolean;
  regular: boolean;
  /** A non-array value that a cell cannot hold. */
  unshown: boolean;
  /** A value whose cell stays empty if the field becomes a column. */
  blank: boolean;
}

/** Collects the fields of all calls, by key. */
class Survey {
  readonly seen = new Map<string, FieldKinds>();
  hasTooMany = false;

  record(path: readonly string[], ...fields: Exclude<keyof FieldKinds, "path">[]): void {
    const key = keyOf(path);
    if (!this.seen.has(key) && this.seen.size >= resultLimits.fields) {
      this.hasTooMany = true;
      return;
    }
    const unseen = () => ({
      path,
      scalar: false,
      other: false,
      array: false,
      extra: false,
      regular: false,
      unshown: false,
      blank: false,
    });
    const seen = getOrInsert(this.seen, key, unseen);
    for (const field of fields) seen[field] = true;
  }
}

const seconds = (ms: number | undefined): number | null =>
  ms === undefined ? null : Math.round(ms * 1e3) / 1e6;

type CachedField = TableField | { readonly path: Field["path"]; readonly isOmitted: true };

const isSmall = (value: unknown): boolean =>
  typeof value === "string"
    ? value.length <= resultLimits.keptChars
    : value === null || scalarOf(value) !== undefined;

const isObject = ({ written }: StoredResult): boolean => written.shapes === undefined;

type ColumnIndexes = ReadonlyMap<string, number>;

/** The field of the arguments or of the result that a column shows. */
export interface ColumnSource {
  readonly name: string;
  readonly path: readonly string[];
  /** See `TableField.isExtra`. */
  readonly isExtra: boolean;
}

export class TableRows {
  columns: readonly string[] = [];
  /** There were more fields than a table may have. */
  hasTooMany = false;
  /** The names of results that are not arrays, but that the table cannot show. */
  unshown: readonly string[] = [];
  /** The names of results that have a column, but whose values it cannot show for some calls. */
  partlyShown: readonly string[] = [];
  /** The input columns that are not arguments of the function. */
  extraInputs: readonly string[] = [];
  inputSources: readonly ColumnSource[] = [];
  resultSources: readonly ColumnSource[] = [];
  /** The most elements that `result_0` has in any call. */
  largestFirstOutput = 0;
  readonly #state: RunState;
  readonly #inputsAt: InputFields;
  /** The position of each field's column, by its key. */
  #inputs: ColumnIndexes = new Map();
  #results: ColumnIndexes = new Map();

  readonly #calls: readonly CallState[] | undefined;
  /** The fields cached from the first pass, by position. Only small scalar values are kept. */
  readonly #cached = new Map<number, readonly CachedField[]>();
  #cachedFieldCount = 0;

  private constructor(state: RunState, inputsAt: InputFields, calls?: readonly CallState[]) {
    this.#calls = calls;
    this.#state = state;
    this.#inputsAt = inputsAt;
  }

  /**
   * Reads all results once to find the columns.
   *
   * @param calls - the calls to include, by default all. If they are given, most files are read only once.
   */
  static async survey(
    state: RunState,
    inputsAt: InputFields,
    calls?: readonly CallState[],
  ): Promise<TableRows> {
    const table = new TableRows(state, inputsAt, calls);
    const inputs = new Survey();
    const results = new Survey();
    for await (const batch of table.#batches()) {
      const contents = await prefetch(
        batch.flatMap(({ result }) => (result && isObject(result) ? result : [])),
      );
      for (const { at, result } of batch) {
        for (const { path, isExtra } of inputsAt(at as number))
          inputs.record(path, isExtra ? "extra" : "regular");
        if (result !== undefined)
          table.#surveyResult(at as number, result, results, contents.get(result));
      }
    }
    const given = [...inputs.seen.values()].map(({ path }) => path);
    // Name all fields, even those without a column, so that names match the container's datasets.
    const fields = [...results.seen.values()];
    const names = fieldNames(fields.map(({ path }) => path));
    const named = fields.map((field, k) => ({ ...field, name: names[k] as string }));
    const made = named.filter(({ scalar, other, array }) => !array && (scalar || !other));
    table.unshown = named
      .filter(({ unshown, scalar, array }) => unshown || (table.isFromPython && scalar && array))
      .filter((field) => !made.includes(field))
      .map(({ name }) => name);
    table.partlyShown = made.filter(({ blank }) => blank).map(({ name }) => name);
    table.#inputs = new Map(given.map((path, k) => [keyOf(path), 1 + k]));
    table.#results = new Map(made.map(({ path }, k) => [keyOf(path), 1 + given.length + k]));
    const resultNames = made.map(({ name }) => name);
    const isExtra = [...inputs.seen.values(), ...made].map(
      ({ extra, regular }) => extra && !regular,
    );
    table.columns = [callColumn, ...namesWithExtras(given, resultNames, isExtra), ...statusColumns];
    table.extraInputs = table.inputColumns.filter((_, k) => isExtra[k]);
    const sources = [...given, ...made.map(({ path }) => path)].map((path, k) => {
      return { name: table.columns[1 + k] as string, path, isExtra: isExtra[k] === true };
    });
    table.inputSources = sources.slice(0, given.length);
    table.resultSources = sources.slice(given.length);
    table.hasTooMany = inputs.hasTooMany || results.hasTooMany;
    return table;
  }

  #surveyResult(at: number, result: StoredResult, survey: Survey, content?: Buffer): void {
    const shapes = arrayShapes(result.written);
    const size = sizeOf(shapes.get("result_0") ?? [0]);
    this.largestFirstOutput = Math.max(this.largestFirstOutput, size);
    for (const [name, output, element] of outputColumns(result.written)) {
      const isSingle = element !== undefined || sizeOf(shapes.get(output) ?? []) === 1;
      survey.record([name], isSingle ? "scalar" : "array", "regular");
    }
    try {
      const fields = this.#objectFields(result, content);
      if (this.#calls !== undefined) this.#cache(at, fields);
      for (const field of fields) {
        const { path, value, isExtra, isUnshown } = field;
        if (hasNoCell(field)) survey.record(path, "blank");
        if (isExtra) survey.record(path, "extra");
        if (isUnshown) survey.record(path, "other", "unshown");
        else if (value === undefined || value === null) survey.record(path);
        else if (scalarOf(value) === undefined) survey.record(path, "other");
        else survey.record(path, "scalar", isExtra ? "extra" : "regular");
      }
    } catch {
      // The call's row reports the unreadable file later.
    }
  }

  #cache(at: number, fields: readonly TableField[]): void {
    const cached = fields.map((field) =>
      isSmall(field.value) ? field : { path: field.path, isOmitted: true as const },
    );
    this.#cachedFieldCount += cached.length;
    if (cached.length > 0 && this.#cachedFieldCount <= resultLimits.fieldsKept)
      this.#cached.set(at, cached);
  }

  /** Returns a call's cached fields, or undefined if its file has to be read again. */
  #cachedFieldsAt(at: number): TableField[] | undefined {
    const cached = this.#cached.get(at);
    const isNeeded = (one: CachedField) => "isOmitted" in one && this.#results.has(keyOf(one.path));
    return cached?.some(isNeeded) ? undefined : cached?.filter((one) => "value" in one);
  }

  #objectFields({ folder, written }: StoredResult, content?: Buffer): TableField[] {
    return objectFiles(folder, written, content).flatMap((file) => resultFields(readFields(file)));
  }

  get isFromPython(): boolean {
    return this.#inputsAt.areLabels === true;
  }

  get inputColumns(): readonly string[] {
    return this.columns.slice(1, 1 + this.#inputs.size);
  }

  get resultColumns(): readonly string[] {
    return this.columns.slice(1 + this.#inputs.size, -statusColumns.length);
  }

  /** Whether a field of the arguments was given once for all calls. */
  isShared(path: readonly string[]): boolean {
    return this.#inputsAt.isShared?.(path) === true;
  }

  /** Whether an output has one element in every call. */
  isSingle(output: string): boolean {
    return this.#results.has(keyOf([output]));
  }

  async *#batches(): AsyncGenerator<CallState[]> {
    const count = this.#calls?.length ?? this.#state.count;
    for (let from = 0; from < count; from += resultLimits.callsAtOnce) {
      const length = Math.min(resultLimits.callsAtOnce, count - from);
      const positions = Array.from({ length }, (_, k) => from + k);
      yield this.#calls?.slice(from, from + length) ?? this.#state.callsAt(positions);
      // Reading is synchronous, so yield to the event loop between batches.
      await nextTurn();
    }
  }

  /**
   * Yields the rows in batches, with one cell per column.
   *
   * @param options - with `isExact`, missing fields are undefined instead of null, and whole floats stay
   *   floats
   * @throws NoResultError if files are deleted during the read
   */
  async *read({ isExact = false } = {}): AsyncGenerator<unknown[][]> {
    for await (const batch of this.#batches()) {
      const rows: unknown[][] = [];
      const contents = await prefetch(batch.flatMap((call) => this.#resultToRead(call) ?? []));
      for (const call of batch) {
        rows.push(await this.#rowOf(call, isExact, call.result && contents.get(call.result)));
      }
      yield rows;
    }
  }

  /** Returns a call's result if its row is likely to need the file. */
  #resultToRead({ at, result }: CallState): StoredResult | undefined {
    return this.#results.size > 0 && !this.#cached.has(at as number) ? result : undefined;
  }

  async #rowOf(call: CallState, isExact: boolean, content?: Buffer): Promise<unknown[]> {
    const { at, id, failure, result, broken } = call;
    const cells = new Array<unknown>(this.columns.length - statusColumns.length).fill(
      isExact ? undefined : null,
    );
    const put = (fields: readonly TableField[], places: ColumnIndexes) => {
      for (const field of fields) {
        const index = places.get(keyOf(field.path));
        if (index !== undefined) cells[index] = cellOf(isExact ? exactValue(field) : field.value);
      }
    };
    cells[0] = id;
    put(this.#inputsAt(at as number), this.#inputs);
    const ended = (status: string, error: string | null = null) => {
      const { ms, host, cpuMs, peakBytes } =
        (status === "missing" ? undefined : (result?.entry ?? failure)) ?? {};
      return [
        ...cells,
        status,
        error,
        seconds(ms),
        host || null,
        seconds(cpuMs),
        peakBytes ?? null,
      ];
    };
    if (result === undefined) {
      if (failure !== undefined) return ended("failed", failure.error);
      return ended(
        "missing",
        broken ? "its file cannot be read: it is truncated or damaged" : null,
      );
    }
    try {
      const ofArrays = await this.#arrayFields(call, result.written, content);
      const ofObjects = this.#cachedFieldsAt(at as number) ?? this.#objectFields(result, content);
      const fields = [...ofArrays, ...ofObjects];
      const shown = fields.filter((field) => !hasNoCell(field));
      // A call that has returned None has no fields.
      put(fields.length > 0 ? shown : [{ path: ["result_0"], value: null }], this.#results);
      return ended("done");
    } catch (error) {
      // If the file is damaged, the container may still have a good copy.
      const [checked] = await this.#state.callsAt([at as number], { checksSinceMs: -1 });
      if (checked?.result?.place === "container" && result.place !== "container") {
        return this.#rowOf(checked, isExact);
      }
      const { path } = error as NodeJS.ErrnoException;
      const { packed, file } = result.written;
      const isDeleted = isGone(error) && path?.endsWith(packed?.pack ?? file);
      if (!isDeleted && !(result.place === "container" && !isGone(error))) {
        return ended("missing", `its file cannot be read: ${(error as Error).message}`);
      }
      throw new NoResultError(id, "the folder has changed while it was read: try again", error);
    }
  }

  async #arrayFields(
    call: CallState,
    result: WrittenResult,
    content?: Buffer,
  ): Promise<TableField[]> {
    const columns = outputColumns(result).filter(([name]) => this.isSingle(name));
    if (columns.length === 0) return [];
    const outputs = new Set(columns.map(([, output]) => output));
    const arrays = await arraysOf(this.#state, call, [...outputs], content);
    return columns.map(([name, output, element]) => {
      const whole = arrays.get(output) as NDArray;
      if (element === undefined) {
        const isFloat = result.types !== undefined && whole.dtype.startsWith("float");
        return { path: [name], value: onlyElement(whole) ?? whole.data, isFloat };
      }
      const width = whole.dtype.startsWith("complex") ? 2 : 1;
      const data = whole.data.slice(element * width, (element + 1) * width);
      const value = onlyElement({ ...whole, data }) ?? data;
      const type = result.types?.members?.[element];
      return type === undefined ? { path: [name], value } : memberField([name], value, type);
    });
  }
}

/** Returns one column per dataset. A named tuple's datasets also get columns under their member names. */
function outputColumns(
  result: WrittenResult,
): [column: string, output: string, element?: number][] {
  const columns = result.types?.columns;
  if (columns !== undefined) return columns.map((name, element) => [name, "result_0", element]);
  const outputs = [...arrayShapes(result).keys()];
  const named = outputs.flatMap((output, k): [string, string][] => {
    const name = result.names?.[k];
    return name === undefined ? [] : [[name, output]];
  });
  return [...named, ...outputs.map((output): [string, string] => [output, output])];
}
