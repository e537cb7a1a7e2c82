// A function that fills a captured array causes a warning that the original stays empty. Other
// functions do not.
import { expect, test } from "vitest";
import { packFunction } from "../index.js";

const list: number[] = [];
const rows: number[][] = [[], []];
const image = new Float64Array(4);
const found = new Map<number, number>();
const seen = new Set<number>();
const state = { count: 0, list: [] as number[] };
const memo = new Map<number, number>();
const table: Record<number, number> = {};
const logger = { add: (x: number) => x };
const warningsOf = async (fn: (...args: never[]) => unknown) =>
  (await packFunction(fn)).warnings.map(({ message }) => /captured (\w+ '\w+')/.exec(message)?.[1]);

test.each<[string, (i: number, x: number) => unknown, string]>([
  [
    "an entry",
    (i, x) => {
      list[i] = x;
    },
    "array 'list'",
  ],
  [
    "a pixel",
    (i, x) => {
      image[i]! += x;
    },
    "array 'image'",
  ],
  ["push", (_, x) => list.push(x), "array 'list'"],
  [
    "a row",
    (i, x) => {
      rows[i]![0] = x;
    },
    "array 'rows'",
  ],
  ["push to a row", (i, x) => rows[i]?.push(x), "array 'rows'"],
  ["a Map", (i, x) => found.set(i, x), "Map 'found'"],
  ["a Set", (_, x) => seen.add(x), "Set 'seen'"],
  [
    "a field",
    () => {
      state.count++;
    },
    "object 'state'",
  ],
  ["a list in a field", (_, x) => state.list.push(x), "object 'state'"],
  [
    "a count",
    (i) => {
      image[i] = image[i]! + 1;
    },
    "array 'image'",
  ],
  [
    "a count in a field of a row",
    (i, x) => {
      rows[i]![x] = 1 + 2 * (rows[i]![x] ?? 0);
    },
    "array 'rows'",
  ],
  ["a count in a Map", (i) => found.set(i, (found.get(i) ?? 0) + 1), "Map 'found'"],
  [
    "a row that is sorted",
    (i) => {
      rows[i]?.sort();
    },
    "array 'rows'",
  ],
  [
    "inside of a callback",
    (i, x) =>
      [i, x].forEach((y) => {
        list.push(y);
      }),
    "array 'list'",
  ],
])("reported: %s", async (_, fn, what) => {
  expect(await warningsOf(fn)).toEqual([what]);
});

test.each<[string, (i: number, x: number) => unknown]>([
  [
    "its own array",
    (i, x) => {
      const list = [0];
      list[i] = x;
      list.push(x);
      return list;
    },
  ],
  [
    "what it was given",
    (list, x) => {
      (list as unknown as number[])[0] = x;
    },
  ],
  ["a memory of the worker", (i) => memo.get(i) ?? memo.set(i, i * i).get(i)],
  [
    "a table that is read",
    (i, x) => {
      if (!table[i]) table[i] = x;
      return table[i];
    },
  ],
  [
    "what is made once",
    (i, x) => {
      table[i] ??= x;
    },
  ],
  [
    "what is made once, in full",
    (i, x) => {
      table[i] = table[i] ?? x;
    },
  ],
  ["a memory of sums", (i) => (table[i] = (table[i - 1] ?? 0) + (table[i - 2] ?? 1))],
  [
    "counts that are used",
    (i) => {
      found.clear();
      found.set(i, (found.get(i) ?? 0) + 1);
      return [...found];
    },
  ],
  ["a sorted list that is given back", () => list.sort()],
  [
    "a list that is sorted to be used",
    () => {
      list.sort();
      return list.slice(0, 3);
    },
  ],
  ["a method of its own", (_, x) => logger.add(x)],
  ["only reading", (i) => list.length + image.subarray(i).length + [...seen].length],
])("not reported: %s", async (_, fn) => {
  expect(await warningsOf(fn)).toEqual([]);
});
