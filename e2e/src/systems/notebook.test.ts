// The Python package in real Jupyter kernels, with and without SLURM, from a fresh environment with the wheel.
// The cases are in python/tests/notebook; `SHOW_CELLS=1` there prints what each cell has shown.
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it, vi } from "vitest";
import { Installation, installingMs, pythonProject } from "../python/installed.js";
import type { SkippableContext } from "../skip-with-reason.js";
import { slurmFarm } from "../slurm/farm.js";

let installing: Promise<Installation> | undefined;

/** In the farm's folder, which its nodes see, and which is deleted with it. */
async function install(context: SkippableContext): Promise<Installation> {
  vi.stubEnv("ACME_FARM_ENFORCE_MEMORY", "1");
  const farm = await slurmFarm(context).finally(() => vi.unstubAllEnvs());
  const installation = new Installation(mkdtempSync(join(farm.shared, "notebook-")), farm.env);
  await installation.create(context);
  const libraries = ["pandas", "nilearn", "matplotlib", "ipykernel", "nbformat", "psutil"];
  await installation.pip("install", pythonProject, ...libraries);
  return installation;
}

it.for([
  ["the example notebook", "test_example"],
  [
    "the nilearn example gives a loop's connectomes, and recomputes a corrected one",
    "test_connectomes",
  ],
  ["the display, errors and interrupts on a laptop", "test_laptop"],
  ["jobs, detached runs and their ends on SLURM", "test_slurm"],
] as const)(
  "in a Jupyter kernel: %s",
  { timeout: 2 * installingMs },
  async ([, module], context) => {
    installing ??= install(context);
    const { python, env } = await installing;
    const cwd = join(pythonProject, "tests/notebook");
    const words = ["-m", "unittest", module];
    const { exitCode, stderr } = await execa(python, words, { cwd, env, reject: false });
    expect(exitCode, stderr).toBe(0);
    expect(stderr).toMatch(/^Ran [1-9]\d* tests in .*\n\nOK$/m);
  },
);
