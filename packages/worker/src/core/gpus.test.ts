// Which devices tasks get that ask for whole GPUs or for shares of one.
import { expect, it } from "vitest";
import { chooseGpus } from "./gpus.js";
import type { Computation, Execution } from "./task.js";

const asking = (amount: number) =>
  ({ resources: new Map([["GPU", amount]]) }) as unknown as Computation;

/** Starts tasks in turn on a worker with two GPUs, and returns the devices of each. */
function place(...amounts: number[]) {
  const running: Execution[] = [];
  return amounts.map((amount) => {
    const gpus = chooseGpus(asking(amount), 2, running);
    if (gpus !== null) running.push({ gpus, computation: asking(amount) } as Execution);
    return gpus;
  });
}

it("fills one device with shares, and keeps the other whole", () => {
  expect(place(0.25, 0.5, 1, 0.25, 0.25)).toEqual([[0], [0], [1], [0], null]);
});

it("never gives parts of two devices", () => {
  expect(place(0.6, 0.6, 0.6, 0.4, 2)).toEqual([[0], [1], null, [0], null]);
});

it("fits ten tenths, whose sum is not exact", () => {
  expect(place(...new Array(21).fill(0.1)).filter((one) => one?.[0] === 0)).toHaveLength(10);
  expect(place(...new Array(21).fill(0.1)).at(-1)).toBeNull();
});
