// The cells of tables as people and spreadsheets get them.
// Knows no file format.

const formula = /^'*(?:[\t\r\n]|\s*[-+=@＝＋－＠])/;
const number = /^[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?$/i;

export const isNumberText = (text: string): boolean => number.test(text);

/**
 * With an apostrophe before what a spreadsheet would run as a formula. A text that looks like an escaped one
 * gets another, so that the apostrophe can be taken off again.
 */
export const withoutFormula = (text: string): string =>
  formula.test(text) && !isNumberText(text) ? `'${text}` : text;

/** Whole numbers are exact, and others have six digits. */
export function roundedText(value: number): string {
  if (Number.isSafeInteger(value) || !Number.isFinite(value)) return String(value);
  const rounded = Number(value.toPrecision(6));
  return Math.abs(rounded) < 1e-4 || Math.abs(rounded) >= 1e15
    ? rounded.toExponential()
    : String(rounded);
}

/** An input in a sentence, where a missing value and an empty text have to be seen. */
export const inputText = (cell: unknown): string => (cell === "" ? '""' : String(cell));
