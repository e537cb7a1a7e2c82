// Which calls are too long for any job, and which only began too late in theirs.

import type { RunJob } from "@acme/futures";
import { expect, it } from "vitest";
import { assessCutoff, countAsAttempt, isNearEnd, outcomeAtJobEnd } from "./time-limit-cuts.js";

const minute = 60_000;
const jobOf = (walltimeMs: number) => ({ job: "7_0", startMs: 0, endMs: walltimeMs, walltimeMs });

it.each([1, 3, 5, 7, 60, 1440])("a call that used all %i minutes is too long", (minutes) => {
  const job = jobOf(minutes * minute);
  expect(assessCutoff(undefined, { worker: "a", startedMs: 5_000 }, job).isFinal).toBe(true);
  expect(isNearEnd(job, job.endMs - 15_000)).toBe(true);
});

it("does not count the time that a job took to start its worker", () => {
  const slow = { ...jobOf(3 * minute), readyMs: minute };
  expect(assessCutoff(undefined, { worker: "a", startedMs: minute + 1_000 }, slow).isFinal).toBe(
    true,
  );
});

it("uses the end time in the queue, which a suspension moves", () => {
  const resumed = { ...jobOf(10 * minute), endMs: 60 * minute };
  expect([10, 59].map((at) => isNearEnd(resumed, at * minute))).toEqual([false, true]);
});

it("gives a call that began late further jobs, with more allowance each time", () => {
  const job = jobOf(10 * minute);
  const began = (worker: string) => ({ worker, startedMs: 2 * minute });
  const first = assessCutoff(undefined, began("a"), job);
  // The same attempt is seen several times.
  const second = assessCutoff(assessCutoff(first, began("a"), job), began("b"), job);
  const third = assessCutoff(second, began("c"), job);
  expect([first, second, third].map(({ isFinal }) => isFinal)).toEqual([false, false, true]);
});

it("counts a cutoff as one attempt, and the next only in another job", () => {
  const job = jobOf(minute);
  const began = (worker: string) => ({ worker, startedMs: 1_000 });
  const counted = countAsAttempt(assessCutoff(undefined, began("a"), job));
  expect(assessCutoff(counted, began("a"), job)).toMatchObject({ isFinal: false, lostAttempts: 1 });
  const next = assessCutoff(counted, began("b"), job);
  expect([next.isFinal, countAsAttempt(next).lostAttempts]).toEqual([true, 2]);
});

it.each([
  [{ state: "running" }, "may-run"],
  [{ state: "held" }, "may-run"],
  [{ state: "pending" }, "interrupted"],
  [{ state: "ended", mayHaveTimedOut: false }, "interrupted"],
  [{ state: "ended", mayHaveTimedOut: true }, "timed-out"],
  [undefined, "timed-out"],
])("a call whose job is %j is classified as %s", (job, fate) => {
  expect(outcomeAtJobEnd(job as RunJob | undefined)).toBe(fate);
});
