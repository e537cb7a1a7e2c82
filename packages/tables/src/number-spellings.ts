// Recognizes numbers as spreadsheets write them in different countries, with decimal commas, thousands
// separators and typographic minus signs.
//
// `withoutGrouping` removes spaces and apostrophes between digits. `toDecimalPoint` is for columns with decimal
// commas, and `withoutCommaGroups` for those in which commas separate thousands. `looksLikeNumber` accepts more
// spellings, but converts nothing.

const groupedDigits = /^[+-]?[1-9]\d{0,2}(?:[ \u00a0\u202f\u2009'’]\d{3})+(?:[.,]\d+)?$/;

/** Converts `−1 250.5` and `-1'250.5` to `-1250.5`. Returns other text unchanged. */
export function withoutGrouping(cell: string): string {
  const signed = cell.replace(/^\u2212(?=\d)/, "-");
  return groupedDigits.test(signed) ? signed.replaceAll(/[^\d.,+-]/g, "") : signed;
}

/** Converts `1.234,5` and `1 234,5` to `1234.5`. Returns other text unchanged. */
export function toDecimalPoint(cell: string): string {
  const stripped = withoutGrouping(cell);
  return /^[+-]?(?:\d+|[1-9]\d{0,2}(?:\.\d{3})+)(?:,\d+)?(?:[eE][+-]?\d+)?$/.test(stripped)
    ? stripped.replaceAll(".", "").replace(",", ".")
    : stripped;
}

const commaGroups = /^[+-]?[1-9]\d{0,2}(?:,\d{3})+(\.\d+)?$/;

/** Converts `1,080.5` to `1080.5`. A `1,080` alone could be a fraction or a list, so some cell must have both marks. */
export function withoutCommaGroups(cells: string[]): string[] {
  if (!cells.some((cell) => commaGroups.exec(cell)?.[1])) return cells;
  return cells.map((cell) => (commaGroups.test(cell) ? cell.replaceAll(",", "") : cell));
}

/** Also matches Indian grouping, as in `12,34,567`. */
const digits = String.raw`(?:\d*|[1-9]\d{0,2}(?:[\s'\u2019.,]\d{2})*(?:[\s'\u2019.,]\d{3})+)(?:[.,]\d+)?`;
const sign = String.raw`[-+\u2212\u2013]?`;
const unit = String.raw`(?:\s?[%\p{Sc}]\s?)?`;
const formattedNumber = new RegExp(
  String.raw`^(?=.*\d)\(?${sign}${unit}${sign}${digits}(?:[eE][-+]?\d+)?${unit}[-)]?$`,
  "u",
);

/** Whether a person would read it as a number: `1,250.50`, `1 250`, `12 %`, `$5`, `(3.5)`. */
export const looksLikeNumber = (cell: string): boolean =>
  formattedNumber.test(cell.normalize("NFKC"));
