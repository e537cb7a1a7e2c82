// Placement of root tasks when many workers have room at once: each gets its share, up to its
// window, and no worker stays idle for long if the estimates were wrong.
import { Serialized } from "@acme/protocol";
import { expect, it } from "vitest";
import { firstShares } from "../../fixtures/crowd.js";
import { timedRun } from "../../fixtures/timed-run.js";

const named = (name: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${name}-${i}`);
const workers = 100;

it("fills the windows of a few workers in each step while very many short tasks wait", () => {
  const found = firstShares({ workers, keys: named("f", 25_000), expectedMs: { f: 0.01 } });
  expect(found.slice(0, 3)).toEqual([250, 247, 245]);
  expect(found).toHaveLength(9);
});

it("sends a worker fewer short tasks in advance if their arguments are large", () => {
  const keys = named("f", 1_000);
  const crowd = { workers: 1, keys, expectedMs: { f: 0.001 } };
  expect(firstShares(crowd)).toEqual([256]);
  const offsets = Uint32Array.from({ length: 1_001 }, (_, i) => i * 1e5);
  const items = Serialized.acme([new Uint8Array(offsets.buffer), new Uint8Array(1e8)]);
  expect(firstShares({ ...crowd, graph: { items } })).toEqual([168]);
  const buffers = Serialized.acme([new Uint8Array(1e6)]);
  const buffer_of = new Map(keys.map((_, i) => [i, [0]]));
  expect(firstShares({ ...crowd, graph: { buffers, buffer_of } })).toEqual([17]);
});

it("sends a worker 40 ms of tasks", () => {
  expect(firstShares({ workers: 1, keys: named("f", 100), expectedMs: { f: 2 } })).toEqual([20]);
});

it("gives every worker a fair share of a few tasks, and of longer tasks", () => {
  const few = { workers, keys: named("f", 200), expectedMs: { f: 0.01 } };
  expect(firstShares(few)).toHaveLength(workers);
  const longer = firstShares({ workers, keys: named("f", 1_000), expectedMs: { f: 16 } });
  expect(longer).toHaveLength(workers);
  expect(Math.max(...longer)).toBeLessThanOrEqual(3);
});

it("does not queue a longer task behind short ones while workers are idle", () => {
  const tasks = Array.from({ length: 500 }, (_, i) =>
    i % 2 === 0 ? { name: "f", ms: 0.01 } : { name: "g", ms: 20 },
  );
  const { tookMs } = timedRun(tasks, { workers: 500 }, { f: 0.01, g: 20 });
  expect(tookMs).toBeLessThan(25);
});

it.each([
  // Each of them takes a thousand times as long as expected, and more.
  { tasks: 400, tookMs: 10_000, mostMs: 10_500 },
  { tasks: 1_000, tookMs: 80, mostMs: 500 },
])("spreads $tasks tasks over 400 workers that take $tookMs ms all of a sudden", (given) => {
  const tasks = Array.from({ length: given.tasks }, () => ({ name: "f", ms: given.tookMs }));
  expect(timedRun(tasks, { workers: 400 }, { f: 0.01 }).tookMs).toBeLessThan(given.mostMs);
});
