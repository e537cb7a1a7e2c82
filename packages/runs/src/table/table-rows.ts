// Produces the rows of a run's table. It reads the results twice, first to find the columns and then for
// the rows, so that the rows need not be kept in memory.

import { setImmediate as nextTurn } from "node:timers/promises";
import type { NDArray } from "@acme/hdf5";
import { PythonObject } from "@acme/python";
import { isGone } from "@acme/runtime/files";
import { getOrInsert, sizeOf } from "@acme/runtime/values";
import { type Field, fieldKey, fieldNames, toScalar } from "../container/fields.js";
import { objectFiles, readFields } from "../container/object-files.js";
import { NoResultError } from "../errors.js";
import { onlyElement } from "../files/array-values.js";
import type { WrittenResult } from "../files/result-files.js";
import { resultLimits } from "../limits.js";
import type { CallState, RunState, StoredResult } from "../state/run-state.js";
import { callCells, callColumn, detailNames, statusColumns } from "./call-columns.js";
import { namesWithExtras } from "./column-names.js";
import { isFrameType } from "./frames/result-frames.js";
import { type InputFields, toCell } from "./input-columns.js";
import { prefetch } from "./prefetch.js";
import {
  exactValue,
  hasNoCell,
  memberField,
  resultFields,
  type TableField,
} from "./result-fields.js";
import type { ResultRow } from "./row-types.js";
import { arrayShapes, arraysIn, readCallArrays } from "./stored-calls.js";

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
  /** A data frame or series. */
  frame: boolean;
}

type NamedField = FieldKinds & { readonly name: string };

/** Like `fieldKey`, but quick for the usual path of one name. */
function keyOf(path: readonly string[]): string {
  const name = path[0];
  return path.length === 1 && name !== undefined && name[0] !== "[" ? name : fieldKey(path);
}

/** Collects the fields of all calls, by key. */
class FieldSurvey {
  readonly seen = new Map<string, FieldKinds>();
  hasTooMany = false;

  record(path: readonly string[], ...fields: Exclude<keyof FieldKinds, "path">[]): void {
    const key = keyOf(path);
    if (!this.seen.has(key) && this.seen.size >= resultLimits.fields) {
      this.hasTooMany = true;
      return;
    }
    const newKinds = () => ({
      path,
      scalar: false,
      other: false,
      array: false,
      extra: false,
      regular: false,
      unshown: false,
      blank: false,
      frame: false,
    });
    const kinds = getOrInsert(this.seen, key, newKinds);
    for (const field of fields) kinds[field] = true;
  }
}

type CachedField = TableField | { readonly path: Field["path"]; readonly isOmitted: true };

const isSmall = (value: unknown): boolean =>
  typeof value === "string"
    ? value.length <= resultLimits.keptChars
    : value === null || toScalar(value) !== undefined;

/** Whether a result is a `.msgpack` or `.pickle` file, and not HDF5. */
const isObject = ({ written }: StoredResult): boolean => written.shapes === undefined;

type ColumnIndexes = ReadonlyMap<string, number>;

/** The field of the arguments or of the result that a column shows. */
export interface ColumnSource {
  readonly name: string;
  readonly path: readonly string[];
  /** See `TableField.isExtra`. */
  readonly isExtra: boolean;
}

