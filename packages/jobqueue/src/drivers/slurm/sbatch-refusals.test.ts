// What is submitted after a site has refused a submission, for the messages of real and likely
// filters.
import { loadConfig } from "@acme/config";
import { expect, it } from "vitest";
import type { JobOptions } from "../../options/job-options.js";
import { resolveJob } from "../../options/resolve-job.js";
import { siteDriver } from "../../shell/local-driver.js";
import { isTooMany } from "../../shell/transient.js";
import type { Command } from "../driver.js";
import { slurm } from "./slurm.js";

function site(options: JobOptions = {}) {
  const config = loadConfig({ env: {}, homeDir: "/nowhere" });
  const context = { config, nodePath: "/node", logDirectory: "/logs", homeDir: "/home" };
  const job = resolveJob(
    { cores: 3, jobMemory: "1000M", ...options },
    { system: "slurm", ...context },
  );
  const driver = siteDriver(slurm, job);
  const script = driver.script(job, { tag: "x", workerCommand: `worker ${driver.slotExpression}` });
  return { driver, submit: (count = 1) => driver.submit(script, count, job) };
}

const memoryOf = (command: Command | undefined) => command?.stdin?.match(/--mem.*/g) ?? [];
const byNode = "lua: Requesting memory by node is not supported. Use --mem-per-cpu.";

it("requests the same memory per CPU, from then on", () => {
  const { submit } = site();
  expect(memoryOf(submit().onRefusal?.(byNode).instead)).toEqual(["--mem-per-cpu=334M"]);
  expect(memoryOf(submit(5))).toEqual(["--mem-per-cpu=334M"]);
  const onWholeNode = site({ allocatedCpus: 8 }).submit();
  expect(memoryOf(onWholeNode.onRefusal?.(byNode).instead)).toEqual(["--mem-per-cpu=125M"]);
});

it.each([
  "You cannot submit a job requesting memory parameters (2G/core by default)",
  "--mem options are not allowed on this system",
  "Do not specify memory",
])("requests no memory, with a warning, after %j", (stderr) => {
  const last = site().submit().onRefusal?.(stderr).instead?.onRefusal?.(stderr);
  expect(last?.warning).toMatch(/refuses memory options/);
  expect(memoryOf(last?.instead)).toEqual([]);
  expect(last?.instead?.onRefusal?.(stderr).instead).toBeUndefined();
});

it.each([
  "Memory specification can not be satisfied",
  "Batch job submission failed: Memory required by task is not available",
  "jobs with more than 500M of memory are not allowed",
  "you are not a member of this project",
])("keeps its memory request after %j", (stderr) => {
  expect(site().submit().onRefusal?.(stderr).instead).toBeUndefined();
});

it("submits plain jobs one at a time if the site rejects all arrays", () => {
  const { driver, submit } = site();
  const stderr = "Batch job submission failed: Invalid job array specification";
  expect(submit(2).onRefusal?.(stderr).instead).toBeUndefined();
  const { argv, stdin } = submit().onRefusal?.(stderr).instead ?? {};
  expect(argv).toEqual(["sbatch", "--parsable"]);
  expect(stdin).toMatch(/-o \/logs\/%j_0\.out\n.*worker \$\{SLURM_JOB_ID\}_0\n/s);
  expect(driver.parseSubmit("12\n", 1)).toEqual([{ jobId: "12", index: null }]);
  const tooMany = expect.objectContaining({ stderr: expect.toSatisfy(isTooMany) });
  expect(() => submit(2)).toThrow(tooMany);
});

it("names the settings for a refusal that it does not understand, and follows them", () => {
  const adviceOn = (stderr: string) => site().submit().onRefusal?.(stderr).advice;
  expect(adviceOn("Unspecified error")).toMatch(/--mem-per-cpu.*job-directives-skip.*--array/);
  expect(adviceOn("Invalid partition name specified")).toBeUndefined();
  const command = site({ jobDirectivesSkip: ["--mem", "--array"] }).submit();
  expect([command.argv, memoryOf(command)]).toEqual([["sbatch", "--parsable"], []]);
});

it.each([
  "AssocMaxSubmitJobLimit\nJob violates accounting/QOS policy (job submit limit, user's size and/or time limits)",
  "Invalid account or account/partition combination specified",
  "You must specify a project for this job",
])("names --account after %j, unless an account was given", (stderr) => {
  const adviceWith = (options: JobOptions) =>
    site(options).submit().onRefusal?.(stderr).advice ?? "";
  expect(adviceWith({})).toContain("--account");
  expect(adviceWith({ account: "lab" })).not.toContain("--account");
  expect(adviceWith({ jobExtraDirectives: ["-A lab"] })).not.toContain("--account");
});

it("names no account for a limit of the quality of service", () => {
  const stderr =
    "QOSMaxSubmitJobPerUserLimit\nJob violates accounting/QOS policy (job submit limit)";
  expect(site().submit().onRefusal?.(stderr).advice).toBeUndefined();
});
