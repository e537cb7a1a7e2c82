// `readPageTable` reads the table of a run into a `PageTable`: the JSON-compatible columns from which its HTML
// report is built. Long values are shortened, and columns beyond the limit are left out.
import { type Cell, type PageColumn, pageJson } from "@acme/protocol/dashboard";
import { detailColumns, jsonText, type OpenTable, ownName, pythonText } from "@acme/runs";
import { shortenMiddle } from "@acme/runtime/text";
import { getOrInsert, groupBy, isWholeFloat, numberIn } from "@acme/runtime/values";
import { reportLimits } from "./limits.js";
import { asOnTerminal } from "./terminal-output.js";

export class PageTable {
  readonly columns: readonly PageColumn[];
  /** Notes for the reader about omitted columns and shortened values. */
  readonly notes: readonly string[];

  constructor(columns: readonly PageColumn[], notes: readonly string[] = []) {
    this.columns = columns;
    this.notes = notes;
  }

  get count(): number {
    return this.standardColumn("call").length;
  }

  /** The values of a column that every table has. */
  standardColumn<T extends Cell>(name: string): readonly T[] {
    return (this.columns.find((column) => column.name === name)?.values ?? []) as readonly T[];
  }

  /** The columns of a role that do not have the same value in all rows. */
  varyingColumns(role: PageColumn["role"]): PageColumn[] {
    return this.columns.filter(
      ({ values, ...column }) => column.role === role && values.some((one) => one !== values[0]),
    );
  }

  /** Returns a name for a column of ours that no other column has. */
  freeName(name: string): string {
    return ownName(name, new Set(this.columns.map((one) => one.name)));
  }

  /** Returns the size of a row in the report file. */
  bytesAt(row: number): number {
    return Buffer.byteLength(pageJson(this.columns.map(({ values }) => values[row])));
  }
}

/** @param wholeColumns - the columns whose texts are not shortened */
export async function readPageTable(
  { table }: OpenTable,
  wholeColumns: readonly string[] = [],
): Promise<PageTable> {
  const { inputColumns, resultColumns } = table;
  const { columns: maxColumns, cellChars, errorChars } = reportLimits;
  const omittedColumns = new Set([
    ...inputColumns.slice(maxColumns),
    ...resultColumns.slice(maxColumns),
  ]);
  const columnRole = (name: string, values: readonly Cell[]): PageColumn["role"] => {
    // The row numbers of a filtered or sorted data frame are not a useful plot axis.
    if (name === "index" && table.extraInputs.includes(name) && values.every(Number.isInteger))
      return "fixed";
    if (inputColumns.includes(name)) return "input";
    return resultColumns.includes(name) ? "result" : "fixed";
  };
  const columns = table.columns.flatMap((name, at) =>
    omittedColumns.has(name)
      ? []
      : {
          name,
          at,
          values: [] as Cell[],
          labels: table.isFromPython && inputColumns.includes(name) ? new Labels() : undefined,
        },
  );
  let isShortened = false;
  for await (const batch of table.read({ isExact: table.isFromPython })) {
    for (const { name, at, values, labels } of columns) {
      const maxChars = name === "error" ? errorChars : cellChars;
      for (const cells of batch) {
        // The error of a program ends with its last output.
        const value = name === "error" && cells[at] ? asOnTerminal(String(cells[at])) : cells[at];
        const cell = labels ? labels.add(value) : toCell(value ?? null);
        const isLong =
          typeof cell === "string" && cell.length > maxChars && !wholeColumns.includes(name);
        isShortened ||= isLong && name !== "error";
        values.push(isLong ? shortenMiddle(cell, maxChars) : cell);
      }
    }
  }
  const notes = [
    omittedColumns.size > 0 &&
      `Only the first ${maxColumns} columns of inputs and of results are included.`,
    isShortened && `Values of more than ${cellChars} characters are shortened.`,
  ];
  return new PageTable(
    columns.map(({ name, at, values, labels }) => ({
      name,
      detail: detailColumns[at - (table.columns.length - detailColumns.length)],
      role: columnRole(name, values),
      isFloat: labels?.areFloats,
      values: labels?.disambiguate(values) ?? values,
    })),
    notes.filter((note) => note !== false),
  );
}

/**
 * The labels of one input of a Python map. Plots average over equal cells, so different labels must get
 * different cells.
 */
class Labels {
  /** The rows of each label, by its text in Python. */
  readonly #rows = new Map<string, { readonly label: unknown; readonly rows: number[] }>();
  #count = 0;

  get areFloats(): boolean {
    const labels = Array.from(this.#rows.values(), ({ label }) => label);
    return labels.some(isWholeFloat) && !labels.some(Number.isInteger);
  }

  /** Returns the cell for the label of the next row. */
  add(label: unknown): Cell {
    const row = this.#count++;
    if (label === undefined) return null;
    const text = pythonText(label);
    getOrInsert(this.#rows, text, () => ({ label, rows: [] })).rows.push(row);
    return typeof label === "string" || numberIn(label) !== undefined ? toCell(label) : text;
  }

  /** Rewrites the cells that look alike, such as those of 1, 1.0 and "1", or of two shortened texts. */
  disambiguate(cells: Cell[]): Cell[] {
    const groupsByCell = groupBy([...this.#rows], ([, { label, rows }]) => {
      const cell = cells[rows[0] as number];
      return typeof label === "bigint" ? cell : (numberIn(cell) ?? cell);
    });
    for (const group of [...groupsByCell.values()].filter(({ length }) => length > 1)) {
      for (const [k, [text, { label, rows }]] of group.entries()) {
        const shortText = shortenMiddle(text, reportLimits.cellChars);
        const typedText = isWholeFloat(label) ? `${text} (float)` : text;
        for (const row of rows)
          cells[row] = shortText === text ? typedText : `${shortText} #${k + 1}`;
      }
    }
    return cells;
  }
}

export function toCell(value: unknown): Cell {
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (typeof value !== "number" && !isWholeFloat(value)) return jsonText(value);
  return Number.isFinite(Number(value)) ? Number(value) : String(value);
}
