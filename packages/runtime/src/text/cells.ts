// Formats table cells for display and for spreadsheets.

const formulaPattern = /^'*(?:[\t\r\n]|\s*[-+=@＝＋－＠])/;
const numberPattern = /^[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?$/i;

export const isNumberText = (text: string): boolean => numberPattern.test(text);

const startsLikeFormula = (text: string): boolean =>
  formulaPattern.test(text) && !isNumberText(text);

/**
 * Prefixes an apostrophe to text that a spreadsheet would run as a formula. Labels such as `+` and `-/-` have
 * nothing to evaluate. Text that already looks escaped gets another apostrophe, so that this is reversible.
 */
export const escapeFormula = (text: string): string =>
  startsLikeFormula(text) && !/^[-+][-+/]*$/.test(text) ? `'${text}` : text;

/** Reverses {@link escapeFormula}. */
export const unescapeFormula = (text: string): string =>
  text.startsWith("'") && startsLikeFormula(text.slice(1)) ? text.slice(1) : text;

/** Whether a table cell stands for a missing value: `n/a`, `NA`, `NaN` or an empty string. */
export const isMissingText = (text: string): boolean => /^(?:n\/a|na|nan)?$/i.test(text);

/** Formats integers exactly, and other numbers with six significant digits. */
export function roundedText(value: number): string {
  if (Number.isSafeInteger(value) || !Number.isFinite(value)) return String(value);
  const rounded = Number(value.toPrecision(6));
  return Math.abs(rounded) < 1e-4 || Math.abs(rounded) >= 1e15
    ? rounded.toExponential()
    : String(rounded);
}

/**
 * Matches text that a filter would misread unless it is quoted. In order: empty or `null`; a leading quote or outer
 * whitespace; a tab or line break; a comparison operator; `and` or `or`; a comma, unless the text starts with a
 * bracket.
 */
const needsQuotesPattern =
  /^$|^null$|^[\s"“]|\s$|[\t\r\n]|.[<>=≤≥≠]|\s(?:or|and)\s|^[^[({].*,|^,/is;

/** Formats an input for a condition such as `model = forest`, which the report's filter can read back. */
export const inputText = (cell: unknown): string =>
  typeof cell === "string" && needsQuotesPattern.test(cell) ? JSON.stringify(cell) : String(cell);
