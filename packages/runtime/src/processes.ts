// Other processes of this machine by their numbers: whether they are there, signals to their groups,
// and what Linux tells in /proc/PID/stat, whose fields proc(5) describes.

import { readFileSync } from "node:fs";
import { orElse } from "./values/objects.js";

interface ProcessStat {
  readonly name: string;
  /** One letter; `Z` is a zombie. */
  readonly state: string;
  readonly group: number;
  readonly hasTerminal: boolean;
  /** Clock ticks from the boot of the machine to the start of the process. */
  readonly startTicks: number;
  /** With that of the children that it has waited for. */
  readonly cpuMs: number;
}

/** Undefined if the process has ended or is hidden, and on systems without /proc. */
export function processStat(pid: number | string): ProcessStat | undefined {
  try {
    const line = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The name may contain blanks and parentheses.
    const nameEnd = line.lastIndexOf(")");
    const fields = line.slice(nameEnd + 2).split(" ");
    return {
      name: line.slice(line.indexOf("(") + 1, nameEnd),
      state: fields[0] ?? "",
      group: Number(fields[2]),
      hasTerminal: fields[4] !== "0",
      startTicks: Number(fields[19]),
      // Linux shows programs a hundred ticks per second, whatever its own rate is.
      cpuMs: fields.slice(11, 15).reduce((sum, ticks) => sum + 10 * Number(ticks), 0),
    };
  } catch {
    return undefined;
  }
}

/** Also true for a process of another user, which may not be signalled. */
export function processExists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

/** @returns false if nobody is left in the group; macOS answers EPERM for a group of zombies */
export function signalGroup(pid: number | undefined, signal: NodeJS.Signals | 0): boolean {
  return orElse(() => pid !== undefined && process.kill(-pid, signal), false);
}
