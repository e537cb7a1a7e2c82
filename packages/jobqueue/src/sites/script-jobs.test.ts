// The time and memory that the jobs of a batch script ask for, under the limits and rules of a site.
import { readFileSync } from "node:fs";
import { spellingFor } from "@acme/runtime/text";
import { expect, it } from "vitest";
import { parseAccountingLimits } from "./partitions/accounting-limits.js";
import { parsePartitions } from "./partitions/partitions.js";
import type { SubmissionTest } from "./partitions/test-submission.js";
import { fitScriptJobs } from "./script-jobs.js";
import { readSetup } from "./setup-options.js";
import { genericSite } from "./site.js";

const fixture = (name: string) =>
  readFileSync(new URL(`./fixtures/${name}-farm.txt`, import.meta.url), "utf8");
const partitions = parsePartitions(fixture("scontrol"), fixture("sinfo"));

it.each([
  [undefined, [], "", "--time=0:40:00"],
  ["0:55:00", ["--partition=8GBXS,16GBS"], "", "--time=1:00:00"],
  ["24:00:00", [], "1-00:00:00", "--time=24:00:00; no more time is allowed"],
])("asks for no more than is allowed: %s %j %s", async (walltime, jobExtra, maxWall, expected) => {
  const output = { associations: "here|lab|lab||normal|normal||||", qos: `normal||||||${maxWall}` };
  const charge = {
    cluster: "here",
    partition: "8GBXS",
    partitionQos: null,
    account: undefined,
    qos: undefined,
  };
  const context = { partition: partitions[0]!, accounting: parseAccountingLimits(output, charge) };
  expect((await sized({ walltime, jobExtra, context })).text).toContain(expected);
});

interface Case {
  readonly walltime?: string | undefined;
  readonly jobExtra?: readonly string[];
  /** `--mem`, or else `--mem-per-cpu`, in MiB. */
  readonly mem?: number;
  readonly perCpu?: number;
  readonly context?: Partial<Parameters<typeof fitScriptJobs>[0]["context"]>;
  readonly test?: SubmissionTest;
}

/** Sizes a job of one CPU in 16GBS, which has 1000 MiB per CPU by default. */
function sized({ walltime, jobExtra, mem, perCpu, context, test }: Case) {
  const memoryMib = mem ?? perCpu;
  const call = memoryMib === undefined ? undefined : { memoryMib, spell: spellingFor("shell") };
  const jobs = {
    setup: { ...readSetup({ walltime, jobExtra }, genericSite), call },
    shape: { cpusPerNode: 1, hasMemoryPerCpu: mem === undefined, isJobPerCall: false },
    context: {
      ...{ partitions, partition: partitions[1]!, qosMemoryMib: null, wholeNodes: [] },
      ...{ skipsMemory: false, prologue: [], skip: [], ...context },
    },
  };
  return fitScriptJobs(jobs, test ?? (async () => ({})));
}

const node = (memoryMib: number) => ({ cpus: 2, cores: 2, memoryMib, gpus: 0, features: [] });
const whole = { wholeNodes: [node(2_000), node(3_000), node(4_000)] };
const gpu = "--gres=gpu:1";

it.each<[Case, string[]]>([
  [{}, ["--mem-per-cpu=1200M"]],
  [{ context: whole }, []],
  [{ context: whole, perCpu: 950 }, ["--mem-per-cpu=950M"]],
  [{ context: whole, mem: 2_900 }, ["--mem=3000M"]],
  [{ jobExtra: [gpu] }, ["--mem-per-cpu=1200M"]],
  [{ jobExtra: [gpu], context: { hasGpuDefaults: true } }, []],
  [{ jobExtra: [gpu, "--cpus-per-gpu=2"], perCpu: 950 }, ["--mem-per-cpu=950M"]],
  [{ jobExtra: [gpu, "--cpus-per-gpu=2"], mem: 950 }, ["--mem=1150M"]],
  [{ jobExtra: [gpu, "--mem-per-gpu=1G"] }, []],
  [{ jobExtra: ["--mem=0"] }, []],
])("adds memory only where SLURM does not multiply it: %j", async (given, added) => {
  const { options } = await sized(given);
  expect(options.jobExtraDirectives).toEqual([...(given.jobExtra ?? []), ...added]);
});

it.each<[string, RegExp, string]>([
  ["nothing", /^$/, "--mem=700M --time=0:15:00"],
  ["the time", /"walltime"/, "--mem=700M --time=0:05:00"],
  ["the memory", /--mem=700M/, "--mem=500M --time=0:15:00"],
  ["both", /"walltime"|--mem=700M/, "--mem=500M --time=0:05:00"],
])("leaves out what moves the job to another partition: %s", async (_, moves, expected) => {
  const test: SubmissionTest = async (options) => ({
    partition: moves.test(JSON.stringify(options)) ? "other" : "16GBS",
  });
  expect((await sized({ walltime: "0:05:00", mem: 500, test })).text).toContain(expected);
});

it("keeps the worker alive under OOMKillStep, unless the script decides", async () => {
  const context = { endsJobsOnOom: true };
  const { options } = await sized({ context });
  expect(options.jobExtraDirectives).toContain("--oom-kill-step=0");
  expect(options.jobScriptPrologue).toContain("export SLURM_OOM_KILL_STEP=1");
  const own = await sized({ context, jobExtra: ["--oom-kill-step=0"] });
  expect(`${own.options.jobScriptPrologue}`).not.toContain("OOM");
});
