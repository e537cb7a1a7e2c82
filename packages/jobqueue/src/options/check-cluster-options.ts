// Validates the cluster-level options before anything is started. An invalid option would otherwise be
// ignored, or would make the start fail halfway.
import type { JobQueueOptions } from "../cluster-options.js";
import { JobOptionError } from "../errors.js";
import { optionError, readInteger } from "./settings.js";

const logLevels: readonly unknown[] = ["info", "warn", "error", "silent"];

/** @throws JobOptionError naming the option */
export function checkClusterOptions(options: JobQueueOptions): void {
  const { nWorkers = null, logLevel = "warn", scheduler = { in: "process" } } = options;
  if (typeof nWorkers === "string") throw optionError("nWorkers", nWorkers, "a number");
  readInteger({ name: "nWorkers", value: nWorkers }, 0);
  for (const name of ["startTimeoutMs", "drainTimeoutMs"] as const) {
    const { [name]: value = 1 } = options;
    if (!(typeof value === "number" && value > 0)) throw optionError(name, value, "milliseconds");
  }
  if (!logLevels.includes(logLevel)) {
    throw optionError("logLevel", logLevel, `one of ${logLevels.join(", ")}`);
  }
  if (!isSchedulerLocation(scheduler)) {
    const validForms = '{ in: "process" }, { in: "job" }, { address } or { contact }';
    throw new JobOptionError("scheduler", `${JSON.stringify(scheduler)} is none of ${validForms}`);
  }
}

function isSchedulerLocation(scheduler: unknown): boolean {
  const location = Object(scheduler) as Record<string, unknown>;
  if ("in" in location) return location.in === "process" || location.in === "job";
  return typeof (location.address ?? location.contact) === "string";
}
