// Formats table cells for display and for spreadsheets.

const formulaPattern = /^'*(?:[\t\r\n]|\s*[-+=@＝＋－＠])/;
const numberPattern = /^[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?$/i;

export const isNumberText = (text: string): boolean => numberPattern.test(text);

/**
 * Prefixes an apostrophe to text that a spreadsheet would run as a formula. Text that already looks escaped
 * gets another apostrophe, so that the escaping is reversible.
 */
export const escapeFormula = (text: string): string =>
  formulaPattern.test(text) && !isNumberText(text) ? `'${text}` : text;

/** Formats integers exactly, and other numbers with six significant digits. */
export function roundedText(value: number): string {
  if (Number.isSafeInteger(value) || !Number.isFinite(value)) return String(value);
  const rounded = Number(value.toPrecision(6));
  return Math.abs(rounded) < 1e-4 || Math.abs(rounded) >= 1e15
    ? rounded.toExponential()
    : String(rounded);
}

/** Formats an input for use in a sentence, keeping missing values and empty strings visible. */
export const inputText = (cell: unknown): string => (cell === "" ? '""' : String(cell));
