// Calls of different sizes on SLURM: each runs in a job that fits it, and all jobs together keep to --workers.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { type SlurmFarm, slurmFarm } from "./farm.js";
import { queued } from "./user-program.js";

let farm: SlurmFarm;
let acme: AcmeCommand;

beforeEach(async (context) => {
  vi.stubEnv("ACME_FARM_ENFORCE_MEMORY", "1");
  farm = await slurmFarm(context);
  acme = new AcmeCommand(mkdtempSync(join(farm.shared, "sizes-")), farm.env);
  const source = `import { setTimeout as sleep } from "node:timers/promises";
    const held = Buffer.alloc(process.argv[2] * 1e6, 1);
    await sleep(2000);
    const { SLURM_MEM_PER_NODE: mib, OMP_NUM_THREADS: threads, CUDA_VISIBLE_DEVICES: gpus = "" } = process.env;
    console.log(JSON.stringify([mib, threads, gpus, held.length, Date.now()].join("/")));`;
  writeFileSync(join(acme.cwd, "hold.mjs"), source);
});
afterEach(async () => {
  await farm.reset();
  vi.unstubAllEnvs();
  rmSync(acme.cwd, { recursive: true, force: true });
});

function map(rows: readonly string[], ...words: string[]) {
  writeFileSync(join(acme.cwd, "t.csv"), `mb,mem,cpus,gpus\n${rows.join("\n")}\n`);
  const program = ["-c", `${process.execPath} hold.mjs {mb}`, "--reads", "json"];
  const sizes = ["mem", "cpus", "gpus"].flatMap((name) => [`--${name}-per-call`, `{${name}}`]);
  return acme.run("map", ...program, "-i", "t.csv", "-o", "out", ...sizes, ...words);
}

const results = async () => (await acme.table("out")).map((row) => `${row.result_0}`.split("/"));
const mixed = ["1,200MB,1,0", "1,1500MB,2,0", "1,250MB,1,0", "1,200MB,1,1"];
const timeout = 300_000;

/** The most jobs that the queue held at once while the map ran. */
async function mostJobs(running: Promise<unknown>): Promise<number> {
  let [most, isOver] = [0, false];
  void running.finally(() => {
    isOver = true;
  });
  while (!isOver) {
    most = Math.max(most, (await queued(farm)).length);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  return most;
}

it("runs three sizes of jobs on two workers", { timeout }, async () => {
  const running = map(mixed, "-w", "2");
  expect(await mostJobs(running)).toBe(2);
  expect((await running).exitCode, (await running).stderr).toBe(0);
  expect((await results()).map((fields) => fields.slice(0, 3).join("/"))).toEqual([
    "439/1/",
    "1631/2/",
    "439/1/",
    "391/1/0",
  ]);
});

it("frees a worker for a killed call while small calls are left", { timeout }, async () => {
  const rows = ["600,300MB,1,0", ...Array.from({ length: 24 }, () => "1,300MB,1,0")];
  const running = map(rows, "-w", "2", "--max-mem", "1GB");
  expect(await mostJobs(running)).toBe(2);
  expect((await running).exitCode, (await running).stderr).toBe(0);
  const [killed = 0, ...others] = (await results()).map((fields) => Number(fields[4]));
  expect(killed).toBeLessThan(Math.max(...others));
});

it("keeps the sizes of a detached run", { timeout }, async () => {
  expect((await map(mixed, "-w", "3", "--detach")).exitCode).toBe(0);
  const { exitCode, stderr } = await acme.run("results", "out", "--wait");
  expect([exitCode, stderr]).toEqual([0, expect.stringMatching(/of their own request/)]);
  const [small = [], large = [], , gpu = []] = await results();
  expect([small[1], large[1], small[2], gpu[2]]).toEqual(["1", "2", "", "0"]);
  expect(Number(large[0]) - Number(small[0])).toBeGreaterThan(1_000);
  await expect.poll(() => queued(farm), { timeout: 30_000 }).toEqual([]);
});

it.each([[], ["--detach"]])(
  "runs job sizes in turn if only one job may be queued: %s",
  { timeout },
  async (...words) => {
    const real = execaSync("sh", ["-c", "command -v sbatch"], { env: farm.env }).stdout;
    const script = `#!/bin/sh
exec flock '${acme.cwd}/lock' sh -c '
  if [ -n "$(squeue -h -t R,PD)" ]; then echo "sbatch: error: QOSMaxSubmitJobPerUserLimit" >&2; exit 1; fi
  exec ${real} "$@"' sh "$@"`;
    writeFileSync(join(acme.cwd, "sbatch"), script, { mode: 0o755 });
    acme = new AcmeCommand(acme.cwd, {
      ...farm.env,
      PATH: `${acme.cwd}:${farm.env.PATH ?? process.env.PATH}`,
    });
    const { exitCode, stderr } = await map(mixed.slice(0, 2), ...words);
    expect(exitCode, stderr).toBe(0);
    expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
    expect((await results()).map(([, threads]) => threads)).toEqual(["1", "2"]);
  },
);

it.each([
  ["1,900GB,1,0", /row 2 \(900 GB\)/],
  ["1,200MB,64,0", /row 2 \(64 CPUs\)/],
])("names the row of a call that fits no node: %s", { timeout }, async (row, message) => {
  const { exitCode, stderr } = await map(["1,200MB,1,0", row]);
  expect([exitCode !== 0, stderr]).toEqual([true, expect.stringMatching(message)]);
  await expect.poll(() => queued(farm), { timeout: 30_000 }).toEqual([]);
});
