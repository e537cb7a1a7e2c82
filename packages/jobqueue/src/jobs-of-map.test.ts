// Which limit a job has reached, from its state and what the batch system wrote into its log.
import { expect, it } from "vitest";
import { limitReached } from "./jobs-of-map.js";

const late = "slurmstepd: error: Detected 1 oom_kill event in StepId=7.batch.";
const cancelled = "slurmstepd: error: *** JOB 7 ON node1 CANCELLED AT 2026-01-01T10:00:00";

it.each([
  [{ outcome: "out-of-memory" }, late, "memory"],
  [{ outcome: "failed" }, `Job 7 exceeded memory limit, being killed\n${cancelled} ***`, "memory"],
  [{ outcome: "timeout", isExpired: true }, late, "time"],
  [{ outcome: "out-of-memory", isExpired: true }, late, "time"],
  [{ outcome: "out-of-memory" }, `${cancelled} DUE TO TIME LIMIT ***\n${late}`, "time"],
  [{ outcome: "out-of-memory" }, `${cancelled} DUE TO PREEMPTION ***\n${late}`, undefined],
  [{ outcome: "preempted" }, late, undefined],
  [{ outcome: "cancelled" }, late, undefined],
  [{ outcome: "failed" }, "", undefined],
] as const)("%j with %j has reached the limit of %s", (report, output, limit) => {
  expect(limitReached(report, output, false)).toBe(limit);
});

it("does not attribute one kill to a second call", () => {
  expect(limitReached({ outcome: "out-of-memory" }, late, true)).toBeUndefined();
});
