// Loaded into a scheduler's process before it starts: writes how long the event loop of its thread
// stalled, its processor time and its heap, line by line, to the file that ACME_PROBE names.
import { appendFileSync, existsSync, readFileSync, rmSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isMainThread } from "node:worker_threads";

/** What the scheduler's thread did since the line before. */
export interface ProbeLine {
  readonly atMs: number;
  /** The most that it computed between two turns of the event loop. */
  readonly stallCpuMs: number;
  /** Processor time of its thread. */
  readonly cpuMs: number;
  readonly heapBytes: number;
}

const everyMs = 100;
const pollMs = 5;
const path = process.env.ACME_PROBE;

if (!isMainThread && path !== undefined) {
  let cpuMs = threadCpuMs();
  let writtenMs = performance.now();
  let line = nothing();
  setInterval(() => {
    const cpuBeforeMs = cpuMs;
    const atMs = performance.now();
    cpuMs = threadCpuMs();
    line.cpuMs += cpuMs - cpuBeforeMs;
    line.stallCpuMs = Math.max(line.stallCpuMs, cpuMs - cpuBeforeMs);
    if (atMs - writtenMs < everyMs) return;
    line.atMs = Date.now();
    line.heapBytes = process.memoryUsage().heapUsed;
    appendFileSync(path, `${JSON.stringify(line)}\n`);
    line = nothing();
    writtenMs = atMs;
    collectIfAsked(path);
  }, pollMs).unref();
}

/** Somebody wants to know what is really held: the file is gone once garbage is. */
function collectIfAsked(probe: string): void {
  if (!existsSync(`${probe}.collect`)) return;
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  rmSync(`${probe}.collect`);
}

function nothing() {
  return { atMs: 0, stallCpuMs: 0, cpuMs: 0, heapBytes: 0 };
}

function threadCpuMs(): number {
  const [onCpuNs] = readFileSync("/proc/thread-self/schedstat", "utf8").split(" ");
  return Number(onCpuNs) / 1e6;
}
