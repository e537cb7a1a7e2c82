// Maps inside allocations of several shapes on a real SLURM: what calls get, and what is refused.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { allocationPlace } from "./in-allocation.js";

const timeout = 120_000;

it("gives Python calls CPUs, a GPU and the prologue in an sbatch script", {
  timeout,
}, async (context) => {
  const { cwd, inside, results } = await allocationPlace(context);
  const names = '("OMP_NUM_THREADS", "CUDA_VISIBLE_DEVICES", "TOOL", "SLURMD_NODENAME")';
  const body = `time.sleep(1); return " ".join(os.environ[n] for n in ${names})`;
  const source = `import os, time\ndef look(i): ${body}\n`;
  writeFileSync(join(cwd, "look.py"), source);
  const needs = "--cpus-per-call 2 --gpus-per-call 1 --mem-per-call 1GB";
  const prologue = "--prologue 'export TOOL=loaded' --prologue 'module load nothing'";
  const request = ["-n2", "-c2", "--mem=1500", "--gres=gpu:1", "--export=NONE"];
  const { exitCode } = await inside(
    ["sbatch", "--wait", "--output=log", ...request],
    `export SLURM_CONF=$SLURM_CONF ACME_HOME=${cwd}/home PATH=${process.env.PATH}\n` +
      `acme map look.py#look --input 0:4 -o out --allocation ${needs} ${prologue}`,
  );
  const log = readFileSync(join(cwd, "log"), "utf8");
  expect(log).toContain("starting 2 workers on the 2 nodes");
  expect(log).toMatch(/failed with exit code 127: module load nothing/);
  expect(exitCode).toBe(0);
  const seen = [...new Set(await results())];
  expect(seen).toEqual([0, 1].map(() => expect.stringMatching(/^2 0 loaded node\d$/)));
});

it("lets calls start job steps of their own", { timeout }, async (context) => {
  const { acme, allocate, mapOf, results, steps } = await allocationPlace(context);
  const SLURM_JOB_ID = await allocate("-N2", "--exclusive");
  const map = mapOf("srun --ntasks=2 --exact echo rank | wc -l", "0:4");
  const { stderr } = await acme([...map, "--allocation", "--workers=3"], { SLURM_JOB_ID });
  expect(stderr).toContain("starting 3 workers on the 2 nodes");
  expect((await results()).map(Number)).toEqual([2, 2, 2, 2]);
  expect(await steps(SLURM_JOB_ID)).toBe("");
});

it("runs calls of different sizes where they fit", { timeout }, async (context) => {
  const { cwd, acme, allocate, mapOf, results } = await allocationPlace(context);
  const SLURM_JOB_ID = await allocate("--nodelist=node[1-2]", "-N2", "-n3");
  writeFileSync(join(cwd, "calls.csv"), "id,cpus\n0,2\n1,1\n2,1\n3,2\n4,1\n5,1\n");
  mapOf('sleep 1; echo "$OMP_NUM_THREADS of $SLURM_CPUS_ON_NODE"', "calls.csv");
  const map = ["map", "--command", "./call.sh {id}", "--input", "calls.csv", "-o", "out"];
  const sizes = ["--cpus-per-call", "{cpus}", "--mem-per-call", "100MB"];
  const { stderr } = await acme([...map, ...sizes, "--allocation"], { SLURM_JOB_ID });
  expect(stderr).toContain("starting 2 workers on the 2 nodes");
  const seen = await results();
  expect([seen[0], seen[3]]).toEqual(["2 of 2", "2 of 2"]);
  expect(seen).toContain("1 of 1");
});

it("uses every component of a heterogeneous job", { timeout }, async (context) => {
  const { inside, mapOf, results } = await allocationPlace(context);
  mapOf('sleep 1; echo "$SLURMD_NODENAME"', "0:6");
  const map = "acme map --command './call.sh {0}' --input 0:6 -o out --allocation";
  const { stderr } = await inside(["salloc", "-N1", "-n2", ":", "-N1", "-n1"], map);
  expect(stderr).toContain("starting 3 workers on the 2 nodes");
  expect(new Set(await results()).size).toBe(2);
});

it("refuses what cannot run, and warns of an idle allocation", { timeout }, async (context) => {
  const { farm, acme, allocate, mapOf } = await allocationPlace(context);
  const SLURM_JOB_ID = await allocate("-N2");
  const map = [...mapOf("echo 1", "0:2"), "--allocation"];
  const refusal = async (words: string[], env: Record<string, string> = { SLURM_JOB_ID }) => {
    const { stderr, exitCode } = await acme([...map, ...words], env);
    expect(exitCode).not.toBe(0);
    return stderr;
  };
  expect(await refusal([], {})).toContain("--allocation needs a SLURM allocation");
  expect(await refusal(["--cpus-per-call=2"])).toContain("the allocation's nodes have 1 CPU");
  expect(await refusal(["--detach"])).toContain("cannot have --allocation");
  expect(await refusal(["--prologue=echo broken; exit 3"])).toMatch(/no worker is left.*broken/s);
  const idle = await acme(mapOf("echo 1", "0:2", "idle"), { SLURM_JOB_ID });
  expect(idle.stderr).toMatch(/allocation \d+ idle.*--allocation/);
  await farm.run("scancel", [SLURM_JOB_ID]);
  expect(await refusal([])).toContain(`the allocation ${SLURM_JOB_ID} has ended`);
});
