// Parses and formats sizes and durations as Dask does ("4 GiB", "4GB", "500ms", "2h"). Start at `parseBytes` and
// `parseDurationMs`, which also accepts the clock times of batch systems. The file ends with `formatStamp`, for
// times in file names, and `parseExactNumber`, for numbers that users have typed.
import { ConfigError } from "./errors.js";

const prefixLetters = "kmgtp";
const byteUnits = new Map<string, number>([
  ["", 1],
  ["b", 1],
]);
for (const [index, letter] of [...prefixLetters].entries()) {
  // As in dask a lone letter is decimal: "4G" is 4·10⁹, only "4Gi" and "4GiB" are binary.
  byteUnits.set(letter, 1000 ** (index + 1)).set(`${letter}b`, 1000 ** (index + 1));
  byteUnits.set(`${letter}i`, 1024 ** (index + 1)).set(`${letter}ib`, 1024 ** (index + 1));
}

const [second, minute, hour, day] = [1000, 60_000, 3_600_000, 86_400_000] as const;
const durationUnits = new Map<string, number>();
for (const [names, valueMs] of [
  ["ns nanosecond nanoseconds", 1e-6],
  ["us µs microsecond microseconds", 1e-3],
  ["ms millisecond milliseconds", 1],
  ["s sec secs second seconds", second],
  ["m min mins minute minutes", minute],
  ["h hr hrs hour hours", hour],
  ["d day days", day],
  ["w week weeks", 7 * day],
] as const) {
  for (const name of names.split(" ")) durationUnits.set(name, valueMs);
}

