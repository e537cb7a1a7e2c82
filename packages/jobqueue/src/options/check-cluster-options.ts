// Validates the cluster-level options before anything is started. An invalid option would otherwise be
// ignored, or would make the start fail halfway.
import type { JobQueueOptions } from "../cluster-options.js";
import { JobOptionError } from "../errors.js";
import { wholeNumber, wrong } from "./settings.js";

const logLevels: readonly unknown[] = ["info", "warn", "error", "silent"];

/** @throws JobOptionError naming the option */
export function checkClusterOptions(options: JobQueueOptions): void {
  const { nWorkers = null, logLevel = "warn", scheduler = { in: "process" } } = options;
  if (typeof nWorkers === "string") throw wrong("nWorkers", nWorkers, "a number");
  wholeNumber({ name: "nWorkers", value: nWorkers }, 0);
  for (const name of ["startTimeoutMs", "drainTimeoutMs"] as const) {
    const { [name]: value = 1 } = options;
    if (!(typeof value === "number" && value > 0)) throw wrong(name, value, "milliseconds");
  }
  if (!logLevels.includes(logLevel)) {
    throw wrong("logLevel", logLevel, `one of ${logLevels.join(", ")}`);
  }
  if (!isPlace(scheduler)) {
    const places = '{ in: "process" }, { in: "job" }, { address } or { contact }';
    throw new JobOptionError("scheduler", `${JSON.stringify(scheduler)} is none of ${places}`);
  }
}

function isPlace(scheduler: unknown): boolean {
  const place = Object(scheduler) as Record<string, unknown>;
  if ("in" in place) return place.in === "process" || place.in === "job";
  return typeof (place.address ?? place.contact) === "string";
}
