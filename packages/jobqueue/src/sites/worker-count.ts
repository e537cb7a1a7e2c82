// Decides how many workers a map gets on a batch system.
import type { ProvideOptions } from "@acme/futures";
import { siteLimits } from "./limits.js";

export function mapWorkerCount(request: ProvideOptions): number | undefined {
  const { workers, script, firstCalls: calls = request.calls } = request;
  if (calls === undefined) return workers;
  // A user's batch script gets one job per call, as it would in a job array.
  if (script) return Math.max(1, Math.min(calls, workers ?? siteLimits.scriptJobs));
  return workers ?? Math.max(1, Math.min(calls, siteLimits.defaultMaxWorkers));
}
