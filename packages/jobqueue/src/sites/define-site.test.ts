// The ways to call a setup function, before anything is asked of SLURM.
import { expect, it } from "vitest";
import { esiClusterSetup } from "./define-site.js";

it.each([
  ["in ACME's order", ["8GBXS", 10]],
  ["without a partition", [10]],
])("shows the correct usage when it is called %s", async (_, words) => {
  const call = esiClusterSetup as (...words: unknown[]) => Promise<unknown>;
  await expect(call(...words)).rejects.toThrow('as in esiClusterSetup(10, "8GBXS")');
});
