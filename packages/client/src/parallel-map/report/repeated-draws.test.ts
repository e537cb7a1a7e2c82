// Which generator states count as repeated draws, and the text of the warning.
import { expect, it } from "vitest";
import { RepeatedDraws } from "./repeated-draws.js";

it("reports a repeat only for another call with a stored result and an equal start state", () => {
  const draws = new RepeatedDraws();
  const states = { random: "a", "numpy.random": "b" };
  draws.set(3, states);
  expect(draws.warning(3, states)).toBeUndefined();
  expect(draws.warning(1, { random: "c", torch: "a" })).toBeUndefined();
  expect(draws.warning(1, { random: "c", "numpy.random": "b" })).toMatch(
    /^calls 1 and 3 .* numpy\.random.*np\.random\.seed\(int\(os\.environ\["ACME_SEED"\]\)\)$/,
  );
  draws.set(3, undefined);
  expect(draws.warning(1, states)).toBeUndefined();
});
