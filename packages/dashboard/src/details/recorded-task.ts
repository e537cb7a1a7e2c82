// Derives a task's details from the graph, for performance reports that did not record them.
import type { GraphView, RelatedTasks, TaskDetails } from "@acme/protocol/dashboard";

/** Returns undefined if the task is not in the graph, or if the graph is grouped by function. */
export function taskInGraph(graph: GraphView, key: string | undefined): TaskDetails | undefined {
  const index = graph.nodes.findIndex(({ name }) => name === key);
  const node = graph.nodes[index];
  if (graph.of !== "tasks" || node === undefined) return undefined;
  const nodeState = (at: number): string => {
    const states = Object.entries(graph.nodes[at]?.states ?? {});
    return states.find(([, count]) => count > 0)?.[0] ?? "";
  };
  // An edge is [dependency, dependent]. `side` is this task's end of it.
  const relatedTasks = (side: 0 | 1): RelatedTasks => {
    const neighbourIndexes = graph.edges.flatMap((edge) =>
      edge[side] === index ? [edge[1 - side]] : [],
    );
    const tasks = neighbourIndexes.map((at = 0) => ({
      key: graph.nodes[at]?.name ?? "",
      state: nodeState(at),
    }));
    return { count: tasks.length, tasks };
  };
  return {
    key: node.name,
    function: node.function,
    state: nodeState(index),
    why: "This was its state when the report was written. Reports have details only for failed tasks.",
    workers: [],
    resultBytes: null,
    dependencies: relatedTasks(1),
    dependents: relatedTasks(0),
    story: [],
    failure: null,
  };
}
