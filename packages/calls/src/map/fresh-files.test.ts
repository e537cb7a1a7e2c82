// Whether a file was written during a call, on file systems with coarse times or a clock of their own.
import { expect, test } from "vitest";
import { changedDuringCall } from "./fresh-files.js";

const call = { plannedMs: 7_300, startMs: 10_400, endMs: 10_900 };
const probe = (fileMs: number) => ({ device: 1, fileMs, beforeMs: 20_500, afterMs: 20_502 });

test.each([
  ["exact times, during the call", 10_450.5, probe(20_501.5), true],
  ["exact times, just before it", 10_350.5, probe(20_501.5), false],
  ["exact times, in the future", 99_000.5, undefined, false],
  ["whole seconds, that of its start", 10_000, probe(20_000), true],
  ["whole seconds, the one before", 9_000, probe(20_000), false],
  ["a server that is a minute ahead", 70_450.5, probe(80_501.5), true],
  ["the same, but written a minute before the call", 10_450.5, probe(80_501.5), false],
  ["a server that is behind", 5_450.5, probe(15_501.5), true],
  ["whole seconds on a server that is ahead", 70_000, probe(80_000), true],
])("detects whether a call wrote a file: %s", (_, changedMs, clock, isFresh) => {
  expect(changedDuringCall(changedMs, call, clock)).toBe(isFresh);
});

test("a file that the user may have saved in the second of the plan stays an input", () => {
  expect(changedDuringCall(10_000, { ...call, plannedMs: 10_100 }, undefined)).toBe(false);
});
