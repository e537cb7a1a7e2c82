// What all clusters have in common that a map starts by itself: how many jobs there are, what they ask
// for besides cores and memory, and the wait for the first one.
import type { ProvideOptions } from "@acme/client";
import { loadConfig } from "@acme/config";
import { definedOnly } from "@acme/runtime/values";
import type { BatchSystem } from "../drivers/driver.js";
import type { JobQueueCluster } from "../job-queue-cluster.js";
import { configuredJob } from "../options/resolve-job.js";
import { awaitWorkers } from "./await-workers.js";
import { mib } from "./memory-request.js";
import type { StatusLine } from "./status-line.js";

/** More workers than that are not asked for unless somebody says so. */
const mostUnasked = 100;

/** Until it is said that it goes on with those that are there. */
const waitMs = 60_000;

export const workersFor = ({ workers, calls }: ProvideOptions): number | undefined =>
  workers ?? (calls === undefined ? undefined : Math.max(1, Math.min(calls, mostUnasked)));

/** Such a cluster begins with the jobs that it adopts, if any, and the map asks for more when it needs them. */
export const asksForNone = ({ workers, isOneOfSeveral }: ProvideOptions): boolean =>
  workers === 0 && isOneOfSeveral === true;

export const coordinatorMibOf = ({ coordinatorBytes = 0 }: ProvideOptions): number =>
  Math.ceil(coordinatorBytes / mib);

/**
 * Only the options that are given, so that the site's own apply otherwise. The prologue follows the
 * configured one, and the configured directives come before the map's.
 */
export function jobOptionsFor(system: BatchSystem, wish: ProvideOptions) {
  const { walltime, account, prologue, needs, kept } = wish;
  const configured = configuredJob(system, loadConfig());
  const jobScriptPrologue =
    prologue === undefined ? undefined : [...configured.prologue, prologue].flat();
  const scheduler = kept && ({ in: "process", kept } as const);
  const options = { walltime, account, jobScriptPrologue, gpus: needs?.gpus, scheduler };
  return { options: definedOnly(options), configured };
}

/** @throws WorkersNotStartedError, the signal's reason; the cluster is closed then */
export async function awaitFirstWorker<C extends JobQueueCluster>(
  cluster: C,
  line: StatusLine,
  { setupTimeout, signal, calls = 2, isTrial, isOneOfSeveral }: ProvideOptions,
): Promise<C> {
  if (isOneOfSeveral) return cluster;
  try {
    // Neither the program nor spark-submit has said how many.
    if (cluster.nWorkers === 0) await cluster.scale(workersFor({ calls }) ?? 1);
    const timeoutMs = setupTimeout === undefined ? waitMs : setupTimeout * 1_000;
    const waitsOn = setupTimeout === undefined;
    const asksNobody = { atLeast: isTrial ? 0 : 1, answerMs: 0, ask: null };
    await awaitWorkers(cluster, line, { ...asksNobody, timeoutMs, waitsOn, signal });
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
