// Converts between `Date` and Python's `datetime` and `date`. Microseconds are truncated to milliseconds,
// and only fixed-offset time zones are supported.
import { PythonValueError } from "../errors.js";
import { type PickleNode, PyObject, pyCall } from "../pickle/nodes.js";
import { readBytes } from "./arrays.js";

const dayMs = 86_400_000;

/** Reads a pickled `datetime`, treating a naive one as UTC. Returns undefined for an unsupported zone. */
export function readDatetime({ args }: PyObject): Date | undefined {
  const bytes = readBytes(args[0]);
  if (bytes?.length !== 10) return undefined;
  const offsetMs = args.length < 2 ? 0 : readOffset(args[1]);
  if (offsetMs === undefined) return undefined;
  const [y1, y2, month, day, hours, minutes, seconds, u1, u2, u3] = bytes as unknown as number[];
  const ms = Math.floor(((u1! << 16) | (u2! << 8) | u3!) / 1000);
  // The month's highest bit is the `fold` flag.
  const date = utcDate((y1! << 8) | y2!, (month! & 0x7f) - 1, day!);
  date.setUTCHours(hours!, minutes!, seconds!, ms);
  return new Date(date.getTime() - offsetMs);
}

/** Midnight in UTC of a pickled `datetime.date`. */
export function readDate({ args }: PyObject): Date | undefined {
  const bytes = readBytes(args[0]);
  if (bytes?.length !== 4) return undefined;
  return utcDate((bytes[0]! << 8) | bytes[1]!, bytes[2]! - 1, bytes[3]!);
}

/** A `datetime` in UTC. @throws PythonValueError beyond the years 1 to 9999 */
export function writeDate(date: Date): PickleNode {
  const year = date.getUTCFullYear();
  if (!(year >= 1 && year <= 9999)) {
    throw new PythonValueError(
      "this Date cannot be converted to Python: years go from 1 to 9999 there",
    );
  }
  const micros = date.getUTCMilliseconds() * 1000;
  const bytes = Buffer.from([
    ...[year >> 8, year & 0xff, date.getUTCMonth() + 1, date.getUTCDate()],
    ...[date.getUTCHours(), date.getUTCMinutes(), date.getUTCSeconds()],
    ...[micros >> 16, (micros >> 8) & 0xff, micros & 0xff],
  ]);
  const utcZone = pyCall("datetime", "timezone", pyCall("datetime", "timedelta", 0));
  return pyCall("datetime", "datetime", bytes, utcZone);
}

/** Like `Date.UTC`, but without mapping the years 0 to 99 to the 1900s. */
function utcDate(year: number, month: number, day: number): Date {
  const date = new Date(0);
  date.setUTCFullYear(year, month, day);
  return date;
}

function readOffset(zone: PickleNode | undefined): number | undefined {
  if (!(zone instanceof PyObject) || !zone.isMadeBy("datetime", "timezone")) return undefined;
  const [delta] = zone.args;
  if (!(delta instanceof PyObject) || !delta.isMadeBy("datetime", "timedelta")) return undefined;
  const [days = 0, seconds = 0, micros = 0] = delta.args as number[];
  return days * dayMs + seconds * 1000 + micros / 1000;
}
