// `pnpm soak tests` runs the same test files as CI, but one at a time and with all their repeats.
// These are the ways in which a test can do more there.
import { expect, it, type TestFunction, type TestOptions } from "vitest";

export const isSoak = process.env.ACME_TEST_SOAK === "1";

/** Defines a test only in the soak. Another test of CI must cover the same feature. */
export function itInSoak(
  name: string,
  ...rest: [TestFunction] | [TestOptions, TestFunction]
): void {
  if (!isSoak) return;
  if (rest.length === 1) it(name, rest[0]);
  else it(name, rest[0], rest[1]);
}

/** All cases in the soak, and only the first `count` otherwise. */
export const firstInCi = <T>(count: number, cases: readonly T[]): T[] =>
  cases.slice(0, isSoak ? undefined : count);

/** Checks a bound on wall-clock time only in the soak, where no other test competes for the cores. */
export function expectFasterInSoak(tookMs: number, limitMs: number): void {
  if (isSoak) expect(tookMs).toBeLessThan(limitMs);
}
