// Requests are admitted in arrival order, as many as their weights allow.
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { WaitQueues } from "./lines.js";

it("admits requests in order by weight, and skips one that timed out", async () => {
  const lines = new WaitQueues(10);
  expect(await lines.enter("a", {}, 50)).toBe(true);
  expect(await lines.enter("b", {}, 50)).toBe(true);
  expect(await lines.enter("a", { timeoutMs: 1 }, 9)).toBe(false);
  const went: number[] = [];
  for (const weight of [4, 5, 6, 1])
    void lines.enter("a", {}, weight).then(() => went.push(weight));
  const after = async (weight: number) => {
    lines.leave("a", weight);
    await nextTurn();
    return went;
  };
  expect(await after(50)).toEqual([4, 5, 6]);
  expect(await after(5)).toEqual([4, 5, 6]);
  expect(await after(4)).toEqual([4, 5, 6, 1]);
});
