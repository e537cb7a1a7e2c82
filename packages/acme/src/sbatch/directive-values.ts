// Parses the values of those sbatch options that acme has to understand itself.
import { constants } from "node:os";
import { MapUsageError } from "../errors.js";

/** SLURM's `MaxArraySize` cannot be set higher. */
const maxArrayIndex = 4_000_000;

export interface ArrayRange {
  /** In ascending order, each once. */
  readonly indices: readonly number[];
  /** The number after `%`. Undefined if any number of calls may run at once. */
  readonly throttle: number | undefined;
}

/** @throws MapUsageError */
export function parseArray(text: string): ArrayRange {
  const [, list = "", throttle] = /^\[?([^%\]]*)\]?(?:%(\d+))?\]?$/.exec(text) ?? [];
  const indices = new Set<number>();
  for (const part of list.replace(/,$/, "").split(",")) {
    const [, first, last = first, step = "1"] = /^\s*(\d+)(?:-(\d+)(?::(\d+))?)?$/.exec(part) ?? [];
    if (!(Number(first) <= Number(last) && Number(last) <= maxArrayIndex && Number(step) > 0)) {
      throw new MapUsageError(
        `--array=${text}: give indices up to ${maxArrayIndex}, as in 1-22, 1-3,7, 0-90:10 or 1-100%5`,
      );
    }
    for (let index = Number(first); index <= Number(last); index += Number(step))
      indices.add(index);
  }
  return { indices: [...indices].sort((a, b) => a - b), throttle: Number(throttle) || undefined };
}

/** Returns the variables that describe the whole array. SLURM reports a step of 1 for uneven indices. */
export function rangeVariables({ indices }: ArrayRange): Record<string, string> {
  const [first = 0, second = first + 1] = indices;
  const isEvenlySpaced = indices.every((index, at) => index === first + at * (second - first));
  return {
    SLURM_ARRAY_TASK_COUNT: `${indices.length}`,
    SLURM_ARRAY_TASK_MIN: `${first}`,
    SLURM_ARRAY_TASK_MAX: `${indices.at(-1)}`,
    SLURM_ARRAY_TASK_STEP: `${isEvenlySpaced ? second - first : 1}`,
  };
}

/** Parses a size, whose default unit is the mebibyte. @throws MapUsageError */
export function parseMib(option: string, text: string): number {
  const [, amount, unit = "M"] = /^(\d+)(?:([KMGT])(?:i?B)?)?$/i.exec(text) ?? [];
  if (amount === undefined)
    throw new MapUsageError(`--${option}=${text}: give a size such as 500M or 8G`);
  return Math.ceil(Number(amount) * 1024 ** ("KMGT".indexOf(unit.toUpperCase()) - 1));
}

/** Returns whole minutes, rounded up as SLURM does, or Infinity for no limit. @throws MapUsageError */
export function parseMinutes(text: string): number {
  if (/^(?:unlimited|infinite|-1)$/i.test(text)) return Number.POSITIVE_INFINITY;
  const [, days, clock] = /^(?:(\d+)-)?(\d+(?::\d+){0,2})$/.exec(text) ?? [];
  if (clock === undefined)
    throw new MapUsageError(`--time=${text}: give minutes, HH:MM:SS or D-HH:MM`);
  const parts = clock.split(":").map(Number);
  const [hours = 0, minutes = 0, seconds = 0] = days || parts.length === 3 ? parts : [0, ...parts];
  const total = (Number(days ?? 0) * 24 + hours) * 60 + minutes + Math.ceil(seconds / 60);
  return total || Number.POSITIVE_INFINITY;
}

/** Parses `--signal`. Returns undefined unless the signal is meant for the script itself. @throws MapUsageError */
export function parseBatchSignal(text: string) {
  const [, name, seconds = "60"] =
    /^(?:R?B|BR):(?:SIG)?(\w+)(?:@(\d+))?$/.exec(text.toUpperCase()) ?? [];
  if (name === undefined) return undefined;
  const signal = Number(name) || `SIG${name}`;
  if (typeof signal === "string" && !(signal in constants.signals)) {
    throw new MapUsageError(`--signal=${text}: there is no such signal; write it as in B:USR1@120`);
  }
  return { signal, leadMs: Number(seconds) * 1_000 };
}

/** Returns how long before the time limit a `--signal` that is meant for the steps is due. */
export function parseStepSignalLeadMs(text: string): number | undefined {
  const match = /^(?:R:)?\w+(?:@(\d+))?$/i.exec(text);
  return match ? Number(match[1] ?? 60) * 1_000 : undefined;
}

/** Returns the variables that `--export` assigns. A value in quotes may contain commas. */
export function parseExports(text: string): Record<string, string> {
  const assignments = text.matchAll(/(?:^|,)(\w+)=(?:"([^"]*)"|'([^']*)'|([^,]*))/g);
  return Object.fromEntries(
    Array.from(assignments, ([, name, double, single, plain]) => [name, double ?? single ?? plain]),
  );
}
