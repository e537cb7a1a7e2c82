// Some SLURM partitions give each job a whole node, which a single worker would mostly leave idle. `fillNodes`
// computes how many workers fit in such a job, and how many such jobs a map requests.
import { siteLimits } from "../limits.js";
import type { SlurmNode } from "./nodes.js";

/** What one worker needs. */
export interface WorkerSize {
  readonly cores: number;
  readonly memoryMib: number;
  readonly gpus: number;
}

/** The size of a map. */
export interface Demand {
  /** The maximum number of workers. Undefined if the user has set no limit. */
  readonly workers?: number | undefined;
  /** The number of calls. Undefined if it is not known yet. */
  readonly calls?: number | undefined;
}

interface NodePacking {
  /** Workers per node. */
  readonly workers: number;
  readonly nodes: number;
  /** The node with the least memory that still fits this many workers. */
  readonly smallest: SlurmNode;
}

/**
 * Chooses the number of nodes and of workers per node. The workers per node do not depend on the number of
 * calls, so a process that adopts the jobs of a half-finished run arrives at the same figure.
 *
 * @param nodes - their `memoryMib` must be the memory available to workers
 * @returns undefined if no node fits a worker
 */
export function fillNodes(
  nodes: readonly SlurmNode[],
  worker: WorkerSize,
  { workers: limit, calls }: Demand,
): NodePacking | undefined {
  const fit = bestWorkersPerJob(nodes.map((node) => nodeCapacity(node, worker)));
  if (fit === 0) return undefined;
  const workers = limit === undefined ? fit : workersWithinLimit(limit, fit);
  const defaultNodeLimit = Math.min(
    Math.ceil(siteLimits.defaultMaxWorkers / fit),
    siteLimits.defaultMaxNodes,
  );
  const maxNodes = limit === undefined ? defaultNodeLimit : Math.floor(limit / workers);
  const neededNodes = Math.ceil((calls ?? limit ?? 1) / workers);
  const smallest = nodes
    .filter((node) => nodeCapacity(node, worker) >= workers)
    .reduce((least, node) => (node.memoryMib < least.memoryMib ? node : least));
  return { workers, nodes: Math.max(1, Math.min(maxNodes, neededNodes)), smallest };
}

/** Counts the workers that fit on a node by physical cores, as two calls on one core take almost twice as long. */
function nodeCapacity(node: SlurmNode, { cores, memoryMib, gpus }: WorkerSize): number {
  const byCores = cores > node.cpus ? 0 : Math.max(1, node.cores / cores);
  const byGpus = gpus === 0 ? Infinity : node.gpus / gpus;
  return Math.max(0, Math.floor(Math.min(byCores, node.memoryMib / memoryMib, byGpus)));
}

/**
 * Returns the workers per job with which the partition can run the most calls at once. All jobs are
 * identical, so sizing them for a few large nodes would leave the small nodes unused.
 */
function bestWorkersPerJob(fits: readonly number[]): number {
  const descending = fits.toSorted((a, b) => b - a);
  const totals = descending.map((fit, at) => fit * (at + 1));
  return descending[totals.indexOf(Math.max(...totals))] ?? 0;
}

/** Returns the workers per node for at most `limit` in total. Uses an extra node only if that runs more calls. */
export function workersWithinLimit(limit: number, fit: number): number {
  const nodes = Math.ceil(limit / fit);
  const perNode = Math.floor(limit / nodes);
  return perNode * nodes > fit * (nodes - 1) ? perNode : fit;
}
