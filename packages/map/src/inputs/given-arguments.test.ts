// Arguments in messages and records: short and quick whatever was given, and never an error.
import { inspect } from "node:util";
import { argumentsRecord, argumentsText } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { expect, test } from "vitest";

const circular: Record<string, unknown> = { name: "loop" };

circular.self = circular;

test("keeps small, plain arguments unchanged", () => {
  const args = [1, "two", { three: [true, null], "4": 4.5 }];
  expect(argumentsRecord(args)).toBe(args);
  expect(argumentsRecord([])).toEqual([]);
});

test.each<[string, unknown, string]>([
  ["a whole number of any size", 2n, "2n"],
  ["a circular object", circular, "{ name: 'loop', self: { name: 'loop', self: [Object] } }"],
  ["no number", Number.NaN, "NaN"],
  ["nothing", undefined, "undefined"],
  ["a typed array", new Float64Array(7), "Float64Array(7) [ 0, 0, 0, 0, 0, ... 2 more items ]"],
  ["a long list", new Array(10_000).fill(7), "[ 7, 7, 7, 7, 7, ... 9995 more items ]"],
  ["a long text", "x".repeat(5_000), `'${"x".repeat(1365)}…${"x".repeat(2731)}'`],
])("records %s as text", (_, value, text) => {
  expect(argumentsRecord([1, value])).toBe(`1, ${text}`);
});

test("shows only the type of a value that throws when inspected", () => {
  const shy = {
    get secret() {
      throw new Error("not yours");
    },
  };
  const rude = {
    [inspect.custom]: () => {
      throw new Error("no");
    },
  };
  class Rude {
    [inspect.custom] = rude[inspect.custom];
  }
  expect(argumentsRecord([shy, new Rude()])).toBe("[object], [object]");
});

test("reads only the displayed fields of a large object", () => {
  let reads = 0;
  const get = () => reads++;
  const wide = Object.defineProperties(
    {},
    Object.fromEntries(
      Array.from({ length: 1_000 }, (_, i) => [`field${i}`, { get, enumerable: true }]),
    ),
  );
  const text = argumentsText([[wide], wide]);
  expect(reads).toBeLessThanOrEqual(2 * storageLimits.argumentFields);
  expect(text.length).toBeLessThanOrEqual(storageLimits.argumentsChars + 1);
});
