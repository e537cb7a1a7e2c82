// Keeps the batch jobs of a map for the next map with the same job options, so that the maps of a joblib
// block wait in the queue only once. Each map owns the jobs while it runs, as if it had submitted them.
import type { Client, ProvideOptions } from "@acme/futures";
import { dispatchLimits } from "../limits.js";

/** A cluster that a map has started, and its description for messages. */
interface StartedCluster {
  readonly client: Client;
  readonly origin: string;
}

let idleCluster:
  | (StartedCluster & { readonly key: string; readonly timer: NodeJS.Timeout })
  | undefined;

/** Equal for maps that would submit the same kind of job. */
const jobRequestKey = (request: ProvideOptions): string =>
  JSON.stringify([
    { ...request, calls: 0, firstCalls: 0, jobName: "", singleClusterRequest: null },
    process.cwd(),
  ]);

/** Returns the kept cluster if its jobs suit the request. Otherwise ends it. */
export async function reuseIdleJobs(request: ProvideOptions): Promise<StartedCluster | undefined> {
  if (idleCluster?.key !== jobRequestKey(request) || !idleCluster.client.isOpen)
    return void (await endKeptJobs());
  const { client, origin, timer } = idleCluster;
  idleCluster = undefined;
  clearTimeout(timer);
  return { client, origin };
}

/** Keeps a finished map's cluster until `reuseIdleJobs` takes it or `warmMs` has passed. */
export function keepJobs(cluster: StartedCluster, request: ProvideOptions): void {
  const timer = setTimeout(() => void endKeptJobs(), dispatchLimits.warmMs);
  idleCluster = { ...cluster, key: jobRequestKey(request), timer };
}

/** @internal Cancels the jobs that the last map has kept, if any. */
export async function endKeptJobs(): Promise<void> {
  const cluster = idleCluster;
  idleCluster = undefined;
  clearTimeout(cluster?.timer);
  await cluster?.client.close();
}
