// Computes a graph's static order, like dask.order. A task runs soon after its dependencies, so that
// results are consumed and freed before more are produced. The graph is walked depth first from its
// outputs, heaviest branch first, as in register allocation. This takes O(n log n), and is skipped for
// graphs without edges.
//
// The entry point is `staticOrder`. A branch's weight is the peak number of results held while computing it.
// `lostTasks`, at the end, uses the same edge format to find the tasks whose inputs are missing. In that format
// (`DependencyRows`), the dependencies of task `i` are `indices[offsets[i]]` up to `indices[offsets[i + 1] - 1]`.

import type { DependencyRows, TaskKey } from "@acme/protocol";

/**
 * Positions of tasks in the order to run them.
 *
 * @param size - number of tasks
 * @param rows - indices of `size` and above lie outside the graph and are ignored; null: no edges
 * @returns rank per task, or null if the graph has a cycle; for a graph without edges, its order
 */
export function staticOrder(size: number, rows: DependencyRows | null): Uint32Array | null {
  const rank = new Uint32Array(size);
  if (rows === null || !hasInnerEdge(size, rows)) {
    for (let i = 0; i < size; i++) rank[i] = i;
    return rank;
  }
  const edges = sortInnerEdges(size, rows);
  return edges === null ? null : rankDepthFirst(size, edges, rank);
}

function hasInnerEdge(size: number, rows: DependencyRows): boolean {
  for (const index of rows.indices) if (index < size) return true;
  return false;
}

interface InnerEdges extends DependencyRows {
  /** Tasks without dependents, sorted by the lowest index among them and their ancestors. */
  outputs: Uint32Array;
}

/** Returns the edges within the graph, heaviest dependency first, or null if there is a cycle. */
function sortInnerEdges(size: number, rows: DependencyRows): InnerEdges | null {
  const { offsets, indices } = rows;
  const dependentCounts = new Uint32Array(size + 1);
  const unmetCounts = new Uint32Array(size);
  for (let i = 0; i < size; i++) {
    for (let at = offsets[i] as number; at < (offsets[i + 1] as number); at++) {
      const dependency = indices[at] as number;
      if (dependency >= size) continue;
      dependentCounts[dependency + 1] = (dependentCounts[dependency + 1] as number) + 1;
      unmetCounts[i] = (unmetCounts[i] as number) + 1;
    }
  }
  return sortRows(size, rows, dependentCounts, unmetCounts);
}

/**
 * Visits the tasks in topological order, so that the weights of a task's dependencies are known when its row is
 * sorted. `unmetCounts` holds each task's number of unvisited dependencies, and is counted down.
 */
function sortRows(
  size: number,
  { offsets, indices }: DependencyRows,
  dependentCounts: Uint32Array,
  unmetCounts: Uint32Array,
): InnerEdges | null {
  const reversed = transpose(size, { offsets, indices }, dependentCounts);
  const peakValues = new Uint32Array(size);
  const earliest = new Uint32Array(size);
  const innerOffsets = new Uint32Array(size + 1);
  const order: number[] = [];
  for (let i = 0; i < size; i++) {
    if (unmetCounts[i] === 0) order.push(i);
    innerOffsets[i + 1] = (innerOffsets[i] as number) + (unmetCounts[i] as number);
  }
  const innerIndices = new Uint32Array(innerOffsets[size] as number);
  for (let next = 0; next < order.length; next++) {
    const task = order[next] as number;
    const start = innerOffsets[task] as number;
    let end = start;
    let earliestIndex = task;
    for (let at = offsets[task] as number; at < (offsets[task + 1] as number); at++) {
      const dependency = indices[at] as number;
      if (dependency >= size) continue;
      innerIndices[end++] = dependency;
      if ((earliest[dependency] as number) < earliestIndex)
        earliestIndex = earliest[dependency] as number;
    }
    earliest[task] = earliestIndex;
    peakValues[task] = sortHeaviestFirst(innerIndices.subarray(start, end), peakValues);
    for (
      let at = reversed.offsets[task] as number;
      at < (reversed.offsets[task + 1] as number);
      at++
    ) {
      const dependent = reversed.indices[at] as number;
      unmetCounts[dependent] = (unmetCounts[dependent] as number) - 1;
      if (unmetCounts[dependent] === 0) order.push(dependent);
    }
  }
  if (order.length < size) return null;
  return {
    offsets: innerOffsets,
    indices: innerIndices,
    outputs: outputsByEarliest(size, dependentCounts, earliest),
  };
}

