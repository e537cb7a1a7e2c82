// Where each result goes in one array over all calls: along any dimension, padded, in pieces.
import { expect, test } from "vitest";
import { resultArrays, resultLayout } from "./result-values.js";
import { stackedElements, stackValues, toElementSource } from "./stacked-arrays.js";

const matrix = (x: number, rows = 2, columns = 3) => [
  {
    data: Float64Array.from({ length: rows * columns }, (_, i) => 10 * x + i),
    shape: [rows, columns],
    dtype: "float64" as const,
  },
];

const nan = Number.NaN;

test.each([
  [
    [null, 2, 3],
    [10, 11, 12, 13, 14, 15, 20, 21, 22, 23, 24, 25],
  ],
  [
    [2, null, 3],
    [10, 11, 12, 20, 21, 22, 13, 14, 15, 23, 24, 25],
  ],
  [
    [2, 3, null],
    [10, 20, 11, 21, 12, 22, 13, 23, 14, 24, 15, 25],
  ],
])("results of 2 x 3 are stacked along the null of %j", (shape, expected) => {
  const stack = stackValues(resultLayout(shape, "float64"), [matrix(1), matrix(2)]);
  const sizes = shape.map((size) => size ?? 2);
  expect(stack).toEqual({ data: Float64Array.from(expected), shape: sizes, dtype: "float64" });
});

test("shorter results are padded with NaN, and their lengths are reported", () => {
  const layout = resultLayout([2, Infinity, null], "float64");
  const stack = stackValues(layout, [matrix(1, 2, 1), matrix(2, 2, 3), undefined]);
  expect(stack.shape).toEqual([2, 3, 3]);
  expect(stack.lengths).toEqual([1, 3, 0]);
  expect([...stack.data]).toEqual([
    ...[10, 20, nan, nan, 21, nan, nan, 22, nan],
    ...[11, 23, nan, nan, 24, nan, nan, 25, nan],
  ]);
});

test("a missing integer result is 0, and other outputs are returned separately", () => {
  const int = (x: number) => ({ data: Int32Array.of(x), shape: [], dtype: "int32" as const });
  const stack = stackValues(resultLayout([null], "int32"), [[int(4), int(5)], undefined]);
  expect(stack.data).toEqual(Int32Array.of(4, 0));
  expect(stack.others).toEqual([[int(5)], []]);
});

test("large arrays are put together in pieces, each result read for its part only", () => {
  const rows = 3000;
  const asked: number[] = [];
  const source = (x: number) => ({
    shape: [rows, 4],
    dtype: "float64",
    read: (at: number, into: Uint8Array) => {
      asked.push(into.length);
      into.fill(at === 0 ? x : x + 100);
    },
  });
  const sources = Array.from({ length: 2000 }, (_, i) => source(i % 50));
  const stream = stackedElements(resultLayout([rows, null, 4], "float64"), sources);
  let bytes = 0;
  for (const chunk of stream.blocks(new Uint8Array(64))) bytes += chunk.length;
  expect(bytes).toBe(stream.length);
  expect(bytes).toBe(rows * 2000 * 4 * 8);
  expect(Math.max(...asked)).toBeLessThan(rows * 32);
  expect(asked.reduce((sum, length) => sum + length, 0)).toBe(bytes);
});

test("stacking zero calls returns an empty array", () => {
  const stack = stackValues(resultLayout([3, null], "float32"), []);
  expect(stack).toEqual({ data: new Float32Array(0), shape: [3, 0], dtype: "float32" });
});

test("results of different types are converted to a common type", () => {
  const layout = resultLayout([2, null], null);
  const made = (data: Float32Array | Int16Array | Uint8Array) =>
    resultArrays(data, { index: 0, layout, dtype: null });
  const floats = [made(Float32Array.of(0.5, 1)), undefined, made(Int16Array.of(-1, 2))];
  expect(stackValues(layout, floats)).toEqual({
    data: Float64Array.of(0.5, Number.NaN, -1, 1, Number.NaN, 2),
    shape: [2, 3],
    dtype: "float64",
  });
  const whole = [made(Uint8Array.of(1, 2)), made(Int16Array.of(-1, -2))];
  expect(stackValues(layout, whole).data).toEqual(BigInt64Array.of(1n, -1n, 2n, -2n));
  const alike = [made(Uint8Array.of(1, 2)), undefined];
  expect(stackValues(layout, alike).data).toEqual(Uint8Array.of(1, 0, 2, 0));
});

test.each([8, 24, 44, 1000])("padding is right wherever blocks of %i bytes end", (bytes) => {
  const layout = resultLayout([null, 2, Infinity], "float64");
  const results = [matrix(1, 2, 1), undefined, matrix(2, 2, 3), matrix(3, 2, 0), matrix(4, 2, 2)];
  const sources = results.map((outputs) => outputs && toElementSource(outputs[0]!));
  const blocks = stackedElements(layout, sources).blocks(new Uint8Array(bytes));
  const all = Buffer.concat(Array.from(blocks, (block) => Buffer.from(block as Uint8Array)));
  expect([...new Float64Array(new Uint8Array(all).buffer)]).toEqual([
    ...[10, nan, nan, 11, nan, nan],
    ...[nan, nan, nan, nan, nan, nan],
    ...[20, 21, 22, 23, 24, 25],
    ...[nan, nan, nan, nan, nan, nan],
    ...[40, 41, nan, 42, 43, nan],
  ]);
});

test("large results in files are yielded as file ranges, unless they are padded", () => {
  const length = 2 ** 18;
  const inMemory = (count: number) =>
    toElementSource({ data: new Uint8Array(count).fill(7), shape: [count], dtype: "uint8" });
  const inFile = (count: number) => ({ ...inMemory(count), file: { path: "f.h5", at: 40 } });
  const layout = { slot: [Number.POSITIVE_INFINITY], stackAt: 0, dtype: null };
  const { blocks } = stackedElements(layout, [
    undefined,
    inFile(length),
    inFile(3),
    inFile(length),
  ]);
  const pieces = Array.from(blocks(new Uint8Array(4 * length)), (block) =>
    "path" in block ? block : [block.length, block.reduce((sum, byte) => sum + byte, 0)],
  );
  const range = { path: "f.h5", at: 40, length };
  expect(pieces).toEqual([[length, 0], range, [length, 21], range, [0, 0]]);
});
