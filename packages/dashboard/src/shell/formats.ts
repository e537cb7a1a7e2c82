// Formats numbers and times for all views. Unknown values appear as a dash, never as NaN, null or
// undefined.
import { callsOfKey } from "@acme/protocol/dashboard";
import { formatBytes } from "@acme/runtime/text";

const noValue = "–";
const isNumber = (value: unknown): value is number =>
  typeof value === "number" && Number.isFinite(value);
const integerFormat = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

type OptionalNumber = number | null | undefined;

/** Formats an integer, as in `12,345`. */
export const number = (value: OptionalNumber): string =>
  isNumber(value) ? integerFormat.format(value) : noValue;

/** Formats a count with its noun: `1 thread`, `2 threads`. */
export const count = (value: OptionalNumber, singular: string, plural = `${singular}s`): string =>
  `${number(value)} ${value === 1 ? singular : plural}`;

/** Names a map's task by its calls: `call 7`, `call 16 and 3 more`. Other tasks have only their key. */
export function taskName(key: string): string {
  const calls = callsOfKey(key);
  if (calls === undefined) return key;
  const others = calls.count > 1 ? ` and ${number(calls.count - 1)} more` : "";
  return `call ${calls.first}${others}${calls.attempt > 1 ? `, attempt ${calls.attempt}` : ""}`;
}

/** Formats a rate: `0.4`, `12`, `1,234`. */
export function rate(value: OptionalNumber): string {
  if (!isNumber(value)) return noValue;
  return value > 0 && value < 9.95 ? value.toFixed(1) : integerFormat.format(value);
}

/** Formats a size, as in `3.2 GiB`. */
export const bytes = (value: OptionalNumber): string =>
  isNumber(value) ? formatBytes(value, "short") : noValue;

/** Formats a duration: `350 µs`, `12 ms`, `3.4 s`, `5 min 10 s`, `3 h 20 min`, `2 d 4 h`. */
export function duration(ms: OptionalNumber): string {
  if (!isNumber(ms)) return noValue;
  if (ms <= 0) return "0 s";
  if (ms < 0.9995) return `${Math.round(ms * 1000)} µs`;
  if (ms < 999.5) return `${ms.toFixed(ms < 9.95 ? 1 : 0)} ms`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${(ms / 1000).toFixed(ms < 9950 ? 1 : 0)} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return formatTwoUnits([minutes, "min"], [seconds % 60, "s"]);
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return formatTwoUnits([hours, "h"], [minutes % 60, "min"]);
  return formatTwoUnits([Math.floor(hours / 24), "d"], [hours % 24, "h"]);
}

type Amount = readonly [value: number, unit: string];
const formatTwoUnits = ([a, unitOfA]: Amount, [b, unitOfB]: Amount): string =>
  `${a} ${unitOfA}${b > 0 ? ` ${b} ${unitOfB}` : ""}`;

/** Formats a percentage, as in `37 %`. Never rounds to 0 % or 100 %. */
export function percent(part: OptionalNumber, total: OptionalNumber): string {
  if (!isNumber(part) || !isNumber(total) || total <= 0) return noValue;
  const share = (100 * part) / total;
  if (share > 0 && share < 1) return "< 1 %";
  if (share > 99 && share < 100) return "99 %";
  return `${Math.round(share)} %`;
}

/** Formats the time of day, with the date unless it is today. */
export function clock(ms: OptionalNumber): string {
  if (!isNumber(ms)) return noValue;
  const date = new Date(ms);
  const time = date.toLocaleTimeString("en-GB");
  return date.toDateString() === new Date().toDateString()
    ? time
    : `${date.toLocaleDateString("en-GB", { day: "numeric", month: "short" })} ${time}`;
}

export const severities = ["debug", "info", "warn", "error"] as const;

/** Maps the log level names of Python and pino to a common severity. */
export function toSeverity(level: string): (typeof severities)[number] {
  if (/error|critical|fatal/i.test(level)) return "error";
  if (/warn/i.test(level)) return "warn";
  return /debug|trace/i.test(level) ? "debug" : "info";
}
