// Finds the lines of a table that seem to be no rows of data, and would silently become calls: totals, units,
// comments and repeated headers. Start at `findStrayLines`. These are guesses, so no line is dropped because of them.
import { isMissingText } from "@acme/runtime/text";
import { isName, isNumber, isNumericColumn } from "./header-search.js";
import { tableLimits } from "./limits.js";
import type { Line } from "./table-cells.js";

export interface StrayLine extends Line {
  /** What the line looks like, such as "a total". */
  readonly kind: string;
}

/** Returns the columns as numbers, with NaN for other cells. */
type NumberColumns = (rows: readonly Line[]) => readonly (readonly number[])[];

/** Returns the stray lines in the order of the file. The header is among them if it looks like a comment. */
export function findStrayLines(
  header: Line,
  rows: readonly Line[],
  toNumbers: NumberColumns,
): StrayLine[] {
  const found: StrayLine[] = [];
  let rest = rows;
  const take = (kind: string, lines: readonly Line[]) => {
    if (lines.length === 0) return;
    const taken = new Set(lines);
    for (const line of lines) found.push({ ...line, kind });
    rest = rest.filter((row) => !taken.has(row));
  };
  if (isCommentAboveHeader(header, rows)) return [{ ...header, kind: "a comment" }];
  take("a comment", commentRows(rest));
  take("a note", footnotes(header, rest));
  take("a second header", header.cells.length > 1 ? rest.filter(equals(header)) : []);
  take("a row of units", unitRows(rest));
  take("a total", totalRows(rest, toNumbers));
  return found.sort((one, other) => one.line - other.line);
}

const equals = (header: Line) => (row: Line) =>
  header.cells.every((name, at) => row.cells[at] === name);

const firstCell = ({ cells }: Line): string => cells[0] ?? "";

