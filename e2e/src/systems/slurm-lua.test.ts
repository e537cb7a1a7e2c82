// Maps and `acme sbatch` at a site whose `job_submit.lua` chooses the partitions, and whole-node scripts.
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type SlurmFarm, slurmFarm } from "../slurm/farm.js";
import { farmShell, UserFolder } from "../slurm/login-shell.js";

const plugin = fileURLToPath(new URL("./fixtures/job_submit.lua", import.meta.url));
const partitions = {
  short: ["Default=YES", "MaxTime=1:00:00", "DefMemPerCPU=500", "MaxMemPerNode=1800"],
  long: ["DefMemPerCPU=1200", "MaxMemPerNode=1800"],
  bigmem: [],
  // Its default memory is a CPU's share of the node.
  whole: ["OverSubscribe=EXCLUSIVE", "DefMemPerCPU=2000"],
  gpus: ["DefMemPerCPU=500", "JobDefaults=DefMemPerGPU=3000"],
};
const slow = { timeout: 400_000 };

let farm: SlurmFarm;
let folder: UserFolder;

beforeEach(async (context) => {
  vi.stubEnv("ACME_FARM_JOB_SUBMIT", plugin);
  farm = await slurmFarm(context);
  folder = new UserFolder(farmShell(farm));
  const known = (await farm.run("sinfo", ["--noheader", "--format=%R"])).split("\n");
  for (const [name, settings] of Object.entries(partitions)) {
    const verb = known.includes(name) ? "update" : "create";
    await farm.run("scontrol", [verb, `PartitionName=${name}`, "Nodes=ALL", ...settings]);
  }
});
afterEach(async () => {
  await farm.reset();
  vi.unstubAllEnvs();
});

/** Runs a map of one call. @returns what it printed, and the partition in which the call succeeded */
async function map(words: string, before = "") {
  await folder.write("call.sh", `${before}\necho "\\"$SLURM_JOB_PARTITION\\""`);
  const { exitCode, stderr } = await folder.attempt(
    `acme map --command 'bash call.sh {0}' --reads json --input 1 -o out ${words}
    acme results out --wait`,
  );
  expect(exitCode, stderr).toBe(0);
  return { stderr, partition: (await folder.values())[0] };
}

/** Runs a script with both commands. @returns the partition and memory that it found under each */
async function besideSbatch(directives: string): Promise<string[]> {
  const found = "$SLURM_JOB_PARTITION $SLURM_MEM_PER_CPU/$SLURM_MEM_PER_NODE";
  await folder.write("job.sh", `#!/bin/bash\n#SBATCH --array=1 ${directives}\necho ${found} >$1`);
  return folder.run(
    `sbatch --wait job.sh plain >&2 & plain=$!
    acme sbatch --wait job.sh ours >&2; wait $plain; cat plain ours`,
  );
}

it.for([
  ["--time=5:00:00", "long"],
  // More time or memory than these ask for would move them to the next partition.
  ["--time=1", "short"],
  ["--time=5 --mem=1400", "long"],
  ["--time=5 --mem=3000", "bigmem"],
])("runs a script with %s in %s, as sbatch does", slow, async ([directives = "", partition]) => {
  const [plain, ours] = await besideSbatch(directives);
  expect([plain, ours]).toEqual([expect.stringMatching(`^${partition} `), plain]);
});

it.for([
  "-p whole",
  "-p bigmem --exclusive --mem-per-cpu=1950",
  "-p bigmem --exclusive --mem=0",
  "-p bigmem --gres=gpu:1 --cpus-per-gpu=2 --mem-per-cpu=1950",
  "-p bigmem --gres=gpu:1 --mem-per-gpu=3900",
  "-p gpus --gres=gpu:1",
])("gives a script with %s the memory that sbatch gives it", slow, async (directives) => {
  const [plain, ours] = await besideSbatch(`-J unrouted --time=5 ${directives}`);
  expect([plain, ours]).toEqual([expect.any(String), plain]);
});

it("sizes a map by the partition that the site chooses", slow, async () => {
  const { stderr, partition } = await map("--walltime 5:00:00");
  expect(stderr).toContain("asking for 1 worker in long: 1 core, 1100 MiB each");
  expect(partition).toBe("long");
});

it("lets the site move the larger jobs of --max-mem", slow, async () => {
  const words = "--walltime 0:05:00 --mem-per-call 900MiB --max-mem 2GiB --detach";
  const { partition } = await map(words, "[ $SLURM_MEM_PER_NODE -gt 1800 ] || exit 137");
  expect(partition).toBe("bigmem");
});

it("lets the site move the longer jobs of --max-walltime", slow, async () => {
  const words = "--walltime 0:01:00 --max-walltime 0:04:00";
  const { partition } = await map(words, "[ $SLURM_JOB_PARTITION != short ] || sleep 600");
  expect(partition).toBe("long");
});

it.for([
  ["the site chooses none", "unrouted", "8GBXS"],
  ["the site chooses one", "routed", "short"],
])("runs a map without a default partition if %s", slow, async ([, name, expected]) => {
  await farm.run("scontrol", ["update", "PartitionName=short", "Default=NO"]);
  const { partition } = await map(`--walltime 0:01:00 --job-option=--job-name=${name}`);
  expect(partition).toBe(expected);
});
