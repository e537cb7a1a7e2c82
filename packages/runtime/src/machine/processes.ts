// Utilities for local processes: checking that they exist, signalling their groups, and reading
// /proc/PID/stat (see proc(5)).

import { readFileSync } from "node:fs";
import { orElse } from "../values/objects.js";

interface ProcessStat {
  readonly name: string;
  /** One letter; `Z` is a zombie. */
  readonly state: string;
  readonly parent: number;
  readonly group: number;
  readonly hasTerminal: boolean;
  /** Clock ticks from the boot of the machine to the start of the process. */
  readonly startTicks: number;
  /** CPU time, including that of reaped children. */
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
      parent: Number(fields[1]),
      group: Number(fields[2]),
      hasTerminal: fields[4] !== "0",
      startTicks: Number(fields[19]),
      // Linux always reports 100 ticks per second to programs, whatever its internal rate.
      cpuMs: fields.slice(11, 15).reduce((sum, ticks) => sum + 10 * Number(ticks), 0),
    };
  } catch {
    return undefined;
  }
}

/** Whether a process exists, even if it belongs to another user and cannot be signalled. */
export function processExists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

/** Signals a process group. Returns false if it is empty, or has only zombies on macOS (which reports EPERM). */
export function signalGroup(pid: number | undefined, signal: NodeJS.Signals | number): boolean {
  return orElse(() => pid !== undefined && process.kill(-pid, signal), false);
}
