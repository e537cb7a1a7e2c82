// Large graphs in several updates: nothing lost, nothing twice, nothing freed too early.
import { taskKey } from "@acme/protocol";
import { expect, test } from "vitest";
import { clientLimits } from "../limits.js";
import { planUpdates } from "./build-graph.js";
import { batchOf, packed, readGraph } from "./fixtures/read-graph.js";

const limit = clientLimits.graphUpdateTasks;

test("a graph within the limits is one update", () => {
  const { updates, held } = planUpdates([
    batchOf([
      ["a", "1"],
      ["b", "2", "a"],
    ]),
  ]);
  expect(updates.map((update) => update.desired)).toEqual([["a", "b"]]);
  expect(held).toEqual([]);
});

test("a long map is split, and no call is lost or duplicated", () => {
  const calls = Array.from({ length: 2 * limit + 5 }, (_, i): [string, string] => [
    `f-${i}`,
    `${i}`,
  ]);
  const { updates } = planUpdates([batchOf(calls.slice(0, 10)), batchOf(calls.slice(10))]);
  expect(updates.map((update) => update.graph.keys.length)).toEqual([limit, limit, 5]);
  const read = updates.flatMap((update) => readGraph(update.graph));
  expect(read.map((call) => [call.key, call.document])).toEqual(calls);
});

function cutWith(buffers: Uint8Array[]) {
  const packedArgs = buffers.map((buffer, i) => packed(`${i}`, [], [buffer]));
  const batch = { ...batchOf([]), keys: packedArgs.map((_, i) => taskKey(`f-${i}`)), packedArgs };
  return planUpdates([batch]).updates.map(({ graph }) => graph.keys.length);
}

test("a graph is also split at the byte limit", () => {
  const half = () => new Uint8Array(clientLimits.graphUpdateBytes / 2 - 100);
  expect(cutWith(Array.from({ length: 4 }, half))).toEqual([3, 1]);
});

test("calls that share a buffer stay together, however large it is", () => {
  const [a, b] = [1, 2].map(() => new Uint8Array(2 * clientLimits.graphUpdateBytes));
  expect(cutWith([a!, a!, a!, b!, b!])).toEqual([3, 2]);
});

test("holds results that a later update needs", () => {
  const inner = Array.from({ length: limit }, (_, i): [string, string] => [`a-${i}`, `${i}`]);
  const plan = planUpdates([
    batchOf(inner, { desired: false }),
    batchOf([["sum", "", "a-0", "a-7"]]),
  ]);
  expect(plan.updates.map((update) => update.desired)).toEqual([["a-0", "a-7"], ["sum"]]);
  expect(plan.updates[0]?.graph.desired).toEqual([0, 7]);
  expect(plan.updates[1]?.graph.external).toEqual(["a-0", "a-7"]);
  expect(plan.held).toEqual(["a-0", "a-7"]);
});
