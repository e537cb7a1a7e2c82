// Compares estimated sizes with those of the real encoder.

import { packedBytes } from "@acme/futures";
import { encodeValue } from "@acme/serialize";
import { expect, test } from "vitest";
import { CallSizes } from "./call-sizes.js";

const list = <T>(length: number, make: (i: number) => T) =>
  Array.from({ length }, (_, i) => make(i));

function family() {
  const parent = { children: [] as object[] };
  parent.children = list(5_000, (i) => ({ parent, weight: i / 7 }));
  return parent;
}

const values = {
  text: () => "acgt".repeat(1e5),
  "a typed array": () => new Float64Array(1e5),
  "a matrix": () => list(300, (i) => list(300, (j) => i + j / 7)),
  "a volume": () => list(50, () => list(50, () => list(50, (k) => k / 7))),
  "a table": () => list(1e4, (i) => ({ id: i, name: `subject ${i}`, weight: i / 7 })),
  channels: () => ({ rate: 500, data: list(300, () => new Float32Array(5_000)) }),
  "a Map": () => new Map(list(1e4, (i) => [`word ${i}`, i / 7])),
  "a value that contains itself": family,
  "a list of one array again and again": () => Array(1_000).fill(new Float64Array(1e5)),
};

test.each(Object.entries(values))("estimates %s within a factor of 3", async (_, make) => {
  const row = [1, make()];
  const ratio = new CallSizes().estimate(row)!.newBytes / packedBytes(await encodeValue(row));
  expect(Math.max(ratio, 1 / ratio)).toBeLessThan(3);
});

test("counts a shared value once, even inside per-call objects", () => {
  const data = new Uint8Array(1e6);
  const sizes = new CallSizes();
  const [first, second] = list(2, (order) => sizes.estimate([{ order, data }])!);
  expect([first!.newBytes, second!.newBytes]).toEqual([1e6, 0]);
  expect(second!.values[0]).toBe(first!.values[0]);
});

test("returns no size for small calls or for arguments whose getters throw", () => {
  const broken = {
    get data() {
      throw new Error("no");
    },
  };
  for (const row of [[1, "a"], [{ x: [1, 2] }], [broken]])
    expect(new CallSizes().estimate(row)).toBeUndefined();
});
