// Applies `sort` and `head` to the rows of a run's table.

import { firstOf } from "@acme/changes";
import { ArgumentError, checkOptions } from "@acme/protocol";
import { compareKeys, type SortKey, toSortKey } from "@acme/runtime/values";
import { resultLimits } from "../limits.js";

/** The table with one row per call, or a long table. */
export interface RowSource {
  readonly columns: readonly string[];
  readonly inputColumns: readonly string[];
  readonly resultColumns: readonly string[];
  read(): AsyncIterable<unknown[][]>;
}

/** Which rows of a run's table to read, and in which order. */
export interface RowSelection {
  /**
   * The column to sort by; with a leading `-`, descending. Texts that are numbers sort as numbers. Missing
   * values and NaN come after the others, and calls that are not done come last.
   */
  readonly sort?: string | undefined;
  /** The number of rows to keep. Default: all. */
  readonly head?: number | undefined;
}

interface KeyedRow {
  readonly cells: unknown[];
  readonly key: SortKey;
  readonly isDone: boolean;
}

/**
 * Yields the selected rows in batches.
 *
 * @throws ArgumentError before any row is read
 */
export function selectRows(table: RowSource, selection: RowSelection): AsyncIterable<unknown[][]> {
  checkOptions(["sort", "head"], selection);
  const { sort, head = Number.POSITIVE_INFINITY } = selection;
  if (!(head >= 0) || Math.floor(head) !== head) {
    throw new ArgumentError(`head must be a whole number of rows, not ${head}`);
  }
  if (sort === undefined) return firstRows(table, head);
  const { columns } = table;
  const descends = !columns.includes(sort) && String(sort).startsWith("-");
  const name = descends ? sort.slice(1) : sort;
  if (columns.includes(name)) return sortedRows(table, { name, descends }, head);
  const columnList = firstOf(columns, ", ", resultLimits.columnsShown);
  throw new ArgumentError(
    `there is no column "${name}" to sort by; the table has ${columnList} (arrays are not columns)`,
  );
}

async function* firstRows(table: RowSource, head: number): AsyncGenerator<unknown[][]> {
  let remainingRows = head;
  for await (const batch of table.read()) {
    yield batch.slice(0, remainingRows);
    remainingRows -= batch.length;
    if (remainingRows <= 0) return;
  }
}

async function* sortedRows(
  table: RowSource,
  { name, descends }: { readonly name: string; readonly descends: boolean },
  head: number,
): AsyncGenerator<unknown[][]> {
  const { columns, inputColumns, resultColumns } = table;
  // A long table ends with its results, among which `status` would be the user's.
  const [column, status] = [columns.indexOf(name), 1 + inputColumns.length + resultColumns.length];
  const compare = (a: KeyedRow, b: KeyedRow) =>
    Number(b.isDone) - Number(a.isDone) || compareKeys(a.key, b.key, descends);
  let keptRows: KeyedRow[] = [];
  for await (const batch of table.read()) {
    for (const cells of batch) {
      keptRows.push({ cells, key: toSortKey(cells[column]), isDone: cells[status] === "done" });
    }
    // Trim as we go, so that memory use depends on `head` and not on the size of the table.
    if (keptRows.length > 2 * head) keptRows = keptRows.sort(compare).slice(0, head);
  }
  const rows = keptRows.sort(compare).slice(0, head);
  for (let from = 0; from < rows.length; from += resultLimits.callsAtOnce) {
    yield rows.slice(from, from + resultLimits.callsAtOnce).map(({ cells }) => cells);
  }
}
