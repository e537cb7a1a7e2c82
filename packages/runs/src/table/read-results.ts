// Implements `readResults`, which gives JavaScript a run's table as rows or text, and each call's value on
// demand.

import { ArgumentError, checkOptions } from "@acme/protocol";
import { withPlainNumbers } from "@acme/runtime/values";
import { objectFiles } from "../container/object-files.js";
import { NoResultError } from "../errors.js";
import { type ResultForm, restoredOutput } from "../files/result-form.js";
import { resultLimits } from "../limits.js";
import { folderOf, type RunTarget, type WhichRun } from "../records/find-run.js";
import { lastEarlierRevision } from "../records/migrations/schemas.js";
import { type CallState, RunState, type StoredResult } from "../state/run-state.js";
import { logReader } from "./call-logs.js";
import { openLongTable } from "./frames/long-table.js";
import { type OpenTable, openTable } from "./open-table.js";
import { prefetch } from "./prefetch.js";
import { buildPythonLayout, type PythonLayout } from "./python-layout.js";
import { readObject } from "./read-serialized.js";
import {
  headerLine,
  isGuarded,
  pythonRowFormat,
  rowLine,
  type TableFormat,
  tableFormats,
} from "./results-table.js";
import type { CallDetails, MapFields, ResultRow, TypedMap } from "./row-types.js";
import { findRunToRead, RunParts } from "./run-parts.js";
import { type RowSelection, type RowSource, selectRows } from "./select-rows.js";
import { arrayShapes, finishedCall, positionOf, readCallArrays } from "./stored-calls.js";
import type { TableRows } from "./table-rows.js";

/** Options of {@link readResults}. */
export interface ReadResultsOptions extends WhichRun {
  /**
   * A field that holds a data frame or a list of records, or `result_0` for the whole result. The table then has
   * their rows, each with its call's `call` and inputs, and without `status` and the columns after it.
   */
  readonly frame?: string | undefined;
}

/** A run's results as {@link readResults} has found them. Iterating streams one row per call, in input order. */
export interface RunResults<Fields extends object = Record<string, unknown>>
  extends AsyncIterable<Fields & ResultRow & Omit<CallDetails, keyof Fields>> {
  /** Number of rows. */
  readonly count: number;
  /** The column names. */
  readonly columns: readonly string[];
  /** The names of the columns with inputs. */
  readonly inputColumns: readonly string[];
  /** The names of the columns with results. */
  readonly resultColumns: readonly string[];
  /** @internal Whether a Python program has given the inputs. */
  readonly isFromPython: boolean;
  /** Warnings about possibly outdated results and about data missing from the table; usually empty. */
  readonly warnings: readonly string[];
  /** @internal Those of `warnings` that are not about the columns of results. */
  readonly runWarnings: readonly string[];
  /**
   * Reads the rows into an array; `{ sort: "loss", head: 5 }` gives the five lowest.
   *
   * @throws ArgumentError if there is no such column
   */
  rows(selection?: RowSelection): Promise<(Fields & ResultRow & Omit<CallDetails, keyof Fields>)[]>;
  /** Streams the table as `acme results --table` prints it, for `writeFile`. @param format - default: `"csv"` */
  text(format?: TableFormat, selection?: RowSelection): AsyncIterable<string>;
  /** @internal The columns in which `text()` has so far put an apostrophe before a formula. */
  readonly guardedColumns: ReadonlySet<string>;
  /** @internal Streams JSON objects, each with a comma, which tell NaN, None and a missing field apart. */
  pythonRows(): AsyncIterable<string>;
  /** @internal Describes the origin of the columns and the stacked output, for Python's `to_xarray()`. */
  pythonLayout(): Promise<PythonLayout>;
  /**
   * Reads the return value of one call. A list of one or more numbers is a typed array, a multidimensional array
   * is `{ data, shape, dtype }`, and several outputs are a list.
   * Objects are loaded by `readSerialized`, so read only folders you trust.
   *
   * @param call - the `call` field of its row
   * @throws NoResultError if the result is missing or damaged; SerializedFileError
   */
  value<T = unknown>(call: number): Promise<T>;
  /**
   * Reads what one call has printed, in all its attempts, whether or not it succeeded. Empty if it printed nothing.
   *
   * @param call - the `call` field of its row
   * @throws NoResultError if there is no such call
   */
  log(call: number): Promise<string>;
}

/**
 * Reads the results of a map as a table, with the row type inferred from its function. Results are null unless `status`
 * is `"done"`. Also works during the run, after a crash and after `tidy`.
 *
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * const map = new ParallelMap(({ lr }) => ({ loss: lr / 2 }), grid({ lr: [0.1, 1] }));
 * await map.compute();
 * for await (const { status, lr, loss } of await readResults(map)) {
 *   if (status === "done" && loss < 0.1) console.log(lr);
 * }
 * ```
 */
export function readResults<Args, Result, Fields extends object = MapFields<Args, Result>>(
  map: TypedMap<Args, Result>,
  which?: WhichRun,
): Promise<RunResults<Fields>>;
/**
 * Reads the results in a run folder as a table. `Fields` declares the inputs and results, and is not checked.
 *
 * @param target - the run folder, or the map
 * @throws NoRunError if there is no run
 * @example
 * ```ts
 * const results = await readResults<{ lr: number; loss: number }>("results");
 * for await (const { call, status, lr, loss } of results) {
 *   if (status === "done" && loss < 0.1) console.log(lr, await results.value(call));
 * }
 * ```
 */
