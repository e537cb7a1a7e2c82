// Reads the table of a run into the columns of its report, with cells that JSON can hold.
// Which rows the report keeps is decided elsewhere.
import { type Cell, type PageColumn, pageJson } from "@acme/protocol/dashboard";
import { jsonText, type OpenTable } from "@acme/runs";
import { shortenMiddle } from "@acme/runtime/text";
import { isWholeFloat } from "@acme/runtime/values";
import { reportLimits } from "../../../limits.js";

export class PageTable {
  readonly columns: readonly PageColumn[];
  /** What was left out or shortened. */
  readonly notes: readonly string[];

  constructor(columns: readonly PageColumn[], notes: readonly string[] = []) {
    this.columns = columns;
    this.notes = notes;
  }

  get count(): number {
    return this.fixed("call").length;
  }

  /** The values of a column that every table has. */
  fixed<T extends Cell>(name: string): readonly T[] {
    return (this.columns.find((column) => column.name === name)?.values ?? []) as readonly T[];
  }

  /** The columns of a role that do not have the same value in all rows. */
  varying(role: PageColumn["role"]): PageColumn[] {
    return this.columns.filter(
      ({ values, ...column }) => column.role === role && values.some((one) => one !== values[0]),
    );
  }

  /** What a row takes in the file. */
  bytesAt(row: number): number {
    return Buffer.byteLength(pageJson(this.columns.map(({ values }) => values[row])));
  }
}

export async function readPageTable({ table }: OpenTable): Promise<PageTable> {
  const { inputColumns, resultColumns } = table;
  const { columns: most, cellChars, errorChars } = reportLimits;
  const leftOut = new Set([...inputColumns.slice(most), ...resultColumns.slice(most)]);
  const roleOf = (name: string): PageColumn["role"] => {
    if (inputColumns.includes(name)) return "input";
    return resultColumns.includes(name) ? "result" : "fixed";
  };
  const columns = table.columns.flatMap((name, at) =>
    leftOut.has(name) ? [] : { name, at, role: roleOf(name), values: [] as Cell[] },
  );
  let isShortened = false;
  for await (const batch of table.read()) {
    for (const { name, at, values } of columns) {
      const chars = name === "error" ? errorChars : cellChars;
      for (const cells of batch) {
        const cell = cellOf(cells[at]);
        const isLong = typeof cell === "string" && cell.length > chars;
        isShortened ||= isLong && name !== "error";
        values.push(isLong ? shortenMiddle(cell, chars) : cell);
      }
    }
  }
  const notes = [
    leftOut.size > 0 && `Only the first ${most} columns of inputs and of results are included.`,
    isShortened && `Values of more than ${cellChars} characters are shortened.`,
  ];
  return new PageTable(
    columns.map(({ at: _, ...column }) => column),
    notes.filter((note) => note !== false),
  );
}

function cellOf(value: unknown): Cell {
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (typeof value !== "number" && !isWholeFloat(value)) return jsonText(value);
  return Number.isFinite(Number(value)) ? Number(value) : String(value);
}
