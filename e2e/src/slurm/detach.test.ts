// Detached maps on SLURM: they outlive their submitter, their coordinators and nodes, and leave no job.
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterEach, beforeEach, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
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
afterEach(async () => {
  await farm.reset();
  rmSync(acme.cwd, { recursive: true, force: true });
});

const put = (name: string, text = "") => writeFileSync(join(acme.cwd, name), text);
const map = (calls: number, seconds: number) => [
  ...["map", "-c", `sh call.sh {0} ${seconds}`, "--reads", "json", "-i", `0:${calls}`],
  ...["-o", "out", "--detach", "--mem-per-call", "100MB", "--then", "cat >> then"],
];
const coordinators = async (state: string) => {
  const words = ["-h", "-r", "-n", "acme-coordinator", "-t", state, "-o", "%i %N"];
  return (await farm.run("squeue", words)).split("\n").filter(Boolean);
};
const starts = () => acme.lines("out/.acme/coordinator.log").filter((l) => /started on/.test(l));
const squares = (calls: number) => Array.from({ length: calls }, (_, i) => i * i);
const long = { timeout: 150_000, interval: 1_000 };

it("outlasts two time limits and a node crash of its coordinator", {
  timeout: 600_000,
}, async () => {
  put("holds.0");
  put("fails.1");
  const own = ["--coordinator-option=--time=1", "--coordinator-option=--exclusive"];
  const submitting = acme.run(...map(40, 5), "-w", "3", ...own);
  expect((await submitting).exitCode).toBe(0);
  await expect.poll(() => starts().length, long).toBe(1);
  // Neither the session of the submitter nor the process that it left is needed any more.
  acme.endSession(submitting);
  const supervisor = acme.supervisorOf("out");
  if (supervisor !== undefined) acme.endSession({ pid: supervisor });
  await expect.poll(() => starts().length, { ...long, timeout: 240_000 }).toBe(3);
  await expect
    .poll(async () => (await acme.describe("out")).detached?.dashboard, long)
    .toBeTruthy();
  await sleep(10_000);
  expect(await coordinators("PD")).toHaveLength(1);
  const [, node = ""] = (await coordinators("R"))[0]?.split(" ") ?? [];
  await farm.crash(node);
  await expect.poll(() => starts().length, long).toBe(4);
  await farm.start(node);
  await expect.poll(async () => (await acme.describe("out")).done, long).toBe(38);
  // Workers wait for a successor for a minute; the one that makes a call waits longer.
  await farm.run("sh", ["-c", "scontrol hold $(squeue -h -r -n acme-coordinator -t PD -o %i)"]);
  await expect
    .poll(async () => (await acme.describe("out")).detached, { ...long, timeout: 200_000 })
    .toMatchObject({ state: "waiting", jobs: ["RUNNING"] });
  await sleep(70_000);
  await farm.run("sh", ["-c", "scontrol release $(squeue -h -r -n acme-coordinator -t PD -o %i)"]);
  await expect.poll(async () => (await acme.describe("out")).detached?.state, long).toBe("running");
  await sleep(10_000);
  rmSync(join(acme.cwd, "holds.0"));

  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(1);
  const values = (await acme.table("out")).map((row) => row.result_0);
  expect(values).toEqual(squares(40).with(1, null as never));
  expect(
    acme
      .lines("began")
      .map(Number)
      .sort((a, b) => a - b),
  ).toEqual([...squares(40).keys()]);
  expect(acme.lines("out/failures.json").join()).toMatch(/COMMAND_FAILED/);
  expect(acme.lines("then")[0]).toMatch(/failed, 39 of 40 calls done, 1 failed/);
  const { problems } = JSON.parse(
    (await acme.run("results", "out", "--verify", "--json")).stdout,
  ).verified;
  expect(problems).toMatchObject([{ index: 1, problem: "missing" }]);
  await expect.poll(() => queued(farm), long).toEqual([]);
});

it.each([0, 700, 1_500, 3_000, 8_000])("leaves no job when cancelled after %i ms", async (ms) => {
  await acme.run(...map(40, 1), "-w", "10");
  await sleep(ms);
  expect((await acme.run("cancel", "out")).exitCode).toBe(0);
  expect(await queued(farm)).toEqual([]);
  const { detached, done } = await acme.describe("out");
  expect(detached?.state).toBe("cancelled");
  await expect.poll(() => acme.lines("then").filter((l) => /cancelled/.test(l))).toHaveLength(1);
  await sleep(2_000);
  expect([await queued(farm), (await acme.describe("out")).done]).toEqual([[], done]);
});

