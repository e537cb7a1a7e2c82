// A map that runs inside a SLURM allocation must divide the nodes among its workers. `placeWorkers` computes the
// number and size of the workers on each node. `fewerWorkersWarning` tells the user if the workers' own memory
// leaves room for fewer calls.
import {
  callsPerGpu,
  localResources,
  type ProvideOptions,
  workerOverheadBytes,
} from "@acme/futures";
import { formatBytes, pluralize } from "@acme/runtime/text";
import { AllocationError } from "../errors.js";
import { requestedCallMemory } from "../sites/map-jobs.js";
import { atMostText, mib, parseMemory } from "../sites/memory-request.js";
import type { AllocatedNode } from "./nodes.js";

/** The workers of one node. All amounts are per worker. */
export interface NodeWorkers {
  readonly node: AllocatedNode;
  readonly count: number;
  readonly cpus: number;
  /** Null if there is no limit. */
  readonly memoryBytes: number | null;
  /** May be a share of one. */
  readonly gpus: number;
  /** Set only for a worker that has the whole node and runs calls of different sizes. */
  readonly resources?: Readonly<Record<string, number>>;
}

interface Size {
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly gpus: number;
}

type PlacementRequest = Pick<
  ProvideOptions,
  "needs" | "workers" | "calls" | "memPerWorker" | "callsDiffer" | "optionStyle"
>;

/** Counts the GPUs that a node's workers use. Workers that need a fraction of a GPU spread over all of them. */
export const usedGpus = ({ node, count, gpus }: NodeWorkers): number =>
  gpus > 0 && gpus < 1 ? Math.min(count, node.gpus) : count * gpus;

/**
 * Places one worker for each call that fits, up to `workers` and the number of calls. If calls differ in
 * size, places one large worker per node instead. Nodes without workers are omitted.
 *
 * @throws AllocationError if a call fits on no node
 */
export function placeWorkers(
  nodes: readonly AllocatedNode[],
  request: PlacementRequest,
): NodeWorkers[] {
  const { needs = {}, workers = Infinity, calls = Infinity, memPerWorker } = request;
  const workerLimitBytes = memPerWorker ? (parseMemory(memPerWorker) ?? 0) * mib : 0;
  const size = {
    cpus: needs.cpus ?? 1,
    memoryBytes: needs.memoryBytes ?? workerLimitBytes,
    gpus: needs.gpus ?? 0,
  };
  const total = Math.max(1, Math.min(workers, calls));
  if (request.callsDiffer && workerLimitBytes === 0) return oneWorkerPerNode(nodes, size, total);
  const capacities = nodes.map((node) => nodeCapacity(node, size));
  if (capacities.every((count) => count === 0))
    throw new AllocationError(tooLargeText(nodes, size) + fittingSizeHint(nodes, request));
  const counts = distribute(total, capacities);
  return nodes.flatMap((node, at) => {
    const count = counts[at] as number;
    if (count === 0) return [];
    // Share out all of the node's memory, since it is allocated even if the calls need less.
    const share = node.memoryBytes && Math.floor(node.memoryBytes / count);
    return { node, count, ...size, memoryBytes: workerLimitBytes || share };
  });
}

/**
 * Places one worker per node. With calls of different sizes, any fixed division of a node would waste room.
 *
 * @param maxSize - the maximum of each resource over all calls
 * @param total - the number of calls that may run at once
 */
function oneWorkerPerNode(
  nodes: readonly AllocatedNode[],
  maxSize: Size,
  total: number,
): NodeWorkers[] {
  const minSize = { cpus: 1, memoryBytes: 0, gpus: 0 };
  const amounts = (["cpus", "memoryBytes", "gpus"] as const).map((kind) => ({
    ...minSize,
    [kind]: maxSize[kind],
  }));
  const tooLarge = amounts.find((size) => nodes.every((node) => nodeCapacity(node, size) === 0));
  if (tooLarge !== undefined) throw new AllocationError(tooLargeText(nodes, tooLarge));
  // If only some nodes are used, prefer those that fit the largest calls.
  const countFitting = (node: AllocatedNode) =>
    amounts.filter((size) => nodeCapacity(node, size) > 0).length;
  const sorted = nodes.toSorted((a, b) => countFitting(b) - countFitting(a));
  const shares = distribute(
    total,
    sorted.map(({ cpus }) => cpus),
  );
  return sorted.flatMap((node, at) => {
    const { cpus, memoryBytes } = node;
    const calls = shares[at] as number;
    if (calls === 0) return [];
    const freeBytes = (memoryBytes ?? Number.MAX_SAFE_INTEGER) - workerOverheadBytes;
    const resources = {
      [localResources.memory]: Math.max(0, freeBytes),
      [localResources.calls]: calls,
    };
    return { node, count: 1, cpus, memoryBytes, gpus: maxSize.gpus && node.gpus, resources };
  });
}

