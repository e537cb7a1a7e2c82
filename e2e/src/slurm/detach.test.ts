// Detached maps on SLURM: they outlive their submitter, their coordinators and nodes, and leave no job.
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, it, type TestContext } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { printFailureEvidence } from "./failure-evidence.js";
import { type SlurmFarm, slurmFarm } from "./farm.js";
import { queued } from "./user-program.js";

let farm: SlurmFarm;
let acme: AcmeCommand;

beforeEach(async (context) => {
  farm = await slurmFarm(context);
  acme = new AcmeCommand(mkdtempSync(join(farm.shared, "detach-")), farm.env);
  const lines = [
    'echo "$1" >> began',
    'test -e "fails.$1" && exit 1',
    'while [ -e "holds.$1" ]; do sleep 0.2; done',
    'sleep "$2"; echo $(($1 * $1))',
  ];
  put("call.sh", lines.join("\n"));
});
afterEach(async (context) => {
  await printFailureEvidence(context, farm, acme.cwd);
  await farm.reset();
  rmSync(acme.cwd, { recursive: true, force: true });
});

const put = (name: string, text = "") => writeFileSync(join(acme.cwd, name), text);
const map = (calls: number, seconds: number) => [
  ...["map", "-c", `sh call.sh {0} ${seconds}`, "--reads", "json", "-i", `0:${calls}`],
  ...["-o", "out", "--detach", "--mem-per-call", "100MB", "--then", "cat >> then"],
];
const jobs = async (state: string) =>
  (await farm.run("squeue", ["-h", "-r", "-t", state, "-o", "%i"])).split("\n").filter(Boolean);
const coordinator = () => JSON.parse(acme.lines("out/.acme/detached-state.json")[0] ?? "{}");
const values = async () => (await acme.table("out")).map((row) => row.result_0);
const status = async () => (await acme.describe("out")).detached;
const starts = () => acme.lines("out/.acme/coordinator.log").filter((l) => /started on/.test(l));
const squares = (calls: number) => Array.from({ length: calls }, (_, i) => i * i);
const long = { timeout: 150_000, interval: 1_000 };

/** Submits a map, and ends what a login node may end at logout. */
async function submitAndLogOut(...words: string[]): Promise<void> {
  const submitting = acme.run(...words);
  const { exitCode, stderr } = await submitting;
  expect(exitCode, stderr).toBe(0);
  acme.endSession(submitting);
  const supervisor = acme.supervisorOf("out");
  if (supervisor !== undefined) acme.endSession({ pid: supervisor });
}

async function expectFinished(calls: number): Promise<void> {
  const { exitCode, stderr } = await acme.run("results", "out", "--wait");
  expect(exitCode, stderr + acme.lines("out/.acme/coordinator.log").join("\n")).toBe(0);
  expect(await values()).toEqual(squares(calls));
  expect(acme.lines("then")[0]).toMatch(new RegExp(`done, ${calls} of ${calls} calls? done`));
  await expect.poll(() => queued(farm), long).toEqual([]);
}

/** Puts a script in front of the real sbatch, for the submissions that are not mere tests. */
async function filterSubmissions(lines: string): Promise<void> {
  const sbatch = (await farm.run("sh", ["-c", "command -v sbatch"])).trim();
  mkdirSync(join(acme.cwd, "bin"));
  const test = `case "$*" in *--test-only*) exec ${sbatch} "$@" ;; esac`;
  put("bin/sbatch", `#!/bin/sh\n${test}\ncd ${acme.cwd}\n${lines}\nexec ${sbatch} "$@"\n`);
  chmodSync(join(acme.cwd, "bin/sbatch"), 0o755);
  acme = new AcmeCommand(acme.cwd, { ...farm.env, PATH: `${acme.cwd}/bin:${process.env.PATH}` });
}

