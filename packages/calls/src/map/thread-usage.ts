// Measures the resource usage of a JavaScript call. Threads share their memory, so the figures are the CPU
// time of the calling thread and the peak memory of the whole process so far.
import { openSync, readSync } from "node:fs";
import type { CallUsage } from "@acme/runs";

const line = Buffer.alloc(64);
let schedstat: number | undefined;

/** Returns this thread's CPU time, or NaN if the system does not report it. */
export function threadCpuMs(): number {
  const used = (process as { threadCpuUsage?(): NodeJS.CpuUsage }).threadCpuUsage?.();
  if (used !== undefined) return (used.user + used.system) / 1e3;
  if (process.platform !== "linux") return Number.NaN;
  try {
    schedstat ??= openSync("/proc/thread-self/schedstat", "r");
    const bytes = readSync(schedstat, line, 0, line.length, 0);
    return Number.parseInt(line.toString("latin1", 0, bytes), 10) / 1e6;
  } catch {
    return Number.NaN;
  }
}

/**
 * @param cpuMs - this thread's CPU time during the call
 * @param programs - the usage of any programs that the call ran through `command()`
 */
export function threadUsage(cpuMs: number, programs: CallUsage = {}): CallUsage {
  return {
    cpuMs: Number.isNaN(cpuMs) ? undefined : cpuMs + (programs.cpuMs ?? 0),
    peakBytes: process.resourceUsage().maxRSS * 1_024 + (programs.peakBytes ?? 0),
    inThread: true,
  };
}
