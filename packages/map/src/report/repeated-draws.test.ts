// Which generator states count as repeated draws.
import { expect, it } from "vitest";
import { RepeatedDraws } from "./repeated-draws.js";

it("finds a repeat only for another call with an equal state of the same generator", () => {
  const draws = new RepeatedDraws();
  draws.add(3, { a: "1", b: "2" });
  draws.add(3, { a: "1", b: "2" });
  draws.add(2, undefined);
  draws.add(1, { a: "3", c: "1" });
  expect(draws.repeat).toBeUndefined();
  draws.add(0, { a: "4", b: "2" });
  expect(draws.repeat).toEqual({ generator: "b", ids: [0, 3] });
});
