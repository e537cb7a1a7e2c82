// What qstat prints, as it was recorded of OpenPBS 23.06.06 and of SLURM's qstat.
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import type { ResolvedJob } from "../options/job-options.js";
import type { BatchDriver, JobRef } from "./driver.js";
import { parseBlocks, pbs } from "./pbs.js";

const fixture = (name: string) =>
  readFileSync(new URL(`./fixtures/${name}`, import.meta.url), "utf8");

const blockOf = (fields: string) => `Job Id: 7.head\n${fields.replace(/^/gm, "    ")}\n`;

describe("OpenPBS", () => {
  const text = fixture("qstat-openpbs.txt");
  const jobs = pbs.parsePoll(text);

  it("joins long values and keeps fields apart", () => {
    const [array] = parseBlocks(text);
    expect(array?.id).toBe("0[].system");
    expect(array?.fields.get("Variable_List")).toMatch(/HOME=\/home\/ada.*PBS_O_HOST=system$/);
    expect(array?.fields.get("Submit_arguments")).toMatch(/mem=100mb -l walltime=0:0:25/);
    expect(array?.fields.get("Exit_status")).toBe("1");
  });

  it("names the elements of an array, and not the array", () => {
    const refs = jobs.map(({ ref }) => `${ref.jobId}:${ref.index}`);
    expect(refs).toEqual(["0:0", "0:4", "0:6", "1:null", "2:null", "3:null"]);
  });

  it.each([
    // Its Exit_status is that of another element.
    [0, { state: "ended", outcome: null, exitCode: null, signal: null }],
    [1, { state: "running", nodes: "system/3", reason: "", restarts: 0 }],
    [2, { state: "pending", reason: "", exitCode: null, startMs: null, endMs: null }],
    [3, { state: "pending", isHopeless: true, reason: expect.stringContaining("A: 8 T: 8)") }],
    [4, { state: "pending", isHopeless: false, reason: expect.stringContaining("limit reached") }],
    [5, { state: "held", isHopeless: false }],
  ])("reads job %i", (at, expected) => {
    expect(jobs[at]).toMatchObject(expected);
  });

  it("reports a job's time limit", () => {
    const { startMs, endMs } = jobs[1] as { startMs: number; endMs: number };
    expect(endMs - startMs).toBe(25_000);
  });

  it("reports the estimated start of a pending job", () => {
    const expected = "estimated.start_time = Tue Dec 22 10:15:00 2026";
    const [job] = pbs.parsePoll(blockOf(`job_state = Q\n${expected}`));
    expect(job).toMatchObject({ startMs: new Date(2026, 11, 22, 10, 15).getTime(), endMs: null });
  });

  it.each([
    "Not Running: would exceed user ada's limit on resource ncpus in complex",
    "Not Running: would exceed overall limit on resource mem in queue workq",
  ])("keeps waiting for a temporary reason: %s", (comment) => {
    const [job] = pbs.parsePoll(blockOf(`job_state = Q\ncomment = ${comment}`));
    expect(job).toMatchObject({ state: "pending", reason: comment, isHopeless: false });
  });
});

describe("OpenPBS with a history", () => {
  const jobs = pbs.parsePoll(fixture("qstat-openpbs-history.txt"));

  it.each([
    [0, { outcome: "completed", exitCode: 0, reason: "finished" }],
    [1, { outcome: "failed", exitCode: 3 }],
    [2, { outcome: "timeout", exitCode: null, reason: "exceeded resource walltime" }],
    [3, { outcome: "failed", exitCode: 137 }],
    [4, { outcome: "cancelled", signal: 15, reason: "terminated by ada@system" }],
  ])("reports how element %i has ended", (index, expected) => {
    expect(jobs[index]).toMatchObject({ ref: { jobId: "0", index }, state: "ended", ...expected });
  });

  it("falls back if the server has no history, although qstat succeeds", () => {
    expect(() => pbs.parsePoll("")).toThrow(expect.objectContaining({ code: "BATCH_OUTPUT" }));
    expect(pbs.fallback?.parsePoll("")).toEqual([]);
  });
});

describe("SLURM's qsub", () => {
  const { dialects } = pbs;
  const slurm = dialects?.choose("", fixture("qsub-slurm-version.txt")) as BatchDriver;
  const jobs = slurm.parsePoll(fixture("qstat-slurm.txt"));
  const find = (id: string) => jobs.find(({ ref }) => ref.jobId === id);

  it("takes its script from a file, and gets an explicit output path", () => {
    const job = { logDirectory: "/home/ada/my logs", jobName: "w" } as ResolvedJob;
    const output = "'/home/ada/my logs/%x.o%j'";
    expect(slurm.submit("#!/bin/sh\n", 1, job)).toEqual({
      submitsTo: "queue",
      argv: ["qsub", "-r", "n", "-e", output, "-o", output],
      file: "#!/bin/sh\n",
    });
    expect(slurm.logFile(job, { jobId: "7", index: null })).toBe("/home/ada/my logs/w.o7");
  });

  it("makes no arrays, since qstat would not know their elements", () => {
    expect(slurm.arraySize).toBe(1);
    const refs = ["7", "8"].map((jobId) => ({ jobId, index: null }));
    expect(slurm.cancel(refs).map(({ argv }) => argv)).toEqual([["qdel", "7", "8"]]);
    expect(slurm.poll(refs).argv).toEqual(["qstat", "-f", "7", "8"]);
  });

  it("reports states but no exit codes", () => {
    expect(jobs.map(({ ref, state, exitCode }) => [ref.jobId, state, exitCode])).toEqual([
      ["1", "ended", null],
      ["2", "ended", null],
      ["3", "ended", null],
      ["4", "ended", null],
      ["5", "running", null],
      ["6", "pending", null],
      ["9", "running", null],
      ["8", "pending", null],
      ["10", "running", null],
      ["11", "running", null],
      ["7", "running", null],
    ]);
  });

  it("reports a job's node and time limit", () => {
    const startMs = find("5")?.startMs as number;
    expect(find("5")).toMatchObject({ nodes: "node1/1", word: "R", endMs: startMs + 1_800_000 });
  });
});

