// How a map is batched if its first calls are slower than the others.
import { expect, test } from "vitest";
import { mapCoreLimits } from "./limits.js";
import { type CallBatch, type MapEvent, MapOutbox, MapState } from "./state.js";
import { step } from "./step.js";

const total = 5_000;
const noRetries = {
  max: 0,
  backoffMs: 100,
  backoffMaxMs: 1_000,
  backoffFactor: 2,
  memoryFactor: 2,
} as const;
const rules = {
  onError: "throw",
  maxInFlight: null,
  parallelism: null,
  memoryBytes: null,
} as const;

/** Ends the first `count` tasks in order, and returns all that were sent. */
function tasksAfter(
  count: number,
  durationOf: (index: number) => number,
  { slots = 2, isInProcess = false, startMs = 0 } = {},
): CallBatch[] {
  const state = new MapState({ ...rules, retries: noRetries, isInProcess }, total);
  let nowMs = 0;
  const sent: CallBatch[] = [];
  const post = (event: MapEvent) => {
    const out = new MapOutbox();
    step(state, [event], nowMs, out);
    sent.push(...out.send);
  };
  post({ type: "slots", count: slots });
  post({ type: "arrived", indexes: Array.from({ length: total }, (_, i) => i), pulled: total });
  nowMs = startMs;
  post({ type: "slots", count: slots });
  for (let at = 0; at < Math.min(count, sent.length); at++) {
    const { taskId, indexes } = sent[at]!;
    const ends = indexes.map(
      (index) => ({ index, ok: true, durationMs: durationOf(index), payload: "" }) as const,
    );
    post({ type: "task-ended", taskId, ends });
  }
  return sent;
}

test("short calls are batched although the pilot's calls were slow", () => {
  const sent = tasksAfter(total, (index) => (index < mapCoreLimits.pilotCalls ? 80 : 1));
  expect(sent.flatMap(({ indexes }) => indexes)).toHaveLength(total);
  expect(sent.length).toBeLessThan(150);
});

test("calls that stay slow are all sent once enough have finished", () => {
  expect(tasksAfter(mapCoreLimits.durations, () => 80)).toHaveLength(total);
});

test("short calls in the map's own process are batched after a slow import", () => {
  const startMs = 2 * mapCoreLimits.pilotMs;
  expect(tasksAfter(total, () => 1, { isInProcess: true, startMs }).length).toBeLessThan(150);
});

test("tasks grow with the number of slots that the map's thread serves", () => {
  const largest = (slots: number, isInProcess: boolean) =>
    Math.max(
      ...tasksAfter(total, () => 50, { slots, isInProcess }).map(({ indexes }) => indexes.length),
    );
  expect([largest(2, true), largest(16, true), largest(64, true), largest(16, false)]).toEqual([
    2, 8, 8, 2,
  ]);
});
