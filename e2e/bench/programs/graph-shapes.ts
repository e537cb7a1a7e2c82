// Graphs of tiny tasks as a program hands them to the client: a chain, a tree of sums, a shuffle.
// Each with names of its own, so that no run finds the results of another.
import { ref } from "@acme/client";

export interface BenchGraph {
  readonly tasks: Record<string, unknown>;
  /** The task at the end, and what it gives. */
  readonly last: string;
  readonly value: number;
}

export interface ShuffleGraph extends BenchGraph {
  /** What a shuffle is for; the last task sums them up. */
  readonly sinks: readonly string[];
}

export type GraphMaker = (size: number) => BenchGraph;

const same = (x: number): number => x;
const add = (a: number, b: number): number => a + b;
const sumOf = (parts: number[]): number => parts.reduce((a, b) => a + b, 0);

let graphs = 0;
const unique = (name: string): string => `${name}-${process.pid}-${graphs++}`;

/** Each task needs the one before. */
export const chain: GraphMaker = (size) => {
  const tasks: Record<string, unknown> = {};
  const name = unique("chain");
  for (let i = 0; i < size; i++) {
    tasks[`${name}-${i}`] = [add, i ? ref(`${name}-${i - 1}`) : 0, 1];
  }
  return { tasks, last: `${name}-${size - 1}`, value: size };
};

/** A binary tree of sums over that many leaves. */
export const tree: GraphMaker = (size) => {
  const tasks: Record<string, unknown> = {};
  const name = unique("tree");
  let level = Array.from({ length: size }, (_, i) => `${name}-0-${i}`);
  for (const [i, key] of level.entries()) tasks[key] = [same, i];
  for (let depth = 1; level.length > 1; depth++) {
    const above: string[] = [];
    for (let i = 0; i < level.length; i += 2) {
      const [left, right] = [level[i], level[i + 1]];
      if (right === undefined) {
        above.push(left as string);
        continue;
      }
      const key = `${name}-${depth}-${i / 2}`;
      tasks[key] = [add, ref(left as string), ref(right)];
      above.push(key);
    }
    level = above;
  }
  return { tasks, last: level[0] as string, value: (size * (size - 1)) / 2 };
};

/** Sources, a cut of each source for each sink, and sinks that sum up their cuts. */
export const shuffle = (size: number): ShuffleGraph => {
  const tasks: Record<string, unknown> = {};
  const name = unique("shuffle");
  const indices = Array.from({ length: size }, (_, i) => i);
  for (const i of indices) tasks[`${name}-source-${i}`] = [same, i];
  for (const i of indices) {
    for (const j of indices) tasks[`${name}-cut-${i}-${j}`] = [add, ref(`${name}-source-${i}`), j];
  }
  const sinks = indices.map((j) => `${name}-sink-${j}`);
  for (const [j, sink] of sinks.entries()) {
    tasks[sink] = [sumOf, indices.map((i) => ref(`${name}-cut-${i}-${j}`))];
  }
  const last = `${name}-total`;
  tasks[last] = [sumOf, sinks.map((sink) => ref(sink))];
  return { tasks, last, value: size * size * (size - 1), sinks };
};