const quantityPattern = /^([+-]?(?:\d[\d_]*(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?)?(\p{L}*|%)$/iu;

interface Quantity {
  amount: number;
  unit: string;
}

function parseQuantity(text: string): Quantity | undefined {
  const match = quantityPattern.exec(text.replaceAll(/\s/g, ""));
  if (match === null || match[0] === "") return undefined;
  // As in Dask, the number defaults to 1, so "MB" is one megabyte.
  const amount = match[1] === undefined ? 1 : Number(match[1].replaceAll("_", ""));
  return { amount, unit: match[2]!.toLowerCase() };
}

export interface ParseBytesOptions {
  /**
   * The total in bytes to which fractions refer. If set, bare numbers up to 1 (`0.5`, `"0.5"`) and
   * percentages (`"50%"`) are fractions of it, as in Dask's memory limits.
   */
  wholeBytes?: number;
}

/**
 * Parses a size as Dask does. Decimal units (`kB`, `MB`, `GB`, `k`, `M`, `G`) are powers of 1000, and
 * binary units (`KiB`, `MiB`, `GiB`, `Ki`, …) are powers of 1024. Case does not matter.
 *
 * @param value - a number of bytes, or a string such as `"4 GiB"`, `"500MB"` or `"1e6"`
 * @param options - `wholeBytes`: the total to which fractions refer
 * @returns the number of bytes, rounded down
 * @throws ConfigError `CONFIG_VALUE` if the value is not a size, or is negative
 * @example
 * ```ts
 * parseBytes("4 GiB"); // 4294967296
 * parseBytes(0.5, { wholeBytes: 8e9 }); // 4000000000
 * ```
 */
export function parseBytes(value: number | string, options: ParseBytesOptions = {}): number {
  const parsed = typeof value === "number" ? { amount: value, unit: "" } : parseQuantity(value);
  const bytes = parsed && toBytes(parsed, options.wholeBytes);
  if (bytes !== undefined && bytes >= 0 && Number.isFinite(bytes)) return Math.floor(bytes);
  throw new ConfigError(
    `${JSON.stringify(value)} is not a size; write a number and a unit such as "4 GiB" or "500 MB"`,
    { code: "CONFIG_VALUE" },
  );
}

function toBytes({ amount, unit }: Quantity, wholeBytes?: number): number | undefined {
  if (wholeBytes !== undefined) {
    if (unit === "%" && amount <= 100) return (amount / 100) * wholeBytes;
    if (unit === "" && amount <= 1) return amount * wholeBytes;
  }
  const scale = byteUnits.get(unit);
  return scale === undefined ? undefined : amount * scale;
}

export interface ParseDurationOptions {
  /** The unit of bare numbers; default: seconds, as in Dask. */
  defaultUnit?: "ms" | "s" | "m" | "h";
}

/**
 * Parses a duration as Dask does. Also accepts the clock times of batch systems: `mm:ss`, `hh:mm:ss`,
 * `d-hh`, `d-hh:mm` and `d-hh:mm:ss`.
 *
 * @param value - a number (in `defaultUnit`, or seconds), or a string such as `"500ms"`
 * @returns milliseconds, possibly fractional
 * @throws ConfigError `CONFIG_VALUE` if the value is not a duration, or is negative
 * @example
 * ```ts
 * parseDurationMs("1 min"); // 60000
 * parseDurationMs("1-00:00:00"); // 86400000
 * ```
 */
export function parseDurationMs(
  value: number | string,
  options: ParseDurationOptions = {},
): number {
  const fallback = options.defaultUnit ?? "s";
  const parsed = typeof value === "number" ? { amount: value, unit: "" } : parseQuantity(value);
  const scale = parsed && durationUnits.get(parsed.unit || fallback);
  const durationMs =
    parsed !== undefined && scale !== undefined
      ? parsed.amount * scale
      : typeof value === "string"
        ? parseClockMs(value.trim())
        : undefined;
  if (durationMs !== undefined && durationMs >= 0 && Number.isFinite(durationMs)) {
    return durationMs;
  }
  throw new ConfigError(
    `${JSON.stringify(value)} is not a duration; write "500ms", "5s", "2h" or "01:00:00"`,
    { code: "CONFIG_VALUE" },
  );
}

function parseClockMs(text: string): number | undefined {
  const matchWithDays = /^(\d+)-(\d+)(?::(\d+))?(?::(\d+))?$/.exec(text);
  if (matchWithDays)
    return clockMs(matchWithDays[1], matchWithDays[2], matchWithDays[3], matchWithDays[4]);
  const clock = /^(?:(\d+):)?(\d+):(\d+)$/.exec(text);
  return clock ? clockMs(undefined, clock[1], clock[2], clock[3]) : undefined;
}

function clockMs(...[days, hours, minutes, seconds]: (string | undefined)[]): number {
  const part = (text: string | undefined) => (text === undefined ? 0 : Number(text));
  return part(days) * day + part(hours) * hour + part(minutes) * minute + part(seconds) * second;
}

export { formatBytes } from "@acme/runtime/text";

/**
 * Prints a duration as dask does: two units above ten minutes, two decimals below.
 *
 * @param durationMs - milliseconds
 * @example
 * ```ts
 * formatDuration(1234); // "1.23 s"
 * formatDuration(9_000_000); // "2hr 30m"
 * ```
 */
export function formatDuration(durationMs: number): string {
  const wholeUnits = (value: number, unit: number) => Math.trunc(value / unit);
  if (durationMs > 2 * day) {
    return `${wholeUnits(durationMs, day)}d ${wholeUnits(durationMs % day, hour)}hr`;
  }
  if (durationMs > 2 * hour) {
    return `${wholeUnits(durationMs, hour)}hr ${wholeUnits(durationMs % hour, minute)}m`;
  }
  if (durationMs > 10 * minute) {
    return `${wholeUnits(durationMs, minute)}m ${wholeUnits(durationMs % minute, second)}s`;
  }
  if (durationMs >= second) return `${(durationMs / second).toFixed(2)} s`;
  if (durationMs >= 1) return `${durationMs.toFixed(2)} ms`;
  return `${(durationMs * 1000).toFixed(2)} us`;
}

/**
 * Formats a timestamp for file names, such as `20261231-235959`, in the user's local time.
 *
 * @example
 * ```ts
 * formatStamp(new Date(2026, 11, 31)); // "20261231-000000"
 * ```
 */
export function formatStamp(time: Date): string {
  const padTwo = (value: number) => String(value).padStart(2, "0");
  const day = `${time.getFullYear()}${padTwo(time.getMonth() + 1)}${padTwo(time.getDate())}`;
  return `${day}-${padTwo(time.getHours())}${padTwo(time.getMinutes())}${padTwo(time.getSeconds())}`;
}

/**
 * Parses a number unless that would lose information, such as the zeros of `007` or the digits of a long
 * id.
 *
 * @param text - must have no surrounding whitespace
 * @returns undefined if the text should stay a string
 * @example
 * ```ts
 * parseExactNumber("-1.5e3"); // -1500
 * parseExactNumber("007"); // undefined
 * ```
 */
export function parseExactNumber(text: string): number | undefined {
  const isNumber = /^[+-]?(?:(?:0|[1-9]\d*)(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/.test(text);
  const value = Number(text);
  if (!isNumber || !Number.isFinite(value)) return undefined;
  return /^[+-]?\d+$/.test(text) && !Number.isSafeInteger(value) ? undefined : value;
}
