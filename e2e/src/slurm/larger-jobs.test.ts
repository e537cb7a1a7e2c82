// Calls that are killed for memory or time, on a SLURM that enforces both: they alone get larger jobs.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { type SlurmFarm, slurmFarm } from "./farm.js";
import { queued } from "./user-program.js";

let farm: SlurmFarm;
let acme: AcmeCommand;

beforeEach(async (context) => {
  vi.stubEnv("ACME_FARM_ENFORCE_MEMORY", "1");
  farm = await slurmFarm(context);
  acme = new AcmeCommand(mkdtempSync(join(farm.shared, "larger-")), farm.env);
  const source = `import { appendFileSync } from "node:fs";
    import { setTimeout as sleep } from "node:timers/promises";
    export async function hold(mb, seconds) {
      appendFileSync("began", mb + " " + process.env.SLURM_MEM_PER_NODE + " " + process.env.SLURM_JOB_ID + "\\n");
      const held = Buffer.alloc(mb * 1e6, 1);
      await sleep(seconds * 1000);
      return held.length / 1e6;
    }`;
  writeFileSync(join(acme.cwd, "hold.mjs"), source);
  const main =
    'import { hold } from "./hold.mjs"; console.log(await hold(...process.argv.slice(2)));';
  writeFileSync(join(acme.cwd, "main.mjs"), main);
});
afterEach(async () => {
  await farm.reset();
  vi.unstubAllEnvs();
  rmSync(acme.cwd, { recursive: true, force: true });
});

const program = [
  "map",
  "-c",
  `${process.execPath} main.mjs {0} {1}`,
  "--reads",
  "json",
  "-o",
  "out",
];
const starts = () => acme.lines("began").map((line) => line.split(" ").map(Number));
const timeout = 420_000;

it("gives larger jobs to the two of 40 programs that need them", { timeout }, async () => {
  const sizes = Array.from({ length: 40 }, (_, i) => (i === 7 || i === 31 ? 900 : 100));
  const memory = ["--mem-per-call", "300MB", "--max-mem", "3GB", "-w", "4"];
  await acme.run(...program, "-i", sizes.join(), "-s", "2", ...memory, "--detach");
  const { exitCode, stderr } = await acme.run("results", "out", "--wait");
  expect([exitCode, stderr]).toEqual([0, expect.stringMatching(/next time --mem-per-call 2GB/)]);
  expect((await acme.table("out")).map((row) => row.result_0)).toEqual(sizes);
  // The small jobs have about 700 MiB, with the room for a coordinator.
  const inLarger = starts().filter(([, mib = 0]) => mib > 800);
  expect(new Set(inLarger.map(([mb]) => mb))).toEqual(new Set([900]));
  // Two sizes for each of them; a kill between two coordinators is not heard of, and repeats the attempt.
  expect(inLarger.length).toBeLessThanOrEqual(4 + 2);
  expect(new Set(inLarger.map(([, , job]) => job)).size).toBeLessThanOrEqual(4);
  await expect.poll(() => queued(farm), { timeout: 20_000 }).toEqual([]);
});

it("notices that SLURM has killed a whole job for its memory", { timeout }, async () => {
  // The job gets less than its worker is told, so that SLURM kills before the nanny does.
  const memory = ["--mem-per-call", "2GB", "--job-option=--mem=400", "-p", "16GBS"];
  const { exitCode, stderr } = await acme.run(...program, "-i", "10,600", "-s", "4", ...memory);
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/call 1 failed: .*--max-mem/)]);
  expect((await acme.table("out")).map((row) => row.status)).toEqual(["done", "failed"]);
  expect(starts().length).toBeLessThanOrEqual(4);
});

it("starts the larger job although the only small job dies just after its last call", {
  timeout,
}, async () => {
  const memory = ["--mem-per-call", "300MB", "--max-mem", "700MB", "-w", "1"];
  const map = acme.run(...program, "-i", "400", "-s", "4", ...memory);
  let output = "";
  map.stderr.on("data", (text) => {
    output += text;
  });
  await expect.poll(() => output, { timeout: 60_000 }).toContain("runs again in a job with");
  // SLURM may have killed the job already.
  await execa("scancel", ["--full", "--signal=KILL", `${starts()[0]?.[2]}`], {
    env: farm.env,
    reject: false,
  });
  await map;
  expect(await acme.table("out")).toMatchObject([{ result_0: 400 }]);
});

it("blames the call whose memory use killed the coordinator's job", { timeout }, async () => {
  const memory = ["--mem-per-call", "2GB", "--job-option=--mem=600", "-p", "16GBS", "-w", "1"];
  await acme.run(...program, "-i", "10,900,20", "-s", "4", ...memory, "--detach");
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(1);
  expect(await acme.table("out")).toMatchObject([
    { status: "done" },
    { status: "failed", error: expect.stringMatching(/killed for using more memory/) },
    { status: "done" },
  ]);
  expect(starts().map(([mb]) => mb)).toEqual([10, 900, 20]);
  expect(
    acme.lines("out/.acme/coordinator.log").filter((line) => /started on/.test(line)),
  ).toHaveLength(2);
});

it("gives a larger job to a JavaScript function", { timeout }, async () => {
  const memory = ["--mem-per-call", "400MB", "--max-mem", "1GB", "-o", "out"];
  const { exitCode } = await acme.run("map", "hold.mjs#hold", "-i", "10,650", "-s", "2", ...memory);
  expect(exitCode).toBe(0);
  expect((await acme.table("out")).map((row) => row.result_0)).toEqual([10, 650]);
});

it("a call that outlasts every job fails once, or gets a longer job", {
  timeout,
}, async () => {
  const words = ["-s", "1", "-i", "1,100", "--walltime", "0:01:00", "--mem-per-call", "100MB"];
  const longer = new AcmeCommand(acme.cwd, farm.env);
  const [once, grown] = await Promise.all([
    acme.run(...program, ...words),
    longer.run(...program, ...words, "-o", "longer", "--max-walltime", "0:04:00"),
  ]);
  expect([once.exitCode, once.stderr]).toEqual([
    1,
    expect.stringMatching(/limit .* --max-walltime/),
  ]);
  expect([grown.exitCode, grown.stderr]).toEqual([
    0,
    expect.stringMatching(/again in a job with 0:02:00/),
  ]);
});

it("handles overlong calls when detached, although each ends its coordinator's job", {
  timeout: 600_000,
}, async () => {
  const words = ["--walltime", "0:01:00", "--mem-per-call", "100MB", "--detach"];
  const calls = (seconds: number) => ["map", "hold.mjs#hold", "-s", "1", "-i", `1,${seconds}`];
  await acme.run(...calls(1000), ...words, "-o", "out");
  await acme.run(...calls(100), ...words, "-o", "longer", "--max-walltime", "0:04:00");
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(1);
  expect(await acme.table("out")).toMatchObject([
    { status: "done" },
    { status: "failed", error: expect.stringMatching(/time limit of its job, 0:01:00/) },
  ]);
  expect((await acme.run("results", "longer", "--wait")).exitCode).toBe(0);
  expect((await acme.table("longer")).map((row) => row.result_0)).toEqual([1, 1]);
  await expect.poll(() => queued(farm), { timeout: 20_000 }).toEqual([]);
});
