// Where the boxes of a graph stand: what needs others stands to their right. Parts that have nothing to do
// with each other are laid out by themselves and put side by side, since a thousand tasks without inputs are
// one column else. Knows no page, and takes less than a second for some hundred boxes.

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
  /** Way of each edge, in the order of the edges; empty if it leads from a node to itself. */
  readonly edges: readonly (readonly Point[])[];
}

/** `space`: between boxes, and between columns. `shape`: width of the page for each pixel of its height. */
export interface LayoutRules {
  readonly box: Box;
  readonly space: Box;
  readonly shape: number;
}

/** A part that is connected within itself. */
interface Piece extends Box {
  readonly nodes: readonly (readonly [place: number, at: Point])[];
  readonly edges: readonly (readonly [place: number, way: readonly Point[]])[];
}

export function layOut(nodeCount: number, edges: readonly Edge[], rules: LayoutRules): Drawing {
  const pieces = partsOf(nodeCount, edges).map((part) => layOutPart(part, edges, rules));
  const nodes: Point[] = new Array(nodeCount);
  const ways: (readonly Point[])[] = edges.map(() => []);
  const { corners, ...size } = shelve(pieces, rules);
  for (const [i, piece] of pieces.entries()) {
    const corner = corners[i] as Point;
    const moved = ({ x, y }: Point) => ({ x: x + corner.x, y: y + corner.y });
    for (const [place, at] of piece.nodes) nodes[place] = moved(at);
    for (const [place, way] of piece.edges) ways[place] = way.map(moved);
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
  for (const [place, [from, to]] of edges.entries()) {
    if (from !== to) parts.get(rootOf(from))?.edges.push(place);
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
    // Its usual ranker takes half a minute for what this one does in a fraction of a second.
    ranker: "tight-tree",
  } as never);
  for (const node of part.nodes) graph.setNode(String(node), { ...box } as never);
  for (const place of decisive(part, edges)) {
    const [from, to] = edges[place] as Edge;
    graph.setEdge(String(from), String(to), {} as never);
  }
  layout(graph);
  const { width, height } = graph.graph() as Box;
  // A few high columns have room between them for their lines.
  const stretch = Math.max(1, Math.min(5, (height * shape) / 4 / width));
  // The library cares for lines, not for the order of boxes, and often has the first at the bottom.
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
    edges: part.edges.map((place) => {
      const [from, to] = (edges[place] as Edge).map(String) as [string, string];
      const ends = [at(from), at(to)] as const;
      const way = graph.hasEdge(from, to) ? graph.edge(from, to).points.map(moved) : ends;
      return [place, betweenSides(way, ends, box.width / 2)];
    }),
  };
}

/** The library takes seconds for more. */
const mostEdges = 1000;

/**
 * Those that decide in which column boxes stand: all while they are few. Where each of a hundred tasks needs
 * each of a hundred others, a task stands right of the last that it needs, and left of the first that needs it.
 */
function decisive({ nodes, edges: places }: Part, edges: readonly Edge[]): Iterable<number> {
  if (places.length <= mostEdges) return places;
  const needs = new Map(nodes.map((node) => [node, [] as number[]]));
  for (const place of places) {
    const [from, to] = edges[place] as Edge;
    needs.get(to)?.push(from);
  }
  const depths = new Map<number, number>();
  const depthOf = (node: number): number => {
    const known = depths.get(node);
    if (known !== undefined) return known;
    // For functions that need each other.
    depths.set(node, 0);
    const depth = Math.max(0, ...(needs.get(node) ?? []).map((from) => depthOf(from) + 1));
    depths.set(node, depth);
    return depth;
  };
  const gapOf = (place: number): number => {
    const [from, to] = edges[place] as Edge;
    return depthOf(to) - depthOf(from);
  };
  /** For each box at that end; of several, another for each, so that lines do not all begin at one box. */
  const shortest = (end: 0 | 1): number[] => {
    const known = new Map<number, number[]>();
    for (const place of places) {
      const box = (edges[place] as Edge)[end];
      const some = known.get(box) ?? [];
      const gap = gapOf(place) - gapOf(some[0] ?? place);
      if (gap < 0 || some.length === 0) known.set(box, [place]);
      else if (gap === 0) some.push(place);
    }
    return [...known.values()].map((some, i) => some[i % some.length] as number);
  };
  return new Set([...shortest(0), ...shortest(1)]);
}

/** Leaves and reaches boxes in the middle of their sides, where the library may take a corner. */
function betweenSides(
  way: readonly Point[],
  [from, to]: readonly [Point, Point],
  half: number,
): Point[] {
  const side = from.x < to.x ? half : -half;
  const start = { x: from.x + side, y: from.y };
  return [start, ...way.slice(1, -1), { x: to.x - side, y: to.y }];
}

/** Puts pieces into rows, tall ones first, so that all of them have about the shape of the page. */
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
    // What is much lower than its row leaves holes in it.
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

/** What a node needs, directly or not, and what needs it; with the node itself. */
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
