// One array script under `acme sbatch` and under sbatch. `sbatch-scripts.test.ts` has all the others.
import { it } from "vitest";
import { expectSameAsSbatch, scriptCases } from "./beside-sbatch.js";
import { slurmFarm } from "./farm.js";

it("leaves the same files and logs as sbatch", { timeout: 180_000 }, async (context) => {
  await expectSameAsSbatch(await slurmFarm(context), scriptCases[0]!);
});