async function createPartition(test: TestContext, ...settings: string[]): Promise<void> {
  await farm.run("scontrol", ["create", "PartitionName=site", ...settings]);
  test.onTestFinished(async () => {
    await expect.poll(() => queued(farm), long).toEqual([]);
    await farm.run("scontrol", ["delete", "PartitionName=site"]);
  });
}

it("survives two crashes of the coordinator's node", { timeout: 300_000 }, async () => {
  put("holds.0");
  put("fails.1");
  await submitAndLogOut(...map(12, 1), "-w", "3");
  for (const count of [1, 2]) {
    await expect.poll(() => starts().length, long).toBe(count);
    await expect
      .poll(async () => (await acme.describe("out")).done, long)
      .toBeGreaterThan(3 * count);
    await expect.poll(() => jobs("PD"), long).toHaveLength(1);
    const { host } = coordinator();
    await farm.crash(host);
    await expect.poll(() => starts().length, long).toBe(count + 1);
    await farm.start(host);
  }
  rmSync(join(acme.cwd, "holds.0"));

  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(1);
  expect(await values()).toEqual(squares(12).with(1, null as never));
  // Only calls that ran on a lost node begin again, and a node has two jobs at most.
  expect(acme.lines("began").length).toBeLessThanOrEqual(12 + 4);
  expect(acme.lines("began").filter((call) => call === "1")).toHaveLength(1);
  expect(acme.lines("out/failures.json").join()).toMatch(/COMMAND_FAILED/);
  expect(acme.lines("then")[0]).toMatch(/failed, 11 of 12 calls done, 1 failed/);
  const { problems } = JSON.parse(
    (await acme.run("results", "out", "--verify", "--json")).stdout,
  ).verified;
  expect(problems).toMatchObject([{ index: 1, problem: "missing" }]);
  await expect.poll(() => queued(farm), long).toEqual([]);
});

it("hands over within seconds, and continues the calls of other jobs", async () => {
  for (const call of [0, 1, 2]) put(`holds.${call}`);
  await submitAndLogOut(...map(3, 0), "-w", "3");
  await expect.poll(() => acme.lines("began"), long).toHaveLength(3);
  const soon = { timeout: 25_000, interval: 200 };
  process.kill(coordinator().pid, "SIGKILL");
  await expect.poll(() => starts().length, soon).toBe(2);
  await expect.poll(() => jobs("PD"), soon).toHaveLength(1);
  await farm.run("scancel", [coordinator().job]);
  await expect.poll(() => starts().length, soon).toBe(3);
  await expect.poll(() => acme.lines("began"), long).toHaveLength(4);
  for (const call of [0, 1, 2]) rmSync(join(acme.cwd, `holds.${call}`));
  await expectFinished(3);
  expect(acme.lines("began")).toHaveLength(4);
});

it("continues without a suspended coordinator, which then writes nothing", {
  timeout: 300_000,
}, async () => {
  for (const call of [0, 1]) put(`holds.${call}`);
  await submitAndLogOut(...map(4, 0), "-w", "2");
  await expect.poll(() => acme.lines("began"), long).toHaveLength(2);
  const { job } = coordinator();
  await farm.run("scontrol", ["suspend", job]);
  await expect.poll(async () => (await status())?.waitingFor?.reason, long).toBe("coordinator");
  const log = () => acme.lines("out/.acme/coordinator.log");
  const soon = { timeout: 30_000, interval: 500 };
  await expect.poll(() => log().filter((line) => /4 calls of/.test(line)), long).toHaveLength(2);
  // The other job finishes its call and the two that had not begun.
  for (const call of [0, 1]) rmSync(join(acme.cwd, `holds.${call}`));
  await expect.poll(async () => (await acme.describe("out")).done, long).toBe(3);
  await farm.run("scontrol", ["resume", job]);
  await expect.poll(() => log().join("\n"), soon).toMatch(/another has taken over/);
  await expectFinished(4);
  expect(acme.lines("began").sort()).toEqual(["0", "1", "2", "3"]);
});

