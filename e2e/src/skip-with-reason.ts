// The one way to leave a test out: with the reason why this machine cannot run it. On a build
// server (CI=true) there is no such reason, and the test fails instead.

/** Precedes the reason in the error of a test that would have been skipped. */
export const skipRefusal = "a build server must be able to run this test: ";

/** The part of a test's context that is needed here. */
export interface SkippableContext {
  skip(note?: string): unknown;
}

/**
 * Ends the running test as skipped, or fails it on a build server.
 *
 * @param context - the first argument of the test function
 * @param reason - what this machine lacks, such as `"h5dump is not installed"`
 * @param cause - the error that showed it
 * @throws Error when `CI` is `true`
 */
export function skipWithReason(context: SkippableContext, reason: string, cause?: unknown): void {
  if (process.env.CI === "true") {
    throw new Error(skipRefusal + reason, { cause });
  }
  context.skip(reason);
}

/** For `beforeEach` in files whose tests look at processes through /proc, which macOS does not have. */
export function needsProc(context: SkippableContext): void {
  if (process.platform !== "linux") skipWithReason(context, "there is no /proc here");
}
