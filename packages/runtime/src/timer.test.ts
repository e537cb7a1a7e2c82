// Times that Node's own timers do not hold.
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Timer } from "./timer.js";

const dayMs = 24 * 3_600_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([5, 40 * dayMs, 400 * dayMs])("calls back once, after %d ms", (ms) => {
  const callback = vi.fn();
  new Timer(callback, ms).unref();
  vi.advanceTimersByTime(ms - 1);
  expect(callback).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect([callback.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0]);
});

it("can be cleared after a month, and has nothing to clear for Infinity", () => {
  const timer = new Timer(() => {}, 40 * dayMs);
  const never = new Timer(() => {}, Number.POSITIVE_INFINITY);
  vi.advanceTimersByTime(30 * dayMs);
  expect(vi.getTimerCount()).toBe(1);
  timer.clear();
  expect(vi.getTimerCount()).toBe(0);
  never.clear();
});
