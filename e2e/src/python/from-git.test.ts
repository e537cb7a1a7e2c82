// The Python package, installed from the repository's address: its LocalCluster in detail, and
// esi-acme on it. What is installed is the last commit.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { afterAll, expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { readSource, repositoryRoot } from "../code-rules/repository.js";
import { examplesIn } from "../docs/examples.js";
import type { SkippableContext } from "../skip-with-reason.js";
import { Installation, installingMs, pythonProject } from "./installed.js";

const folder = new TestFolder();
afterAll(() => folder[Symbol.dispose]());

const installation = new Installation(folder.path);
const timeout = installingMs;
let installed: Promise<void> | undefined;

function install(context: SkippableContext): Promise<void> {
  const url = `git+${pathToFileURL(repositoryRoot)}#subdirectory=python`;
  installed ??= installation
    .create(context)
    .then(() => installation.pip("install", url, "esi-acme"));
  return installed;
}

it("runs the example of the manual, and prints nothing else", { timeout }, async (context) => {
  await install(context);
  const [example] = examplesIn(readSource("docs/guide/dask.md").text).filter(({ code }) =>
    code.includes("from acme_dask import LocalCluster"),
  );
  const { stdout, stderr } = await installation.run(example?.code ?? "");
  expect(stdout).toMatch(/^3\nhttp:\/\/127\.0\.0\.1:\d+\/status\?token=\S+$/);
  // Another program may have the usual port of the dashboard.
  expect(stderr.replace(/.*Serving it on a free port instead\.\n?/, "")).toBe("");
});

it("has a LocalCluster that behaves as Dask's", { timeout }, async (context) => {
  await install(context);
  const tests = ["-B", "-m", "unittest", "discover", "-s", join(pythonProject, "tests/installed")];
  const options = { cwd: folder.path, env: installation.env, all: true, reject: false } as const;
  const { all } = await execa(installation.python, tests, options);
  expect(all).toMatch(/Ran \d\d+ tests[\s\S]*\nOK$/);
});

it("runs ParallelMap of esi-acme", { timeout }, async (context) => {
  await install(context);
  const { stdout } = await installation.run(`
import h5py, numpy
from acme import ParallelMap, cluster_cleanup
from acme_dask import LocalCluster
from distributed import Client

def f(x, y):
    return numpy.full(2, x * y)

if __name__ == "__main__":
    cluster = LocalCluster(n_workers=2, threads_per_worker=1, dashboard_address=":0")
    client = Client(cluster)
    with ParallelMap(f, [2, 4, 6], 4, result_shape=(None, 2), output_dir="results") as pmap:
        pmap.compute()
    print("=", h5py.File(pmap.results_container)["result_0"][:, 0].tolist())
    with ParallelMap(f, [1, 2], 3, write_worker_results=False) as pmap:
        print("=", [each.tolist() for each in pmap.compute()])
    print("=", sum(client.run(lambda dask_worker: dask_worker.state.executed_count).values()))
    cluster_cleanup(client)
    print("=", cluster.status.name)
`);
  expect(stdout.match(/^= .*/gm)).toEqual([
    "= [8.0, 16.0, 24.0]",
    "= [[3, 3], [6, 6]]",
    "= 5",
    "= closed",
  ]);
});
