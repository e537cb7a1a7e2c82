// Runs the inference examples as a reader would. The result is correct, and equal on every backend.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { MpiSite } from "./fixtures/launchers.js";

const example = (name: string) =>
  fileURLToPath(new URL(`../../../examples/abc/${name}`, import.meta.url));

it("finds the exact posterior with 2 and 4 ranks, and flags a wrong one", async (context) => {
  using site = new MpiSite("mpich", context);
  const results = [];
  for (const ranks of [2, 4]) {
    const { stdout } = await site.run("mpich", ranks, [example("pmcabc-gaussian.mjs")]);
    const picture = readFileSync(join(site.folder, "pmcabc-gaussian.svg"), "utf8");
    results.push({ stdout, picture });
  }
  const [first, second] = results;
  expect(second).toEqual(first);
  expect(first?.stdout).toMatch(/^posterior: mean 169\.\d+, .*; agrees with the formula$/m);
  expect(first?.stdout).toMatch(/^without looking at the data: .*; disagrees with the formula$/m);
});

it("finds the posterior when two ranks run each call", async (context) => {
  using site = new MpiSite("mpich", context);
  const { stdout } = await site.run("mpich", 3, [example("pmcabc-parallel.mjs")]);
  expect(stdout).toMatch(/^posterior: .*; agrees with the formula$/m);
  expect(stdout).toMatch(/^without looking at the data: .*; disagrees with the formula$/m);
});
