// Maps of an ordinary user under the limits of SLURM's real accounting: the main features, and the
// messages when a limit keeps jobs from starting.
import { beforeEach, describe, expect, it } from "vitest";
import { UserFolder } from "../slurm/login-shell.js";
import { patiently } from "../slurm/recorded-calls.js";
import { AccountingSite, type AccountLimits } from "./accounting.js";
import { itRunsMainFeatures } from "./main-features.js";

const slow = { timeout: 300_000 };
const map = "acme map --command 'echo {0}' --reads json --input 0:2 -o out";

let site: AccountingSite;

beforeEach(async (context) => {
  if (site !== undefined) return;
  site = await AccountingSite.start(context, "grace");
  await site.addAccount("group", {
    qos: ["MaxTRESPerUser=cpu=4"],
    association: ["MaxJobs=2", "MaxSubmitJobs=3"],
  });
}, slow.timeout);

describe("with at most two running and three submitted jobs", () => {
  itRunsMainFeatures((script) => site.shell(script));
});

/** Submits a detached map to a new account, and waits until its status has this advice. */
async function expectAdvice(limits: AccountLimits, flags: string, advice: RegExp): Promise<string> {
  const account = `waits${Math.random().toString(36).slice(2, 8)}`;
  await site.addAccount(account, limits);
  const folder = new UserFolder(site.shell);
  const output = await folder.run(`${map} --account ${account} ${flags} --detach 2>&1`);
  const status = async () => (await folder.attempt("acme results out 2>&1")).stdout;
  await expect.poll(status, patiently).toMatch(advice);
  await folder.run("acme cancel out");
  return output.join("\n");
}

it("reports an exhausted budget", slow, async () => {
  const limits = { association: ["GrpTRESMins=cpu=10"] };
  await expectAdvice(limits, "--walltime 1:00:00", /AssocGrpCPUMinutesLimit.*budget .* is spent/s);
});

it("reports that a job above the per-user limit can never start", slow, async () => {
  const limits = { qos: ["MaxTRESPerUser=cpu=2"] };
  const output = await expectAdvice(
    limits,
    "--cpus-per-call 4",
    /QOSMaxCpuPerUserLimit.*never starts/s,
  );
  expect(output).toMatch(/needs 4 cores, .* allows 2 cores per user/);
});

it.for([
  ["qos", { qos: ["MaxTRESPerJob=mem=1024", "Flags=DenyOnLimit"] }],
  ["association", { association: ["MaxTRESPerJob=mem=1024"] }],
] as const)(
  "names a request that fits the memory limit of the %s",
  slow,
  async ([kind, limits]) => {
    await site.addAccount(`small${kind}`, limits);
    const folder = new UserFolder(site.shell);
    const detached = `${map} --account small${kind} --detach`;
    const { stderr } = await folder.attempt(`${detached} --mem-per-call 1GiB`);
    const [, advised = ""] = /(--mem-per-call \S+) or less fits/.exec(stderr) ?? [];
    expect(advised, stderr).toBe("--mem-per-call 824MiB");
    const again = new UserFolder(site.shell);
    await again.run(`${detached} ${advised} && acme results out --wait`);
    expect(await again.values()).toEqual([0, 1]);
    await folder.attempt("acme cancel out");
  },
);

it("names --account where the default account may submit nothing", slow, async (context) => {
  const other = await AccountingSite.start(context, "edith");
  await other.addAccount("none", { association: ["MaxSubmitJobs=0"] });
  await other.addAccount("grant", {});
  for (const flags of ["", "--detach"]) {
    const { exitCode, stderr } = await new UserFolder(other.shell).attempt(`${map} ${flags}`);
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining("name one with --account")]);
  }
  await new UserFolder(other.shell).run(`${map} --account grant`);
});

/** Returns a folder with an array script, and the command that submits it under a quota. */
async function underQuota(jobs: number) {
  const account = `quota${jobs}`;
  await site.addAccount(account, { qos: [`MaxSubmitJobsPerUser=${jobs}`] });
  const folder = new UserFolder(site.shell);
  await folder.write("job.sh", "#!/bin/bash\n#SBATCH -a 1-3\necho $SLURM_ARRAY_TASK_ID >> ran");
  const submit = `acme sbatch --parsable --job-per-call --account ${account} job.sh`;
  return { account, folder, submit };
}

it("ends the job of --parsable after all indices, with two jobs", {
  timeout: 600_000,
}, async () => {
  const { folder, submit } = await underQuota(2);
  const [job = ""] = await folder.run(submit);
  const [ended] = await site.farm.jobsReach(job, ["COMPLETED", "FAILED", "CANCELLED"], 540_000);
  expect(ended?.state).toBe("COMPLETED");
  expect(await folder.run("sort ran")).toEqual(["1", "2", "3"]);
});

it.for([0, 1])(
  "leaves nothing in the queue if --parsable meets a quota of %i",
  slow,
  async (jobs) => {
    const { account, folder, submit } = await underQuota(jobs);
    const { exitCode, stdout, stderr } = await folder.attempt(submit);
    expect([exitCode, stdout]).toEqual([1, ""]);
    expect(stderr).toContain("QOSMaxSubmitJobPerUserLimit");
    expect(await site.jobs(account)).toEqual([]);
  },
);
