// Computes the number and size of the workers on each node of an allocation.
import { localResources, mapLimits, type ProvideOptions } from "@acme/client";
import { counted, formatBytes } from "@acme/runtime/text";
import { AllocationError } from "../errors.js";
import { callMemoryOf } from "../sites/map-jobs.js";
import { atMostText, mib, parseMemory } from "../sites/memory-request.js";
import type { AllocatedNode } from "./nodes.js";

/** The workers of one node. All amounts are per worker. */
export interface NodeWorkers {
  readonly node: AllocatedNode;
  readonly count: number;
  readonly cpus: number;
  /** Null if there is no limit. */
  readonly memoryBytes: number | null;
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
  const ownLimit = memPerWorker ? (parseMemory(memPerWorker) ?? 0) * mib : 0;
  const size = {
    cpus: needs.cpus ?? 1,
    memoryBytes: needs.memoryBytes ?? ownLimit,
    gpus: needs.gpus ?? 0,
  };
  const total = Math.max(1, Math.min(workers, calls));
  if (request.callsDiffer && ownLimit === 0) return oneWorkerPerNode(nodes, size, total);
  const room = nodes.map((node) => capacityOf(node, size));
  if (room.every((count) => count === 0))
    throw new AllocationError(tooLargeText(nodes, size) + fittingText(nodes, request));
  const counts = distribute(total, room);
  return nodes.flatMap((node, at) => {
    const count = counts[at] as number;
    if (count === 0) return [];
    // Share out all of the node's memory, since it is allocated even if the calls need less.
    const share = node.memoryBytes && Math.floor(node.memoryBytes / count);
    return { node, count, ...size, memoryBytes: ownLimit || share };
  });
}

/**
 * Places one worker per node. With calls of different sizes, any fixed division of a node would waste room.
 *
 * @param most - the maximum of each resource over all calls
 * @param total - the number of calls that may run at once
 */
function oneWorkerPerNode(
  nodes: readonly AllocatedNode[],
  most: Size,
  total: number,
): NodeWorkers[] {
  const least = { cpus: 1, memoryBytes: 0, gpus: 0 };
  const amounts = (["cpus", "memoryBytes", "gpus"] as const).map((kind) => ({
    ...least,
    [kind]: most[kind],
  }));
  const tooLarge = amounts.find((size) => nodes.every((node) => capacityOf(node, size) === 0));
  if (tooLarge !== undefined) throw new AllocationError(tooLargeText(nodes, tooLarge));
  // If only some nodes are used, prefer those that fit the largest calls.
  const fits = (node: AllocatedNode) => amounts.filter((size) => capacityOf(node, size) > 0).length;
  const sorted = nodes.toSorted((a, b) => fits(b) - fits(a));
  const shares = distribute(
    total,
    sorted.map(({ cpus }) => cpus),
  );
  return sorted.flatMap((node, at) => {
    const { cpus, memoryBytes } = node;
    const calls = shares[at] as number;
    if (calls === 0) return [];
    const free = (memoryBytes ?? Number.MAX_SAFE_INTEGER) - mapLimits.workerBytes;
    const resources = { [localResources.memory]: Math.max(0, free), [localResources.calls]: calls };
    return { node, count: 1, cpus, memoryBytes, gpus: most.gpus && node.gpus, resources };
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
    `the allocation has room for ${counted(loss.workers, "call")} at once instead of ${loss.without}, because ` +
    `each worker needs ${mapLimits.workerBytes / mib} MiB besides its call; ${loss.atMost} avoids that`
  );
}

function fittingText(nodes: readonly AllocatedNode[], request: PlacementRequest): string {
  const loss = overheadLoss(nodes, request);
  return loss === undefined ? "" : ` (${loss.atMost} fits)`;
}

function overheadLoss(nodes: readonly AllocatedNode[], request: PlacementRequest) {
  const { needs = {}, workers: limit = Infinity, calls = Infinity } = request;
  const call = callMemoryOf(request);
  if (call === undefined || request.callsDiffer) return undefined;
  const roomWith = (memoryBytes: number) => {
    const size = { cpus: needs.cpus ?? 1, memoryBytes, gpus: needs.gpus ?? 0 };
    return Math.min(
      limit,
      calls,
      nodes.reduce((sum, node) => sum + capacityOf(node, size), 0),
    );
  };
  const workers = roomWith(needs.memoryBytes as number);
  const without = roomWith(call.memoryMib * mib);
  // Start from the size at which a call plus its worker uses exactly the memory that the call requested.
  let mostMib = call.memoryMib - mapLimits.workerBytes / mib;
  if (workers === without || mostMib <= 0) return undefined;
  while (roomWith((mostMib + 1) * mib + mapLimits.workerBytes) === without) mostMib += 1;
  return { workers, without, atMost: atMostText(mostMib, call.spell) };
}

function capacityOf({ cpus, memoryBytes, gpus }: AllocatedNode, size: Size): number {
  const byMemory = size.memoryBytes && memoryBytes ? memoryBytes / size.memoryBytes : Infinity;
  const byGpus = size.gpus ? gpus / size.gpus : Infinity;
  return Math.floor(Math.min(cpus / size.cpus, byMemory, byGpus));
}

/** Distributes workers round-robin, so that a few workers spread over the nodes and get more memory each. */
function distribute(total: number, room: readonly number[]): number[] {
  const counts = room.map(() => 0);
  let left = total;
  for (let turn = 0; left > 0 && room.some((count) => count > turn); turn++) {
    for (const [at, count] of room.entries()) {
      if (left === 0 || count <= turn) continue;
      counts[at] = turn + 1;
      left -= 1;
    }
  }
  return counts;
}

function tooLargeText(nodes: readonly AllocatedNode[], size: Size): string {
  const text = ({ cpus, memoryBytes, gpus }: Size | AllocatedNode) =>
    [
      counted(cpus, "CPU"),
      ...(size.memoryBytes && memoryBytes ? [formatBytes(memoryBytes)] : []),
      ...(size.gpus ? [counted(gpus, "GPU")] : []),
    ].join(", ");
  const kinds = [...new Set(nodes.map(text))].join("; or ");
  return (
    `a call and its worker need ${text(size)} on one node, and the allocation's nodes have ` +
    `${kinds}: ask for less, or make an allocation with more on each node`
  );
}