/** NumPy's `# x,y` and QIIME's `#SampleID` are headers. */
function isCommentAboveHeader(header: Line, [first, ...rest]: readonly Line[]): boolean {
  if (!/^#./.test(firstCell(header)) || !first?.cells.every(isName)) return false;
  return /^#\s/.test(firstCell(header)) || first.cells.some((_, at) => isNumericColumn(rest, at));
}

/** Values may begin with `#` too: colours, a spreadsheet's errors, and ids if most rows have such a one. */
function commentRows(rows: readonly Line[]): Line[] {
  const marked = rows.filter((row) => /^#(?![\da-f]{6}$|N\/A$|\S+[!?]$)/i.test(firstCell(row)));
  if (marked.length * 2 <= rows.length) return marked;
  return marked.filter((row) => /^#+\s/.test(firstCell(row)));
}

/** Returns the last rows if they hold only a remark, such as `Source: lab book`. */
function footnotes(header: Line, rows: readonly Line[]): readonly Line[] {
  const isRemark = (row: Line) =>
    /^\*|\s/.test(firstCell(row)) && row.cells.slice(1).every((cell) => cell === "");
  const end = rows.findLastIndex((row) => !isRemark(row)) + 1;
  if (header.cells.length < 2 || end === 0 || end === rows.length) return [];
  // Among names with spaces, such a row may just lack its values.
  const hasSpaces = rows.slice(0, end).some((row) => /\s/.test(firstCell(row)));
  return rows.slice(end).filter((row) => !hasSpaces || /^\*|:\s/.test(firstCell(row)));
}

const unitWords = [
  "[kcdmµμunp]?(?:g|m|l|s|mol|v|a|w|j|hz|pa|gy|bq)[²³23]?|[kmgt]i?b|°[cf]?|%|‰|mmhg|bpm|ppm|db",
  "min|sec|h|hrs?|d|yrs?|(?:year|month|week|day|hour|minute|second|degree|count|point|unit)s?",
  "deg|rad|px|iu|eur|usd|kcal|bar|percent|int(?:eger)?|float|double|numeric|number",
].join("|");
const unit = new RegExp(`^(?:${unitWords})(?:[/·* ](?:${unitWords}))*$`, "i");
const bracketedUnit = /^[[(][^,'"]*[\p{L}%][^,'"]*[\])]$/u;
/** Words that stand for a number in a table of parameters. */
const setting = /^(?:auto|default|none|null|all|off|true|false)$/i;

/** Returns the first rows if they have no number, but units above the numbers of the other rows. */
function unitRows(rows: readonly Line[]): readonly Line[] {
  const count = rows.findIndex(({ cells }) => cells.some(isNumber));
  if (count < 1 || count > tableLimits.unitRows) return [];
  const below = rows.slice(count);
  const numeric = (below[0] as Line).cells.map((_, at) => isNumericColumn(below, at));
  return rows.slice(0, count).filter(({ cells }) => {
    const words = cells.filter((cell, at) => numeric[at] && !/^[-–?.]*$/.test(cell));
    const labels = words.filter((cell) => !isMissingText(cell) && !setting.test(cell));
    const hasNoId = /^(?:[-–]*|units?)$/i.test(cells[0] ?? "");
    return (
      (hasNoId &&
        cells.some((cell, at) => numeric[at] && !isMissingText(cell) && !setting.test(cell))) ||
      labels.some((cell) => unit.test(cell) || bracketedUnit.test(cell)) ||
      new Set(labels).size > 1
    );
  });
}

const totalWords = [
  "(?:(?:grand|sub)[ -]?)?tota(?:ls?|le|al|lt|ux)(?: g[eé]n[eé]ral)?",
  "gesamt(?:summe|ergebnis)?|insgesamt|(?:zwischen)?summ[ae]|somme",
  "итого|合計|合计|总计",
];
const totalLabel = new RegExp(String.raw`^(?:${totalWords.join("|")})(?: ?\(.*\))? ?:?$`, "i");

/** Labels that may also be ordinary values, such as a method's name. They count only if the numbers add up. */
const possibleLabel =
  /^(?:sum|Σ|all|all .*|overall|mean|average|avg|mittelwert|moyenne|ergebnis|total .*|.* total)? ?:?$/i;

/** Labels of the rows that may follow a total or a mean. */
const statisticLabel = /^(?:s[de]|sem|std|stdev|median|min|max|n|count)\.? ?:?$/i;

const labelOf = ({ cells }: Line): string => cells.find((cell) => cell !== "") ?? "";
const isTotal = (row: Line): boolean => totalLabel.test(labelOf(row));
const mayBeTotal = (row: Line): boolean => isTotal(row) || possibleLabel.test(firstCell(row));

function totalRows(rows: readonly Line[], toNumbers: NumberColumns): Line[] {
  const isSummary = (row: Line) => mayBeTotal(row) || statisticLabel.test(firstCell(row));
  const end = rows.findLastIndex((row) => !isSummary(row)) + 1;
  const body = rows.slice(0, end);
  if (end === 0 || (end === rows.length && !body.some(isTotal))) return [];
  const columns = toNumbers(rows);
  const dataRows = body.flatMap((row, at) => (isTotal(row) ? [] : at));
  const sumsUp = (at: number, summed: readonly number[]) =>
    columns.some((column) =>
      isSumOrMean(
        column[at] as number,
        summed.map((one) => column[one] as number),
      ),
    );
  const inner = innerTotals(body, dataRows, sumsUp);
  const hasLabelAbove = (row: Line) => dataRows.some((at) => rows[at]?.cells[0] === row.cells[0]);
  const isCategory = inner.length === 0 && body.some(isTotal);
  const isFinalTotal = (row: Line, at: number) =>
    // A row that has only texts sums up nothing.
    (isTotal(row) && !isCategory && row.cells.some((cell) => cell === "" || isNumber(cell))) ||
    (mayBeTotal(row) && (isTotal(row) || !hasLabelAbove(row)) && sumsUp(end + at, dataRows));
  const last = rows.slice(end, end + tableLimits.summaryRows);
  const first = last.findIndex(isFinalTotal);
  const isSubtotal = inner.length > 0 && last.some(isTotal);
  return [...inner, ...(first < 0 && !isSubtotal ? [] : last.slice(Math.max(first, 0)))];
}

/** Returns the totals above and between the rows. `total` is also a common category, so all must add up. */
function innerTotals(
  body: readonly Line[],
  dataRows: readonly number[],
  sumsUp: (at: number, summed: readonly number[]) => boolean,
): Line[] {
  const positions = body.flatMap((row, at) => (isTotal(row) ? at : []));
  const addsUp = (at: number, nth: number) => {
    const from = (positions[nth - 1] ?? -1) + 1;
    return sumsUp(at, at === 0 ? dataRows : Array.from({ length: at - from }, (_, k) => from + k));
  };
  return positions.every(addsUp) ? positions.map((at) => body[at] as Line) : [];
}

function isSumOrMean(total: number, cells: readonly number[]): boolean {
  const values = cells.filter(Number.isFinite);
  const sum = values.reduce((one, other) => one + other, 0);
  // A saved total is rounded to the digits that the sheet showed.
  const decimals = String(total).split(".")[1]?.length;
  const tolerance = Math.abs(total) * 1e-9 + (decimals === undefined ? 0 : 0.5 * 10 ** -decimals);
  const equalsTotal = (value: number) => Math.abs(value - total) <= tolerance;
  const isConstant = values.every((value) => value === total);
  // The third of the rows 1, 2, 3 is no sum.
  const isCounting = total === values.length + 1 && values.every((value, at) => value === at + 1);
  return (
    values.length > 1 &&
    !isConstant &&
    !isCounting &&
    (equalsTotal(sum) || equalsTotal(sum / values.length))
  );
}
