// Which process the guard ends as memory runs out, and when it ends none.
import { expect, it } from "vitest";
import { decide, type MemoryUser, newGuardState, nextLookMs } from "./memory-rules.js";

const GB = 1e9;
const totalBytes = 16 * GB;
const call = (gigabytes: number): MemoryUser => ({ bytes: gigabytes * GB, isSpare: false });
const spare = (gigabytes: number): MemoryUser => ({ bytes: gigabytes * GB, isSpare: true });

/** Returns a function that looks 10 ms after its last look. */
function guard() {
  const state = newGuardState();
  let nowMs = 0;
  return (free: number, ...users: MemoryUser[]) => {
    const running = users.filter(({ isSpare }) => !isSpare).length;
    nowMs += 10;
    return decide(state, { freeBytes: free * GB, totalBytes, running, users, nowMs });
  };
}

it("ends the largest call, and waits until it has released its memory", () => {
  const look = guard();
  expect(look(1, call(5), call(9)).victims).toEqual([]);
  const kill = { running: 2, wasAlone: false, bytes: 9.5 * GB };
  expect(look(0.5, call(5), call(9.5))).toEqual({ victims: [call(9.5)], kill });
  expect(look(0.3, call(5.2)).victims).toEqual([]);
  expect(look(0.1, call(5.4)).kill?.wasAlone).toBe(false);
});

it("ends idle processes first, and gives a call that is alone half of the reserve", () => {
  expect(guard()(0.5, call(12), spare(2), spare(1)).victims).toEqual([spare(2), spare(1)]);
  expect(guard()(0.5, call(15), spare(0.05)).victims).toEqual([]);
  expect(guard()(0.3, call(15), spare(0.05)).kill?.wasAlone).toBe(true);
});

it("spares small calls if other programs have taken the memory, unless they grow", () => {
  const look = guard();
  expect(look(0.3, call(1), call(1)).victims).toEqual([]);
  expect(look(0.1, call(1), call(1)).victims).toEqual([]);
  expect(look(0.05, call(1), call(1.3)).victims).toEqual([call(1.3)]);
  const alone = guard();
  for (const size of [0.01, 0.3, 0.6]) expect(alone(0.1, call(size)).victims).toEqual([]);
});

it("looks more often as memory gets scarce", () => {
  const after = (free: number) =>
    nextLookMs({ freeBytes: free * GB, totalBytes, running: 4, users: [], nowMs: 0 }, 0);
  expect([after(15), after(1)]).toEqual([200, 5]);
});
