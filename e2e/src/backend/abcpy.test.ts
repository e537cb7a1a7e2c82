// All of ABCpy, installed as the manual describes, on our backend: as a plain script and under
// mpirun.
import { afterAll, expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { families, needLauncher } from "../mpi/launchers.js";
import { Installation, installingMs, pythonProject } from "../python/installed.js";
import type { SkippableContext } from "../skip-with-reason.js";

const folder = new TestFolder();
afterAll(() => folder[Symbol.dispose]());

const installation = new Installation(folder.path, {
  OMPI_ALLOW_RUN_AS_ROOT: "1",
  OMPI_ALLOW_RUN_AS_ROOT_CONFIRM: "1",
  OMPI_MCA_rmaps_base_oversubscribe: "1",
});
const timeout = installingMs;

/** Without a main guard, as ABCpy's examples are. */
const inference = (backend: string) => `
import os
import numpy as np
from abcpy.backends import BackendDummy
from abcpy.continuousmodels import Normal, Uniform
from abcpy.distances import Euclidean
from abcpy.inferences import PMCABC
from abcpy.statistics import Identity
from acme_abcpy import Backend

backend = ${backend}
mu = Uniform([[150], [200]], name="mu")
sampler = PMCABC([Normal([mu, 5], name="height")], [Euclidean(Identity())], backend, seed=1)
journal = sampler.sample([[np.array([170.0])]], 2, np.array([10.0]), 30, 1, 50)
print("mean", repr(journal.posterior_mean()["mu"]))
`;

let reference: Promise<string> | undefined;

/** Installs, and gives what the inference prints on ABCpy's own serial backend. */
function install(context: SkippableContext): Promise<string> {
  reference ??= (async () => {
    await installation.create(context);
    await installation.pip("install", `${pythonProject}[abcpy]`);
    await installation.pip("install", "--no-deps", "abcpy==0.6.3");
    const { stdout } = await installation.run(inference("BackendDummy()"));
    expect(stdout).toMatch(/^mean 1[67]\d\.\d+$/);
    return stdout;
  })();
  return reference;
}

it("runs the top level of a script without a main guard only once", {
  timeout,
}, async (context) => {
  const mean = await install(context);
  const { stdout } = await installation.run(`${inference("Backend(parallelism=4)")}
tens = backend.map(lambda x: 10 * x, backend.parallelize(range(6)))
print(len(tens.items), backend.collect(backend.map(str, tens)), backend.collect(backend.parallelize([1, 2])))
print(type(backend.client.cluster).__module__.split(".")[0])
for wrong in ({"process_per_model": 2}, {"parallelism": 0}):
    try:
        Backend(**wrong)
    except ValueError as error:
        print(error)
`);
  expect(stdout.split("\n")).toEqual([
    mean,
    "4 ['0', '10', '20', '30', '40', '50'] [1, 2]",
    "acme_dask",
    expect.stringContaining("abcpy.backends.BackendMPI(process_per_model=2)"),
    expect.stringContaining("at least 1"),
  ]);
});

it("keeps importing a guarded script on workers, and needs no Node", {
  timeout,
}, async (context) => {
  await install(context);
  const program = `
import builtins
from acme_abcpy import Backend
builtins.prepared = 7
if __name__ == "__main__":
    backend = Backend()
    print(backend.collect(backend.map(lambda x: x * builtins.prepared, backend.parallelize([1]))))
`;
  expect((await installation.run(program, ["env", "PATH="])).stdout).toBe("[7]");
});

it.for(families)(
  "runs one inference on three ranks of $name",
  {
    timeout,
  },
  async (family, context) => {
    needLauncher(context, family);
    const mean = await install(context);
    const program = `${inference("Backend()")}
rank = lambda: os.environ.get("OMPI_COMM_WORLD_RANK") or os.environ["PMI_RANK"]
busy = backend.client.run(lambda dask_worker: dask_worker.state.executed_count > 0)
print(sorted(backend.client.run(rank).values()), all(busy.values()), Backend().size())
`;
    const { stdout, stderr } = await installation.run(program, [family.launcher, "-np", "4"]);
    expect(stdout.split("\n")).toEqual([mean, "['1', '2', '3'] True 3"]);
    expect(stderr).not.toContain("Traceback");
  },
);

it("stops all ranks when the program fails", { timeout }, async (context) => {
  needLauncher(context, families[1]);
  await install(context);
  const program = "from acme_abcpy import Backend\nBackend()\nraise KeyError('mine')";
  await expect(installation.run(program, [families[1].launcher, "-np", "2"])).rejects.toMatchObject(
    { exitCode: 1, stderr: expect.stringContaining("KeyError: 'mine'") },
  );
});
