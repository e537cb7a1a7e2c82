// The sort order of table cells, shared by the terminal output and the report.
//
// Convert each cell with `toSortKey`, and then sort with `compareKeys`.

const decimalPattern = /^\s*[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?\s*$/i;
const nonFinitePattern = /^\s*(?:([-+]?)inf(?:inity)?|(nan))\s*$/i;

/** Returns a cell's numeric value. Strings are parsed, because the inputs and outputs of commands are text. */
export function numberIn(cell: unknown): number | undefined {
  if (typeof cell === "number") return cell;
  if (typeof cell === "bigint" || cell instanceof Number) return Number(cell);
  if (typeof cell !== "string") return undefined;
  if (decimalPattern.test(cell)) return Number(cell);
  const [match, sign, nan] = nonFinitePattern.exec(cell) ?? [];
  if (match === undefined) return undefined;
  return nan ? Number.NaN : Number(`${sign}Infinity`);
}

/** Null for a missing value or NaN. */
export type SortKey = number | bigint | string | null;

export function toSortKey(cell: unknown): SortKey {
  if (cell === null || cell === undefined) return null;
  if (typeof cell === "bigint") return cell;
  // Integers this long would lose precision as doubles.
  if (typeof cell === "string" && /^-?\d{16,}$/.test(cell)) return BigInt(cell);
  const number = numberIn(cell);
  if (number !== undefined) return Number.isNaN(number) ? null : number;
  return typeof cell === "string" ? cell : JSON.stringify(cell);
}

let collator: Intl.Collator | undefined;

const typeRank = (key: SortKey): number => (key === null ? 2 : Number(typeof key === "string"));

/** In both directions, numbers come first and missing values last. `sub-2` comes before `sub-10`. */
export function compareKeys(a: SortKey, b: SortKey, descends = false): number {
  if (a === null || b === null || typeRank(a) !== typeRank(b)) return typeRank(a) - typeRank(b);
  const sign = descends ? -1 : 1;
  if (typeof a !== "string" && typeof b !== "string") return sign * (Number(a > b) - Number(a < b));
  // Created lazily, because that takes milliseconds and most processes never need it.
  collator ??= new Intl.Collator("en", { numeric: true });
  return sign * collator.compare(String(a), String(b));
}
