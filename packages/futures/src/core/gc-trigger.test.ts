// When garbage is collected to find the futures that a program has dropped.
import { expect, it } from "vitest";
import { GcTrigger } from "./gc-trigger.js";

const MiB = 2 ** 20;

/** The retained MiB at each collection in a program that makes 1,200 values of 1 MiB. */
function collections(heapMiB: number, { drops = false } = {}): number[] {
  const trigger = new GcTrigger();
  const found = [];
  for (let made = 0, retained = 0; made < 1_200; made++, retained++) {
    if (!trigger.shouldCollect(retained * MiB, () => heapMiB * MiB)) continue;
    found.push(retained);
    while (drops && retained > 0) trigger.shrankTo(--retained * MiB);
  }
  return found;
}

it("collects less and less often in a program that keeps its futures", () => {
  expect(collections(10)).toEqual([128, 256, 384, 576, 864]);
});

it("collects at a steady rate in a program that drops its futures", () => {
  expect(collections(10, { drops: true })).toEqual(Array(9).fill(128));
});

it("does not collect a large heap for a few futures", () => {
  expect(collections(800, { drops: true })).toEqual([864]);
});
