// Figures over time are sampled with heartbeats, and take constant space.
import { expect, it } from "vitest";
import { registered } from "../../../fixtures/crowd.js";
import { step } from "../../engine/step.js";
import { coreLimits } from "../../limits.js";
import { newOutbox } from "../../outbox.js";
import { newState } from "../table.js";
import { clusterHistory, Samples } from "./history.js";

it("halves its resolution when it is full, and keeps averages", () => {
  const samples = new Samples(["load"], 8);
  for (let i = 0; i < 8; i++) samples.add(1_000 * i, { load: i });
  expect(samples.everyMs).toBe(coreLimits.historyEveryMs);
  samples.add(8_000, { load: 100 });
  expect(samples.everyMs).toBe(2 * coreLimits.historyEveryMs);
  expect(samples.since(0)).toEqual({
    atMs: [1_000, 3_000, 5_000, 7_000, 8_000],
    columns: { load: [0.5, 2.5, 4.5, 6.5, 100] },
  });
  expect(samples.since(6_000).atMs).toEqual([7_000, 8_000]);
  expect(samples.since(8_000)).toEqual({ atMs: [], columns: { load: [] } });
  expect([samples.isDue(9_999), samples.isDue(10_000)]).toEqual([false, true]);
});

it("samples the cluster and each worker at heartbeats", () => {
  const state = newState({ id: "Scheduler-1", startedMs: 1_000 });
  step(state, [registered(1), registered(2)], 1_000, newOutbox());
  expect(clusterHistory(state)).toEqual({ atMs: [], columns: {} });
  const beat = (atMs: number, busyMs: number) => {
    const metrics = new Map<string, unknown>([
      ["cpu", 50],
      ["memory", 7],
      ["spilled_bytes", new Map([["disk", 3]])],
    ]);
    const events = [...state.workers.keys()].map((address) => ({
      type: "request",
      requestId: 9,
      link: 0,
      request: { op: "heartbeat_worker", address, now: 0, metrics },
    }));
    step(state, [{ type: "measured", busyMs }, ...events] as never, atMs, newOutbox());
  };
  beat(2_000, 100);
  state.outcomes.done += 80;
  state.outcomes.reused += 50;
  beat(2_500, 150);
  beat(4_000, 600);
  const { atMs, columns } = clusterHistory(state);
  expect(atMs).toEqual([2_000, 4_000]);
  expect(columns).toMatchObject({
    tasksPerSecond: [0, 15],
    schedulerBusy: [0.1, 0.25],
    threads: [2, 2],
    busyThreads: [0, 0],
    // The second worker had not spoken yet at the first sample.
    memoryBytes: [7, 14],
    cpuPercent: [50, 100],
    spilledBytes: [3, 6],
  });
  const [worker] = state.workers.values();
  expect(state.histories.workers.get(worker as never)?.since(0).columns.cpuPercent).toEqual([
    50, 50,
  ]);
  step(state, [{ type: "worker-gone", link: 1, reason: "x" }], 5_000, newOutbox());
  expect(state.histories.workers.size).toBe(1);
});
