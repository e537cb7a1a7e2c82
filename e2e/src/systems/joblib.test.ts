// The joblib backend with joblib's own tests, and with scikit-learn, nilearn and MNE, here and on SLURM. It is
// installed from the wheel into a fresh environment. The cases are in python/tests/joblib_backend.
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { Installation, installingMs, pythonProject } from "../python/installed.js";
import type { SkippableContext } from "../skip-with-reason.js";
import { slurmFarm } from "../slurm/farm.js";

const cases = join(pythonProject, "tests/joblib_backend");
const libraries = join(cases, "test_libraries.py");

let installing: Promise<readonly [Installation, folder: string]> | undefined;

/** In the farm's folder, which its nodes see, and which is deleted with it. */
async function install(context: SkippableContext) {
  const farm = await slurmFarm(context);
  const folder = mkdtempSync(join(farm.shared, "joblib-"));
  const installation = new Installation(folder, farm.env);
  await installation.create(context);
  await installation.pip("install", pythonProject, "nilearn", "mne", "pytest", "rich");
  return [installation, folder] as const;
}

it.for([
  ["joblib's own tests", ["-p", "acme_for_loky", "--pyargs", "joblib.test.test_parallel"], "0"],
  ["libraries on this machine", [libraries], "0"],
  ["libraries on SLURM", [libraries], "1"],
] as const)("passes: %s", { timeout: 3 * installingMs }, async ([, args, inJobs], context) => {
  installing ??= install(context);
  const [{ python, env }, cwd] = await installing;
  const options = ["-q", "--assert=plain", "-p", "no:cacheprovider", `--basetemp=${cwd}/cases`];
  const { exitCode, stdout } = await execa(python, ["-m", "pytest", ...options, ...args], {
    cwd,
    env: { ...env, PYTHONPATH: cases, JOBS: inJobs },
    reject: false,
  });
  expect(exitCode, stdout).toBe(0);
  console.log(stdout.split("\n").at(-1));
});
