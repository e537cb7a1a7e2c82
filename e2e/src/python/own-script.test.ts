// A call of a Python function behaves as it would in its own script: its package, its own pools of
// processes, and its random numbers.
import { Client, LocalCluster, readResults } from "@acme/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { FunctionProject } from "./function-project.js";
import { pythonFor } from "./site.js";

let client: Client;

beforeAll(async () => {
  const cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  client = await Client.connect(cluster, { closesCluster: true });
});

afterAll(() => client.close());

it("a file is imported as a module of its package if it has relative imports", async () => {
  using project = new FunctionProject({
    "lab/__init__.py": "import os\nos.environ['LAB'] = 'imported'",
    "lab/util.py": "FACTOR = 2",
    "lab/fits/decimal.py": "raise SystemExit('hides the standard library')",
    "lab/fits/member.v2.py": `
import decimal, multiprocessing, os
from ..util import FACTOR
def scaled(x): return x * FACTOR
def f(x):
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        return [pool.apply(scaled, [x]), __name__, __file__, os.environ["LAB"]]`,
    "lab/script.py": `
import os, util
def f(x):
    before = os.environ.get("LAB", "not imported")
    from lab.util import FACTOR
    return [util.FACTOR * FACTOR, __name__, before]`,
    "code/near.py": "FACTOR = 5",
    "code/loose.py": "from .near import FACTOR\ndef f(x): return x * FACTOR",
  });
  const member = "lab/fits/member.v2.py";
  expect(await project.values(member, [3], { client })).toEqual([
    [6, "lab.fits.member_v2", project.path(member), "imported"],
  ]);
  expect(await project.values("lab/script.py", [3], { client })).toEqual([
    [4, "script", "not imported"],
  ]);
  expect(await project.values("code/loose.py", [3], { client })).toEqual([15]);
});

it("acme map takes package.module:function, and notices an edit of the module", async () => {
  const text = (factor: number) => `from . import BASE\ndef fit(x): return BASE + x * ${factor}`;
  using project = new FunctionProject({
    "src/lab/__init__.py": "BASE = 100",
    "src/lab/analysis.py": text(2),
    // As an editable install: only the interpreter knows where the package is.
    "site/sitecustomize.py": "import os, sys\nsys.path.append(os.path.abspath('src'))",
  });
  const acme = (...words: string[]) => project.acme(words, { PYTHONPATH: project.path("site") });
  const results = async () =>
    (await (await readResults(project.path("out"))).rows()).map((row) => row.result_0);
  await acme("map", "lab.analysis:fit", "-i", "1,2", "-o", "out");
  expect(await results()).toEqual([102, 104]);
  project.write("src/lab/analysis.py", text(30));
  expect((await acme("resume", "out")).stderr).toContain("that is stored with the run");
  await acme("resume", "out", "--update");
  expect(await results()).toEqual([130, 160]);

  for (const [target, message] of [
    ["lab.analysis:fitt", "did you mean fit?"],
    ["lab.analysys:fit", "finds no module lab.analysys"],
  ] as const) {
    const { exitCode, stderr } = await acme("map", target, "-i", "1,2", "-o", "no");
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining(message)]);
  }
});

it("new and reused pools get the stored source and the current call's variables", async (context) => {
  using project = new FunctionProject({
    "fit.v2.py": `
import concurrent.futures, multiprocessing, os, joblib
def seen(_=None): return "stored " + os.environ["ACME_TASK_ID"] + " " + os.environ["ACME_SEED"]
def own(): return os.environ["SUBJECT"]
class Child(multiprocessing.get_context("spawn").Process):
    def run(self): self.queue.put(seen())
kept = {}
def f(x):
    with open(__file__, "w") as file: file.write("def seen(_=None): return 'edited'")
    os.environ["SUBJECT"] = str(x)
    answers = {}
    for method in ["fork", "spawn", "forkserver"]:
        context = multiprocessing.get_context(method)
        if method not in kept: kept[method] = context.Pool(1)
        answers[method] = kept[method].apply(seen)
    with concurrent.futures.ProcessPoolExecutor(1, mp_context=context) as pool:
        answers["futures"] = pool.submit(seen).result()
        assert pool.submit(own).result() == str(x)
    answers["joblib"] = joblib.Parallel(2)([joblib.delayed(seen)()])[0]
    child = Child()
    child.queue = multiprocessing.get_context("spawn").SimpleQueue()
    child.start()
    answers["subclass"] = child.queue.get()
    return {name: answer for name, answer in answers.items() if answer != seen()}`,
  });
  const options = { client, python: pythonFor(context), timeLimitMs: 60_000 };
  expect(await project.values("fit.v2.py", [0, 1], options)).toEqual([{}, {}]);
});

it("generators that were seeded at import give streams by arguments, unless the call seeds them", async (context) => {
  using project = new FunctionProject({
    "draws.py": `
import random, numpy as np
from numpy.random import seed
random.seed(1); seed(1)
rng, legacy, plain = np.random.default_rng(1), np.random.RandomState(1), random.Random(1)
def f(x):
    if x == "seeds":
        random.seed(1); seed(1); legacy.seed(1); plain.seed(1)
        return [random.gauss(0, 1), np.random.normal(), legacy.rand(), plain.random()]
    return [random.gauss(0, 1), np.random.normal(), legacy.rand(), plain.random(), rng.random()]`,
  });
  const options = { client, python: pythonFor(context) };
  const first = (await project.values("draws.py", ["a", "a", "b", "seeds"], options)) as number[][];
  // These are the first numbers after seed(1).
  expect(first[3]).toEqual([
    1.2881847531554629, 1.6243453636632417, 0.417022004702574, 0.13436424411240122,
  ]);
  const columns = [0, 1, 2, 3, 4].map((at) => first.map((row) => row[at]));
  expect(columns.map((one) => new Set(one).size)).toEqual([4, 4, 4, 4, 4]);
  const reordered = await project.values("draws.py", ["b", "a", "a"], options);
  expect(reordered).toEqual([first[2], first[0], first[1]]);
});
