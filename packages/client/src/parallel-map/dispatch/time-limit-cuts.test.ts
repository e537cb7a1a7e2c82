// Which calls are too long for any job, and which only began too late in theirs.
import { expect, it } from "vitest";
import { isNearEnd, isTooLong, judgeCut } from "./time-limit-cuts.js";

const minute = 60_000;
const first = { startMs: 0, walltimeMs: 10 * minute };
const replacement = { ...first, startMs: 8 * minute };

it("finds a call too long that had nearly all of its job", () => {
  expect(judgeCut(undefined, { worker: "a", beganMs: 5_000 }, first).isFinal).toBe(true);
  expect([8, 9].map((at) => isNearEnd(first, at * minute))).toEqual([false, true]);
});

it("gives a call that began late one more job, which started two minutes early", () => {
  const late = judgeCut(undefined, { worker: "a", beganMs: 2 * minute }, first);
  expect(late.isFinal).toBe(false);
  // The same attempt is seen several times.
  expect(judgeCut(late, { worker: "a", beganMs: 2 * minute }, first).isFinal).toBe(false);
  expect(judgeCut(late, { worker: "b", beganMs: 10.5 * minute }, replacement).isFinal).toBe(true);
  expect(judgeCut(late, { worker: "b", beganMs: 15 * minute }, replacement).isFinal).toBe(false);
});

it("waits until the batch system has had time to enforce the limit", () => {
  const cut = judgeCut(undefined, { worker: "a", beganMs: 0 }, first);
  expect([10.25, 11].map((at) => isTooLong(cut, at * minute))).toEqual([false, true]);
  expect(isTooLong({ ...cut, isFinal: false }, 11 * minute)).toBe(false);
});
