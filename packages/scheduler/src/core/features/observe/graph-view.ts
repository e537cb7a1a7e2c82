// Builds the dashboard's dependency graph, with a node per task for small graphs and per function
// otherwise. There may be a million tasks, so the graph is built incrementally, and large functions are
// sampled.
import { isInternalKey } from "@acme/protocol";
import type { GraphNode, GraphView } from "@acme/protocol/dashboard";
import { itemsOf } from "../../engine/collections.js";
import type { Task, TaskPrefix } from "../../engine/model.js";
import { countsByStateName, type EngineState } from "../../engine/state.js";
import { coreLimits } from "../../limits.js";
import { pythonStr } from "../waiting.js";

/** Builds the graph view. The caller may pause at each yield. */
export function graphView(state: EngineState): Generator<undefined, GraphView> {
  return state.tasks.size <= coreLimits.graphTasks ? taskGraph(state) : functionGraph(state);
}

/** Never yields, because the graph is small. */
function* taskGraph({ tasks }: EngineState): Generator<undefined, GraphView> {
  const userTasks = [...tasks.values()].filter(({ key }) => !isInternalKey(key));
  const nodeIndices = new Map(userTasks.map((task, index) => [task, index]));
  const edges: [number, number, number][] = [];
  const nodes = Array.from(nodeIndices, ([task, index]): GraphNode => {
    for (const dependency of itemsOf(task.dependencies)) {
      const from = nodeIndices.get(dependency);
      if (from !== undefined) edges.push([from, index, 1]);
    }
    const { name } = task.group.prefix;
    return { name: pythonStr(task.key), function: name, states: { [task.state]: 1 } };
  });
  return { of: "tasks", nodes, edges, looked: nodes.length, total: nodes.length };
}

function* functionGraph(state: EngineState): Generator<undefined, GraphView> {
  const livePrefixes = [...state.prefixes.values()].filter(
    ({ size, name }) => size > 0 && !isInternalKey(name),
  );
  const largest = livePrefixes.sort((a, b) => b.size - a.size).slice(0, coreLimits.graphTasks);
  const nodeIndices = new Map(largest.map((prefix, index) => [prefix, index]));
  const samplesPerPrefix = Math.ceil(coreLimits.graphSampleTasks / Math.max(1, nodeIndices.size));
  const counts = new Map<number, number>();
  const seenCounts = new Map<TaskPrefix, number>();
  let sampledCount = 0;
  let steps = 0;
  for (const task of state.tasks.values()) {
    if (++steps % coreLimits.tasksPerYield === 0) yield;
    const { prefix } = task.group;
    const index = nodeIndices.get(prefix);
    const seenCount = seenCounts.get(prefix) ?? 0;
    seenCounts.set(prefix, seenCount + 1);
    if (index === undefined || seenCount % Math.ceil(prefix.size / samplesPerPrefix) !== 0)
      continue;
    sampledCount += 1;
    for (const from of inputNodeIndices(task, nodeIndices)) {
      const edge = from * nodeIndices.size + index;
      counts.set(edge, (counts.get(edge) ?? 0) + 1);
    }
  }
  const edges = Array.from(counts, ([edge, count]): [number, number, number] => {
    return [Math.floor(edge / nodeIndices.size), edge % nodeIndices.size, count];
  });
  const nodes = largest.map(({ name, states }) => ({
    name,
    function: name,
    states: countsByStateName(states),
  }));
  return { of: "functions", nodes, edges, looked: sampledCount, total: state.tasks.size };
}

/** Returns the node indices of the functions that produce a task's first `graphInputs` inputs. */
function inputNodeIndices(task: Task, nodeIndices: ReadonlyMap<TaskPrefix, number>): Set<number> {
  const indices = new Set<number>();
  let remaining: number = coreLimits.graphInputs;
  for (const { group } of itemsOf(task.dependencies)) {
    const index = nodeIndices.get(group.prefix);
    if (index !== undefined) indices.add(index);
    if (--remaining === 0) break;
  }
  return indices;
}
