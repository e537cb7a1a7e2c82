// Computes a graph's static order, like dask.order. A task runs soon after its dependencies, so that
// results are consumed and freed before more are produced. The graph is walked depth first from its
// outputs, heaviest branch first, as in register allocation. This takes O(n log n), and is skipped for
// graphs without edges.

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
  const inner = sortedInner(size, rows);
  return inner === null ? null : walk(size, inner, rank);
}

function hasInnerEdge(size: number, rows: DependencyRows): boolean {
  for (const index of rows.indices) if (index < size) return true;
  return false;
}

interface Inner extends DependencyRows {
  /** Tasks without dependents, sorted by the lowest index among them and their ancestors. */
  outputs: Uint32Array;
}

/** Returns the edges within the graph, heaviest dependency first, or null if there is a cycle. */
function sortedInner(size: number, rows: DependencyRows): Inner | null {
  const { offsets, indices } = rows;
  const dependents = new Uint32Array(size + 1);
  const missing = new Uint32Array(size);
  for (let i = 0; i < size; i++) {
    for (let at = offsets[i] as number; at < (offsets[i + 1] as number); at++) {
      const dependency = indices[at] as number;
      if (dependency >= size) continue;
      dependents[dependency + 1] = (dependents[dependency + 1] as number) + 1;
      missing[i] = (missing[i] as number) + 1;
    }
  }
  return sortRows(size, rows, dependents, missing);
}

function sortRows(
  size: number,
  { offsets, indices }: DependencyRows,
  counts: Uint32Array,
  missing: Uint32Array,
): Inner | null {
  const reversed = transpose(size, { offsets, indices }, counts);
  const need = new Uint32Array(size);
  const earliest = new Uint32Array(size);
  const innerOffsets = new Uint32Array(size + 1);
  const order: number[] = [];
  for (let i = 0; i < size; i++) {
    if (missing[i] === 0) order.push(i);
    innerOffsets[i + 1] = (innerOffsets[i] as number) + (missing[i] as number);
  }
  const innerIndices = new Uint32Array(innerOffsets[size] as number);
  for (let next = 0; next < order.length; next++) {
    const task = order[next] as number;
    const start = innerOffsets[task] as number;
    let end = start;
    let first = task;
    for (let at = offsets[task] as number; at < (offsets[task + 1] as number); at++) {
      const dependency = indices[at] as number;
      if (dependency >= size) continue;
      innerIndices[end++] = dependency;
      if ((earliest[dependency] as number) < first) first = earliest[dependency] as number;
    }
    earliest[task] = first;
    need[task] = sortByNeed(innerIndices.subarray(start, end), need);
    for (
      let at = reversed.offsets[task] as number;
      at < (reversed.offsets[task + 1] as number);
      at++
    ) {
      const dependent = reversed.indices[at] as number;
      missing[dependent] = (missing[dependent] as number) - 1;
      if (missing[dependent] === 0) order.push(dependent);
    }
  }
  if (order.length < size) return null;
  return {
    offsets: innerOffsets,
    indices: innerIndices,
    outputs: outputsByEarliest(size, counts, earliest),
  };
}

// Orders outputs so that work submitted first starts first, and is completed even if its dependents were
// submitted last. Uses a counting sort, because a comparison sort would dominate the total cost.
function outputsByEarliest(size: number, counts: Uint32Array, earliest: Uint32Array): Uint32Array {
  const places = new Uint32Array(size + 1);
  for (let i = 0; i < size; i++) {
    if (counts[i + 1] !== 0) continue;
    const next = (earliest[i] as number) + 1;
    places[next] = (places[next] as number) + 1;
  }
  for (let i = 0; i < size; i++) {
    places[i + 1] = (places[i + 1] as number) + (places[i] as number);
  }
  const outputs = new Uint32Array(places[size] as number);
  for (let i = 0; i < size; i++) {
    if (counts[i + 1] !== 0) continue;
    const first = earliest[i] as number;
    const position = places[first] as number;
    outputs[position] = i;
    places[first] = position + 1;
  }
  return outputs;
}

/** Sorts a task's dependencies heaviest first. Returns the peak number of values held to compute it. */
function sortByNeed(row: Uint32Array, need: Uint32Array): number {
  if (row.length === 0) return 1;
  if (row.length > 1) row.sort((a, b) => (need[b] as number) - (need[a] as number) || a - b);
  let most = row.length;
  for (let i = 0; i < row.length; i++)
    most = Math.max(most, (need[row[i] as number] as number) + i);
  return most;
}

/**
 * Reverses the edges, so that each row lists a task's dependents.
 *
 * @param counts - at `i + 1`, the number of dependents of `i`. Indices beyond its end are omitted.
 */
function transpose(size: number, rows: DependencyRows, counts: Uint32Array): DependencyRows {
  const needed = counts.length - 1;
  const offsets = new Uint32Array(needed + 1);
  for (let i = 0; i < needed; i++) {
    offsets[i + 1] = (offsets[i] as number) + (counts[i + 1] as number);
  }
  const indices = new Uint32Array(offsets[needed] as number);
  const next = offsets.slice();
  for (let i = 0; i < size; i++) {
    for (let at = rows.offsets[i] as number; at < (rows.offsets[i + 1] as number); at++) {
      const dependency = rows.indices[at] as number;
      if (dependency >= needed) continue;
      const position = next[dependency] as number;
      indices[position] = i;
      next[dependency] = position + 1;
    }
  }
  return { offsets, indices };
}

/** Ranks tasks depth first from the outputs, each after all its dependencies. */
function walk(size: number, inner: Inner, rank: Uint32Array): Uint32Array {
  const { offsets, indices } = inner;
  const cursor = offsets.slice(0, size);
  const done = new Uint8Array(size);
  const stack: number[] = [];
  let next = 0;
  for (const output of inner.outputs) {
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
      rank[task] = next++;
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
  const counts = new Uint32Array(n + externals.length + 1);
  for (const index of rows.indices) counts[index + 1] = (counts[index + 1] as number) + 1;
  const reversed = transpose(n, rows, counts);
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