it("hands over at the warning of the time limit, and lets the running call finish", async () => {
  for (const call of [0, 1]) put(`holds.${call}`);
  await submitAndLogOut(...map(4, 0), "-w", "2");
  await expect.poll(() => acme.lines("began"), long).toHaveLength(2);
  const worked = await jobs("R");
  await farm.run("scancel", ["--batch", "--signal=URG", coordinator().job]);
  await expect.poll(() => starts().length, long).toBe(2);
  const log = () => acme.lines("out/.acme/coordinator.log");
  await expect.poll(() => log().filter((line) => /4 calls of/.test(line)), long).toHaveLength(2);
  for (const call of [0, 1]) rmSync(join(acme.cwd, `holds.${call}`));
  await expectFinished(4);
  expect(acme.lines("began").sort()).toEqual(["0", "1", "2", "3"]);
  expect(await jobs("CD")).toEqual(expect.arrayContaining(worked));
});

it("holds no job, and so no GPU, only for the coordinator", async (test) => {
  await createPartition(test, "Nodes=ALL");
  await filterSubmissions(
    "cat > script.$$; grep -q gres=gpu script.$$ || exit 1; exec < script.$$",
  );
  for (const call of [0, 1]) put(`holds.${call}`);
  put("call.sh", `echo $1 > "in.$WORKER_JOB"; ${acme.lines("call.sh").join("\n")}`);
  const namesJob = `export WORKER_JOB=\${SLURM_ARRAY_JOB_ID}_$SLURM_ARRAY_TASK_ID`;
  await submitAndLogOut(...map(2, 0), "-p", "site", "--gpus-per-call", "1", "--prologue", namesJob);
  await expect.poll(() => acme.lines("began"), long).toHaveLength(2);
  const { job } = coordinator();
  const [own] = acme.lines(`in.${job}`);
  rmSync(join(acme.cwd, `holds.${own}`));
  await expect.poll(() => starts().length, long).toBe(2);
  await expect.poll(() => jobs("R"), long).toEqual([coordinator().job]);
  rmSync(join(acme.cwd, `holds.${1 - Number(own)}`));
  await expectFinished(2);
  expect(acme.lines("began")).toHaveLength(2);
});

it("finishes where one job runs at a time, and fills its node", async (test) => {
  await createPartition(test, "Nodes=node1", "OverSubscribe=EXCLUSIVE");
  await submitAndLogOut(...map(6, 2), "-p", "site");
  await expectFinished(6);
  expect(starts()).toHaveLength(1);
  expect(new Set((await acme.table("out")).map((row) => row.job)).size).toBe(1);
});

it("finishes where two jobs may be submitted, and after a submission without an answer", async () => {
  const full = 'echo "sbatch: error: QOSMaxSubmitJobPerUserLimit" >&2; exit 1';
  const late = 'echo "sbatch: error: Socket timed out on send/recv operation" >&2; exit 1';
  await filterSubmissions(`
    asked=$(echo "$*" | sed -n 's/.*--array=0-//p')
    [ $(($(squeue -h -r -t R,PD | wc -l) + asked)) -lt 2 ] || { ${full}; }
    ! rm times-out 2>/dev/null || { ${late}; }`);
  put("holds.0");
  await submitAndLogOut(...map(8, 0), "-w", "4");
  put("times-out");
  await expect.poll(async () => (await acme.describe("out")).done, long).toBe(7);
  await expect.poll(() => jobs("PD"), long).toHaveLength(1);
  await farm.run("scancel", await jobs("R"));
  rmSync(join(acme.cwd, "holds.0"));
  await expectFinished(8);
});

