// LSF's commands, as the Command Reference of IBM Spectrum LSF 10.1 describes them (bjobs -o, bsub
// -J, bsub -W): what `bjobs -o` prints for the requested fields, and the output of the others. No
// job is a real one.
import { readFileSync } from "node:fs";
import { loadConfig } from "@acme/config";
import { describe, expect, it } from "vitest";
import type { JobOptions } from "../options/job-options.js";
import { resolveJob } from "../options/resolve-job.js";
import type { BatchDriver } from "./driver.js";
import { lsf } from "./lsf.js";

const refused = expect.objectContaining({ code: "BATCH_OUTPUT" });
const refs = [1, 2, 3, 7].map((index) => ({ jobId: "4242", index }));

function jobOf(options: JobOptions) {
  const config = loadConfig({ env: {}, homeDir: "/nowhere" });
  const paths = { nodePath: "node", logDirectory: "/logs", homeDir: "/home/ada" };
  return resolveJob({ cores: 1, ...options }, { system: "lsf", config, ...paths });
}

describe("bjobs", () => {
  const jobs = lsf.parsePoll(
    readFileSync(new URL("./fixtures/bjobs.txt", import.meta.url), "utf8"),
    Date.parse("2026-02-08T11:00"),
  );

  it.each([
    [1, { state: "running", nodes: "node07", outcome: null, reason: "" }],
    [2, { state: "ended", outcome: "timeout", signal: 12, exitCode: null }],
    [3, { state: "ended", outcome: "failed", signal: null, exitCode: 3 }],
    [4, { state: "ended", outcome: "completed" }],
    [5, { state: "pending", reason: "Job slot limit reached;", nodes: "", startMs: null }],
    [6, { state: "held" }],
    [7, { state: "running", word: "SSUSP", startMs: Date.parse("2026-02-08T10:31") }],
    [8, { state: "ended", outcome: "out-of-memory" }],
    [9, { state: "ended", outcome: "cancelled", reason: "TERM_OWNER: job killed by owner" }],
  ])("parses element %i", (index, expected) => {
    expect(jobs[index - 1]).toMatchObject({ ref: { jobId: "4242", index }, ...expected });
  });

  it("parses a non-array job and its time limit", () => {
    expect(jobs.at(-1)).toMatchObject({ ref: { jobId: "4243", index: null }, state: "running" });
    const { startMs, endMs } = jobs[0] as { startMs: number; endMs: number };
    expect(startMs).toBe(Date.parse("2026-02-08T10:31:17"));
    expect(endMs - startMs).toBe(2 * 3_600_000);
  });

  it.each(["2026-12-31T23:50", "2027-01-01T00:10"])("reads times without a year at %s", (now) => {
    const line = "1^RUN^-^node07^Dec 31 23:30^Jan  1 01:30 L^-^w^-";
    expect(lsf.parsePoll(line, Date.parse(now))[0]).toMatchObject({
      startMs: Date.parse("2026-12-31T23:30"),
      endMs: Date.parse("2027-01-01T01:30"),
    });
  });

  it("accepts an empty list, and rejects a job without an id", () => {
    expect(lsf.parsePoll("")).toEqual([]);
    expect(() => lsf.parsePoll("?^RUN^-^-^-^-^-^-^-\n")).toThrow(refused);
  });

  it("queries all elements at once, with fewer fields for older versions", () => {
    const { argv, forgives } = lsf.poll(refs);
    expect(argv.at(-1)).toBe("4242");
    expect(argv[4]).toMatch(/^jobid stat .* job_name pend_reason delimiter='\^'$/);
    expect(lsf.fallback?.poll(refs).argv[4]).toMatch(/ job_name delimiter='\^'$/);
    expect("Job <4242> is not found").toMatch(forgives as RegExp);
  });
});

describe("bsub and bkill", () => {
  it("submit an array through the job name, and cancel its elements", () => {
    expect(lsf.submit("#!/bin/sh\n", 3, jobOf({}))).toMatchObject({
      argv: ["bsub", "-J", "acme-worker[1-3]"],
      stdin: "#!/bin/sh\n",
    });
    expect(lsf.submit("x", 1, jobOf({ useStdin: false }))).toMatchObject({ file: "x" });
    expect(lsf.cancel(refs)[0]?.argv).toEqual(["bkill", "4242[1-3,7]"]);
  });

  it("report the job id", () => {
    const stdout = "Welcome!\nJob <4242> is submitted to default queue <normal>.\n";
    expect(lsf.parseSubmit(stdout, 2)).toEqual(refs.slice(0, 2));
    expect(() => lsf.parseSubmit("Request aborted by esub.\n", 1)).toThrow(refused);
  });
});

describe("limits", () => {
  const directives = (driver: BatchDriver, options: JobOptions) =>
    driver.script(jobOf(options), { tag: "t", workerCommand: "w" }).split("\n");

  it("are in the unit of the site", () => {
    const configuration =
      "# LSF_UNIT_FOR_LIMITS=TB\nLSF_UNIT_FOR_LIMITS=KB\nLSF_UNIT_FOR_LIMITS=MB\n";
    const site = lsf.dialects?.choose(configuration, "") as BatchDriver;
    const plain = lsf.dialects?.choose("", "cat: /etc/lsf.conf: No such file") as BatchDriver;
    expect(directives(site, { memory: "8 GB" })).toContain("#BSUB -M 8000");
    expect(directives(plain, { memory: "8 GB" })).toContain("#BSUB -M 8000000");
    expect(directives(site, { memory: "8 GB", lsfUnits: "gb" })).toContain("#BSUB -M 8");
    expect(directives(site, { jobMemory: "12GB" })).toContain("#BSUB -M 12GB");
    expect(() => directives(site, { memory: "8 GB", lsfUnits: "pages" })).toThrow("lsfUnits");
  });

  it("of time are hours and minutes", () => {
    expect(directives(lsf, { walltime: "90 min" })).toContain("#BSUB -W 01:30");
    expect(directives(lsf, { walltime: "1-12:00" })).toContain("#BSUB -W 36:00");
    expect(directives(lsf, { walltime: "02:00:30" })).toContain("#BSUB -W 02:01");
    expect(directives(lsf, { walltime: "90/fast" })).toContain("#BSUB -W 90/fast");
  });
});
