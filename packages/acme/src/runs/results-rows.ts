// Prints a run's table for `acme results`, in a format such as CSV or aligned for the terminal.
import { pipeline } from "node:stream/promises";
import { describeChanges } from "@acme/map";
import { type RunResults, readResults } from "@acme/runs";
import { roundedText, shortenMiddle } from "@acme/runtime/text";
import { numberIn } from "@acme/runtime/values";
import { commandLimits } from "../limits.js";
import type { ResultsFlags } from "../map/map-options.js";
import { displayWidth, escapeControlChars, truncateToWidth } from "../terminal-text.js";

type Row = Readonly<Record<string, unknown>>;

/**
 * Prints the table for `--table`, `--frame`, `--sort` or `--head`.
 *
 * @throws NoRunError, NoResultError; ArgumentError if there is no such column
 */
export async function printRows(
  folder: string,
  { name, table, frame, sort, head }: ResultsFlags,
  warn: (text: string) => void,
): Promise<void> {
  const results = await readResults(folder, { name, frame });
  for (const warning of [...(await describeChanges(folder, { name })), ...results.warnings])
    warn(`acme: WARNING: ${warning}\n`);
  if (table !== undefined) {
    await print(results.text(table, { sort, head }));
    if (results.guardedColumns.size > 0) warn(guardedText([...results.guardedColumns]));
    return;
  }
  const rows = await results.rows({ sort, head });
  const width = process.stdout.columns || Number(process.env.COLUMNS) || Number.POSITIVE_INFINITY;
  const { lines, hidden } = alignedRows(results, rows, {
    sort,
    width,
    isFromPython: results.isFromPython && frame === undefined,
  });
  await print(lines.map((line) => `${line}\n`));
  if (hidden.length > 0)
    warn(
      `${truncateToWidth(`no room for ${escapeControlChars(hidden.join(", "))}`, width - 21)}: --table prints all\n`,
    );
}

/** The warning about columns whose text was escaped to keep spreadsheets from running it. */
const guardedText = (columns: readonly string[]): string =>
  `acme: WARNING: in ${columns.length === 1 ? "the column" : "the columns"} ` +
  `${escapeControlChars(columns.join(", "))}, ` +
  "text that a spreadsheet would run as a formula got a leading apostrophe; --table jsonl keeps it exact\n";

async function print(texts: AsyncIterable<string> | Iterable<string>): Promise<void> {
  try {
    await pipeline(texts, process.stdout);
  } catch (error) {
    // A reader such as `head` may close the pipe early.
    if ((error as NodeJS.ErrnoException).code !== "EPIPE") throw error;
  }
}

interface Column {
  readonly name: string;
  /** The heading, followed by the values. */
  readonly cells: readonly string[];
  readonly isNumeric: boolean;
  width: number;
}

const gap = "  ";

interface RowLayout {
  readonly sort?: string | undefined;
  readonly width: number;
  readonly isFromPython?: boolean | undefined;
}

/** Lays out rows as aligned lines, and returns them with the names of the columns that did not fit. */
export function alignedRows(
  {
    columns: allColumns,
    inputColumns,
    resultColumns,
  }: Pick<RunResults, "columns" | "inputColumns" | "resultColumns">,
  rows: readonly Row[],
  { sort = "", width, isFromPython }: RowLayout,
): { lines: string[]; hidden: string[] } {
  const sortColumn = allColumns.includes(sort) ? sort : sort.slice(1);
  const hasNonDoneRows = rows.some(({ status }) => status !== "done");
  const varies = (name: string) =>
    rows.some((row) => cellText(row[name]) !== cellText(rows[0]?.[name]));
  // Columns in order of importance. An input with the same value in all shown rows has low priority, but is
  // still included because it may explain why these rows rank highest.
  const rankedNames = [
    ...[allColumns[0] as string, sortColumn, ...(hasNonDoneRows ? ["status"] : [])],
    ...[...inputColumns.filter(varies), ...resultColumns, ...inputColumns],
    ...["seconds", ...(hasNonDoneRows ? ["error"] : [])],
  ];
  // In Python's data frame, `call` is the position, and `task_id` the number.
  const position = allColumns.findLast((name) => /^(?:acme_)*position/.test(name)) ?? "call";
  const hasTaskIds = isFromPython && rows.some((row) => row.call !== row[position]);
  const columns = [...new Set(rankedNames)]
    .filter((name) => allColumns.includes(name))
    .map((name) => buildColumn(name, rows, hasTaskIds && name === "call" ? "task_id" : name));
  const visibleColumns = fitColumns(columns, width).sort(
    (a, b) => displayOrder(a.name) - displayOrder(b.name),
  );
  function displayOrder(name: string): number {
    return name === "error" ? allColumns.length : allColumns.indexOf(name);
  }
  const lines = Array.from({ length: rows.length + 1 }, (_, at) =>
    visibleColumns
      .map((column) => formatCell(column, at))
      .join(gap)
      .trimEnd(),
  );
  return {
    lines,
    hidden: columns.filter((one) => !visibleColumns.includes(one)).map(({ name }) => name),
  };
}

function cellText(value: unknown): string {
  if (typeof value === "number") return roundedText(value);
  const text =
    typeof value === "object" && value !== null ? JSON.stringify(value) : String(value ?? "");
  return escapeControlChars(text.trim());
}

function buildColumn(name: string, rows: readonly Row[], heading: string): Column {
  const values = rows.map((row) => row[name] ?? null);
  const chars = name === "error" ? commandLimits.errorChars : commandLimits.inputChars;
  const cells = [heading, ...values].map((value) => shortenMiddle(cellText(value), chars));
  const isNumeric = values.every((value) => value === null || numberIn(value) !== undefined);
  return {
    name,
    cells,
    isNumeric,
    width: cells.reduce((most, one) => Math.max(most, displayWidth(one)), 0),
  };
}

/** Selects the columns that fit at their minimum width, then widens them with the remaining space. */
function fitColumns(columns: readonly Column[], width: number): Column[] {
  const minWidth = (column: Column) =>
    column.isNumeric ? column.width : Math.min(column.width, commandLimits.narrowColumnChars);
  let freeWidth = width + gap.length;
  const visibleColumns = columns.filter((column, at) => {
    const fits = at < 2 || minWidth(column) + gap.length <= freeWidth;
    if (fits) freeWidth -= minWidth(column) + gap.length;
    return fits;
  });
  for (const column of visibleColumns) {
    const extraWidth = Math.max(0, Math.min(freeWidth, column.width - minWidth(column)));
    column.width = minWidth(column) + extraWidth;
    freeWidth -= extraWidth;
  }
  return visibleColumns;
}

/** Formats a cell. Errors are cut at the end; other text in the middle, since paths differ at the end. */
function formatCell({ name, cells, isNumeric, width }: Column, at: number): string {
  const fullText = cells[at] ?? "";
  let text = name === "error" ? truncateToWidth(fullText, width) : fullText;
  // A character may take two columns.
  for (let chars = width - 1; chars > 0 && displayWidth(text) > width; chars--) {
    text = shortenMiddle(fullText, chars);
  }
  const padding = " ".repeat(Math.max(0, width - displayWidth(text)));
  return isNumeric ? padding + text : text + padding;
}
