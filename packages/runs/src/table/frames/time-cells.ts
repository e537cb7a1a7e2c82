// Formats the times in a data frame as cells: dates as ISO 8601 with all their digits, and durations as seconds.
import type { FrameValues } from "@acme/python";
import { asFloat, orElse } from "@acme/runtime/values";

const secondDigits: Readonly<Record<string, number>> = { s: 0, ms: 3, us: 6, ns: 9 };
const secondsPerDay = 86_400;

/** Returns a function that formats a count of the column's unit. */
export function timeFormat({
  dtype,
  unit = "",
  timeZone,
}: FrameValues): (count: bigint) => unknown {
  if (unit === "D") return (days) => isoText(Number(days) * secondsPerDay).replace(/T.*/, "");
  const digits = secondDigits[unit] ?? 0;
  if (dtype?.startsWith("timedelta")) return (count) => asFloat(Number(`${count}e-${digits}`));
  const perSecond = 10n ** BigInt(digits);
  const offsetAt = timeZone ? offsetReader(timeZone) : () => "";
  return (count) => {
    const fraction = ((count % perSecond) + perSecond) % perSecond;
    const seconds = Number((count - fraction) / perSecond);
    const offset = offsetAt(seconds);
    const decimals = fraction === 0n ? "" : `.${String(fraction).padStart(digits, "0")}`;
    return isoText(seconds + secondsIn(offset)) + decimals + offset;
  };
}

/** Beyond the 270,000 years of a `Date`, only the number is left. */
const isoText = (seconds: number): string =>
  new Date(1000 * seconds).toJSON()?.replace(".000Z", "") ?? `${seconds} s since 1970`;

function secondsIn(offset: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = offset.slice(1).split(":").map(Number);
  return (offset.startsWith("-") ? -1 : 1) * (3600 * hours + 60 * minutes + seconds);
}

/** Returns a function for the zone's offset at a time, such as `+02:00`. An unknown zone is shown as UTC. */
function offsetReader(timeZone: string): (seconds: number) => string {
  const fixed = /^UTC([-+]\d\d:\d\d)?$/.exec(timeZone);
  if (fixed) return () => fixed[1] ?? "+00:00";
  const format = orElse(
    () => new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" }),
    undefined,
  );
  return (seconds) =>
    orElse(() => format?.format(1000 * seconds).split("GMT")[1], undefined) || "+00:00";
}
