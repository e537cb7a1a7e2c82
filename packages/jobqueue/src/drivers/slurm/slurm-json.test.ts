// What squeue of SLURM 22.05 printed of jobs in every state, and the shape of newer releases. The
// text it printed at the same moment must mean the same.
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import type { JobStatus } from "../driver.js";
import { parseSqueueJson, parseSqueueText } from "./squeue.js";

const fixture = (name: string) =>
  readFileSync(new URL(`../fixtures/${name}`, import.meta.url), "utf8");

const idOf = ({ ref }: JobStatus) => (ref.index === null ? ref.jobId : `${ref.jobId}_${ref.index}`);
const byId = (jobs: readonly JobStatus[]) => new Map(jobs.map((job) => [idOf(job), job]));

describe.each([
  ["22.05, busy", "busy", ["28_38"]],
  ["22.05, later", "later", ["28_38"]],
  ["24.11", "24.11", ["19_38"]],
])("SLURM %s", (_, name, missing) => {
  const json = byId(parseSqueueJson(fixture(`squeue-${name}.json`)));
  const text = byId(parseSqueueText(fixture(`squeue-${name}.txt`)));

  it("text and JSON output parse to equal jobs", () => {
    // The last one is missing in the text, by a fault of `squeue --array`.
    expect([...text.keys(), ...missing].sort()).toEqual([...json.keys()].sort());
    for (const [id, job] of text) {
      // Text has no columns for these.
      const { exitCode, signal, restarts, limitMs } = json.get(id) as JobStatus;
      expect({ ...job, exitCode, signal, restarts, limitMs }).toEqual(json.get(id));
    }
  });
});

describe("SLURM 22.05", () => {
  const busy = byId(parseSqueueJson(fixture("squeue-busy.json")));
  const later = byId(parseSqueueJson(fixture("squeue-later.json")));

  it("names every waiting element of an array", () => {
    const waiting = [...busy.values()].filter((job) => job.state === "pending").map(idOf);
    const named = (base: number, ...indices: number[]) =>
      indices.map((index) => `${base}_${index}`);
    expect(waiting).toEqual(expect.arrayContaining(named(16, 4, 5, 6, 8, 9, 10, 11)));
    expect(waiting).toEqual(expect.arrayContaining(named(28, 3, 8, 13, 18, 23, 28, 33, 38)));
    expect(waiting).toEqual(expect.arrayContaining(named(30, 1, 4, 9, 10, 11, 12)));
    expect(busy.get("16_4")).toMatchObject({ reason: "JobArrayTaskLimit", startMs: null });
    // Cancelled before it began: it is gone.
    expect(busy.has("16_7")).toBe(false);
  });

  it.each([
    ["16_0", { state: "running", nodes: "node1", exitCode: null, endMs: 1_795_375_897_000 }],
    ["17_1", { state: "pending", reason: "BeginTime", restarts: 1, startMs: 1_795_374_219_000 }],
    ["23_2", { state: "held", reason: "JobHeldUser", isHopeless: false }],
    ["25", { state: "pending", reason: "Dependency", isHopeless: false }],
    ["31", { state: "ending", outcome: null }],
    ["28_8", { state: "pending", reason: "Resources", startMs: 1_795_388_460_000 }],
  ])("reads %s while it is alive", (id, expected) => {
    expect(busy.get(id)).toMatchObject(expected);
  });

  it.each([
    ["10", { outcome: "completed", exitCode: 0, signal: null }],
    ["11", { outcome: "failed", exitCode: 7, reason: "NonZeroExitCode" }],
    ["12", { outcome: "failed", exitCode: null, signal: 9 }],
    ["13", { outcome: "timeout", reason: "TimeLimit" }],
    ["14", { outcome: "node-failed", reason: "NodeDown", nodes: "node4" }],
    ["16_2", { outcome: "cancelled", signal: 15 }],
    ["31", { outcome: "cancelled", comment: "acme:recorded:completing" }],
  ])("reads why %s ended", (id, expected) => {
    expect(later.get(id)).toMatchObject({ state: "ended", ...expected });
  });

  it("keeps a job that was requeued after a node failure", () => {
    expect(later.get("15")).toMatchObject({ state: "pending", outcome: null, restarts: 1 });
  });

  it("identifies requests that can never run", () => {
    const hopeless = [...later.values()].filter((job) => job.isHopeless).map(idOf);
    expect(hopeless.sort()).toEqual(["22", "25", "26", "29"]);
  });
});

it("reads job outcomes from SLURM 24.11", () => {
  const jobs = parseSqueueJson(fixture("squeue-24.11.json"));
  const ended = jobs
    .filter(({ state }) => state === "ended")
    .map((job) => [idOf(job), job.outcome]);
  expect(ended).toEqual([
    ["1", "completed"],
    ["2", "failed"],
    ["3", "failed"],
    ["4", "timeout"],
    ["5", "node-failed"],
    ["7_2", "cancelled"],
    ["14", "failed"],
    ["22", "cancelled"],
  ]);
});

describe("preemption", () => {
  const start = 1_797_630_560;
  const isPreempted = (preempt_time: unknown) => {
    const job = { job_id: 44, job_state: "RUNNING", start_time: start, preempt_time };
    return parseSqueueJson(JSON.stringify({ jobs: [job] }))[0]?.isPreempted;
  };

  it.each([
    ["begins when its time is there", start + 3, true],
    ["in newer releases as well", { set: true, infinite: false, number: start + 3 }, true],
    ["has not begun", 0, false],
    ["was that of an earlier run", start - 200, false],
  ])("%s", (_, time, expected) => {
    expect(isPreempted(time)).toBe(expected);
  });
});

