// Computes the resources that each task requests when calls of different sizes share workers, so that a worker runs
// only as many calls at once as fit. The entry point is `placeCalls`, which applies `placeCall` to each call.

import type { Client, TaskOptions } from "@acme/futures";
import { localResources, NoClusterError } from "@acme/futures";
import { internalKey } from "@acme/protocol";
import { requestAt } from "../../inputs/call-requests.js";
import { taskResources } from "../../options/cluster-options.js";
import type { MapDefinition } from "../../options/compute-options.js";
import { dispatchLimits } from "../limits.js";
import type { MapTask } from "../map-cluster.js";
import type { DoneCalls } from "./job-groups.js";
import { describeLargestCalls } from "./size-classes.js";

type TaskResources = ReturnType<typeof taskResources>;

export interface WorkerShape {
  readonly slots: number;
  /** Infinity if the worker has no memory limit. */
  readonly memoryBytes: number;
  readonly resources: Readonly<Record<string, number>>;
}

/**
 * Converts a call's needs into a task request. The scheduler accounts for slots and resources, but not for
 * memory. A worker started for such calls therefore offers its memory as a resource. On other workers, a
 * call requests slots in proportion to its share of the memory.
 *
 * @returns undefined if the call fits on none of the workers
 */
export function placeCall(
  needs: TaskResources,
  workers: readonly WorkerShape[],
): TaskResources | undefined {
  const { slots = 1, memoryBytes = 0, resources } = needs;
  const fittingWorkers = workers.filter(
    (one) =>
      slots <= one.slots &&
      memoryBytes <= one.memoryBytes &&
      (resources?.GPU ?? 0) <= (one.resources.GPU ?? 0),
  );
  const [first] = fittingWorkers;
  if (first === undefined) return undefined;
  const offeredBytes = first.resources[localResources.memory];
  if (offeredBytes !== undefined) {
    const memory = Math.min(offeredBytes, roundUpBytes(memoryBytes));
    const localNeeds = {
      [localResources.calls]: 1,
      ...(memory && { [localResources.memory]: memory }),
    };
    return { slots, memoryBytes: undefined, resources: { ...resources, ...localNeeds } };
  }
  const slotShares = fittingWorkers.map((one) =>
    Math.ceil((memoryBytes / one.memoryBytes) * one.slots),
  );
  const minMemoryBytes = Math.min(...fittingWorkers.map((one) => one.memoryBytes));
  const isLimited = memoryBytes > 0 && Number.isFinite(minMemoryBytes);
  return {
    slots: Math.max(slots, ...slotShares),
    memoryBytes: isLimited ? minMemoryBytes : needs.memoryBytes,
    resources,
  };
}

/** Rounds up to two significant digits, since the scheduler keeps a queue for each distinct request. */
function roundUpBytes(bytes: number): number {
  const step = 10 ** Math.max(0, Math.floor(Math.log10(bytes)) - 1);
  return Math.ceil(bytes / step) * step;
}

interface PlacementContext {
  readonly client: Client;
  readonly task: MapTask;
  readonly done: DoneCalls | undefined;
  readonly signal: AbortSignal;
  /** Called once, if the first worker is late. */
  readonly onWaiting: () => void;
}

/**
 * Waits until the cluster has a worker, and returns a function that computes the task options of each call.
 *
 * @throws NoClusterError if a remaining call fits on no worker; the signal's reason if it is aborted
 */
export async function placeCalls(
  { inputs, options }: MapDefinition,
  context: PlacementContext,
): Promise<(index: number) => TaskOptions> {
  const { client, task, done } = context;
  const resourcesAt = (index: number) =>
    taskResources({ ...options, ...requestAt(inputs.requests, index) });
  // Dask's workers run every task in one thread, so only resources can limit concurrency there.
  if (task.python !== undefined || client.session.isDask) return resourcesAt;
  const currentWorkers = await queryWorkerShapes(client);
  const workers = currentWorkers.length > 0 ? currentWorkers : await waitForWorkerShapes(context);
  if (workers.length === 0) return resourcesAt;
  for (let index = 0; index < inputs.count; index++) {
    if (done?.has(index) || placeCall(resourcesAt(index), workers) !== undefined) continue;
    throw new NoClusterError(
      `no worker of the cluster is large enough for ${describeLargestCalls(inputs.requests ?? {}, [index])}: ` +
        "ask for less, or start a larger worker first",
    );
  }
  return (index) => placeCall(resourcesAt(index), workers) as TaskResources;
}

async function waitForWorkerShapes({
  client,
  task,
  signal,
  onWaiting,
}: PlacementContext): Promise<WorkerShape[]> {
  // Submit a dummy task, or an adaptive cluster would never start a worker.
  const probe = client.submit(() => null, [], { key: internalKey(`probe-${task.prefix}`) });
  const timer = setTimeout(onWaiting, dispatchLimits.noWorkersMs);
  try {
    await client.waitForWorkers(1, { signal });
    return await queryWorkerShapes(client);
  } finally {
    clearTimeout(timer);
    probe.release();
  }
}

/** Returns the distinct shapes of the cluster's JavaScript workers. */
async function queryWorkerShapes(client: Client): Promise<WorkerShape[]> {
  const { workers } = await client.schedulerInfo();
  const shapes = Object.values(workers)
    .filter(({ lang }) => lang === "js")
    .map(({ nthreads, memory_limit: limit, resources }): WorkerShape => {
      const memoryBytes = Number(limit) || Number.POSITIVE_INFINITY;
      const amounts = Object.fromEntries(resources as ReadonlyMap<string, number>);
      return { slots: Number(nthreads), memoryBytes, resources: amounts };
    });
  return [...new Map(shapes.map((shape) => [JSON.stringify(shape), shape])).values()];
}