export function readResults<Fields extends object = Record<string, unknown>>(
  target: RunTarget,
  options?: ReadResultsOptions,
): Promise<RunResults<Fields>>;
export async function readResults<Fields extends object>(
  target: RunTarget,
  options: ReadResultsOptions = {},
): Promise<RunResults<Fields>> {
  type Row = Fields & ResultRow & Omit<CallDetails, keyof Fields>;
  checkOptions(["name", "frame"], options);
  const { frame, ...which } = options;
  const storedRun = await findRunToRead(folderOf(target), which);
  const streams = (storedRun.run.count ?? Number.POSITIVE_INFINITY) > resultLimits.callsKept;
  const state = await RunState.load(storedRun, { streams });
  const openedTable = await openTable(state, streams ? undefined : await state.calls());
  const { table } = openedTable;
  const parts = new RunParts(state, table);
  const longTable =
    frame === undefined ? undefined : await openLongTable(openedTable, frame, parts);
  const source = longTable ?? table;
  const { columns } = source;
  const guardedColumns = new Set<string>();
  const readLog = logReader(storedRun);
  async function* iterateRows(selection: RowSelection = {}): AsyncGenerator<Row> {
    await parts.note("table");
    for await (const batch of selectRows(source, selection)) {
      for (const cells of batch) {
        const fields = columns.map((name, k) => [name, withPlainNumbers(cells[k])]);
        yield Object.fromEntries(fields) as Row;
      }
    }
  }
  return {
    get count() {
      return parts.noted("count", (longTable ?? state).count);
    },
    get columns() {
      return parts.noted("columns", columns);
    },
    get inputColumns() {
      return parts.noted("columns", source.inputColumns);
    },
    get resultColumns() {
      return parts.noted("columns", source.resultColumns);
    },
    isFromPython: table.isFromPython,
    warnings: (longTable ?? openedTable).warnings,
    runWarnings: openedTable.runWarnings,
    guardedColumns,
    [Symbol.asyncIterator]: iterateRows,
    async rows(selection) {
      const rows: Row[] = [];
      for await (const row of iterateRows(selection)) rows.push(row);
      return rows;
    },
    async *text(format = "csv", selection = {}) {
      await parts.note("table");
      yield* streamText(source, format, selection, guardedColumns);
    },
    async *pythonRows() {
      await parts.note("table");
      const textOf = pythonRowFormat(columns);
      for await (const batch of table.read({ isExact: true })) yield `${batch.map(textOf).join()},`;
    },
    pythonLayout: () => buildPythonLayout(openedTable),
    value: <T>(call: number) => readValue(openedTable, parts, call) as Promise<T>,
    async log(call) {
      await parts.note(`log ${call}`);
      requirePosition(state, call);
      return readLog(call);
    },
  };
}

async function readValue(
  { state, table }: OpenTable,
  parts: RunParts,
  call: number,
): Promise<unknown> {
  await parts.note(`call ${call}`);
  const finished = await finishedCall(state, requirePosition(state, call));
  const content = (await prefetch([finished])).get(finished.result);
  return valueOfCall(state, table, finished, content);
}

async function* streamText(
  table: RowSource,
  format: TableFormat,
  selection: RowSelection,
  guardedColumns: Set<string>,
): AsyncGenerator<string> {
  if (!tableFormats.includes(format)) {
    throw new ArgumentError(`the format "${format}" is unknown: give ${tableFormats.join(", ")}`);
  }
  const { columns } = table;
  const batches = selectRows(table, selection);
  const noteGuarded = (cells: readonly unknown[]) => {
    if (format === "jsonl") return;
    for (const [k, name] of columns.entries()) if (isGuarded(cells[k])) guardedColumns.add(name);
  };
  noteGuarded(columns);
  yield headerLine(columns, format);
  for await (const batch of batches) {
    batch.forEach(noteGuarded);
    yield batch.map((cells) => rowLine(columns, cells, format)).join("");
  }
}

/**
 * @param content - the verified bytes of the result's main file
 * @throws NoResultError, SerializedFileError
 */
export async function valueOfCall(
  state: RunState,
  table: TableRows,
  call: CallState,
  content: Buffer | undefined,
): Promise<unknown> {
  const { written, folder } = call.result as StoredResult;
  const names = [...arrayShapes(written).keys()];
  const form = written.form ?? impliedForm(state, table, call.result as StoredResult);
  const outputs = new Map<string, unknown>();
  try {
    const arrays = names.length > 0 ? await readCallArrays(state, call, names, content) : [];
    for (const [name, array] of arrays) {
      outputs.set(name, restoredOutput(array, Number(name.slice("result_".length)), form));
    }
  } catch (error) {
    throw new NoResultError(
      call.id,
      `${(error as Error).message}: run verify() for details`,
      error,
    );
  }
  for (const file of objectFiles(folder, written)) {
    outputs.set(file.output ?? "result_0", await readObject(file));
  }
  const values = Array.from(outputs.keys(), (_, k) => outputs.get(`result_${k}`));
  return form.of === "list" || form.of === "tuple" ? values : values[0];
}

/** Returns the form of a result that has recorded none. */
function impliedForm({ storedRun }: RunState, table: TableRows, result: StoredResult): ResultForm {
  const { written, revision, origin, place, entry } = result;
  if ((written.shapes?.length ?? 1) + (written.apart?.length ?? 0) !== 1) return { of: "tuple" };
  if (storedRun.rules.layout !== null) return { of: "array" };
  // A stored result may have no form, and the container has none. Only the other calls can tell then.
  const isUnknown =
    (origin?.[0] ?? revision) <= lastEarlierRevision(storedRun.run) ||
    (place === "container" && entry === undefined);
  return { of: isUnknown && !table.isSingle("result_0") ? "array" : "scalar" };
}

/** @throws NoResultError if no call has that number */
function requirePosition(state: RunState, id: number): number {
  const at = positionOf(state, id);
  if (at !== undefined) return at;
  throw new NoResultError(id, "the run has no such call; its table lists them in the column call");
}
