// The main features of maps, as tests of the file that calls this, on any SLURM with two nodes.
// The user's `python3` needs NumPy and cloudpickle.
import { expect, it } from "vitest";
import { type LoginShell, UserFolder } from "../slurm/login-shell.js";
import {
  attempts,
  expectEmptyQueue,
  programMap,
  squares,
  writeProgram,
} from "../slurm/recorded-calls.js";

const slow = { timeout: 900_000 };

/** The array has 2 MiB, so it is stored once and workers map it into memory. */
const pythonMaps = `
import numpy as np
from acme_js import ParallelMap

X = np.arange(4 * 65536.0).reshape(4, 65536)

def row_start(X, row):
    return int(X[row, 0])

options = {"n_workers": 2, "mem_per_call": "200MB"}
stored = ParallelMap(row_start, X, [0, 1, 2, 3], output_dir="out", **options)
stored.compute()
print("stored", list(stored.results))
print("memory", ParallelMap(row_start, X, [3, 1], write_worker_results=False, **options).compute())
`;

/** @param shell - is first called when a test runs, so a hook may start the cluster */
export function itRunsMainFeatures(shell: LoginShell): void {
  async function project(): Promise<UserFolder> {
    const folder = new UserFolder(shell);
    await writeProgram(folder);
    return folder;
  }

  /** Each value is right, each call ran once, and no job is left. */
  async function expectSquares(folder: UserFolder, calls: number): Promise<void> {
    expect(await folder.values()).toEqual(squares(calls));
    expect((await attempts(folder)).map(({ input }) => input)).toEqual([...Array(calls).keys()]);
    await folder.run("acme results out --verify");
    await expectEmptyQueue(folder);
  }

  it("runs an attached map in jobs", slow, async () => {
    const folder = await project();
    await folder.run(`acme map ${programMap} --input 0:6 --workers 2`);
    await expectSquares(folder, 6);
    for (const { job } of await attempts(folder)) expect(job).toMatch(/^\d+$/);
  });

  it("runs a detached map, and then its command", slow, async () => {
    const folder = await project();
    await folder.run(`acme map ${programMap} --input 0:6 --workers 2 --detach --then 'cat > then'`);
    await folder.run("acme results out --wait");
    await expectSquares(folder, 6);
    expect((await folder.run("cat then"))[0]).toContain("done, 6 of 6 calls done");
  });

  it("packs the results of a map", slow, async () => {
    const folder = await project();
    await folder.run(`acme map ${programMap} --input 0:20 --workers 2 --pack`);
    await expectSquares(folder, 20);
    expect((await folder.run("find out -name '*.h5'")).length).toBeLessThan(20);
  });

  it("updates only the calls whose file was corrected or added", slow, async () => {
    const folder = new UserFolder(shell);
    await writeProgram(folder, 'cat "$1"');
    const map = `acme map ${programMap} --files 'data/*' --workers 2`;
    await folder.run(`mkdir data; for i in 0 1 2; do echo 1$i > data/$i.txt; done; ${map}`);
    await folder.run(`echo 21 > data/1.txt; echo 13 > data/3.txt; ${map} --update`);
    expect(await folder.values()).toEqual([10, 21, 12, 13]);
    expect((await attempts(folder)).map(({ input }) => input)).toEqual([0, 1, 1, 2, 3]);
    await expectEmptyQueue(folder);
  });

  it("runs a map on both nodes of an allocation", slow, async () => {
    const folder = new UserFolder(shell);
    // Each call waits for the other, so one node cannot make both.
    const waitForBoth = "until set -- attempts/*; [ $# = 2 ]; do sleep 0.5; done";
    await writeProgram(folder, `${waitForBoth}; echo "\\"$SLURMD_NODENAME\\""`);
    await folder.write("job.sh", `acme map ${programMap} --input 0:2 --allocation`);
    await folder.run("salloc --nodes 2 --ntasks 2 --time 10 bash job.sh");
    expect(new Set(await folder.values()).size).toBe(2);
    await expectEmptyQueue(folder);
  });

  it("maps a Python function over a shared array, into files and memory", slow, async () => {
    const folder = new UserFolder(shell);
    await folder.write("maps.py", pythonMaps);
    expect(await folder.run("python3 maps.py")).toEqual(
      expect.arrayContaining(["stored [0, 65536, 131072, 196608]", "memory [196608, 65536]"]),
    );
    await expectEmptyQueue(folder);
  });
}
