// The jobs that a map submits are sized for one call, and released when no call is left for them.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { beforeEach, expect, it } from "vitest";
import { type SlurmFarm, slurmFarm } from "./farm.js";
import { programFolder, queued, runUserProgram } from "./user-program.js";

let farm: SlurmFarm;
beforeEach(async (context) => {
  farm = await slurmFarm(context);
});

const map = (options: string) => `
  const line = "echo $OMP_NUM_THREADS/$CUDA_VISIBLE_DEVICES/$FSLDIR; scontrol -o show job $SLURM_JOB_ID";
  const texts = await ParallelMap.times(1, command("sh", ["-c", line])).compute({ output: "memory", ${options} });
  console.log(texts[0]);
`;
const run = (options: string) => runUserProgram(farm, "ParallelMap, command", map(options));

it("requests jobs with the resources of one call", async () => {
  const { stdout, stderr, exitCode } = await run(`
    cpusPerCall: 2, memPerCall: "1 GiB", gpusPerCall: 1, walltime: "0:20:00", account: "lab",
    prologue: "export FSLDIR=/opt/fsl", jobOptions: ["--nice=7"],
  `);
  expect(exitCode, stderr).toBe(0);
  expect(stdout.split("\n")[0]).toBe("2/0//opt/fsl");
  const fields = [
    "CPUs/Task=2",
    "MinMemoryNode=1224M",
    "TimeLimit=00:20:00",
    "Account=lab",
    "Nice=7",
  ];
  expect(stdout.split(/\s+/)).toEqual(expect.arrayContaining(fields));
  expect(stdout).toMatch(/TresPerNode=gres.gpu:1/);
});

it("requests a GPU for the resource GPU, and enough cores for the memory", async () => {
  const { stdout, stderr } = await run('resources: { GPU: 1 }, memPerCall: "2500 MiB"');
  expect(stderr).toContain("1 worker in 8GBXS: 2 cores, 2700 MiB, 1 GPU each");
  expect(stdout).toMatch(/TresPerNode=gres.gpu:1/);
});

it.each([
  ['memPerCall: "64 GB"', /need 61236 MiB, and a job in partition 8GBXS can have/],
  ["gpusPerCall: 9", /node configuration is not available/],
  ['batchSystem: "torque"', /no batch system "torque": give one of htcondor, lsf/],
])("refuses %s at once", async (options, message) => {
  const { stderr, exitCode } = await run(options);
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(message)]);
  expect(await queued(farm)).toEqual([]);
});

it("requests jobs only for the remaining calls of a resumed run", async () => {
  const { stderr } = await runUserProgram(
    farm,
    "ParallelMap, command",
    `const map = new ParallelMap(command("test", ["{0}", "=", "1"], { output: "none" }), [1, 1, 0]);
     await map.compute({ outputDir: "out", onError: "continue", local: true });
     await map.compute({ outputDir: "out", onError: "continue" });`,
  );
  expect(stderr).toContain("asking for 1 worker in");
});

it("keeps one job per remaining call, and releases the others", async () => {
  // The farm runs four such jobs at once, so two wait in the queue.
  using program = programFolder(
    farm,
    "ParallelMap, command",
    `const line = "echo $SLURM_JOB_ID >> began.$0; while [ ! -e end.$0 ]; do sleep 0.2; done; echo $0";
     const wait = command("sh", ["-c", line, "{0}"], { output: "json" });
     const options = { output: "memory", cpusPerCall: 2, memPerCall: "100 MB" };
     console.log(JSON.stringify(await new ParallelMap(wait, [0, 1, 2, 3, 4, 5]).compute(options)));`,
  );
  const at = (name: string) => join(program.folder, name);
  const calls = [0, 1, 2, 3, 4, 5];
  const begun = () => calls.filter((call) => existsSync(at(`began.${call}`)));
  const end = (which: number[]) => {
    for (const call of which) writeFileSync(at(`end.${call}`), "");
  };
  const running = execa(process.execPath, [program.path], { env: farm.env, cwd: program.folder });
  try {
    await expect.poll(() => begun().length, { timeout: 60_000 }).toBe(4);
    const slow = begun().slice(0, 2);
    end(calls.filter((call) => !slow.includes(call)));
    const jobs = async () =>
      (await farm.run("squeue", ["-h", "-r", "-t", "R,PD", "-o", "%A"])).trim().split("\n").sort();
    const ofSlow = slow.map((call) => readFileSync(at(`began.${call}`), "utf8").trim());
    await expect.poll(jobs, { timeout: 40_000 }).toEqual(ofSlow.sort());
  } finally {
    end(calls);
  }
  expect((await running).stdout).toBe(JSON.stringify(calls));
  const starts = calls.map((call) =>
    readFileSync(at(`began.${call}`), "utf8")
      .trim()
      .split("\n"),
  );
  expect(starts.flat()).toHaveLength(6);
});
