// Formats sizes, counts, times and user-supplied text for messages, scripts and the dashboard.

/**
 * Shortens text to `chars` characters plus an ellipsis. The middle is removed, because paths differ at
 * their ends.
 */
export function shortenMiddle(text: string, chars: number): string {
  if (text.length <= chars) return text;
  const head = Math.floor(chars / 3);
  return `${text.slice(0, head)}…${text.slice(head - chars)}`;
}

/** Formats a count with its noun: `1 call`, `2 calls`. */
export const pluralize = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;

/** Quotes text as a single POSIX shell word. */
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

/** Truncates text to `chars` characters plus an ellipsis. */
export const shortenEnd = (text: string, chars: number): string =>
  text.length > chars ? `${text.slice(0, chars)}…` : text;

/** Formats a duration as `01:46`, or as `1:02:03` if it is at least an hour. */
export function formatClock(wholeSeconds: number): string {
  const pad = (part: number) => String(part).padStart(2, "0");
  const minutes = `${pad(Math.floor(wholeSeconds / 60) % 60)}:${pad(wholeSeconds % 60)}`;
  return wholeSeconds < 3_600 ? minutes : `${Math.floor(wholeSeconds / 3_600)}:${minutes}`;
}

/** Formats a wall time, always with hours (`0:01:00`), because batch systems disagree on what `01:00` means. */
export const formatWalltime = (seconds: number): string =>
  formatClock(Math.round(seconds)).replace(/^\d\d:\d\d$/, "0:$&");

/** Formats a duration in words, as in `0.25 s` or `3 h 5 min`. */
export function secondsText(seconds: number): string {
  const [minutes, rest] = [Math.floor(Math.round(seconds) / 60), Math.round(seconds) % 60];
  if (minutes >= 60) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return minutes > 0 ? `${minutes} min ${rest} s` : `${Number(seconds.toPrecision(2))} s`;
}

/** The inside of a progress bar, which is full only when `fraction` is 1. */
export const barText = (fraction: number, width: number, empty = " "): string =>
  "#".repeat(Math.floor(width * fraction)).padEnd(width, empty);

/** Formats a size in MB or GB, the decimal units in which users request memory. */
export const sizeText = (bytes: number): string =>
  bytes < 1e9 ? `${Math.round(bytes / 1e6)} MB` : `${Number((bytes / 1e9).toFixed(1))} GB`;