/** Get one from `survey`, the first pass, which sets the columns. `read` is the second pass, and yields the rows. */
export class TableRows {
  columns: readonly string[] = [];
  /** There were more fields than a table may have. */
  hasTooMany = false;
  /** The names of results that are not arrays, but that the table cannot show. */
  unshown: readonly string[] = [];
  /** The names of results that have a column, but whose values it cannot show for some calls. */
  partlyShown: readonly string[] = [];
  /** The names of all results that some call has without a cell, and of those that are data frames. */
  withoutCell: readonly string[] = [];
  frames: readonly string[] = [];
  /** The input columns that are not arguments of the function. */
  extraInputs: readonly string[] = [];
  inputSources: readonly ColumnSource[] = [];
  resultSources: readonly ColumnSource[] = [];
  /** The most elements that `result_0` has in any call. */
  largestFirstOutput = 0;
  readonly #state: RunState;
  readonly #inputsAt: InputFields;
  /** The index of each field's column, by `keyOf` its path. Column 0 is `call`. */
  #inputColumnIndexes: ColumnIndexes = new Map();
  #resultColumnIndexes: ColumnIndexes = new Map();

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
    const inputs = new FieldSurvey();
    const results = new FieldSurvey();
    for await (const batch of table.#batches()) {
      const contents = await prefetch(batch.filter(({ result }) => result && isObject(result)));
      for (const { at, result } of batch) {
        for (const { path, isExtra } of inputsAt(at as number))
          inputs.record(path, isExtra ? "extra" : "regular");
        if (result !== undefined)
          table.#surveyResult(at as number, result, results, contents.get(result));
      }
    }
    const inputPaths = [...inputs.seen.values()].map(({ path }) => path);
    // Name all fields, even those without a column, so that names match the container's datasets.
    const fields = [...results.seen.values()];
    const names = fieldNames(fields.map(({ path }) => path));
    const namedFields = fields.map((field, k) => ({ ...field, name: names[k] as string }));
    const resultColumnFields = namedFields.filter(
      ({ scalar, other, array }) => !array && (scalar || !other),
    );
    table.#noteOmitted(namedFields, resultColumnFields);
    table.#inputColumnIndexes = new Map(inputPaths.map((path, k) => [keyOf(path), 1 + k]));
    table.#resultColumnIndexes = new Map(
      resultColumnFields.map(({ path }, k) => [keyOf(path), 1 + inputPaths.length + k]),
    );
    const resultNames = resultColumnFields.map(({ name }) => name);
    const isExtra = [...inputs.seen.values(), ...resultColumnFields].map(
      ({ extra, regular }) => extra && !regular,
    );
    const fieldColumns = namesWithExtras(inputPaths, resultNames, isExtra);
    table.columns = [callColumn, ...fieldColumns, ...statusColumns, ...detailNames(fieldColumns)];
    table.extraInputs = table.inputColumns.filter((_, k) => isExtra[k]);
    const sources = [...inputPaths, ...resultColumnFields.map(({ path }) => path)].map(
      (path, k) => {
        return { name: table.columns[1 + k] as string, path, isExtra: isExtra[k] === true };
      },
    );
    table.inputSources = sources.slice(0, inputPaths.length);
    table.resultSources = sources.slice(inputPaths.length);
    table.hasTooMany = inputs.hasTooMany || results.hasTooMany;
    return table;
  }

  #noteOmitted(fields: readonly NamedField[], withColumn: readonly NamedField[]): void {
    const namesOf = (some: readonly NamedField[]) => some.map(({ name }) => name);
    const omitted = fields.filter((field) => !withColumn.includes(field));
    this.unshown = namesOf(
      omitted.filter(
        ({ unshown, scalar, array }) => unshown || (this.isFromPython && scalar && array),
      ),
    );
    this.partlyShown = namesOf(withColumn.filter(({ blank }) => blank));
    this.withoutCell = [...namesOf(omitted), ...this.partlyShown];
    this.frames = namesOf(omitted.filter(({ frame }) => frame));
  }

  #surveyResult(at: number, result: StoredResult, survey: FieldSurvey, content?: Buffer): void {
    const shapes = arrayShapes(result.written);
    const size = sizeOf(shapes.get("result_0") ?? [0]);
    this.largestFirstOutput = Math.max(this.largestFirstOutput, size);
    for (const [name, output, element] of outputColumns(result.written, shapes)) {
      const isScalar = element !== undefined || sizeOf(shapes.get(output) ?? []) === 1;
      survey.record([name], isScalar ? "scalar" : "array", "regular");
    }
    try {
      const fields = this.#objectFields(result, content);
      if (this.#calls !== undefined) this.#cache(at, fields);
      for (const field of fields) {
        const { path, value, isExtra, isUnshown } = field;
        if (hasNoCell(field)) survey.record(path, "blank");
        if (value instanceof PythonObject && isFrameType(value.typeName))
          survey.record(path, "frame");
        if (isExtra) survey.record(path, "extra");
        if (isUnshown) survey.record(path, "other", "unshown");
        else if (value === undefined || value === null) survey.record(path);
        else if (toScalar(value) === undefined) survey.record(path, "other");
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
    const isNeeded = (one: CachedField) =>
      "isOmitted" in one && this.#resultColumnIndexes.has(keyOf(one.path));
    return cached?.some(isNeeded) ? undefined : cached?.filter((one) => "value" in one);
  }

  #objectFields({ folder, written }: StoredResult, content?: Buffer): TableField[] {
    if (written.shapes !== undefined && written.apart === undefined) return [];
    return objectFiles(folder, written, content).flatMap((file) => resultFields(readFields(file)));
  }

  get isFromPython(): boolean {
    return this.#inputsAt.areLabels === true;
  }

  get inputColumns(): readonly string[] {
    return this.columns.slice(1, 1 + this.#inputColumnIndexes.size);
  }

  get resultColumns(): readonly string[] {
    return this.columns.slice(1 + this.#inputColumnIndexes.size, this.#statusIndex);
  }

  get #statusIndex(): number {
    return 1 + this.#inputColumnIndexes.size + this.#resultColumnIndexes.size;
  }

  /** Whether a field of the arguments was given once for all calls. */
  isShared(path: readonly string[]): boolean {
    return this.#inputsAt.isShared?.(path) === true;
  }

  /** Whether an output has one element in every call. */
  isSingle(output: string): boolean {
    return this.#resultColumnIndexes.has(keyOf([output]));
  }

  /** An update may have moved the results of these calls to other packs. */
  async #atPresentPlaces(calls: CallState[]): Promise<CallState[]> {
    const { packs } = this.#state;
    await packs.follow(calls.map(({ id }) => id));
    return packs.hasMoved ? this.#state.callsAt(calls.map(({ at }) => at as number)) : calls;
  }

  async *#batches(): AsyncGenerator<CallState[]> {
    const count = this.#calls?.length ?? this.#state.count;
    for (let from = 0; from < count; from += resultLimits.callsAtOnce) {
      const length = Math.min(resultLimits.callsAtOnce, count - from);
      const positions = Array.from({ length }, (_, k) => from + k);
      const known = this.#calls?.slice(from, from + length);
      yield known ? this.#atPresentPlaces(known) : this.#state.callsAt(positions);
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
      const contents = await prefetch(batch.filter((call) => this.#needsFile(call)));
      for (const call of batch) {
        const row = this.#buildRow(call, isExact, contents.get(call.result));
        rows.push(Array.isArray(row) ? row : await row);
      }
      yield rows;
    }
  }

  /** Whether a call's row is likely to need its file. */
  #needsFile({ at }: CallState): boolean {
    return this.#resultColumnIndexes.size > 0 && !this.#cached.has(at as number);
  }

  /** Returns no promise if the result is in memory, since that would cost more than the row. */
  #buildRow(call: CallState, isExact: boolean, content?: Buffer): unknown[] | Promise<unknown[]> {
    const { failure, result, broken } = call;
    if (result === undefined) {
      if (failure !== undefined) return this.#row(call, isExact, "failed", failure.error);
      const problem = broken ? "its file cannot be read: it is truncated or damaged" : null;
      return this.#row(call, isExact, "missing", problem);
    }
    const columns = outputColumns(result.written).filter(([name]) => this.isSingle(name));
    const outputs = [...new Set(columns.map(([, output]) => output))];
    const finish = (arrays: ReadonlyMap<string, NDArray>) => {
      const fields = [
        ...columns.map((column) => arrayField(result.written, column, arrays)),
        ...(this.#cachedFieldsAt(call.at as number) ?? this.#objectFields(result, content)),
      ];
      return this.#doneRow(call, isExact, fields);
    };
    const recover = (error: unknown) => this.#unreadableRow(call, isExact, error);
    try {
      const arrays =
        outputs.length === 0 ? noArrays : content && arraysIn(content, result.written, outputs);
      if (arrays !== undefined) return finish(arrays);
    } catch (error) {
      return recover(error);
    }
    return readCallArrays(this.#state, call, outputs, content).then(finish).catch(recover);
  }

  /** Returns a row without results. */
  #row(call: CallState, isExact: boolean, status: ResultRow["status"], error: string | null) {
    const cells = new Array<unknown>(this.#statusIndex).fill(isExact ? undefined : null);
    cells[0] = call.id;
    fillCells(cells, this.#inputsAt(call.at as number), this.#inputColumnIndexes, isExact);
    cells.push(...callCells(this.#state.storedRun.run, call, status, error));
    return cells;
  }

  #doneRow(call: CallState, isExact: boolean, fields: readonly TableField[]): unknown[] {
    const cells = this.#row(call, isExact, "done", null);
    // A call that has returned None has no fields.
    const shown =
      fields.length > 0
        ? fields.filter((field) => !hasNoCell(field))
        : [{ path: ["result_0"], value: null }];
    fillCells(cells, shown, this.#resultColumnIndexes, isExact);
    return cells;
  }

  async #unreadableRow(call: CallState, isExact: boolean, error: unknown): Promise<unknown[]> {
    const result = call.result as StoredResult;
    // If the file is damaged, the container may still have a good copy. The time -1 forces a checksum.
    const [verifiedCall] = await this.#state.callsAt([call.at as number], { checksSinceMs: -1 });
    if (verifiedCall?.result?.place === "container" && result.place !== "container") {
      return this.#buildRow(verifiedCall, isExact);
    }
    const { path, message } = error as NodeJS.ErrnoException;
    const { packed, file } = result.written;
    const isDeleted = isGone(error) && path?.endsWith(packed?.pack ?? file);
    if (!isDeleted && !(result.place === "container" && !isGone(error))) {
      return this.#row(call, isExact, "missing", `its file cannot be read: ${message}`);
    }
    throw new NoResultError(call.id, "the folder has changed while it was read: try again", error);
  }
}

const noArrays: ReadonlyMap<string, NDArray> = new Map();

function fillCells(
  cells: unknown[],
  fields: readonly TableField[],
  columnIndexes: ColumnIndexes,
  isExact: boolean,
): void {
  for (const field of fields) {
    const index = columnIndexes.get(keyOf(field.path));
    if (index !== undefined) cells[index] = toCell(isExact ? exactValue(field) : field.value);
  }
}

function arrayField(
  { types }: WrittenResult,
  [name, output, element]: OutputColumn,
  arrays: ReadonlyMap<string, NDArray>,
): TableField {
  if (types?.further && Object.hasOwn(types.further, name))
    return { path: [name], value: Number(types.further[name]), isFloat: true };
  const outputArray = arrays.get(output) as NDArray;
  if (element === undefined) {
    const isFloat = types !== undefined && outputArray.dtype.startsWith("float");
    return { path: [name], value: onlyElement(outputArray) ?? outputArray.data, isFloat };
  }
  const width = outputArray.dtype.startsWith("complex") ? 2 : 1;
  const data = outputArray.data.slice(element * width, (element + 1) * width);
  const value = onlyElement({ ...outputArray, data }) ?? data;
  const type = types?.members?.[element];
  return type === undefined ? { path: [name], value } : memberField([name], value, type);
}

type OutputColumn = [column: string, output: string, element?: number];

/** Returns one column per dataset. A named tuple's datasets also get columns under their member names. */
function outputColumns(result: WrittenResult, shapes = arrayShapes(result)): OutputColumn[] {
  const { columns, further = {} } = result.types ?? {};
  if (columns !== undefined)
    return [...columns, ...Object.keys(further)].map((name, element) => [
      name,
      "result_0",
      element,
    ]);
  const outputs = [...shapes.keys()];
  if (result.names === undefined) return outputs.map((output) => [output, output]);
  const namedColumns = outputs.flatMap((output, k): [string, string][] => {
    const name = result.names?.[k];
    return name === undefined ? [] : [[name, output]];
  });
  return [...namedColumns, ...outputs.map((output): [string, string] => [output, output])];
}
