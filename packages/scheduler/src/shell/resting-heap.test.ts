// When garbage is collected at rest; what that gives back is measured by the benchmark of idle processes.
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { shellLimits } from "./limits.js";
import { shrinkAtRest } from "./memory.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("a thread that rests collects a few times, and again after work", () => {
  let share = 0.5;
  const collect = vi.fn();
  const timer = shrinkAtRest({ busyShare: () => share, collect });
  const look = (times: number) => vi.advanceTimersByTime(times * shellLimits.restLookMs);
  look(10);
  expect(collect).not.toHaveBeenCalled();
  for (let spell = 1; spell <= 2; spell++) {
    share = 0.001;
    look(10);
    expect(collect).toHaveBeenCalledTimes(spell * shellLimits.restCollections);
    share = 0.5;
    look(1);
  }
  clearInterval(timer);
});

test.each([
  [shellLimits.restHeapBytes, "major"],
  [shellLimits.restHeapBytes + 1, "minor"],
])("a heap of %d bytes gets a %s collection", (bytes, type) => {
  const collect = vi.fn();
  const timer = shrinkAtRest({ busyShare: () => 0, heapBytes: () => bytes, collect });
  vi.advanceTimersByTime(shellLimits.restLookMs);
  clearInterval(timer);
  expect(collect.mock.calls).toEqual([[type]]);
});