/** Returns a warning if the workers' memory overhead reduces the number of concurrent calls, or else undefined. */
export function fewerWorkersWarning(
  nodes: readonly AllocatedNode[],
  request: PlacementRequest,
): string | undefined {
  const loss = overheadLoss(nodes, request);
  if (loss === undefined) return undefined;
  return (
    `the allocation has room for ${pluralize(loss.workers, "call")} at once instead of ${loss.without}, because ` +
    `each worker needs ${workerOverheadBytes / mib} MiB besides its call; ${loss.atMost} avoids that`
  );
}

function fittingSizeHint(nodes: readonly AllocatedNode[], request: PlacementRequest): string {
  const loss = overheadLoss(nodes, request);
  return loss === undefined ? "" : ` (${loss.atMost} fits)`;
}

/**
 * Compares how many calls fit at once with the workers' own memory (`workers`) and `without` it. `atMost` names the
 * largest memory request that would avoid the loss. Undefined if nothing is lost, or there is no such request.
 */
function overheadLoss(nodes: readonly AllocatedNode[], request: PlacementRequest) {
  const { needs = {}, workers: limit = Infinity, calls = Infinity } = request;
  const call = requestedCallMemory(request);
  if (call === undefined || request.callsDiffer) return undefined;
  const capacityWith = (memoryBytes: number) => {
    const size = { cpus: needs.cpus ?? 1, memoryBytes, gpus: needs.gpus ?? 0 };
    return Math.min(
      limit,
      calls,
      nodes.reduce((sum, node) => sum + nodeCapacity(node, size), 0),
    );
  };
  const workers = capacityWith(needs.memoryBytes as number);
  const withoutOverhead = capacityWith(call.memoryMib * mib);
  // Start from the size at which a call plus its worker uses exactly the memory that the call requested.
  let maxMib = call.memoryMib - workerOverheadBytes / mib;
  if (workers === withoutOverhead || maxMib <= 0) return undefined;
  while (capacityWith((maxMib + 1) * mib + workerOverheadBytes) === withoutOverhead) maxMib += 1;
  return { workers, without: withoutOverhead, atMost: atMostText(maxMib, call.spell) };
}

/** Returns how many workers of this size fit on a node. */
function nodeCapacity({ cpus, memoryBytes, gpus }: AllocatedNode, size: Size): number {
  const byMemory = size.memoryBytes && memoryBytes ? memoryBytes / size.memoryBytes : Infinity;
  const byGpus = size.gpus ? (gpus * callsPerGpu(size.gpus)) / Math.ceil(size.gpus) : Infinity;
  return Math.floor(Math.min(cpus / size.cpus, byMemory, byGpus));
}

/** Distributes workers round-robin, so that a few workers spread over the nodes and get more memory each. */
function distribute(total: number, capacities: readonly number[]): number[] {
  const counts = capacities.map(() => 0);
  let remaining = total;
  for (let round = 0; remaining > 0 && capacities.some((count) => count > round); round++) {
    for (const [at, count] of capacities.entries()) {
      if (remaining === 0 || count <= round) continue;
      counts[at] = round + 1;
      remaining -= 1;
    }
  }
  return counts;
}

function tooLargeText(nodes: readonly AllocatedNode[], size: Size): string {
  const text = ({ cpus, memoryBytes, gpus }: Size | AllocatedNode) =>
    [
      pluralize(cpus, "CPU"),
      ...(size.memoryBytes && memoryBytes ? [formatBytes(memoryBytes)] : []),
      ...(size.gpus ? [pluralize(gpus, "GPU")] : []),
    ].join(", ");
  const kinds = [...new Set(nodes.map(text))].join("; or ");
  return (
    `a call and its worker need ${text(size)} on one node, and the allocation's nodes have ` +
    `${kinds}: ask for less, or make an allocation with more on each node`
  );
}
