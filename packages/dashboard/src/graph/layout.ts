// Lays out a graph with dependents to the right of their dependencies. Connected components are laid out
// separately and placed side by side, or a thousand independent tasks would form one column. A few hundred
// nodes take less than a second.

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
interface Piece extends Box {
  readonly nodes: readonly (readonly [index: number, at: Point])[];
  readonly edges: readonly (readonly [index: number, route: readonly Point[]])[];
}

export function layOut(nodeCount: number, edges: readonly Edge[], rules: LayoutRules): Drawing {
  const pieces = partsOf(nodeCount, edges).map((part) => layOutPart(part, edges, rules));
  const nodes: Point[] = new Array(nodeCount);
  const ways: (readonly Point[])[] = edges.map(() => []);
  const { corners, ...size } = shelve(pieces, rules);
  for (const [i, piece] of pieces.entries()) {
    const corner = corners[i] as Point;
    const moved = ({ x, y }: Point) => ({ x: x + corner.x, y: y + corner.y });
    for (const [index, at] of piece.nodes) nodes[index] = moved(at);
    for (const [index, route] of piece.edges) ways[index] = route.map(moved);
  }
  return { ...size, nodes, edges: ways };
}

interface Part {
  readonly nodes: number[];
  readonly edges: number[];
}

function partsOf(nodeCount: number, edges: readonly Edge[]): Part[] {
  const parents = Array.from({ length: nodeCount }, (_, i) => i);
  const rootOf = (node: number): number => {
    let root = node;
    while (parents[root] !== root) root = parents[root] as number;
    parents[node] = root;
    return root;
  };
  for (const [from, to] of edges) parents[rootOf(to)] = rootOf(from);
  const parts = new Map<number, Part>();
  for (let node = 0; node < nodeCount; node++) {
    const root = rootOf(node);
    getOrInsert(parts, root, () => ({ nodes: [], edges: [] })).nodes.push(node);
  }
  for (const [index, [from, to]] of edges.entries()) {
    if (from !== to) parts.get(rootOf(from))?.edges.push(index);
  }
  return [...parts.values()];
}

