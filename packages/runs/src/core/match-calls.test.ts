// Which number a call gets when inputs are added, removed and reordered, and which arguments are equal.
// No folder is involved.
import { expect, test } from "vitest";
import { matchCalls } from "./match-calls.js";

test("equal arguments match by occurrence, and numbers are never given twice", () => {
  const first = matchCalls({ keys: ["a", "b", "a"], removed: [], revision: 0 }, ["c", "a"]);
  expect(first).toMatchObject({ ids: [3, 0], dropped: [1, 2], firstChanged: 0 });
  const keys = ["a", "a", "a", "b"];
  const second = matchCalls({ ...first, keys: ["c", "a"], revision: 1 }, keys);
  expect(second).toMatchObject({ ids: [0, 2, 4, 1], removed: [{ id: 3, key: "c", revision: 1 }] });
  expect([[...second.added], [...second.returned.keys()]]).toEqual([[4], [1, 2]]);
});

const keysOf = (...args: unknown[]) => callKeys(zipInputs((..._: unknown[]) => 0, args));

test("a value in the middle of a grid's axis leaves the other calls their numbers", async () => {
  const keys = await keysOf(grid([1, 3], ["x", "y"]));
  const { ids } = matchCalls(
    { keys, removed: [], revision: 0 },
    await keysOf(grid([1, 2, 3], ["x", "y"])),
  );
  expect(ids).toEqual([0, 1, 4, 5, 2, 3]);
});

test("a shared value is the same argument when it becomes an axis", async () => {
  const [before] = await keysOf({ rate: each([0.1]), layers: [8, 4] });
  expect(await keysOf(grid({ layers: [[2], [8, 4]], rate: [0.1] }))).toEqual([
    expect.any(String),
    before,
  ]);
});

test("values that only look alike have other keys", async () => {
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
