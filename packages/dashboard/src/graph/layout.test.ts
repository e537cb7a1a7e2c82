// Graphs as they are drawn: what needs others is to their right, and no box is on another.
import { expect, it } from "vitest";
import { type Edge, layOut, relatedNodes } from "./layout.js";

const rules = { box: { width: 100, height: 20 }, space: { width: 40, height: 6 }, shape: 2 };

/** Sums of pairs, until one is left. */
function tree(leaves: number) {
  const edges: Edge[] = [];
  let row = Array.from({ length: leaves }, (_, i) => i);
  let count = leaves;
  while (row.length > 1) {
    const next = [];
    for (let i = 0; i < row.length; i += 2) {
      edges.push([row[i]!, count, 1], [row[i + 1]!, count, 1]);
      next.push(count++);
    }
    row = next;
  }
  return { count, edges };
}

it("places dependents to the right of their dependencies, without overlaps", () => {
  const { count, edges } = tree(64);
  const lonely = 40;
  const drawing = layOut(count + lonely, edges, rules);
  for (const [i, [from, to]] of edges.entries()) {
    const [start, end] = [drawing.nodes[from]!, drawing.nodes[to]!];
    expect(end.x - start.x).toBeGreaterThanOrEqual(140);
    expect(drawing.edges[i]![0]).toEqual({ x: start.x + 50, y: start.y });
    expect(drawing.edges[i]!.at(-1)).toEqual({ x: end.x - 50, y: end.y });
  }
  for (const [i, a] of drawing.nodes.entries()) {
    expect(a.x + 50).toBeLessThanOrEqual(drawing.width + 1);
    expect(a.y + 10).toBeLessThanOrEqual(drawing.height + 1);
    for (const b of drawing.nodes.slice(0, i)) {
      expect(Math.abs(a.x - b.x) > 99 || Math.abs(a.y - b.y) > 19).toBe(true);
    }
  }
});

it("gives a thousand tasks without inputs the shape of the page, not one column", () => {
  const { width, height } = layOut(1000, [], rules);
  expect(width / height).toBeGreaterThan(1);
  expect(width / height).toBeLessThan(4);
});

it("lays out all-to-all dependencies in columns, quickly", () => {
  const row = Array.from({ length: 100 }, (_, i) => i);
  const edges = [
    ...row.flatMap((from) => row.map((to): Edge => [from, 100 + to, 1])),
    ...row.map((i): Edge => [100 + i, 200, 1]),
    ...row.map((i): Edge => [i, 200, 1]),
  ];
  const { nodes, edges: ways } = layOut(201, edges, rules);
  const columns = [row, row.map((i) => i + 100), [200]].map((column) => {
    return [...new Set(column.map((i) => nodes[i]!.x))];
  });
  expect(columns.map(({ length }) => length)).toEqual([1, 1, 1]);
  expect(columns.flat()).toEqual(columns.flat().toSorted((a, b) => a - b));
  expect(ways.every(({ length }) => length > 1)).toBe(true);
});

it("draws cycles and self-loops between functions", () => {
  const edges: Edge[] = [
    [0, 1, 5],
    [1, 0, 5],
    [1, 1, 5],
  ];
  const { nodes, edges: ways } = layOut(2, edges, rules);
  expect(nodes[0]!.x).not.toBe(nodes[1]!.x);
  expect(ways.map(({ length }) => length > 1)).toEqual([true, true, false]);
});

it("finds a node's dependencies and dependents, but not their other relatives", () => {
  const edges: Edge[] = [
    [0, 2, 1],
    [1, 2, 1],
    [2, 3, 1],
    [4, 3, 1],
  ];
  expect([...relatedNodes([2], edges)].sort()).toEqual([0, 1, 2, 3]);
  expect([...relatedNodes([0], edges)].sort()).toEqual([0, 2, 3]);
});