it("finishes where jobs wait longer than they may run", { timeout: 400_000 }, async () => {
  await filterSubmissions('set -- --begin=now+70 "$@"');
  await submitAndLogOut(...map(4, 12), "-w", "1", "--walltime", "0:01:00");
  expect(await status()).toMatchObject({ state: "waiting", waitingFor: { reason: "queue" } });
  await expectFinished(4);
  expect(starts().length).toBeGreaterThan(1);
});

it("replaces failing jobs, and reports when it will retry", async () => {
  put("broken");
  await acme.run(...map(2, 0), "-w", "1", "--prologue", "test ! -e broken || exit 1");
  await expect
    .poll(async () => (await status())?.waitingFor?.text, long)
    .toMatch(/again in .*exit code 1/);
  expect(await status()).toMatchObject({ state: "waiting", waitingFor: { reason: "retry" } });
  rmSync(join(acme.cwd, "broken"));
  await expectFinished(2);
});

it("ends as cancelled, with its command, when its folder is renamed", async () => {
  put("holds.1");
  await acme.run(...map(3, 0));
  await expect.poll(async () => (await acme.describe("out")).done, long).toBe(2);
  renameSync(join(acme.cwd, "out"), join(acme.cwd, "moved"));
  const waited = await acme.run("results", "moved", "--wait");
  expect([waited.exitCode, waited.stderr]).toEqual([130, expect.stringMatching(/was moved/)]);
  await expect.poll(() => acme.lines("then")[0], long).toMatch(/moved: cancelled, 2 of 3/);
  await expect.poll(() => queued(farm), long).toEqual([]);
  expect(acme.lines("then").filter((line) => /calls? done/.test(line))).toHaveLength(1);
  expect(existsSync(join(acme.cwd, "out"))).toBe(false);
});

it("lets a job without a worker coordinate, and keeps its options when resumed", async () => {
  put("fails.1");
  const own = ["--coordinator-option=--partition=16GBS", "--job-option=--begin=now+8"];
  const { stderr } = await acme.run(...map(2, 0), ...own);
  const [, job] = /job (\S+) has no worker/.exec(stderr) ?? [];
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(1);
  expect(starts()).toEqual([expect.stringContaining(`in job ${job}`)]);
  rmSync(join(acme.cwd, "fails.1"));
  rmSync(join(acme.cwd, "then"));
  const resumed = await acme.run("resume", "out", "--detach");
  expect(resumed.stderr).toMatch(/as before: --then 'cat >> then', --coordinator-option/);
  await expectFinished(2);
});

it.each([0, 700, 1_500, 3_000, 8_000])("leaves no job when cancelled after %i ms", async (ms) => {
  // The farm's eight CPUs need 50 s for these calls, so the run cannot end before it is cancelled.
  await acme.run(...map(400, 1), "-w", "10");
  await sleep(ms);
  expect((await acme.run("cancel", "out")).exitCode).toBe(0);
  expect(await queued(farm)).toEqual([]);
  const { detached, done } = await acme.describe("out");
  expect(detached?.state).toBe("cancelled");
  await expect.poll(() => acme.lines("then").filter((l) => /cancelled/.test(l))).toHaveLength(1);
  await sleep(2_000);
  expect([await queued(farm), (await acme.describe("out")).done]).toEqual([[], done]);
});

