// One array script under `acme sbatch` and under sbatch. `sbatch-scripts.test.ts` has all the others,
// and `sbatch-pipeline.test.ts` the other outcomes of a pipeline.
import { expect, it } from "vitest";
import { expectSameAsSbatch, scriptCases } from "./beside-sbatch.js";
import { slurmFarm } from "./farm.js";
import { farmShell } from "./login-shell.js";
import { Pipeline } from "./pipeline.js";

it("leaves the same files and logs as sbatch", { timeout: 180_000 }, async (context) => {
  await expectSameAsSbatch(await slurmFarm(context), scriptCases[0]!);
});

it("keeps afterok from merging when an index has failed", { timeout: 180_000 }, async (context) => {
  const pipeline = new Pipeline(farmShell(await slurmFarm(context)), "acme sbatch");
  await pipeline.writeScripts();
  await pipeline.folder.run("touch fail2");
  await pipeline.submit();
  expect(await pipeline.merged()).toEqual(["afterany: 1 3", "afternotok: 1 3"]);
});
