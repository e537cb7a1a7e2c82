// HTCondor's output, as recorded from 23.9, and its input: the shell part of a submit description
// must survive HTCondor's quoting unchanged.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { userInfo } from "node:os";
import { loadConfig } from "@acme/config";
import { describe, expect, it } from "vitest";
import type { JobOptions } from "../options/job-options.js";
import { resolveJob } from "../options/resolve-job.js";
import { htcondor } from "./htcondor.js";

const fixture = (name: string) =>
  readFileSync(new URL(`./fixtures/${name}`, import.meta.url), "utf8");

describe("condor_q -json", () => {
  const jobs = htcondor.parsePoll(fixture("condor-q.json"));

  it.each([
    ["waits and may not run again", "17", 0, { state: "ended", outcome: "preempted" }],
    ["was held while it ran", "17", 1, { state: "ended", outcome: "cancelled" }],
    ["runs again", "18", 0, { state: "running", restarts: 1, nodes: "localhost" }],
    ["has a time limit", "18", 1, { startMs: 1_797_884_867_000, endMs: 1_797_892_067_000 }],
    ["has failed", "19", 0, { state: "ended", outcome: "failed", exitCode: 3, signal: null }],
    ["was killed", "20", 0, { state: "ended", outcome: "failed", exitCode: null, signal: 9 }],
    ["cannot write", "21", 0, { state: "held", isHopeless: true }],
    ["waits", "22", 0, { state: "pending", reason: "", comment: "acme:x", startMs: null }],
    ["was held by its user", "22", 1, { state: "held", isHopeless: false }],
  ])("parses a job that %s", (_, jobId, index, expected) => {
    const job = jobs.find(({ ref }) => ref.jobId === jobId && ref.index === index);
    expect(job).toMatchObject(expected);
  });

  it("gives the reason of a job that is held", () => {
    const { reason, word } = jobs.find(({ ref }) => ref.jobId === "21") ?? {};
    expect(`${word}: ${reason}`).toMatch(
      /^HELD: Error from .*: unable to establish standard output/,
    );
  });

  it("accepts empty output as no jobs, and rejects truncated output", () => {
    expect(htcondor.parsePoll("\n")).toEqual([]);
    const refused = expect.objectContaining({ code: "BATCH_OUTPUT" });
    expect(() => htcondor.parsePoll("[ {")).toThrow(refused);
    expect(() => htcondor.parsePoll("{}")).toThrow(refused);
  });
});

it("finds in the analysis of a job why it can never run", () => {
  const analysis = fixture("condor-analysis.txt");
  const whyNever = htcondor.prospects?.whyNever;
  expect(whyNever?.(analysis)).toBe(
    "no machine matches the job's requirements: none has TARGET.Cpus >= RequestCpus",
  );
  // Another machine is only busy; or there is none at all yet.
  expect(whyNever?.(analysis.replace("Of 1 machines", "Of 2 machines"))).toBeNull();
  expect(whyNever?.(analysis.split("Run analysis")[0] ?? "")).toBeNull();
});

it("reads the analysis of newer releases, which count slots", () => {
  const analysis = (drained: number) => `
         Slots      If
Step   Matched   Drained  Condition
----- --------- --------- ---------
[0]           0         2  TARGET.Memory >= RequestMemory
[1]           0         ${drained}  TARGET.Cpus >= RequestCpus

022.000:  Run analysis summary ignoring user priority.  Of 6 slots on 2 machines,
      6 slots are rejected by your job's requirements
      0 slots reject your job because of their own requirements
      0 slots match and are willing to run your job
      ${drained} slots would match if drained
`;
  expect(htcondor.prospects?.whyNever(analysis(0))).toBe(
    "no machine matches the job's requirements: none has TARGET.Cpus >= RequestCpus",
  );
  expect(htcondor.prospects?.whyNever(analysis(2))).toBeNull();
});

