// Prepares user-supplied text for a terminal: replaces control characters, measures and truncates text, and
// aligns tables.

/** Matches characters that move the cursor or change colour or text direction, but not parts of emoji. */
const controlCharacters = /(?![\u200d\ufe0e\ufe0f])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** Returns the text on one line, with control characters replaced. */
export const escapeControlChars = (text: string): string =>
  text.replace(/[\t\r\n]+/g, " ").replace(controlCharacters, "\ufffd");

const wideScripts = ["Han", "Hiragana", "Katakana", "Hangul"]
  .map((name) => `\\p{sc=${name}}`)
  .join("");
const wideCharPattern = new RegExp(
  `\\p{Emoji_Presentation}|\\ufe0f|[${wideScripts}\\u3000-\\u303e\\uff01-\\uff60\\uffe0-\\uffe6]`,
  "u",
);
const graphemes = new Intl.Segmenter("en", { granularity: "grapheme" });

const graphemeWidth = (grapheme: string): number => (wideCharPattern.test(grapheme) ? 2 : 1);

/** How many columns of a terminal a text takes. */
export function displayWidth(text: string): number {
  if (/^[\x20-\x7e]*$/.test(text)) return text.length;
  let width = 0;
  for (const { segment } of graphemes.segment(text)) width += graphemeWidth(segment);
  return width;
}

/** Truncates text to a display width, ending it with an ellipsis. */
export function truncateToWidth(text: string, width: number): string {
  if (displayWidth(text) <= width) return text;
  let remainingWidth = width - 1;
  let prefix = "";
  for (const { segment } of graphemes.segment(text)) {
    remainingWidth -= graphemeWidth(segment);
    if (remainingWidth < 0) break;
    prefix += segment;
  }
  return width > 0 ? `${prefix}…` : "";
}

const gap = "  ";
/** The width to which the first column may shrink before trailing columns are dropped. */
const minFirstColumnWidth = 16;

/**
 * Formats a table, with each column as wide as its widest cell.
 *
 * @param rows - the cells, with the most important column first
 * @param width - the maximum line width; to fit, the first column shrinks and then trailing columns are
 *   dropped
 */
export function tableLines(
  rows: readonly (readonly string[])[],
  width: number = Number.POSITIVE_INFINITY,
): string[] {
  const cells = rows.map((row) => row.map(escapeControlChars));
  const count = Math.max(0, ...cells.map((row) => row.length));
  const widths = Array.from({ length: count }, (_, column) =>
    Math.max(0, ...cells.map((row) => displayWidth(row[column] ?? ""))),
  );
  const otherColumnsWidth = () => widths.slice(1).reduce((sum, one) => sum + one + gap.length, 0);
  const [firstColumnWidth = 0] = widths;
  while (
    widths.length > 1 &&
    Math.min(firstColumnWidth, minFirstColumnWidth) + otherColumnsWidth() > width
  )
    widths.pop();
  if (firstColumnWidth + otherColumnsWidth() > width)
    widths[0] = Math.max(0, width - otherColumnsWidth());
  return cells.map((row) =>
    widths
      .map((room, column) => pad(truncateToWidth(row[column] ?? "", room), room))
      .join(gap)
      .trimEnd(),
  );
}

/** Formats a table as a single string, without a width limit. */
export const formatTable = (rows: readonly (readonly string[])[]): string =>
  tableLines(rows)
    .map((line) => `${line}\n`)
    .join("");

const pad = (text: string, width: number): string =>
  text + " ".repeat(Math.max(0, width - displayWidth(text)));
