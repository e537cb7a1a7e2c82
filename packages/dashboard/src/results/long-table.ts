// Joins the frames that the filtered calls returned in one field with those calls' inputs.
import type { Cell, PageFrame } from "@acme/protocol/dashboard";
import { toCsv } from "./csv-text.js";
import type { Run } from "./run.js";

/** One row of one call's frame. */
export interface Line {
  /** The call's row in the run's table. */
  readonly row: number;
  /** The call's cells, by their column's place in the frame. */
  readonly cells: ReadonlyMap<number, readonly Cell[]>;
  readonly at: number;
}

export const linesOf = (run: Run, frame: PageFrame, rows: readonly number[]): Line[] =>
  rows.flatMap((row) => {
    const { rowCount = 0, cells = [] } = frame.calls[run.callAt(row)] ?? {};
    const byPlace = new Map(cells);
    return Array.from({ length: rowCount }, (_, at) => ({ row, cells: byPlace, at }));
  });

export const cellOf = ({ cells, at }: Line, place: number): Cell => cells.get(place)?.[at] ?? null;

/** Counts the calls among `rows` that add no rows to the table, or fewer than they have returned. */
export function countLacking(run: Run, frame: PageFrame, rows: readonly number[]) {
  const unread = new Set([...run.page.unsearched, ...frame.unread]);
  const status = run.column("status").values;
  const counts = { notDone: 0, without: 0, cut: 0 };
  for (const row of rows) {
    const call = run.callAt(row);
    const entry = frame.calls[call];
    const isUnknown = unread.has(call) || (frame.isCut && !(call in run.page.returned));
    if (status[row] !== "done") counts.notDone += 1;
    else if (isUnknown || entry?.isCut) counts.cut += 1;
    else if (entry === undefined) counts.without += 1;
  }
  return counts;
}

export function longCsv(run: Run, frame: PageFrame, lines: readonly Line[]): string {
  const callColumns = frame.callColumns.map(([source, name]) => {
    const { values, isFloat } = run.column(source);
    return { name, isFloat, values: lines.map(({ row }) => values[row] ?? null) };
  });
  const ownColumns = frame.columns.map((column, place) => ({
    ...column,
    values: lines.map((line) => cellOf(line, place)),
  }));
  const positions = run.detail("position")?.values ?? [];
  const position = {
    name: frame.positionName,
    values: lines.map(({ row }) => positions[row] ?? null),
  };
  return toCsv([...callColumns, ...ownColumns, position], Array.from(lines.keys()));
}
