// OAR's output, as recorded from 2.6, and its input: a script in pieces.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { loadConfig } from "@acme/config";
import { describe, expect, it } from "vitest";
import type { JobOptions } from "../options/job-options.js";
import { resolveJob } from "../options/resolve-job.js";
import { oar } from "./oar.js";

const recorded = readFileSync(new URL("./fixtures/oarstat.json", import.meta.url), "utf8");

describe("oarstat -J", () => {
  const jobs = oar.parsePoll(recorded);

  it.each([
    ["has ended well", "1", { state: "ended", outcome: "completed", exitCode: 0, reason: "" }],
    ["has failed", "2", { state: "ended", outcome: "failed", exitCode: 7, signal: null }],
    ["was killed", "3", { state: "ended", outcome: "failed", exitCode: null, signal: 9 }],
    ["was too slow", "4", { outcome: "timeout", reason: /^Job \[4\] reached its walltime/ }],
    ["was deleted", "5", { outcome: "cancelled", reason: /^User ada requested/ }],
    ["made room", "6", { outcome: "preempted", reason: /kill the besteffort job/ }],
    ["is held", "7", { state: "held", reason: "", startMs: null, endMs: null }],
    ["cannot write", "8", { outcome: "failed", reason: /Cannot create .stdout and .stderr/ }],
    ["runs", "9", { state: "running", nodes: "node1,node2", comment: "acme:x", exitCode: null }],
    ["waits", "10", { state: "pending", reason: "", startMs: null, isHopeless: false }],
  ])("parses a job that %s", (_, jobId, { reason, ...expected }: Record<string, unknown>) => {
    const job = jobs.find(({ ref }) => ref.jobId === jobId);
    expect(job).toMatchObject(expected);
    if (reason !== undefined) expect(job?.reason).toEqual(expect.stringMatching(reason as RegExp));
  });

  it("reports when a job ends", () => {
    const { startMs, endMs } = jobs.find(({ ref }) => ref.jobId === "9") ?? {};
    expect((endMs as number) - (startMs as number)).toBe(2 * 3_600_000);
  });

  it("reports why there are no resources", () => {
    const message = "No enough matching resources (no_matching_slot)";
    const waiting = JSON.stringify({ 3: { state: "Waiting", message } });
    expect(oar.parsePoll(waiting)).toMatchObject([{ state: "pending", reason: message }]);
  });

  it("accepts empty output as no jobs, and rejects truncated output", () => {
    expect(oar.parsePoll("")).toEqual([]);
    const refused = expect.objectContaining({ code: "BATCH_OUTPUT" });
    expect(() => oar.parsePoll(recorded.slice(0, 500))).toThrow(refused);
    expect(() => oar.parsePoll('{"1": {}}')).toThrow(refused);
  });
});

it("has an id for every element of an array", () => {
  const stdout =
    "[ADMISSION RULE] Set default walltime\nOAR_JOB_ID=5\nOAR_JOB_ID=6\nOAR_ARRAY_ID=5\n";
  const refs = [5, 6].map((id) => ({ jobId: `${id}`, index: null }));
  expect(oar.parseSubmit(stdout, 2)).toEqual(refs);
  expect(() => oar.parseSubmit(stdout, 3)).toThrow("2 lines are ids of 3 jobs");
});

describe("a submission", () => {
  const submission = (options: JobOptions, workerCommand = "worker") => {
    const config = loadConfig({ env: {}, homeDir: "/nowhere" });
    const paths = { nodePath: "node", logDirectory: "/my logs", homeDir: "/home/ada" };
    const job = resolveJob({ cores: 4, ...options }, { system: "oar", config, ...paths });
    const script = oar.script(job, { tag: "acme:x", workerCommand });
    const [program, ...words] = oar.submit(script, 3, job).argv;
    return { program, words, command: words.at(-1) ?? "" };
  };
  const valuesOf = (words: readonly string[], option: string) =>
    words.filter((_, at) => words[at - 1] === option);

  it("accepts options as written in OAR scripts or dask-jobqueue settings", () => {
    const jobExtraDirectives = ["-p cluster='c' OR big='YES'", '-t "besteffort"', "--hold"];
    const { program, words } = submission({
      ...{ jobName: "my job", walltime: "90 min", queue: "short", jobExtraDirectives },
    });
    expect(program).toBe("oarsub");
    expect(valuesOf(words, "-n")).toEqual(["my job"]);
    expect(valuesOf(words, "-q")).toEqual(["short"]);
    expect(valuesOf(words, "-l")).toEqual(["/nodes=1/core=4,walltime=01:30:00"]);
    expect(valuesOf(words, "-O")).toEqual(["/my logs/%jobid%.out"]);
    expect(valuesOf(words, "-p")).toEqual(["cluster='c' OR big='YES'"]);
    expect(valuesOf(words, "-t")).toEqual(["besteffort"]);
    expect(words).toContain("--hold");
    expect(valuesOf(words, "--array")).toEqual(["3"]);
  });

  it("combines the memory request with other node properties", () => {
    const property = { memory: "16 GB", memoryPerCorePropertyName: "memcore" };
    const alone = submission(property);
    expect(valuesOf(alone.words, "-p")).toEqual(["memcore>=3815"]);
    const both = submission({ ...property, jobExtraDirectives: ["-p a='b' OR c='d'"] });
    expect(valuesOf(both.words, "-p").at(-1)).toBe("(a='b' OR c='d') AND memcore>=3815");
  });

  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is for the shell.
  const secondWord = "${WORDS[1]}";

  it("runs the script in its own shell, whatever the user's is", () => {
    const jobScriptPrologue = ["# it's a comment", "source /dev/null", "WORDS=(a 'b c')"];
    const { command } = submission({ jobScriptPrologue }, `printf '%s\\n' "${secondWord}" $BASH`);
    expect(execFileSync("sh", ["-c", command], { encoding: "utf8" })).toMatch(/^b c\n.*bash\n$/);
  });
});
