// Which arguments are equal, so that their calls keep their numbers.
// No folder is involved.

import { matchCalls } from "@acme/changes";
import { expect, test } from "vitest";
import { zipInputs } from "../inputs/inputs.js";
import { each, grid } from "../inputs/markers.js";
import { callKeys } from "./call-keys.js";

const keysOf = (...args: unknown[]) => callKeys(zipInputs((..._: unknown[]) => 0, args));

test("inserting a value into a grid's axis keeps the other calls' numbers", async () => {
  const keys = await keysOf(grid([1, 3], ["x", "y"]));
  const { ids } = matchCalls(
    { keys, removed: [], revision: 0 },
    await keysOf(grid([1, 2, 3], ["x", "y"])),
  );
  expect(ids).toEqual([0, 1, 4, 5, 2, 3]);
});

test("a shared value still matches when it becomes an axis", async () => {
  const [before] = await keysOf({ rate: each([0.1]), layers: [8, 4] });
  expect(await keysOf(grid({ layers: [[2], [8, 4]], rate: [0.1] }))).toEqual([
    expect.any(String),
    before,
  ]);
});

test("similar but unequal values have different keys", async () => {
  const values = [
    1,
    "1",
    1n,
    [1],
    true,
    "true",
    0,
    -0,
    null,
    undefined,
    {},
    [],
    Float64Array.of(1),
  ];
  expect(new Set(await keysOf(values)).size).toBe(values.length);
});
