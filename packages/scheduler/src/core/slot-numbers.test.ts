// The numbers of slots stay small when workers are replaced.
import { expect, it } from "vitest";
import { SlotNumbers } from "./slot-numbers.js";

it("gives a new worker the lowest free numbers", () => {
  const numbers = new SlotNumbers<string>();
  expect([numbers.take("a", 2), numbers.take("b", 1)]).toEqual([[1, 2], [3]]);
  numbers.release("a");
  expect([numbers.take("c", 1), numbers.take("d", 2)]).toEqual([[1], [2, 4]]);
});
