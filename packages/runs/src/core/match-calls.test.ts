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
