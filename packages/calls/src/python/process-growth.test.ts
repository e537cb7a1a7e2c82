// When a Python process counts as grown too large, for typical courses of its memory.
import { expect, it } from "vitest";
import { ProcessGrowth } from "./process-growth.js";

/** After which call, from 1, a process with a share of 1,000 bytes is replaced; 0: never. */
function replacedAfter(kept: readonly number[], extraBytes: number): number {
  const growth = new ProcessGrowth();
  const isReplaced = (keptBytes: number) => {
    growth.add({ keptBytes, peakBytes: keptBytes + extraBytes });
    return growth.isTooLarge(1_000, () => 100);
  };
  return kept.findIndex(isReplaced) + 1;
}

it.for([
  ["a leak, before the call that would not fit", [100, 200, 300, 400, 500, 600, 700, 800], 0, 7],
  ["a leak, sooner if calls need much besides", [100, 200, 300, 400, 500], 400, 3],
  ["never for a large model that the first call loads", [800, 810, 805, 820], 50, 0],
  ["never for a cache that stays small", [50, 200, 300, 300], 100, 0],
] as const)("a process is replaced: %s", ([, kept, extraBytes, expected]) => {
  expect(replacedAfter(kept, extraBytes)).toBe(expected);
});
