// A scheduler that crashes occasionally always restarts at once, and one that keeps crashing is
// given up.
import { expect, it } from "vitest";
import { Restarts, restartLimits } from "./restarts.js";

const { restarts, withinMs, apartMs } = restartLimits;

it("restarts at once, but spaces out consecutive restarts", () => {
  const starts = new Restarts();
  expect(starts.next(1_000)).toBe(0);
  expect(starts.next(1_000 + apartMs / 2)).toBe(apartMs / 2);
  expect(starts.next(1_000 + 3 * apartMs)).toBe(0);
});

it("gives up after frequent crashes, but not after occasional ones", () => {
  const hasty = new Restarts();
  for (let death = 0; death < restarts; death++) expect(hasty.next(death * 1_000)).not.toBeNull();
  expect(hasty.next(restarts * 1_000)).toBeNull();
  const steady = new Restarts();
  const everyMs = withinMs / restarts;
  for (let death = 0; death < 10 * restarts; death++) expect(steady.next(death * everyMs)).toBe(0);
});
