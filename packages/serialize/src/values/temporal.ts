// Converts the values of Temporal to plain data and back, without loss.
import { FunctionShipError } from "../ship-error.js";

/** What `from` of a Temporal class accepts. */
type TemporalData = string | Readonly<Record<string, number>>;

const durationFields = [
  ...["years", "months", "weeks", "days", "hours", "minutes", "seconds"],
  ...["milliseconds", "microseconds", "nanoseconds"],
];

interface ZonedDateTime {
  readonly timeZoneId: string;
  readonly calendarId: string;
  toInstant(): object;
}

/** Returns the class of Temporal with this name, or undefined if this runtime has none. */
export const temporalClass = (type: string) =>
  (globalThis as { Temporal?: Record<string, { prototype: object; from?(data: unknown): object }> })
    .Temporal?.[type];

/** Returns the data from which `Temporal[type].from` recreates the value. */
export function temporalData(type: string, value: object): TemporalData {
  if (type === "Duration") {
    // Its text would turn 1500 milliseconds into 1.5 seconds, which has other fields.
    return Object.fromEntries(durationFields.map((name) => [name, Reflect.get(value, name)]));
  }
  if (type === "ZonedDateTime") {
    // Its text rounds the offset to minutes, and is rejected where the time zone has other rules.
    const zoned = value as ZonedDateTime;
    return `${zoned.toInstant()}[${zoned.timeZoneId}][u-ca=${zoned.calendarId}]`;
  }
  // A subclass may have overridden `toString`.
  return (temporalClass(type)?.prototype ?? value).toString.call(value);
}

/** @param isForDisplay - whether a runtime without Temporal may return the data instead */
export function temporalValue(type: string, data: unknown, isForDisplay: boolean): unknown {
  const kind = temporalClass(type);
  if (kind?.from !== undefined) return kind.from(data);
  if (isForDisplay) return data;
  throw new FunctionShipError("BAD_DOCUMENT", {
    what: `the received value holds a Temporal.${type}, and Node ${process.versions.node} has no Temporal`,
    hint: "use Node 26 or newer here too, or send the value's text",
  });
}
