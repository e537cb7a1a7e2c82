// The dependency graph view. It shows single tasks if there are few, and otherwise groups them by function.
// Clicking a task opens its details.
import type { GraphView as Graph, GraphNode, Status } from "@acme/protocol/dashboard";
import { useMemo } from "preact/hooks";
import { useAnswer, useFunctionColours, usePolling } from "../shell/asking.js";
import { count, number } from "../shell/formats.js";
import { Panel, QueryResult } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import { Canvas } from "./canvas.js";
import { relatedNodes } from "./layout.js";

/** `?function=…` limits the graph to one function with its dependencies and dependents. */
export function GraphView({ query }: { query: URLSearchParams }) {
  const chosen = query.get("function");
  const queryState = usePolling({
    name: "graph",
    fetch: (source) => source.fetch("graph.json"),
    // Each request makes the scheduler scan all tasks, so poll large graphs less often: every 10 s for
    // 100,000 tasks.
    pauseMs: ({ total }) => Math.min(60_000, Math.max(3000, total / 10)),
  });
  const status = useAnswer("status.json").answer;
  const graph = queryState.answer;
  const functions = graph?.of === "functions" ? status?.functions : undefined;
  // Redraw only after a change. Drawing hundreds of nodes every second would be too slow.
  const content = useMemo(
    () => graph && <GraphContent graph={withLatestStates(graph, functions)} chosen={chosen} />,
    [graph, functions, chosen],
  );
  useFunctionColours(graph?.nodes.map((node) => node.function));
  return (
    <QueryResult of={queryState}>
      {({ nodes }) => (nodes.length === 0 ? <Empty /> : content)}
    </QueryResult>
  );
}

/** Updates the functions' task counts from the status, which is polled more often than the graph. */
function withLatestStates(graph: Graph, functions: Status["functions"] = []): Graph {
  if (graph.of === "tasks") return graph;
  const statesByFunction = new Map(functions.map(({ name, states }) => [name, states]));
  const nodes = graph.nodes.map((node) => ({
    ...node,
    states: statesByFunction.get(node.name) ?? node.states,
  }));
  return { ...graph, nodes };
}

const Empty = () => (
  <Panel title="Graph">
    <p>There are no tasks now.</p>
    <p class="soft">
      The graph shows the tasks that the scheduler knows, and their dependencies. Released tasks are
      not shown; see the task stream for those.
    </p>
  </Panel>
);

function GraphContent({ graph, chosen }: { graph: Graph; chosen: string | null }) {
  const subgraph = useMemo(() => subgraphAround(graph, chosen), [graph, chosen]);
  return (
    <Panel title="Graph" aside={<GraphSummary graph={graph} />}>
      {subgraph.nodes.length === 0 ? (
        <p>
          {chosen} has no tasks now. <a href={linkTo("graph")}>Show all functions</a>
        </p>
      ) : (
        <>
          <Canvas of={subgraph} chosen={chosen}>
            <FunctionSelect of={graph} chosen={chosen} />
          </Canvas>
          {chosen === null ? null : (
            <p class="soft">
              Dependencies and dependents of {chosen}. Its{" "}
              <a href={linkTo("failures", { function: chosen })}>failures</a>, its{" "}
              <a href={linkTo("profile", { function: chosen })}>profile</a>
            </p>
          )}
        </>
      )}
    </Panel>
  );
}

function FunctionSelect({ of: graph, chosen }: { of: Graph; chosen: string | null }) {
  const functions = useMemo(() => countTasksByFunction(graph), [graph]);
  const choose = (value: string) => {
    location.hash = linkTo("graph", value === "" ? {} : { function: value });
  };
  return (
    <select
      aria-label="Function"
      value={chosen ?? ""}
      onChange={({ currentTarget }) => choose(currentTarget.value)}
    >
      <option value="">All functions</option>
      {functions.map(([name, tasks]) => (
        <option key={name} value={name}>
          {name} ({number(tasks)})
        </option>
      ))}
    </select>
  );
}

function GraphSummary({ graph: { of, looked, total, nodes } }: { graph: Graph }) {
  if (of === "tasks") return <>{count(total, "task")}</>;
  return (
    <>
      {count(nodes.length, "function")} of {count(total, "task")}
      {looked < total ? `; dependencies are known for ${number(looked)} of them` : ""}
    </>
  );
}

const countTasks = ({ states }: GraphNode): number =>
  Object.values(states).reduce((sum, one) => sum + one, 0);

function countTasksByFunction({ nodes }: Graph): [string, number][] {
  const sums = new Map<string, number>();
  for (const node of nodes) {
    sums.set(node.function, (sums.get(node.function) ?? 0) + countTasks(node));
  }
  return [...sums].sort(([a], [b]) => a.localeCompare(b));
}

const compareNames = new Intl.Collator("en", { numeric: true }).compare;

/** Returns the subgraph around the chosen function, with nodes in natural order (`load-2` before `load-10`). */
function subgraphAround(graph: Graph, chosen: string | null): Graph {
  const { nodes, edges } = graph;
  const chosenIndexes = nodes.flatMap((node, i) =>
    chosen === null || node.function === chosen ? [i] : [],
  );
  const nameAt = (index: number) => nodes[index]?.name ?? "";
  const keptIndexes = [...relatedNodes(chosenIndexes, edges)].sort((a, b) =>
    compareNames(nameAt(a), nameAt(b)),
  );
  const newIndexByOld = new Map(keptIndexes.map((old, now) => [old, now]));
  return {
    ...graph,
    nodes: keptIndexes.map((index) => nodes[index] as GraphNode),
    edges: edges.flatMap(([from, to, tasks]) => {
      const [a, b] = [newIndexByOld.get(from), newIndexByOld.get(to)];
      return a === undefined || b === undefined ? [] : [[a, b, tasks] as const];
    }),
  };
}
