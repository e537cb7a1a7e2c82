// Where the calls of a map come from: lists, generators, async iterables, together or alone.
import { expect, test } from "vitest";
import { ParallelMap } from "../parallel-map.js";
import type { CallReader, InputChunk } from "./call-source.js";
import { zipInputs } from "./inputs.js";
import { each } from "./markers.js";
import { range } from "./ranges.js";

const add = (x: number, y: number): number => x + y;

function* count(): Generator<number> {
  for (let i = 0; ; i++) yield i;
}

async function* three(): AsyncGenerator<number> {
  yield* [1, 2, 3];
}

async function chunksOf(source: CallReader, wanted: number) {
  const chunks: InputChunk[] = [];
  await source.read(wanted, (chunk) => chunks.push(chunk));
  return chunks;
}

const take = async (source: CallReader, wanted: number) =>
  (await chunksOf(source, wanted)).flatMap(({ calls }) => calls);

function* images() {
  for (;;) yield new Uint8Array(10e6);
}

async function* imagesLater() {
  yield* images();
}

test.each([images, imagesLater])("reads large values only a few at a time: $name", async (make) => {
  const source = zipInputs(add, [each(make), 5]).open();
  for (const wanted of [100, 50]) {
    const chunks = await chunksOf(source, wanted);
    expect(chunks.flatMap(({ calls }) => calls).length).toBe(4);
    expect(chunks.reduce((sum, { pulled }) => sum + pulled, 0)).toBe(wanted);
    expect(chunks.some(({ isLast }) => isLast)).toBe(false);
  }
});

test("reads a generator only as far as calls are needed", async () => {
  let read = 0;
  const counted = function* () {
    for (const i of count()) {
      read += 1;
      yield i;
    }
  };
  const source = zipInputs(add, [each(counted()), 5]).open();
  expect(read).toBe(0);
  expect(await take(source, 3)).toEqual([[0], [1], [2]]);
  expect(await take(source, 2)).toEqual([[3], [4]]);
  expect(read).toBe(5);
});

test("reads an async iterable value by value, and then reports its end", async () => {
  const inputs = zipInputs(add, [each(three()), 5]);
  expect(inputs.count).toBe(Number.POSITIVE_INFINITY);
  expect(inputs.description).toContain("x: one per call (read as needed)");
  const chunks = await chunksOf(inputs.open(), 10);
  expect(chunks.map(({ calls, isLast }) => (isLast ? "end" : calls))).toEqual([
    [[1]],
    [[2]],
    [[3]],
    "end",
  ]);
});

test("a list sets the number of calls when zipped with an infinite generator", async () => {
  const inputs = zipInputs(add, [range(3), each(count())]);
  expect(inputs.count).toBe(3);
  expect(await take(inputs.open(), 10)).toEqual([
    [0, 0],
    [1, 1],
    [2, 2],
  ]);
});

test("names the input that ends too early", async () => {
  const short = zipInputs(add, [range(9), each(three())]).open();
  await take(short, 3);
  await expect(take(short, 1)).rejects.toThrow("y ended after 3 calls");
});

test("a generator can be read once, and a generator function repeatedly", async () => {
  const once = zipInputs(add, [each(count()), 1]);
  once.open();
  expect(() => once.open()).toThrow(/x was read by an earlier run.*each\(\(\) => generate\(\)\)/);
  const again = zipInputs(add, [each(count), 1]);
  expect(await take(again.open(), 1)).toEqual(await take(again.open(), 1));
});

test("closing the source closes unfinished generators", async () => {
  let isClosed = false;
  const closing = function* () {
    try {
      yield* count();
    } finally {
      isClosed = true;
    }
  };
  const source = zipInputs(add, [each(closing), 1]).open();
  await take(source, 2);
  await source.close();
  expect(isClosed).toBe(true);
});

test("times() without lists gives that many calls without arguments of their own", () => {
  const pmap = ParallelMap.times(2, add, 1, 2);
  expect(pmap.calls).toEqual([
    [1, 2],
    [1, 2],
  ]);
  expect(new ParallelMap(add, each(count()), 1).nInputs).toBe(Number.POSITIVE_INFINITY);
  expect(() => new ParallelMap(add, each(three), 1).calls).toThrow();
});
