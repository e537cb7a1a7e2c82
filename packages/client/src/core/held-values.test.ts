// When a program is searched for futures that it has forgotten.
import { expect, it } from "vitest";
import { HeldValues } from "./held-values.js";

/** The numbers of tasks at which a program that makes 200,000 is searched. */
function searches(heapBytes: number, { forgets = false } = {}) {
  const held = new HeldValues();
  const found = [];
  for (let made = 0, tasks = 0; made < 200_000; made++, tasks++) {
    if (!held.adding(tasks, () => heapBytes)) continue;
    found.push(tasks);
    while (forgets && tasks > 0) held.forgotten(--tasks);
  }
  return found;
}

it("searches ever more seldom in a program that keeps its futures", () => {
  expect(searches(1e7)).toEqual([20_000, 40_000, 60_000, 90_000, 135_000]);
});

it("searches at an even pace in one that drops them", () => {
  expect(searches(1e7, { forgets: true })).toEqual(Array(9).fill(20_000));
});

it("does not go through a large heap for a few futures", () => {
  expect(searches(1e9, { forgets: true })).toEqual([135_000]);
});
