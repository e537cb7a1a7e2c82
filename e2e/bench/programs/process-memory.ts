// The memory of workers and of their Python processes, as Linux reports it.
// What they are working on is not known here.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

/** `VmRSS` is what a process has now, `VmHWM` the most that it has had. */
type Measure = "VmRSS" | "VmHWM";

const sampleMs = 200;

const megabytesIn = (status: string, what: Measure): number =>
  (Number(new RegExp(`${what}:\\s*(\\d+)`).exec(status)?.[1] ?? 0) * 1024) / 1e6;

export const megabytes = (pid: number, what: Measure): number =>
  megabytesIn(readFileSync(`/proc/${pid}/status`, "utf8"), what);

/** What an interpreter holds once it has imported NumPy. */
export function idlePythonMb(python: string): number {
  const program = "import numpy; print(open('/proc/self/status').read())";
  return megabytesIn(execFileSync(python, ["-c", program], { encoding: "utf8" }), "VmRSS");
}

/**
 * Looks repeatedly, because a Python process may have ended before the container is finished.
 *
 * @returns what ends the watch, and gives the peak of each worker's Python process
 */
export function watchPythonPeaks(workers: readonly number[]): () => number[] {
  let peaks = workers.map(() => 0);
  const sample = () => {
    peaks = workers.map((pid, k) => Math.max(peaks[k]!, ...pythonPeaksBelow(pid)));
  };
  const timer = setInterval(sample, sampleMs);
  return () => {
    clearInterval(timer);
    sample();
    return peaks;
  };
}

function pythonPeaksBelow(pid: number): number[] {
  return readdirSync(`/proc/${pid}/task`)
    .flatMap(
      (thread) => readUnlessEnded(`/proc/${pid}/task/${thread}/children`).match(/\d+/g) ?? [],
    )
    .map((child) => readUnlessEnded(`/proc/${child}/status`))
    .filter((status) => /^Name:\s*python/.test(status))
    .map((status) => megabytesIn(status, "VmHWM"));
}

function readUnlessEnded(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
