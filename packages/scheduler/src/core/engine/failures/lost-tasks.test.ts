// The same answer whatever order the tasks come in, and in time that grows with the edges alone.

import type { DependencyRows, TaskKey } from "@acme/protocol";
import { expect, it } from "vitest";
import { lostTasks } from "../graphs/graph-order.js";

const named = (count: number, mark = "k") =>
  Array.from({ length: count }, (_, i) => `${mark}${i}` as TaskKey);

function rowsOf(lists: readonly (readonly number[])[]): DependencyRows {
  const offsets = [0];
  for (const list of lists) offsets.push((offsets.at(-1) as number) + list.length);
  return { offsets: Uint32Array.from(offsets), indices: Uint32Array.from(lists.flat()) };
}

const none = () => false;

it("marks all dependents of a missing key, and stops at existing tasks", () => {
  const plan = { keys: named(5), externals: named(1, "x"), rows: rowsOf([[1], [5], [0], [2], []]) };
  expect(lostTasks(plan, none)).toEqual(Uint8Array.of(1, 1, 1, 1, 0));
  expect(lostTasks(plan, (key) => key === "k0")).toEqual(Uint8Array.of(0, 1, 0, 0, 0));
  expect(lostTasks(plan, (key) => key === "x0")).toBeNull();
  expect(lostTasks({ ...plan, rows: null }, none)).toBeNull();
});

it("handles a chain in reverse order efficiently", () => {
  // One pass for each link of this chain would outlast the test.
  const count = 200_000;
  const lists = Array.from({ length: count }, (_, i) => [i + 1]);
  const plan = { keys: named(count), externals: named(1, "x"), rows: rowsOf(lists) };
  expect(lostTasks(plan, none)?.every((one) => one === 1)).toBe(true);
});
