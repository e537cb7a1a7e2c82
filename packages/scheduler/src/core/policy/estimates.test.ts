// Durations that workers report are clamped, so that their sums stay finite.
import { expect, test } from "vitest";
import { coreLimits } from "../limits.js";
import { reportedUs } from "./estimates.js";

test.each([
  [0.25, 250_000],
  [-3, 0],
  [Number.NaN, 0],
  [1e300, coreLimits.longestDurationMs * 1000],
  [1e308, coreLimits.longestDurationMs * 1000],
])("%d seconds are %d microseconds", (seconds, microseconds) => {
  expect(reportedUs(seconds)).toBe(microseconds);
});