// Orders outputs so that work submitted first starts first, and is completed even if its dependents were
// submitted last. Uses a counting sort, because a comparison sort would dominate the total cost.
function outputsByEarliest(
  size: number,
  dependentCounts: Uint32Array,
  earliest: Uint32Array,
): Uint32Array {
  const positions = new Uint32Array(size + 1);
  for (let i = 0; i < size; i++) {
    if (dependentCounts[i + 1] !== 0) continue;
    const next = (earliest[i] as number) + 1;
    positions[next] = (positions[next] as number) + 1;
  }
  for (let i = 0; i < size; i++) {
    positions[i + 1] = (positions[i + 1] as number) + (positions[i] as number);
  }
  const outputs = new Uint32Array(positions[size] as number);
  for (let i = 0; i < size; i++) {
    if (dependentCounts[i + 1] !== 0) continue;
    const earliestIndex = earliest[i] as number;
    const position = positions[earliestIndex] as number;
    outputs[position] = i;
    positions[earliestIndex] = position + 1;
  }
  return outputs;
}

/** Sorts a task's dependencies heaviest first. Returns the peak number of values held to compute it. */
function sortHeaviestFirst(row: Uint32Array, peakValues: Uint32Array): number {
  if (row.length === 0) return 1;
  if (row.length > 1)
    row.sort((a, b) => (peakValues[b] as number) - (peakValues[a] as number) || a - b);
  let peak = row.length;
  for (let i = 0; i < row.length; i++)
    peak = Math.max(peak, (peakValues[row[i] as number] as number) + i);
  return peak;
}

/**
 * Reverses the edges, so that each row lists a task's dependents.
 *
 * @param dependentCounts - at `i + 1`, the number of dependents of `i`. Indices beyond its end are omitted.
 */
function transpose(
  size: number,
  rows: DependencyRows,
  dependentCounts: Uint32Array,
): DependencyRows {
  const rowCount = dependentCounts.length - 1;
  const offsets = new Uint32Array(rowCount + 1);
  for (let i = 0; i < rowCount; i++) {
    offsets[i + 1] = (offsets[i] as number) + (dependentCounts[i + 1] as number);
  }
  const indices = new Uint32Array(offsets[rowCount] as number);
  const nextPositions = offsets.slice();
  for (let i = 0; i < size; i++) {
    for (let at = rows.offsets[i] as number; at < (rows.offsets[i + 1] as number); at++) {
      const dependency = rows.indices[at] as number;
      if (dependency >= rowCount) continue;
      const position = nextPositions[dependency] as number;
      indices[position] = i;
      nextPositions[dependency] = position + 1;
    }
  }
  return { offsets, indices };
}

/** Ranks tasks depth first from the outputs, each after all its dependencies. */
function rankDepthFirst(size: number, edges: InnerEdges, rank: Uint32Array): Uint32Array {
  const { offsets, indices } = edges;
  const cursor = offsets.slice(0, size);
  const done = new Uint8Array(size);
  const stack: number[] = [];
  let nextRank = 0;
  for (const output of edges.outputs) {
    stack.push(output);
    while (stack.length > 0) {
      const task = stack[stack.length - 1] as number;
      let at = cursor[task] as number;
      const end = offsets[task + 1] as number;
      while (at < end && done[indices[at] as number] === 1) at += 1;
      cursor[task] = at;
      if (at < end) {
        stack.push(indices[at] as number);
        continue;
      }
      stack.pop();
      if (done[task] === 1) continue;
      done[task] = 1;
      rank[task] = nextRank++;
    }
  }
  return rank;
}

interface Plan {
  readonly keys: readonly TaskKey[];
  readonly externals: readonly TaskKey[];
  readonly rows: DependencyRows | null;
}

/**
 * Finds the tasks that depend, directly or indirectly, on a missing external key.
 *
 * @param isKnown - whether a task already exists, in which case it keeps its own dependencies
 * @returns 1 for each lost task, or null if no external key is missing
 */
export function lostTasks(plan: Plan, isKnown: (key: TaskKey) => boolean): Uint8Array | null {
  const { keys, externals, rows } = plan;
  if (rows === null) return null;
  const n = keys.length;
  const missing: number[] = [];
  externals.forEach((key, i) => {
    if (!isKnown(key)) missing.push(n + i);
  });
  if (missing.length === 0) return null;
  const dependentCounts = new Uint32Array(n + externals.length + 1);
  for (const index of rows.indices)
    dependentCounts[index + 1] = (dependentCounts[index + 1] as number) + 1;
  const reversed = transpose(n, rows, dependentCounts);
  const lost = new Uint8Array(n);
  for (let index = missing.pop(); index !== undefined; index = missing.pop()) {
    for (
      let at = reversed.offsets[index] as number;
      at < (reversed.offsets[index + 1] as number);
      at++
    ) {
      const task = reversed.indices[at] as number;
      if (lost[task] === 1 || isKnown(keys[task] as TaskKey)) continue;
      lost[task] = 1;
      missing.push(task);
    }
  }
  return lost;
}