it("reports why it waits, and stops if a script stays edited", async () => {
  const impatient = new AcmeCommand(acme.cwd, { ...farm.env, ACME_EDIT_WAIT_SECONDS: "2" });
  await impatient.run(...map(2, 0), "--job-option=--hold", "-w", "1");
  const { stderr } = await acme.run("results", "out");
  expect(stderr).toMatch(
    /state +waiting\nwaiting for +1 job to start: PENDING \(JobHeld.*\nsince .*\nwhat helps +release/,
  );
  expect((await acme.run("jobs", "clean", "--yes")).stderr).toContain("No orphaned jobs");
  expect((await acme.run("jobs")).stderr).toMatch(/JobHeld.*out/);
  put("call.sh", "echo -1");
  await farm.run("scontrol", ["release", ...(await jobs("PD"))]);
  const waited = await acme.run("results", "out", "--wait");
  expect([waited.exitCode, waited.stderr]).toEqual([
    1,
    expect.stringMatching(/died: .*call.sh was edited/),
  ]);
  expect((await acme.describe("out")).done).toBe(0);
  await expect.poll(() => queued(farm), long).toEqual([]);
});

it("is reported as dead after its jobs are cancelled by hand, and can be resumed", async () => {
  put("holds.1");
  await acme.run(...map(3, 0));
  await expect.poll(async () => (await acme.describe("out")).done, long).toBe(2);
  await farm.run("scancel", ["--me"]);
  const cause = async () => (await acme.describe("out")).detached?.cause;
  await expect
    .poll(cause, long)
    .toMatch(/cancelled, but not with acme cancel: job \d+_\d is CANCELLED/);
  rmSync(join(acme.cwd, "holds.1"));
  const { kept } = JSON.parse(acme.lines("out/.acme/detached.json").join(""));
  await acme.run("resume", "out", "--detach");
  expect(existsSync(kept.folder)).toBe(false);
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
  expect((await acme.table("out")).map((row) => row.result_0)).toEqual(squares(3));
});

it("passes jobs the user's locale, but no variables of our queries or an enclosing job", async () => {
  const variables = "$LC_ALL$SLURM_TIME_FORMAT$SLURM_BITSTR_LEN$SLURM_MEM_PER_CPU$SLURM_CPU_BIND";
  put("call.sh", `printf Müller | wc -m > seen; srun echo "[${variables}]" >> seen; echo 0`);
  const enclosing = { SLURM_JOB_ID: "99999", SLURM_MEM_PER_CPU: "50", SLURM_CPU_BIND: "none" };
  const env = { ...farm.env, ...enclosing, LANG: "C.UTF-8", LC_ALL: undefined };
  await new AcmeCommand(acme.cwd, env).run(...map(1, 0));
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
  expect(acme.lines("seen")).toEqual(["6", "[]"]);
});

it("gets its jobs from the background process where nodes may not submit", async () => {
  const here = (await farm.run("hostname")).trim();
  const refusal = "echo 'sbatch: error: Access/permission denied' >&2; exit 1";
  await filterSubmissions(`[ "$(hostname)" = ${here} ] || { ${refusal}; }`);
  put("holds.1");
  await acme.run(...map(3, 0), "-w", "1");
  await expect.poll(async () => (await status())?.coordinator, long).toMatch(/may not submit/);
  await expect.poll(() => acme.lines("began"), long).toHaveLength(2);
  // As at its time limit.
  await farm.run("scancel", ["--batch", "--signal=TERM", coordinator().job]);
  await expect.poll(() => starts().length, long).toBe(2);
  rmSync(join(acme.cwd, "holds.1"));
  await expectFinished(3);
});

it("has a background process with --coordinator here, and when no call is left", async () => {
  const { stderr } = await acme.run(...map(4, 0), "-w", "2", "--coordinator", "here");
  expect(stderr).toMatch(/as 2 jobs .* background process/);
  await expectFinished(4);
  expect(coordinator().job).toBeUndefined();
  const again = await acme.run(...map(4, 0));
  expect(again.stderr).toContain(
    "submitted 0 calls of sh, kept 4 from before; a background process on ",
  );
  await expectFinished(4);
});

it.each([
  [["--gpus-per-call", "9"], /node configuration is not available/],
  [["--coordinator-option=--partition=none"], /invalid partition/i],
  [["-p", "16GBS", "--walltime", "2:00:00"], /can never run: .*Partition/],
  [["--max-walltime", "soon"], /soon/],
])("refuses %j before it returns", async (words, message) => {
  const { exitCode, stderr } = await acme.run(...map(2, 0), ...words);
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(message)]);
  expect(await queued(farm)).toEqual([]);
});
