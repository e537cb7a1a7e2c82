// `pnpm test:all tests/` runs the same test files as CI, but one at a time and with all their repeats.
// These are the ways in which a test can do more there.
import { expect, it, type TestFunction, type TestOptions } from "vitest";

export const isSoak = process.env.ACME_TEST_SOAK === "1";

interface DefineTest {
  (name: string, test: TestFunction, timeoutMs?: number): void;
  (name: string, options: TestOptions, test: TestFunction): void;
}

/** Like `it`, but defines the test only in the soak. A test in CI must cover the same feature. */
export const itInSoak: DefineTest = isSoak ? it : () => {};

/** All cases in the soak, and only the first `count` otherwise. */
export const firstInCi = <T>(count: number, cases: readonly T[]): T[] =>
  cases.slice(0, isSoak ? undefined : count);

/** Checks a bound on wall-clock time only in the soak, where no other test competes for the cores. */
export function expectFasterInSoak(tookMs: number, limitMs: number): void {
  if (isSoak) expect(tookMs).toBeLessThan(limitMs);
}