const fresh = { logDirectory: "/logs", jobName: "w", requeue: false } as ResolvedJob;

const lists = { directives: [], skip: [], prologue: [], epilogue: [], env: {} };
const nothing = { jobCpu: null, jobMemory: null, queue: null, account: null, resourceSpec: null };
const scriptable = { ...fresh, ...lists, ...nothing, processes: 1, nanny: true, walltimeMs: null };

describe("Torque", () => {
  const torque = pbs.dialects?.choose("", "Version: 6.1.2\nCommit: 0\n") as BatchDriver;

  it("has another option for arrays, and no ranges of elements", () => {
    const refs = [0, 2].map((index) => ({ jobId: "7", index }));
    expect(torque.submit("", 3, fresh).argv).toEqual(["qsub", "-t", "0-2", "-r", "n"]);
    expect(torque.cancel(refs)[0]?.argv).toEqual(["qdel", "7[0]", "7[2]"]);
    expect(torque.poll(refs).argv).toEqual(["qstat", "-f", "-t", "7[]"]);
  });

  it("ignores the failed deletion of a job that is gone", () => {
    const [cancel] = torque.cancel([{ jobId: "12", index: null }]);
    expect("qdel: nonexistent job id: 12.server").toMatch(cancel?.forgives as RegExp);
  });

  it("requests cores with nodes=, because select= would be ignored", () => {
    const job = { ...scriptable, cores: 4, memoryBytes: 2 ** 34, gpus: 1 } as ResolvedJob;
    const script = torque.script(job, { tag: "t", workerCommand: "w" });
    expect(script).toContain("\n#PBS -l nodes=1:ppn=4:gpus=1,mem=16GB\n");
  });

  it("writes an index after a dash, and has codes of its own for limits", () => {
    expect(torque.logFile(fresh, { jobId: "7", index: 3 })).toBe("/logs/w.o7-3");
    expect(torque.logFile(fresh, { jobId: "7", index: null })).toBe("/logs/w.o7");
    const ended = (code: number) =>
      torque.parsePoll(`Job Id: 7[0].head\n    job_state = C\n    exit_status = ${code}\n`)[0];
    expect([ended(-11)?.outcome, ended(-10)?.outcome]).toEqual(["timeout", "out-of-memory"]);
  });
});

describe("commands of OpenPBS", () => {
  const refs = [0, 1, 2, 5].map((index) => ({ jobId: "123", index }));

  it("name many elements at once", () => {
    const isOpenPbs = pbs.dialects?.choose("pbs_version = 23.06.06\n", "") as BatchDriver;
    const array = ["qsub", "-J", "0-2", "-r", "y"];
    expect(isOpenPbs.submit("", 3, fresh).argv).toEqual(array);
    expect(pbs.submit("x", 1, fresh)).toEqual({
      submitsTo: "queue",
      argv: ["qsub", "-r", "n"],
      stdin: "x",
    });
    expect(pbs.poll(refs).argv).toEqual(["qstat", "-x", "-f", "-t", "123[]"]);
    expect(pbs.fallback?.poll(refs).argv).toEqual(["qstat", "-f", "-t", "123[]"]);
    expect(pbs.cancel(refs)[0]?.argv).toEqual(["qdel", "123[0-2,5]"]);
  });

  it("match the log by job number, since the full id is unknown", () => {
    expect(pbs.logFile(fresh, refs[3] as JobRef)).toBe("/logs/123[5].*.OU");
    expect(pbs.logFile(fresh, { jobId: "124", index: null })).toBe("/logs/124.*.OU");
  });
});

describe("qsub", () => {
  it.each([
    ["124.pbs\n", 1, [{ jobId: "124", index: null }]],
    ["Welcome!\n123[].pbs\n", 2, [0, 1].map((index) => ({ jobId: "123", index }))],
    ["7\n", 1, [{ jobId: "7", index: null }]],
  ])("parses the job id in %j", (stdout, count, refs) => {
    expect(pbs.parseSubmit(stdout, count)).toEqual(refs);
  });

  it("rejects output without a job id", () => {
    const refused = expect.objectContaining({ code: "BATCH_OUTPUT" });
    expect(() => pbs.parseSubmit("qsub: Unknown queue\n", 1)).toThrow(refused);
    expect(() => pbs.parsePoll("Job Id: what\n    job_state = R\n")).toThrow(refused);
  });
});
