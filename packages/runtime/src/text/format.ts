// Sizes, counts and text of users, as they appear in messages, scripts and the dashboard.
// Must not know what they are about.

/** At most so many characters and a mark. The middle is left out, since paths differ at their ends. */
export function shortenMiddle(text: string, chars: number): string {
  if (text.length <= chars) return text;
  const head = Math.floor(chars / 3);
  return `${text.slice(0, head)}…${text.slice(head - chars)}`;
}

/** `1 call`, `2 calls`. */
export const counted = (count: number, what: string): string =>
  `${count} ${what}${count === 1 ? "" : "s"}`;

/** One word of a POSIX shell, whatever is in it. */
export const shellQuote = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

/**
 * Prints a size in binary units: as Dask does, or `short` for tables and charts.
 *
 * @example
 * ```ts
 * formatBytes(1_234_567); // "1.18 MiB"
 * formatBytes(1_234_567, "short"); // "1.2 MiB"
 * ```
 */
export function formatBytes(bytes: number, style: "dask" | "short" = "dask"): string {
  const isShort = style === "short";
  const prefixes = isShort ? "KMGTP" : "kMGTP";
  for (let power = prefixes.length; power > 0; power -= 1) {
    const amount = bytes / 1024 ** power;
    if (amount < (isShort ? 1 : 0.9)) continue;
    const shortDigits = amount < 9.95 ? 1 : 0;
    return `${amount.toFixed(isShort ? shortDigits : 2)} ${prefixes[power - 1]}iB`;
  }
  return `${isShort ? Math.round(bytes) : bytes} B`;
}

/** At most so many characters and a mark. */
export const shortenEnd = (text: string, chars: number): string =>
  text.length > chars ? `${text.slice(0, chars)}…` : text;

/** `01:46`, and `1:02:03` from an hour on. */
export function formatClock(wholeSeconds: number): string {
  const pad = (part: number) => String(part).padStart(2, "0");
  const minutes = `${pad(Math.floor(wholeSeconds / 60) % 60)}:${pad(wholeSeconds % 60)}`;
  return wholeSeconds < 3_600 ? minutes : `${Math.floor(wholeSeconds / 3_600)}:${minutes}`;
}

/** Always with hours, as `0:01:00`: batch systems disagree on what `01:00` means. */
export const formatWalltime = (seconds: number): string =>
  formatClock(Math.round(seconds)).replace(/^\d\d:\d\d$/, "0:$&");

/** The inside of a progress bar, which is full only when `share` is 1. */
export const barText = (share: number, width: number, empty = " "): string =>
  "#".repeat(Math.floor(width * share)).padEnd(width, empty);

/** In the decimal units in which people ask for memory. */
export const sizeText = (bytes: number): string =>
  bytes < 1e9 ? `${Math.round(bytes / 1e6)} MB` : `${Number((bytes / 1e9).toFixed(1))} GB`;
