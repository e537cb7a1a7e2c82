// The guarantees of the turn loop: one step per turn, timely wake-ups, and a final stop.
import { setImmediate as endOfTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { TurnLoop } from "./turn-loop.js";

interface Seen {
  batches: number[][];
  crashes: unknown[];
}

function loopOf(seen: Seen, wakeAtMs: () => number | null) {
  return new TurnLoop<number, { wakeAtMs: number | null }>({
    step: (events) => {
      if (events.includes(13)) throw new Error("unlucky");
      seen.batches.push([...events]);
      return { wakeAtMs: wakeAtMs() };
    },
    act: () => {},
    onCrash: (error) => seen.crashes.push(error),
  });
}

it("gives all events of one turn to one step", async () => {
  const seen: Seen = { batches: [], crashes: [] };
  const loop = loopOf(seen, () => null);
  loop.post(1);
  loop.post(2);
  await endOfTurn();
  loop.post(3);
  await endOfTurn();
  expect(seen.batches).toEqual([[1, 2], [3]]);
  expect(loop.counters).toMatchObject({ steps: 2, events: 3 });
});

it("lets other end-of-turn callbacks run first", async () => {
  const seen: Seen = { batches: [], crashes: [] };
  const loop = loopOf(seen, () => null);
  loop.yield();
  loop.post(1);
  setImmediate(() => loop.now(2));
  loop.yield();
  await endOfTurn();
  expect(seen.batches).toEqual([[1, 2]]);
  loop.post(3);
  loop.yield();
  await endOfTurn();
  expect(seen.batches).toEqual([[1, 2], [3]]);
});

it("steps without events when the core wants to be woken", async () => {
  const seen: Seen = { batches: [], crashes: [] };
  const atMs = performance.timeOrigin + performance.now() + 300;
  let steppedAtMs = 0;
  const loop = loopOf(seen, () => {
    steppedAtMs = performance.timeOrigin + performance.now();
    return seen.batches.length === 1 ? atMs : null;
  });
  loop.post(1);
  await expect.poll(() => seen.batches, { timeout: 20_000 }).toEqual([[1], []]);
  // Timers may be a little early.
  expect(steppedAtMs).toBeGreaterThan(atMs - 100);
});

it("stops and reports the error when a step throws", async () => {
  const seen: Seen = { batches: [], crashes: [] };
  const loop = loopOf(seen, () => null);
  loop.post(13);
  await endOfTurn();
  loop.post(1);
  await endOfTurn();
  expect(seen.batches).toEqual([]);
  expect(seen.crashes).toHaveLength(1);
});
