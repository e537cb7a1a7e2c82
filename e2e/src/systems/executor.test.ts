// Pool and Executor with CPython's own tests, and with samplers and the examples of other projects, here and on
// SLURM. The cases are in python/tests/executor. All but the examples run on the wheel, in a fresh environment.
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { Installation, installingMs, pythonProject } from "../python/installed.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";
import { slurmFarm } from "../slurm/farm.js";

const cases = join(pythonProject, "tests/executor");
const timeout = 3 * installingMs;

let installing: Promise<Installation> | undefined;

/** In the farm's folder, which its nodes see, and which is deleted with it. */
async function install(context: SkippableContext): Promise<Installation> {
  const farm = await slurmFarm(context);
  const installation = new Installation(mkdtempSync(join(farm.shared, "executor-")), farm.env);
  await installation.create(context);
  await installation.pip("install", pythonProject, "dynesty", "emcee", "pytest", "scipy");
  return installation;
}

type Place = Pick<Installation, "python" | "env" | "folder">;

async function expectCases({ python, env, folder: cwd }: Place, file: string, variables: object) {
  const options = ["-q", "--assert=plain", "-p", "no:cacheprovider", `--basetemp=${cwd}/cases`];
  const words = ["-m", "pytest", ...options, join(cases, file)];
  const how = { cwd, env: { ...env, ...variables }, reject: false };
  const { exitCode, stdout } = await execa(python, words, how);
  expect(exitCode, stdout).toBe(0);
  console.log(stdout.split("\n").at(-1));
}

const places = [
  ["on this machine", "0"],
  ["on SLURM", "1"],
] as const;

it.for(places)("runs other projects' examples %s", { timeout }, async ([, JOBS], context) => {
  const farm = await slurmFarm(context);
  const folder = mkdtempSync(join(farm.shared, "projects-"));
  // PyTorch is too large to install for each run.
  const place = { python: installShared("pools").python, env: farm.env, folder };
  await expectCases(place, "test_projects.py", { JOBS, PYTHONPATH: join(pythonProject, "src") });
});

it.for(places)("serves samplers and optimizers %s", { timeout }, async ([, JOBS], context) => {
  installing ??= install(context);
  await expectCases(await installing, "test_samplers.py", { JOBS });
});

it("passes CPython's tests of executors and pools", { timeout }, async (context) => {
  installing ??= install(context);
  const installation = await installing;
  const download =
    "apt-get download libpython3.11-testsuite && dpkg -x libpython*.deb suite && mkdir standard && " +
    "cp suite/usr/lib/python3.11/test/test_concurrent_futures.py standard && " +
    "cp suite/usr/lib/python3.11/test/_test_multiprocessing.py standard";
  try {
    await execa("sh", ["-c", download], { cwd: installation.folder });
  } catch (error) {
    skipWithReason(context, "Debian's test suite of Python 3.11 is not available", error);
  }
  const PYTHONPATH = join(installation.folder, "standard");
  await expectCases(installation, "test_standard.py", { PYTHONPATH });
});
