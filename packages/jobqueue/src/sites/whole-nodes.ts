// How many workers go into a job that is given a whole node, and how many such jobs a map asks for.
// Must not know where the sizes of nodes come from.
import { siteLimits } from "./limits.js";
import type { SlurmNode } from "./nodes.js";

/** What one worker needs. */
export interface WorkerSize {
  readonly cores: number;
  readonly memoryMib: number;
  readonly gpus: number;
}

/** What a map says of its size. */
export interface Demand {
  /** The most workers at once; undefined: the user has set no limit. */
  readonly workers?: number | undefined;
  /** Undefined: not known yet. */
  readonly calls?: number | undefined;
}

interface Filling {
  /** On each node. */
  readonly workers: number;
  readonly nodes: number;
  /** Of the nodes that hold so many workers, the one with the least memory. */
  readonly smallest: SlurmNode;
}

/**
 * The workers on each node do not depend on the number of calls, so that a process that adopts the jobs of a
 * half-finished run expects as many as they have.
 *
 * @param nodes - with the memory that is left for workers
 * @returns undefined if no node holds a worker
 */
export function fillNodes(
  nodes: readonly SlurmNode[],
  worker: WorkerSize,
  { workers: limit, calls }: Demand,
): Filling | undefined {
  const fit = bestFit(nodes.map((node) => fitOn(node, worker)));
  if (fit === 0) return undefined;
  const workers = limit === undefined ? fit : within(limit, fit);
  const unasked = Math.min(Math.ceil(siteLimits.workersUnasked / fit), siteLimits.nodesUnasked);
  const most = limit === undefined ? unasked : Math.floor(limit / workers);
  const needed = Math.ceil((calls ?? limit ?? 1) / workers);
  const smallest = nodes
    .filter((node) => fitOn(node, worker) >= workers)
    .reduce((least, node) => (node.memoryMib < least.memoryMib ? node : least));
  return { workers, nodes: Math.max(1, Math.min(most, needed)), smallest };
}

/** By physical cores: two calls on the threads of one core take almost twice as long. */
function fitOn(node: SlurmNode, { cores, memoryMib, gpus }: WorkerSize): number {
  const byCores = cores > node.cpus ? 0 : Math.max(1, node.cores / cores);
  const byGpus = gpus === 0 ? Infinity : node.gpus / gpus;
  return Math.max(0, Math.floor(Math.min(byCores, node.memoryMib / memoryMib, byGpus)));
}

/**
 * All jobs are alike, and one that fills a large node cannot run on a small one. So the size wins with
 * which the partition runs most calls: a few large nodes do not make a map wait for them.
 */
function bestFit(fits: readonly number[]): number {
  const descending = fits.toSorted((a, b) => b - a);
  const totals = descending.map((fit, at) => fit * (at + 1));
  return descending[totals.indexOf(Math.max(...totals))] ?? 0;
}

/** Equal jobs with at most `limit` workers in all; a further node only if it runs more calls. */
function within(limit: number, fit: number): number {
  const nodes = Math.ceil(limit / fit);
  const each = Math.floor(limit / nodes);
  return each * nodes > fit * (nodes - 1) ? each : fit;
}
