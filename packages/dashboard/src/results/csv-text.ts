// Formats columns of the report as CSV, with the writer that `acme results --table` uses.
import type { Cell, PageColumn } from "@acme/protocol/dashboard";
import { type CsvCell, csvLine } from "@acme/runtime/text";
import { asFloat } from "@acme/runtime/values";

type CsvColumn = Pick<PageColumn, "name" | "values" | "isFloat">;

/** The values that the page holds as text: numbers that JSON lacks, and the booleans among Python's inputs. */
const spelledValues = new Map<Cell, CsvCell>([
  ["NaN", Number.NaN],
  ["Infinity", Number.POSITIVE_INFINITY],
  ["-Infinity", Number.NEGATIVE_INFINITY],
  ["True", true],
  ["False", false],
]);

/** Restores those values, unless the column has only texts and some are no such spelling. */
function csvCells({ values, isFloat }: CsvColumn): readonly CsvCell[] {
  const isText = (cell: Cell) => typeof cell === "string" && !spelledValues.has(cell);
  const hasOnlyTexts = values.every((cell) => cell === null || typeof cell === "string");
  if (hasOnlyTexts && values.some((cell) => isText(cell) && cell !== "None")) return values;
  return values.map((cell) =>
    isFloat && typeof cell === "number" ? asFloat(cell) : (spelledValues.get(cell) ?? cell),
  );
}

export function toCsv(columns: readonly CsvColumn[], rows: readonly number[]): string {
  const cells = columns.map(csvCells);
  const lines = rows.map((row) => csvLine(cells.map((column) => column[row] ?? null)));
  return csvLine(columns.map(({ name }) => name)) + lines.join("");
}
