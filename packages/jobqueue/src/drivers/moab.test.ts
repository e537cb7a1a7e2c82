// Moab's commands: arrays as the Administrator Guide of Moab Workload Manager 9.1 describes them (9.10, Job
// Arrays), answers in the form in which clusters with Moab have published them. No job is a real one.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { loadConfig } from "@acme/config";
import { describe, expect, it } from "vitest";
import type { ResolvedJob } from "../options/job-options.js";
import { resolveJob } from "../options/resolve-job.js";
import { moab } from "./moab.js";

const refused = expect.objectContaining({ code: "BATCH_OUTPUT" });
const job = { logDirectory: "/logs", jobName: "w", requeue: false } as ResolvedJob;

describe("showq --xml", () => {
  const xml = readFileSync(new URL("./fixtures/showq.xml", import.meta.url), "utf8");
  const jobs = moab.parsePoll(xml);

  it.each([
    ["Moab.42", 0, { state: "running", nodes: "node07", startMs: 1_771_199_400_000 }],
    ["Moab.42", 1, { state: "ending" }],
    ["4761849", null, { state: "starting", word: "Starting" }],
    ["Moab.42", 2, { state: "pending", startMs: null, endMs: null }],
    ["Moab.42", 3, { state: "held", word: "UserHold" }],
    ["Moab.42", 4, { state: "held", word: "Deferred" }],
  ])("parses %s, element %j", (jobId, index, expected) => {
    const found = jobs.find(({ ref }) => ref.jobId === jobId && ref.index === index);
    expect(found).toMatchObject(expected);
  });

  it("reports a job's time limit", () => {
    expect(jobs[0]?.endMs).toBe(1_771_199_400_000 + 7_200_000);
  });

  it("rejects truncated output and errors", () => {
    expect(() => moab.parsePoll(xml.slice(0, 900))).toThrow(refused);
    expect(() => moab.parsePoll("ERROR:  client timed out after 30 seconds\n")).toThrow(refused);
  });
});

it("asks for cores as Torque understands it", () => {
  const config = loadConfig({ env: {}, homeDir: "/nowhere" });
  const paths = { nodePath: "node", logDirectory: "/logs", homeDir: "/home/ada" };
  const eight = resolveJob({ cores: 8, memory: "15 GiB" }, { system: "moab", config, ...paths });
  expect(moab.script(eight, { tag: "t", workerCommand: "w" })).toContain(
    "#PBS -l nodes=1:ppn=8,mem=15GB\n",
  );
});

describe("msub and canceljob", () => {
  it("name jobs and elements of arrays", () => {
    expect(moab.submit("x", 1, job).argv).toEqual(["msub", "-E", "-r", "n"]);
    expect(moab.submit("x", 3, job).argv).toEqual(["msub", "-E", "-r", "n", "-V", "-t", "0-2"]);
    const refs = [0, 1].map((index) => ({ jobId: "Moab.42", index }));
    expect(moab.cancel(refs)[0]?.argv).toEqual(["canceljob", "Moab.42[0]", "Moab.42[1]"]);
  });

  it.each([
    ["\n4761849\n", 1, [{ jobId: "4761849", index: null }]],
    ["\nMoab.42\n", 2, [0, 1].map((index) => ({ jobId: "Moab.42", index }))],
  ])("parses the job id in %j", (stdout, count, refs) => {
    expect(moab.parseSubmit(stdout, count)).toEqual(refs);
  });

  it("rejects output without a job id", () => {
    expect(() => moab.parseSubmit("ERROR: cannot submit job - no credentials\n", 1)).toThrow(
      refused,
    );
  });
});

it.each([
  [{ MOAB_JOBID: "Moab.42[3]", MOAB_JOBARRAYINDEX: "3" }, "Moab.42_3"],
  [{ MOAB_JOBID: "4761849" }, "4761849_0"],
])("names a job's workers after its id in the queue: %j", (env, name) => {
  const script = `echo "${moab.slotExpression}"`;
  expect(execFileSync("sh", ["-c", script], { env, encoding: "utf8" }).trim()).toBe(name);
});
