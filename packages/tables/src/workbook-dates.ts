// Converts a workbook's dates, times and durations to ISO 8601 text without a time zone. They are stored as
// numbers of days, and only the cell's format distinguishes them from other numbers.

/** What a number format shows. A date may have a time as well. */
export type TimeKind = "date" | "time" | "duration";

/** The id ranges of built-in formats, which files use without defining them (ECMA-376 part 1, 18.8.30). */
const builtInFormats: readonly (readonly [number, number, TimeKind])[] = [
  [14, 17, "date"],
  [18, 21, "time"],
  [22, 22, "date"],
  [27, 31, "date"],
  [32, 33, "time"],
  [34, 36, "date"],
  [45, 45, "time"],
  [46, 46, "duration"],
  [47, 47, "time"],
  [50, 58, "date"],
  [71, 74, "date"],
  [75, 76, "time"],
  [77, 77, "date"],
  [78, 78, "time"],
  [79, 79, "duration"],
  [80, 80, "time"],
  [81, 81, "date"],
];

/**
 * @param code - the format string, if the file defines one
 * @returns undefined for formats of ordinary numbers
 */
export function classifyTimeFormat(id: number, code: string | undefined): TimeKind | undefined {
  if (code === undefined) {
    return builtInFormats.find(([first, last]) => id >= first && id <= last)?.[2];
  }
  const withoutLiterals = code.toLowerCase().replaceAll(/"[^"]*"|[\\_*]./g, "");
  if (/\[(?:h+|m+|s+)\]/.test(withoutLiterals)) return "duration";
  const symbols = withoutLiterals.replaceAll(/\[[^\]]*\]|general|am\/pm|a\/p|(?<=s)[.,]0+/g, "");
  // Letters beside digit placeholders are a unit, as in `0.0 mm`.
  if (/[0#?]/.test(symbols)) return undefined;
  if (/[yd]|mmm|aaa/.test(symbols)) return "date";
  if (/[hs]/.test(symbols)) return "time";
  return /[me]/.test(symbols) ? "date" : undefined;
}

const dayMs = 86_400_000;

/**
 * Formats days as `2024-02-01`, `2024-02-01T14:30:05`, `09:15:00`, or `36:30:00` for a duration.
 *
 * @param is1904 - whether the workbook counts days from 1904, as Excel for Mac used to
 * @returns undefined if the number is outside the calendar
 */
export function timeText(days: number, kind: TimeKind, is1904: boolean): string | undefined {
  // Round to milliseconds, the most that spreadsheets show, because fractions of a day are inexact in
  // binary.
  const ms = Math.round(days * dayMs);
  if (kind === "duration" || (kind === "time" && ms < 0)) return clockText(ms);
  // A small day count is a time that has passed midnight. A large one is a real date, which is kept.
  if (kind === "time" && days < 366) return clockText(ms % dayMs);
  // Day 0 of the 1900 system is a time without a date.
  if (!is1904 && ms >= 0 && ms < dayMs) return clockText(ms);
  // Excel counts a 29 February 1900, which did not exist.
  const start1900 = Date.UTC(1899, 11, days > 0 && days < 60 ? 31 : 30);
  const date = new Date((is1904 ? Date.UTC(1904, 0, 1) : start1900) + ms);
  const year = date.getUTCFullYear();
  return year >= 1 && year <= 9999 ? shortIsoText(date.toISOString()) : undefined;
}

/** Shortens ISO 8601 text by dropping `Z`, a zero fraction, and a time of midnight after a date. */
export const shortIsoText = (iso: string): string =>
  iso.replace(/(?:\.0+)?Z?$/, "").replace(/T00:00:00$|^T/, "");

function clockText(ms: number): string {
  const absoluteMs = Math.abs(ms);
  const hours = String(Math.floor(absoluteMs / 3_600_000)).padStart(2, "0");
  const rest = new Date(absoluteMs % 3_600_000).toISOString().slice(13);
  return shortIsoText(`${ms < 0 ? "-" : ""}${hours}${rest}`);
}
