// Measures the resource usage of a JavaScript call. Threads share their memory, so the figures are the CPU
// time of the calling thread and the peak memory of the whole process so far.
import { openSync, readSync } from "node:fs";
import type { CallUsage } from "@acme/runs";

const buffer = Buffer.alloc(64);
let schedstatFd: number | undefined;

/** Returns this thread's CPU time, or NaN if the system does not report it. */
export function threadCpuMs(): number {
  const cpuUsage = (process as { threadCpuUsage?(): NodeJS.CpuUsage }).threadCpuUsage?.();
  if (cpuUsage !== undefined) return (cpuUsage.user + cpuUsage.system) / 1e3;
  if (process.platform !== "linux") return Number.NaN;
  try {
    schedstatFd ??= openSync("/proc/thread-self/schedstat", "r");
    const bytes = readSync(schedstatFd, buffer, 0, buffer.length, 0);
    return Number.parseInt(buffer.toString("latin1", 0, bytes), 10) / 1e6;
  } catch {
    return Number.NaN;
  }
}

/**
 * @param cpuMs - this thread's CPU time during the call
 * @param programUsage - the usage of any programs that the call ran through `command()`
 */
export function threadUsage(cpuMs: number, programUsage: CallUsage = {}): CallUsage {
  return {
    cpuMs: Number.isNaN(cpuMs) ? undefined : cpuMs + (programUsage.cpuMs ?? 0),
    peakBytes: process.resourceUsage().maxRSS * 1_024 + (programUsage.peakBytes ?? 0),
    inThread: true,
  };
}