function layOutPart(part: Part, edges: readonly Edge[], { box, space, shape }: LayoutRules): Piece {
  const [only] = part.nodes as [number];
  if (part.nodes.length === 1) {
    return { ...box, nodes: [[only, { x: box.width / 2, y: box.height / 2 }]], edges: [] };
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
  for (const index of decisive(part, edges)) {
    const [from, to] = edges[index] as Edge;
    graph.setEdge(String(from), String(to), {} as never);
  }
  layout(graph);
  const { width, height } = graph.graph() as Box;
  // Widen a tall, narrow layout to leave room for the edges between its columns.
  const stretch = Math.max(1, Math.min(5, (height * shape) / 4 / width));
  // The library ignores the order of nodes and often puts the first at the bottom. If so, flip the layout.
  const first = graph.node(String(only)) as Point;
  const column = part.nodes.filter((node) => graph.node(String(node))?.x === first.x);
  const isUpsideDown = first.y > (graph.node(String(column.at(-1))) as Point).y;
  const moved = ({ x, y }: Point): Point => ({
    x: (x - box.width / 2) * stretch + box.width / 2,
    y: isUpsideDown ? height - y : y,
  });
  const at = (node: string | number): Point => moved(graph.node(String(node)) as Point);
  return {
    width: moved({ x: width - box.width / 2, y: 0 }).x + box.width / 2,
    height,
    nodes: part.nodes.map((node) => [node, at(node)]),
    edges: part.edges.map((index) => {
      const [from, to] = (edges[index] as Edge).map(String) as [string, string];
      const ends = [at(from), at(to)] as const;
      const route = graph.hasEdge(from, to) ? graph.edge(from, to).points.map(moved) : ends;
      return [index, betweenSides(route, ends, box.width / 2)];
    }),
  };
}

/** With more edges than this, the layout library takes seconds. */
const mostEdges = 1000;

/**
 * Selects the edges to pass to the layout library. If there are too many, as in an all-to-all exchange,
 * each node keeps only the edges to its nearest dependency and its nearest dependent, which determine its
 * column.
 */
function decisive({ nodes, edges: places }: Part, edges: readonly Edge[]): Iterable<number> {
  if (places.length <= mostEdges) return places;
  const needs = new Map(nodes.map((node) => [node, [] as number[]]));
  for (const index of places) {
    const [from, to] = edges[index] as Edge;
    needs.get(to)?.push(from);
  }
  const depths = new Map<number, number>();
  const depthOf = (node: number): number => {
    const known = depths.get(node);
    if (known !== undefined) return known;
    // Stops the recursion if functions depend on each other in a cycle.
    depths.set(node, 0);
    const depth = Math.max(0, ...(needs.get(node) ?? []).map((from) => depthOf(from) + 1));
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
    const known = new Map<number, number[]>();
    for (const index of places) {
      const box = (edges[index] as Edge)[end];
      const candidates = known.get(box) ?? [];
      const gap = gapOf(index) - gapOf(candidates[0] ?? index);
      if (gap < 0 || candidates.length === 0) known.set(box, [index]);
      else if (gap === 0) candidates.push(index);
    }
    return [...known.values()].map((candidates, i) => candidates[i % candidates.length] as number);
  };
  return new Set([...shortest(0), ...shortest(1)]);
}

/** Moves the ends of an edge to the middle of the boxes' sides. The library may attach them to corners. */
function betweenSides(
  route: readonly Point[],
  [from, to]: readonly [Point, Point],
  half: number,
): Point[] {
  const side = from.x < to.x ? half : -half;
  const start = { x: from.x + side, y: from.y };
  return [start, ...route.slice(1, -1), { x: to.x - side, y: to.y }];
}

/** Packs components into rows, tallest first, so that the drawing has roughly the page's aspect ratio. */
function shelve(pieces: readonly Piece[], { space, shape }: LayoutRules) {
  const gap = { x: space.width / 2, y: 2 * space.height };
  const area = pieces.reduce(
    (sum, { width, height }) => sum + (width + gap.x) * (height + gap.y),
    0,
  );
  const widest = Math.max(0, ...pieces.map(({ width }) => width));
  const limit = Math.max(widest, Math.sqrt(area * shape));
  const order = pieces
    .map((_, i) => i)
    .sort((a, b) => {
      return (pieces[b] as Piece).height - (pieces[a] as Piece).height || a - b;
    });
  const corners: Point[] = new Array(pieces.length);
  let x = 0;
  let y = 0;
  let rowHeight = 0;
  let width = 0;
  for (const i of order) {
    const piece = pieces[i] as Piece;
    // A component much shorter than its row would waste space, so it also starts a new row.
    if (x > 0 && (x + piece.width > limit || 3 * piece.height < rowHeight)) {
      x = 0;
      y += rowHeight + gap.y;
      rowHeight = 0;
    }
    corners[i] = { x, y };
    x += piece.width + gap.x;
    rowHeight = Math.max(rowHeight, piece.height);
    width = Math.max(width, x - gap.x);
  }
  return { corners, width, height: y + rowHeight };
}

/** Returns the chosen nodes with their transitive dependencies and dependents. */
export function relativesOf(chosen: readonly number[], edges: readonly Edge[]): Set<number> {
  const reached = (from: 0 | 1, to: 0 | 1) => {
    const next = new Map<number, number[]>();
    for (const edge of edges) {
      addTo(next, edge[from], edge[to]);
    }
    const found = new Set(chosen);
    for (const node of found) for (const other of next.get(node) ?? []) found.add(other);
    return found;
  };
  return new Set([...reached(0, 1), ...reached(1, 0)]);
}