it("says why it waits, and stops for a script that stays edited", async () => {
  const impatient = new AcmeCommand(acme.cwd, { ...farm.env, ACME_EDIT_WAIT_SECONDS: "2" });
  await impatient.run(...map(2, 0), "--coordinator-option=--hold");
  const { stderr } = await acme.run("results", "out");
  expect(stderr).toMatch(/state +waiting\ncoordinator +job \d+_0, PENDING \(JobHeld/);
  expect((await acme.run("jobs", "clean", "--yes")).stderr).toContain("No orphaned jobs");
  expect((await acme.run("jobs")).stderr).toMatch(/JobHeld.*coordinator of a detached run/);
  put("call.sh", "echo -1");
  const [job = ""] = (await coordinators("PD"))[0]?.split(" ") ?? [];
  await farm.run("scontrol", ["release", job]);
  const waited = await acme.run("results", "out", "--wait");
  expect([waited.exitCode, waited.stderr]).toEqual([
    1,
    expect.stringMatching(/died: .*call.sh was edited/),
  ]);
  expect((await acme.describe("out")).done).toBe(0);
  await expect.poll(() => queued(farm), long).toEqual([]);
});

it("says that it died when its jobs were cancelled by hand, and can be resumed", async () => {
  put("holds.1");
  await acme.run(...map(3, 0));
  await expect.poll(async () => (await acme.describe("out")).done, long).toBe(2);
  await farm.run("scancel", ["--me"]);
  const cause = async () => (await acme.describe("out")).detached?.cause;
  await expect.poll(cause, long).toMatch(/job \d+_0, is CANCELLED/);
  rmSync(join(acme.cwd, "holds.1"));
  const { kept } = JSON.parse(acme.lines("out/.acme/detached.json").join(""));
  await acme.run("resume", "out", "--detach");
  expect(existsSync(kept.folder)).toBe(false);
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
  expect((await acme.table("out")).map((row) => row.result_0)).toEqual(squares(3));
});

it("gives jobs the user's locale, and nothing of our queries or of an enclosing job", async () => {
  const variables = "$LC_ALL$SLURM_TIME_FORMAT$SLURM_BITSTR_LEN$SLURM_MEM_PER_CPU$SLURM_CPU_BIND";
  put("call.sh", `printf Müller | wc -m > seen; srun echo "[${variables}]" >> seen; echo 0`);
  const enclosing = { SLURM_JOB_ID: "99999", SLURM_MEM_PER_CPU: "50", SLURM_CPU_BIND: "none" };
  const env = { ...farm.env, ...enclosing, LANG: "C.UTF-8", LC_ALL: undefined };
  await new AcmeCommand(acme.cwd, env).run(...map(1, 0));
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
  expect(acme.lines("seen")).toEqual(["6", "[]"]);
});

it("is coordinated from the submitting machine where nodes may not submit", async () => {
  const sbatch = (await farm.run("sh", ["-c", "command -v sbatch"])).trim();
  const here = (await farm.run("hostname")).trim();
  mkdirSync(join(acme.cwd, "bin"));
  const refusal = "echo 'sbatch: error: Access/permission denied' >&2; exit 1";
  put(
    "bin/sbatch",
    `#!/bin/sh\n[ "$(hostname)" = ${here} ] || { ${refusal}; }\nexec ${sbatch} "$@"\n`,
  );
  chmodSync(join(acme.cwd, "bin/sbatch"), 0o755);
  put("holds.1");
  const PATH = `${acme.cwd}/bin:${process.env.PATH}`;
  await new AcmeCommand(acme.cwd, { ...farm.env, PATH }).run(...map(3, 0));
  await expect.poll(async () => (await acme.describe("out")).done, long).toBe(2);
  expect((await acme.describe("out")).detached?.coordinator).toMatch(
    /background .* may not submit/,
  );
  rmSync(join(acme.cwd, "holds.1"));
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
  await expect.poll(() => queued(farm), long).toEqual([]);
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