it("parses the job ids of a submission", () => {
  const stdout = "WARNING: something\n12.0 - 12.2\n";
  expect(htcondor.parseSubmit(stdout, 3)).toEqual(
    [0, 1, 2].map((index) => ({ jobId: "12", index })),
  );
  expect(() => htcondor.parseSubmit("", 1)).toThrow("no line is a range of jobs");
});

it("names the queue in every command where a site has several", () => {
  const cancelCommandExtra = ["-name", "front", "-forcex"];
  const there = htcondor.forSite?.({ submitCommandExtra: ["-name", "front"], cancelCommandExtra });
  const ref = { jobId: "12", index: 3 };
  const argv = [there?.poll([]), there?.prospects?.question(ref), ...(there?.cancel([ref]) ?? [])];
  expect(argv.map((command) => command?.argv.slice(0, 4).join(" "))).toEqual([
    "condor_q -name front -json",
    "condor_q -name front -better-analyze",
    "condor_rm -name front -forcex",
  ]);
  expect(there?.submit("", 2, {} as never).argv.join(" ")).toMatch(/^condor_submit -name front /);
});

describe("a submit description", () => {
  const scriptOf = (options: JobOptions, workerCommand = "worker", settings = {}) => {
    const overrides = { "jobqueue.htcondor": settings };
    const config = loadConfig({ env: {}, homeDir: "/nowhere", overrides });
    const paths = { nodePath: "node", logDirectory: "/logs", homeDir: "/home/ada" };
    const job = resolveJob({ cores: 1, ...options }, { system: "htcondor", config, ...paths });
    return htcondor.script(job, { tag: "acme:x", workerCommand });
  };

  /** As HTCondor takes the line apart: macros, then words, with doubled quotes. */
  const argumentsIn = (script: string): string[] => {
    const line = /^Arguments = "(.*)"$/m.exec(script)?.[1] ?? "";
    const filled = line
      .replace("$(ClusterId)_$(ProcId)", "12_3")
      .replaceAll(/\$\((\w+)\)/g, (_, name) => (name === "DOLLAR" ? "$" : `<${name} is unknown>`))
      .replaceAll('""', '"');
    const words = filled.matchAll(/'((?:[^']|'')*)'|(\S+)/g);
    return [...words].map(([, quoted, plain]) => quoted?.replaceAll("''", "'") ?? plain ?? "");
  };

  it("passes the user's lines to the shell unchanged", () => {
    const jobScriptPrologue = [
      "# nothing; in a comment",
      'if [ $((1 + 1)) = 2 ]; then\n  WORD=$(echo "it\'s  $NAME")',
      "fi",
    ];
    const script = scriptOf(
      { jobScriptPrologue, env: { NAME: "a 'b' \"c\" $d" } },
      `echo "$WORD" as "${htcondor.slotExpression}" with $#; printenv HOME`,
    );
    const words = argumentsIn(script.replace("exec echo", "echo"));
    const text = execFileSync("bash", words, { env: {}, stdio: ["ignore", "pipe", "inherit"] });
    expect(text.toString()).toBe(`it's  a 'b' "c" $d as 12_3 with 0\n${userInfo().homedir}\n`);
  });

  it("merges site directives, keeping a key's first position and last value", () => {
    const settings = { "job-extra-directives": { RequestCpus: 3, "+Site": '"north"' } };
    const lines = scriptOf({ jobDirectivesSkip: ["Log"] }, "worker", settings).split("\n");
    expect(lines.filter((line) => line.startsWith("RequestCpus"))).toEqual(["RequestCpus = 3"]);
    expect(lines.indexOf("RequestCpus = 3")).toBeLessThan(lines.indexOf('+Site = "north"'));
    expect(lines.filter((line) => /^Log(Directory)? =/.test(line))).toEqual([
      "LogDirectory = /logs",
    ]);
  });

  it("reports that HTCondor has no queues", () => {
    expect(() => scriptOf({ queue: "short" })).toThrow("queue: HTCondor has no queues: say where");
  });
});
