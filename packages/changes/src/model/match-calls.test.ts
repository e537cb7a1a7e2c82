// Which number a call gets when inputs are added, removed and reordered.
// No folder is involved.
import { expect, test } from "vitest";
import { matchCalls } from "./match-calls.js";

test("equal arguments match by occurrence, and numbers are never reused", () => {
  const first = matchCalls({ keys: ["a", "b", "a"], removed: [], revision: 0 }, ["c", "a"]);
  expect(first).toMatchObject({ ids: [3, 0], dropped: [1, 2], firstChanged: 0 });
  const keys = ["a", "a", "a", "b"];
  const second = matchCalls({ ...first, keys: ["c", "a"], revision: 1 }, keys);
  expect(second).toMatchObject({ ids: [0, 2, 4, 1], removed: [{ id: 3, key: "c", revision: 1 }] });
  expect([[...second.added], [...second.returned.keys()]]).toEqual([[4], [1, 2]]);
});

test("a call keeps its number if only an unused part has changed, also while it was removed", () => {
  const stored = { keys: ["a1", "a2", "b1"], usedKeys: ["a", "a", "b"], removed: [], revision: 0 };
  const first = matchCalls(stored, ["a3", "a1"], ["a", "a"]);
  expect(first).toMatchObject({ ids: [1, 0], dropped: [2] });
  const next = { ...first, keys: ["a3", "a1"], usedKeys: ["a", "a"], revision: 1 };
  const second = matchCalls(next, ["a3", "a1", "b2", "c1"], ["a", "a", "b", "c"]);
  expect([second.ids, [...second.returned.keys()]]).toEqual([[1, 0, 2, 3], [2]]);
});
