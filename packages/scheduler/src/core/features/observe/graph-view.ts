// Builds the dashboard's dependency graph, with a node per task for small graphs and per function
// otherwise. There may be a million tasks, so the graph is built incrementally, and large functions are
// sampled.
import { isInternalKey } from "@acme/protocol";
import type { GraphNode, GraphView } from "@acme/protocol/dashboard";
import { itemsOf } from "../../engine/collections.js";
import type { Task, TaskPrefix } from "../../engine/model.js";
import { byName, type EngineState } from "../../engine/state.js";
import { coreLimits } from "../../limits.js";
import { pythonStr } from "../waiting.js";

/** Builds the graph view. The caller may pause at each yield. */
export function graphView(state: EngineState): Generator<undefined, GraphView> {
  return state.tasks.size <= coreLimits.graphTasks ? taskGraph(state) : functionGraph(state);
}

/** Never yields, because the graph is small. */
function* taskGraph({ tasks }: EngineState): Generator<undefined, GraphView> {
  const users = [...tasks.values()].filter(({ key }) => !isInternalKey(key));
  const places = new Map(users.map((task, index) => [task, index]));
  const edges: [number, number, number][] = [];
  const nodes = Array.from(places, ([task, index]): GraphNode => {
    for (const dependency of itemsOf(task.dependencies)) {
      const from = places.get(dependency);
      if (from !== undefined) edges.push([from, index, 1]);
    }
    const { name } = task.group.prefix;
    return { name: pythonStr(task.key), function: name, states: { [task.state]: 1 } };
  });
  return { of: "tasks", nodes, edges, looked: nodes.length, total: nodes.length };
}

function* functionGraph(state: EngineState): Generator<undefined, GraphView> {
  const live = [...state.prefixes.values()].filter(
    ({ size, name }) => size > 0 && !isInternalKey(name),
  );
  const largest = live.sort((a, b) => b.size - a.size).slice(0, coreLimits.graphTasks);
  const places = new Map(largest.map((prefix, index) => [prefix, index]));
  const most = Math.ceil(coreLimits.graphSampleTasks / Math.max(1, places.size));
  const counts = new Map<number, number>();
  const seen = new Map<TaskPrefix, number>();
  let examined = 0;
  let steps = 0;
  for (const task of state.tasks.values()) {
    if (++steps % coreLimits.tasksPerYield === 0) yield;
    const { prefix } = task.group;
    const index = places.get(prefix);
    const number = seen.get(prefix) ?? 0;
    seen.set(prefix, number + 1);
    if (index === undefined || number % Math.ceil(prefix.size / most) !== 0) continue;
    examined += 1;
    for (const from of neededBy(task, places)) {
      const edge = from * places.size + index;
      counts.set(edge, (counts.get(edge) ?? 0) + 1);
    }
  }
  const edges = Array.from(counts, ([edge, count]): [number, number, number] => {
    return [Math.floor(edge / places.size), edge % places.size, count];
  });
  const nodes = largest.map(({ name, states }) => ({
    name,
    function: name,
    states: byName(states),
  }));
  return { of: "functions", nodes, edges, looked: examined, total: state.tasks.size };
}

/** Returns the node indices of the functions that produce a task's first `graphInputs` inputs. */
function neededBy(task: Task, places: ReadonlyMap<TaskPrefix, number>): Set<number> {
  const found = new Set<number>();
  let left: number = coreLimits.graphInputs;
  for (const { group } of itemsOf(task.dependencies)) {
    const index = places.get(group.prefix);
    if (index !== undefined) found.add(index);
    if (--left === 0) break;
  }
  return found;
}
