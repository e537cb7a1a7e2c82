// The main features of `acme sbatch`, each once. `sbatch-scripts.test.ts` compares many more scripts with
// sbatch, and `sbatch-pipeline.test.ts` has the other outcomes of a pipeline.
import { expect, it, vi } from "vitest";
import { expectSameAsSbatch, scriptCases } from "./beside-sbatch.js";
import { slurmFarm } from "./farm.js";
import { farmShell, UserFolder } from "./login-shell.js";
import { Pipeline } from "./pipeline.js";

it("leaves the same files and logs as sbatch", { timeout: 180_000 }, async (context) => {
  await expectSameAsSbatch(await slurmFarm(context), scriptCases[0]!);
});

it("lets afterok merge only after a failed index is repeated", {
  timeout: 180_000,
}, async (context) => {
  const pipeline = new Pipeline(farmShell(await slurmFarm(context)), "acme sbatch");
  await pipeline.writeScripts();
  await pipeline.folder.run("touch fail2");
  await pipeline.submit();
  expect(await pipeline.merged()).toEqual(["afterany: 1 3", "afternotok: 1 3"]);
  await pipeline.folder.run("rm fail2 began*");
  await pipeline.submit();
  expect(await pipeline.merged()).toEqual(["afterany: 1 2 3", "afterok: 1 2 3"]);
  expect(await pipeline.folder.run("ls began*")).toEqual(["began2"]);
});

it("gives a larger job only to the index that runs out of memory", {
  timeout: 180_000,
}, async (context) => {
  // As with sbatch, only SLURM limits the memory of a script.
  vi.stubEnv("ACME_FARM_ENFORCE_MEMORY", "1");
  context.onTestFinished(() => void vi.unstubAllEnvs());
  const folder = new UserFolder(farmShell(await slurmFarm(context)));
  const hold = "const held = Buffer.alloc(process.argv[1] * 1e6, 1); setTimeout(() => held, 4000)";
  await folder.write(
    "job.sh",
    `#!/bin/bash
#SBATCH --array=0-1 --mem=300M --time=5 --output=/dev/null
set -e
megabytes=(10 750)
'${process.execPath}' -e '${hold}' \${megabytes[$SLURM_ARRAY_TASK_ID]}
squeue --noheader --jobs=$SLURM_JOB_ID --format=%m | head -1 > finished$SLURM_ARRAY_TASK_ID`,
  );
  await folder.run("acme sbatch --wait --max-mem 2GB job.sh");
  const [small = "", large = ""] = await folder.run("cat finished0 finished1");
  expect(Number.parseInt(small, 10)).toBeLessThan(750);
  expect(Number.parseInt(large, 10)).toBeGreaterThan(750);
});
