// Detects a final row of totals, which would otherwise silently become a call. This is a heuristic, so it
// only leads to a warning.
import type { Line } from "./table-cells.js";

const totalWords = [
  "(?:(?:grand|sub)[ -]?)?tota(?:ls?|le|al|lt|ux)(?: g[eé]n[eé]ral)?",
  "gesamt(?:summe|ergebnis)?|insgesamt|summ[ae]|somme",
  "итого|合計|合计|总计",
];
const totalLabel = new RegExp(String.raw`^(?:${totalWords.join("|")})(?: ?\(.*\))? ?:?$`, "i");

/** Labels that may also be ordinary values, such as a method's name. They count only if the numbers add up. */
const possibleLabel =
  /^(?:sum|all|overall|mean|average|avg|mittelwert|moyenne|ergebnis|total .*)? ?:?$/i;

/** @param getNumberColumns - returns the columns as numbers, with NaN for other cells; only called when needed */
export function endsWithTotal(
  rows: readonly Line[],
  getNumberColumns: () => readonly (readonly number[])[],
): boolean {
  const last = rows.at(-1)?.cells ?? [];
  if (rows.length < 2) return false;
  const matchesOnlyLastRow = (label: RegExp, at: number) =>
    rows.findIndex(({ cells }) => label.test(cells[at] ?? "")) === rows.length - 1;
  const firstFilled = last.findIndex((cell) => cell !== "");
  if (matchesOnlyLastRow(totalLabel, firstFilled)) return true;
  return (
    rows.length > 2 &&
    matchesOnlyLastRow(possibleLabel, 0) &&
    getNumberColumns().some(endsWithSumOrMean)
  );
}

function endsWithSumOrMean(column: readonly number[]): boolean {
  const last = column.at(-1) as number;
  const valuesAbove = column.slice(0, -1).filter(Number.isFinite);
  const sum = valuesAbove.reduce((total, value) => total + value, 0);
  // A saved total is rounded to the digits that the sheet showed.
  const decimals = String(last).split(".")[1]?.length;
  const tolerance = Math.abs(last) * 1e-9 + (decimals === undefined ? 0 : 0.5 * 10 ** -decimals);
  const equalsLast = (value: number) => Math.abs(value - last) <= tolerance;
  const isConstant = valuesAbove.every((value) => value === last);
  return (
    Number.isFinite(last) &&
    !isConstant &&
    (equalsLast(sum) || equalsLast(sum / valuesAbove.length))
  );
}
