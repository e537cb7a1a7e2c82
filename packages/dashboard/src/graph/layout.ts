// Lays out a graph with dependents to the right of their dependencies. Connected components are laid out separately
// and placed side by side, or a thousand independent tasks would form one column. A few hundred nodes take less
// than a second. Start at `layOut`. `relatedNodes` selects the part of a graph around chosen nodes.

import type { GraphView } from "@acme/protocol/dashboard";
import { addTo, getOrInsert } from "@acme/runtime/values";
import { Graph, layout } from "@dagrejs/dagre";

export type Edge = GraphView["edges"][number];

export interface Box {
  readonly width: number;
  readonly height: number;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Drawing extends Box {
  /** Centre of each node, in the order of the nodes. */
  readonly nodes: readonly Point[];
  /** The points of each edge, in the order of the edges. Empty for a self-loop. */
  readonly edges: readonly (readonly Point[])[];
}

/** `space` is the gap between boxes and between columns. `shape` is the page's width divided by its height. */
export interface LayoutRules {
  readonly box: Box;
  readonly space: Box;
  readonly shape: number;
}

/** The layout of one connected component. */
interface ComponentLayout extends Box {
  readonly nodes: readonly (readonly [index: number, at: Point])[];
  readonly edges: readonly (readonly [index: number, route: readonly Point[]])[];
}

export function layOut(nodeCount: number, edges: readonly Edge[], rules: LayoutRules): Drawing {
  const layouts = connectedComponents(nodeCount, edges).map((part) =>
    layOutComponent(part, edges, rules),
  );
  const nodes: Point[] = new Array(nodeCount);
  const routes: (readonly Point[])[] = edges.map(() => []);
  const { corners, ...size } = packIntoRows(layouts, rules);
  for (const [i, component] of layouts.entries()) {
    const corner = corners[i] as Point;
    const translate = ({ x, y }: Point) => ({ x: x + corner.x, y: y + corner.y });
    for (const [index, at] of component.nodes) nodes[index] = translate(at);
    for (const [index, route] of component.edges) routes[index] = route.map(translate);
  }
  return { ...size, nodes, edges: routes };
}

interface Component {
  readonly nodes: number[];
  readonly edges: number[];
}

function connectedComponents(nodeCount: number, edges: readonly Edge[]): Component[] {
  const parents = Array.from({ length: nodeCount }, (_, i) => i);
  const rootOf = (node: number): number => {
    let root = node;
    while (parents[root] !== root) root = parents[root] as number;
    parents[node] = root;
    return root;
  };
  for (const [from, to] of edges) parents[rootOf(to)] = rootOf(from);
  const parts = new Map<number, Component>();
  for (let node = 0; node < nodeCount; node++) {
    const root = rootOf(node);
    getOrInsert(parts, root, () => ({ nodes: [], edges: [] })).nodes.push(node);
  }
  for (const [index, [from, to]] of edges.entries()) {
    if (from !== to) parts.get(rootOf(from))?.edges.push(index);
  }
  return [...parts.values()];
}

function layOutComponent(
  part: Component,
  edges: readonly Edge[],
  { box, space, shape }: LayoutRules,
): ComponentLayout {
  const [firstNode] = part.nodes as [number];
  if (part.nodes.length === 1) {
    return { ...box, nodes: [[firstNode, { x: box.width / 2, y: box.height / 2 }]], edges: [] };
  }
  const graph = new Graph<Box, Box & Point, { points: Point[] }>();
  graph.setGraph({
    rankdir: "LR",
    nodesep: space.height,
    edgesep: space.height / 2,
    ranksep: space.width,
    // The default ranker takes half a minute on graphs that this ranker handles in under a second.
    ranker: "tight-tree",
  } as never);
  for (const node of part.nodes) graph.setNode(String(node), { ...box } as never);
  for (const index of selectLayoutEdges(part, edges)) {
    const [from, to] = edges[index] as Edge;
    graph.setEdge(String(from), String(to), {} as never);
  }
  layout(graph);
  const { width, height } = graph.graph() as Box;
  // Widen a tall, narrow layout to leave room for the edges between its columns.
  const stretch = Math.max(1, Math.min(5, (height * shape) / 4 / width));
  // The library ignores the order of nodes and often puts the first at the bottom. If so, flip the layout.
  const first = graph.node(String(firstNode)) as Point;
  const column = part.nodes.filter((node) => graph.node(String(node))?.x === first.x);
  const isUpsideDown = first.y > (graph.node(String(column.at(-1))) as Point).y;
  const transform = ({ x, y }: Point): Point => ({
    x: (x - box.width / 2) * stretch + box.width / 2,
    y: isUpsideDown ? height - y : y,
  });
  const nodeCentre = (node: string | number): Point => transform(graph.node(String(node)) as Point);
  return {
    width: transform({ x: width - box.width / 2, y: 0 }).x + box.width / 2,
    height,
    nodes: part.nodes.map((node) => [node, nodeCentre(node)]),
    edges: part.edges.map((index) => {
      const [from, to] = (edges[index] as Edge).map(String) as [string, string];
      const ends = [nodeCentre(from), nodeCentre(to)] as const;
      const route = graph.hasEdge(from, to) ? graph.edge(from, to).points.map(transform) : ends;
      return [index, attachToSides(route, ends, box.width / 2)];
    }),
  };
}

/** With more edges than this, the layout library takes seconds. */
const maxEdges = 1000;

/**
 * Selects the edges to pass to the layout library. If there are too many, as in an all-to-all exchange,
 * each node keeps only the edges to its nearest dependency and its nearest dependent, which determine its
 * column.
 */
function selectLayoutEdges(
  { nodes, edges: edgeIndexes }: Component,
  edges: readonly Edge[],
): Iterable<number> {
  if (edgeIndexes.length <= maxEdges) return edgeIndexes;
  const dependencies = new Map(nodes.map((node) => [node, [] as number[]]));
  for (const index of edgeIndexes) {
    const [from, to] = edges[index] as Edge;
    dependencies.get(to)?.push(from);
  }
  const depths = new Map<number, number>();
  const depthOf = (node: number): number => {
    const cachedDepth = depths.get(node);
    if (cachedDepth !== undefined) return cachedDepth;
    // Stops the recursion if functions depend on each other in a cycle.
    depths.set(node, 0);
    const depth = Math.max(0, ...(dependencies.get(node) ?? []).map((from) => depthOf(from) + 1));
    depths.set(node, depth);
    return depth;
  };
  const gapOf = (index: number): number => {
    const [from, to] = edges[index] as Edge;
    return depthOf(to) - depthOf(from);
  };
  /**
   * Picks each node's shortest outgoing (`end` is 0) or incoming (`end` is 1) edge. Among equally short
   * edges, successive nodes pick different ones, so that the edges do not all meet at one node.
   */
  const shortest = (end: 0 | 1): number[] => {
    const shortestByNode = new Map<number, number[]>();
    for (const index of edgeIndexes) {
      const box = (edges[index] as Edge)[end];
      const candidates = shortestByNode.get(box) ?? [];
      const gap = gapOf(index) - gapOf(candidates[0] ?? index);
      if (gap < 0 || candidates.length === 0) shortestByNode.set(box, [index]);
      else if (gap === 0) candidates.push(index);
    }
    return [...shortestByNode.values()].map(
      (candidates, i) => candidates[i % candidates.length] as number,
    );
  };
  return new Set([...shortest(0), ...shortest(1)]);
}

/** Moves the ends of an edge to the middle of the boxes' sides. The library may attach them to corners. */
function attachToSides(
  route: readonly Point[],
  [from, to]: readonly [Point, Point],
  halfWidth: number,
): Point[] {
  const side = from.x < to.x ? halfWidth : -halfWidth;
  const start = { x: from.x + side, y: from.y };
  return [start, ...route.slice(1, -1), { x: to.x - side, y: to.y }];
}

/** Packs components into rows, tallest first, so that the drawing has roughly the page's aspect ratio. */
function packIntoRows(layouts: readonly ComponentLayout[], { space, shape }: LayoutRules) {
  const gap = { x: space.width / 2, y: 2 * space.height };
  const area = layouts.reduce(
    (sum, { width, height }) => sum + (width + gap.x) * (height + gap.y),
    0,
  );
  const widest = Math.max(0, ...layouts.map(({ width }) => width));
  const limit = Math.max(widest, Math.sqrt(area * shape));
  const order = layouts
    .map((_, i) => i)
    .sort((a, b) => {
      return (
        (layouts[b] as ComponentLayout).height - (layouts[a] as ComponentLayout).height || a - b
      );
    });
  const corners: Point[] = new Array(layouts.length);
  let x = 0;
  let y = 0;
  let rowHeight = 0;
  let width = 0;
  for (const i of order) {
    const component = layouts[i] as ComponentLayout;
    // A component much shorter than its row would waste space, so it also starts a new row.
    if (x > 0 && (x + component.width > limit || 3 * component.height < rowHeight)) {
      x = 0;
      y += rowHeight + gap.y;
      rowHeight = 0;
    }
    corners[i] = { x, y };
    x += component.width + gap.x;
    rowHeight = Math.max(rowHeight, component.height);
    width = Math.max(width, x - gap.x);
  }
  return { corners, width, height: y + rowHeight };
}

/** Returns the chosen nodes with their transitive dependencies and dependents. */
export function relatedNodes(chosen: readonly number[], edges: readonly Edge[]): Set<number> {
  const reachableNodes = (from: 0 | 1, to: 0 | 1) => {
    const next = new Map<number, number[]>();
    for (const edge of edges) {
      addTo(next, edge[from], edge[to]);
    }
    const found = new Set(chosen);
    for (const node of found) for (const other of next.get(node) ?? []) found.add(other);
    return found;
  };
  return new Set([...reachableNodes(0, 1), ...reachableNodes(1, 0)]);
}
