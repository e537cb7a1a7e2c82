// Parses time limits. Accepts the batch system's own format, in which the unit of `90` or `12:00` may be
// anything from seconds to hours, SLURM's format with days (`1-12:00`), and acme's durations (`"90 min"`).

import { parseDurationMs } from "@acme/config";
import type { TimeFormat } from "../drivers/driver.js";
import { JobOptionError } from "../errors.js";
import { optionError, type Setting } from "./settings.js";

const [dayMs, hourMs, minuteMs, secondMs] = [86_400_000, 3_600_000, 60_000, 1_000] as const;
const unlimitedPattern = /^(unlimited|infinite|infinity)$/i;
const clockPattern = /^(?:(\d+)-)?(\d*(?::\d*){0,3})$/;

interface Walltime {
  /** The original text if the batch system accepts it. Null if it must be reformatted. */
  readonly walltime: string | null;
  /** Null if there is no limit, or only the batch system can interpret it. */
  readonly walltimeMs: number | null;
}

/** @throws JobOptionError */
export function readWalltime({ name, value }: Setting, format: TimeFormat): Walltime {
  if (value === null) return { walltime: null, walltimeMs: null };
  if (typeof value === "number" && value > 0) return { walltime: null, walltimeMs: value * 1000 };
  if (typeof value !== "string") throw optionError(name, value, "a time limit");
  const text = value.trim();
  const walltime = format.accepts.test(text) ? text : null;
  if (unlimitedPattern.test(text)) return { walltime, walltimeMs: null };
  const [, days, parts = ""] = clockPattern.exec(text) ?? [];
  if (/\d/.test(parts)) {
    const parsedMs = days === undefined ? clockMs(parts, format) : daysMs(days, parts);
    if (parsedMs !== null) return { walltime, walltimeMs: parsedMs };
    const advice = "could be hours or minutes: write HH:MM:SS";
    throw new JobOptionError(name, `${JSON.stringify(text)} ${advice}`);
  }
  try {
    return { walltime, walltimeMs: parseDurationMs(text) };
  } catch (cause) {
    if (walltime !== null) return { walltime, walltimeMs: null };
    throw new JobOptionError(name, (cause as Error).message, cause);
  }
}

const sumPartsMs = (parts: string, units: readonly number[]): number =>
  parts.split(":").reduce((ms, part, at) => ms + Number(part) * (units[at] ?? 0), 0);

/** Parses a limit with days. The part after the days always starts with hours. */
const daysMs = (days: string, parts: string): number =>
  Number(days) * dayMs + sumPartsMs(parts, [hourMs, minuteMs, secondMs]);

/** Parses a limit without days. Returns null for an ambiguous `12:00` that the batch system does not define. */
function clockMs(parts: string, { numberMs, firstOfTwoMs }: TimeFormat): number | null {
  const count = parts.split(":").length;
  if (count === 1) return sumPartsMs(parts, [numberMs]);
  if (count === 2) return firstOfTwoMs && sumPartsMs(parts, [firstOfTwoMs, firstOfTwoMs / 60]);
  const units = [dayMs, hourMs, minuteMs, secondMs];
  return sumPartsMs(parts, units.slice(-count));
}
