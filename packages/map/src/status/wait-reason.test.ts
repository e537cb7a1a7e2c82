// The reason that a detached run reports for waiting, and when its jobs must not be resubmitted.

import type { RunJob } from "@acme/futures";
import { expect, it } from "vitest";
import { stopReason } from "../core/run-jobs.js";
import { explainWait, type WaitReasonInput } from "./wait-reason.js";

const job = (input: Partial<RunJob>): RunJob => ({
  name: "1_0",
  cluster: "run",
  mayCoordinate: true,
  state: "pending",
  isHopeless: false,
  after: undefined,
  cancelledBy: undefined,
  submittedMs: 1_000,
  endMs: undefined,
  text: "PENDING (Priority)",
  ...input,
});

const waitFor = (input: Partial<WaitReasonInput>) =>
  explainWait({
    jobs: [],
    hasCoordinator: false,
    obstacle: null,
    workedMs: undefined,
    nowMs: 0,
    ...input,
  });

it.each([
  ["PENDING (Priority)", /shorter --walltime/],
  ["PENDING (QOSMaxJobsPerUserLimit)", /your other jobs/],
  ["PENDING (AssocGrpJobsLimit)", /your other jobs/],
  ["PENDING (AssocGrpCPUMinutesLimit)", /budget .* is spent/],
  ["PENDING (QOSGrpBillingMinutes)", /budget .* is spent/],
  ["PENDING (AssocGrpWallLimit)", /budget .* is spent/],
  ["PENDING (AssocGrpCPURunMinutesLimit)", /when other jobs leave room/],
  ["PENDING (QOSMaxCpuPerUserLimit)", /by itself exceeds this limit never starts/],
  ["PENDING (MaxGRESPerAccount)", /by itself exceeds this limit never starts/],
  ["PENDING (MaxJobsPerAccount)", /your other jobs/],
  ["PENDING (JobHeldUser)", /release/],
  ["PENDING (ReqNodeNotAvail, Reserved for maintenance)", /down or reserved/],
])("gives advice for a job that is %s", (text, advice) => {
  expect(waitFor({ jobs: [job({ text })] })).toEqual({
    reason: "queue",
    text: `1 job to start: ${text}`,
    since: "1970-01-01T00:00:01.000Z",
    advice: expect.stringMatching(advice),
  });
});

it("does not advise to wait for other jobs where the request itself is above a limit", () => {
  const text =
    "PENDING (QOSMaxWallDurationPerJobLimit: the quality of service does not allow jobs this long)";
  expect(waitFor({ jobs: [job({ text, isBlocked: true })] })?.advice).toMatch(
    /lowered only for a while/,
  );
});

it("counts a wait from the end of the last worker, not from the submission of the standby", () => {
  expect(waitFor({ jobs: [job({})], workedMs: 9_000 })?.since).toBe("1970-01-01T00:00:09.000Z");
});

it("reports no wait only while it has both a worker and a coordinator", () => {
  const running = job({ state: "running" });
  expect(waitFor({ jobs: [running], hasCoordinator: true })).toBeUndefined();
  expect(waitFor({ jobs: [running] })?.reason).toBe("coordinator");
  const jobs = [{ ...running, cluster: undefined }, job({})];
  expect(waitFor({ jobs, hasCoordinator: true })?.reason).toBe("queue");
});

it("names a full quota, and the next attempt", () => {
  const obstacle = { kind: "quota", text: "MaxSubmitJobs", sinceMs: 0, retryAtMs: 90_000 } as const;
  // A job of a size that has no calls left fills the quota.
  const jobs = [job({ state: "running" })];
  expect(waitFor({ obstacle, jobs, hasCoordinator: true, isIdle: true })?.reason).toBe("quota");
  expect(waitFor({ obstacle })).toMatchObject({
    reason: "quota",
    text: "room for a job in your quota, trying again in 01:30: MaxSubmitJobs",
  });
});

it("dies if the user has cancelled its newest job and no other is left", () => {
  const cancelled = job({ state: "ended", cancelledBy: "user", text: "CANCELLED" });
  const failed = job({ name: "2_0", state: "ended", submittedMs: 2_000, text: "FAILED" });
  expect(stopReason([cancelled])).toMatch(/not with acme cancel: job 1_0 is CANCELLED/);
  expect(stopReason([cancelled, failed])).toBeUndefined();
  expect(stopReason([cancelled, { ...failed, cancelledBy: "run" }])).toMatch(/job 1_0/);
  expect(stopReason([cancelled, job({})])).toBeUndefined();
  expect(stopReason([job({ isHopeless: true })])).toMatch(/can never run/);
});
