// Keys by content: equal for equal calls, different for all others.
import { expect, test } from "vitest";
import { contentKeys, uniqueKeys } from "./call-keys.js";
import { packed, template } from "./fixtures/read-graph.js";

test("equal content gives equal keys, and different content different keys", () => {
  const bytes = (...values: number[]) => Uint8Array.from(values);
  const packedArgs = [
    packed("1"),
    packed("2"),
    packed("x".repeat(10_000)),
    packed("1", [], [bytes(1, 2)]),
    packed("1", [], [bytes(1), bytes(2)]),
    packed("1", [], [bytes(1, 3)]),
  ];
  const keys = [
    ...contentKeys(template("f"), packedArgs),
    ...contentKeys(template("g"), packedArgs),
  ];
  expect(new Set(keys).size).toBe(2 * packedArgs.length);
  expect(contentKeys(template("f"), packedArgs)).toEqual(keys.slice(0, packedArgs.length));
  expect(keys[0]).toMatch(/^f-[0-9a-f]{32}$/);
});

test("unique keys have a common prefix and a counter", () => {
  const keys = uniqueKeys("f", 3);
  expect(keys[2]).toMatch(/^f-[0-9a-f-]{36}-2$/);
  expect(uniqueKeys("f", 1)[0]).not.toBe(keys[0]);
});