it("gives advice when a node could not open a job's output file", () => {
  const job = { job_id: 44, job_state: "FAILED", state_reason: "JobLaunchFailure" };
  const reasonAfter = (exit_code: number) =>
    parseSqueueJson(JSON.stringify({ jobs: [{ ...job, exit_code }] }))[0]?.reason;
  expect(reasonAfter(53)).toContain("export ACME_HOME=$SCRATCH/.acme");
  expect(reasonAfter(9)).toBe("JobLaunchFailure");
});

describe("newer releases", () => {
  const jobs = byId(parseSqueueJson(fixture("squeue-newer.json")));

  it.each([
    ["16_5", { state: "pending", reason: "JobArrayTaskLimit", startMs: null }],
    ["16_0", { state: "running", nodes: "node1", comment: "acme:newer:array" }],
    ["16_1", { state: "ending", word: "CANCELLED+COMPLETING" }],
    ["16_2", { state: "ended", outcome: "completed", exitCode: 0 }],
    ["30", { state: "ended", outcome: "failed", exitCode: 7, signal: null }],
    ["31", { state: "ended", outcome: "failed", exitCode: null, signal: 9 }],
    ["32", { state: "pending", restarts: 1 }],
    ["33", { state: "running", endMs: null, startMs: 1_795_374_094_000 }],
    ["34", { state: "ended", outcome: "node-failed" }],
    ["35", { state: "ended", outcome: "out-of-memory", signal: 9 }],
  ])("reads %s", (id, expected) => {
    expect(jobs.get(id)).toMatchObject(expected);
  });
});

describe("states and reasons of all releases", () => {
  const read = (job_state: string[], state_reason = "None") =>
    parseSqueueJson(JSON.stringify({ jobs: [{ job_id: 44, job_state, state_reason }] }))[0];

  it.each([
    [["PENDING", "EXPEDITING"], { state: "pending" }],
    [["FAILED", "COMPLETING", "EXPEDITING"], { state: "ending" }],
    [["COMPLETED", "UPDATE_DB"], { state: "ended", outcome: "completed" }],
    [["CANCELLED", "REVOKED"], { state: "running" }],
    [["SOMETHING_NEW"], { state: "running" }],
  ])("maps the state %j", (words, expected) => {
    expect(read(words)).toMatchObject(expected);
  });

  it.each([
    ["AssocMaxWallDurationPerJobLimit", "your account does not allow jobs this long"],
    ["QOSMaxWallDurationPerJobLimit", "the quality of service does not allow jobs this long"],
    ["QOSMaxGRESPerJob", "one job this many GPUs or other devices"],
    ["AssocMaxGRESPerNode", "one node this many GPUs or other devices"],
    ["AssocMaxCpuPerJobLimit", "one job this many cores"],
    ["QOSMaxMemoryPerJob", "one job this much memory"],
    ["QOSMaxNodePerJobLimit", "one job this many nodes"],
    ["AssocMaxCpuMinutesPerJobLimit", "one job this many cores for so long"],
    ["QOSMinCpuNotSatisfied", "does not accept jobs this small"],
    ["QOSMinGRES", "does not accept jobs this small"],
    ["MaxMemPerLimit", "exceeds the memory limit"],
  ])("%s means that the job can never run", (reason, advice) => {
    const status = read(["PENDING"], reason);
    expect(status).toMatchObject({ isHopeless: true, reason: expect.stringContaining(advice) });
  });

  it.each([
    "AssocMaxJobsLimit",
    "AssocGrpCpuLimit",
    "QOSMaxCpuPerUserLimit",
    "QOSMaxGRESPerUser",
    "QOSMaxJobsPerUserLimit",
    "MaxGRESPerAccount",
    "Constraints",
  ])("%s means that the job waits for others to end", (reason) => {
    expect(read(["PENDING"], reason)).toMatchObject({ isHopeless: false, reason });
  });
});

it("reads the answers of several clusters, one after the other", () => {
  const answer = (job_id: number) => JSON.stringify({ jobs: [{ job_id }] }, null, 2);
  const jobs = parseSqueueJson(`${answer(1)}\n${answer(2)}\n`);
  expect(jobs.map(({ ref }) => ref.jobId)).toEqual(["1", "2"]);
});

describe("a failed query", () => {
  it("is detected when squeue succeeds without a controller", () => {
    const error = { description: "Failed while looking for jobs", error: "Unspecified error" };
    const stdout = JSON.stringify({ errors: [{ ...error, source: "slurm_load_jobs" }], jobs: [] });
    expect(() => parseSqueueJson(stdout)).toThrow(
      expect.objectContaining({ code: "BATCH_COMMAND", transient: true }),
    );
  });

  const shortened = JSON.stringify({
    jobs: [{ job_id: 2, array_job_id: 2, array_task_string: "1-2,5,...", job_state: "PENDING" }],
  });

  it.each(["", "slurm_load_jobs error: Unable to contact", "{}", "null", shortened])(
    "is refused: %j",
    (stdout) => {
      expect(() => parseSqueueJson(stdout)).toThrow(
        expect.objectContaining({ code: "BATCH_OUTPUT" }),
      );
    },
  );
});
