// Finds and normalizes time zone names, so that a worker's zone can be compared with that of the user's program. It
// avoids `Intl`, which would take tens of milliseconds.
import { readlinkSync } from "node:fs";

/** The zone of a process without `TZ`, or undefined if this machine does not name it. */
export function systemTimeZone(): string | undefined {
  try {
    return /\/zoneinfo[^/]*\/(.+)/.exec(readlinkSync("/etc/localtime"))?.[1];
  } catch {
    return undefined;
  }
}

/** Gives the many names of UTC one spelling, so that they compare as equal. */
export const timeZoneName = (zone: string): string =>
  zone.replace(/^:/, "").replace(/^(?:(?:Etc\/)?(?:UTC|UCT|GMT|Universal|Zulu)0?)?$/, "UTC");
