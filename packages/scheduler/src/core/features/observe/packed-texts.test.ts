// Goal: whatever texts are packed come back, and those of one run take few bytes.
import { expect, it } from "vitest";
import { packTexts, unpackTexts } from "./run-records.js";

it.each([
  ["none", []],
  ["empty ones", ["", "", "a", ""]],
  ["equal ones", ["same", "same"]],
  ["strange ones", ['"\\n', "\u0000\u0001", "ü€😀", "ü€😁", "\ud800"]],
  ["long ones", ["x".repeat(300), `${"x".repeat(299)}y`, "x".repeat(10_000)]],
  ["lengths beyond 16 bits", [65_534, 65_535, 65_536, 2 ** 20, 1].map((n, i) => `${i}`.repeat(n))],
])("round-trips %s", (_, texts) => {
  expect(unpackTexts(packTexts(texts))).toEqual(texts);
});

it("takes a few characters for each key of a map", () => {
  const keys = Array.from({ length: 1_000 }, (_, i) => `simulate-7f3ab2c4-11d0-${i}`);
  expect(packTexts(keys).length).toBeLessThan(5_000);
});
