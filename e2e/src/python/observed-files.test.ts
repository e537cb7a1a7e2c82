// Files that a Python function reads and imports are tracked without being declared, and calls run
// the modules as submitted. The planner's tests cover how the records are evaluated.
import { execFileSync } from "node:child_process";
import { rmSync, utimesSync } from "node:fs";
import { Client, LocalCluster, ParallelMap, python, readResults } from "@acme/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { FunctionProject } from "./function-project.js";
import { pythonFor } from "./site.js";
import { testedPython } from "./tested-python.js";

let client: Client;

beforeAll(async () => {
  const cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  client = await Client.connect(cluster, { closesCluster: true });
});

afterAll(() => client.close());

/** The map of `f` in a project's `f.py`, which finds its files from `HERE`. */
function mapIn(project: FunctionProject, inputs: readonly unknown[], interpreter = testedPython()) {
  const outputDir = project.path("out");
  const options = { client, python: interpreter, outputDir, progress: false, fsync: false };
  const map = () => new ParallelMap(python(`${project.path("f.py")}:f`), [...inputs]);
  return {
    async update() {
      await map().compute({ ...options, resume: { update: true } });
      return (await (await readResults(outputDir)).rows()).map((row) => row.result_0);
    },
    /** The calls that an update would make again, by the name of the file that has changed. */
    async outdated() {
      const { outdated, unfinished, warnings } = await map().plan(options);
      expect({ unfinished, warnings }).toEqual({ unfinished: 0, warnings: [] });
      const name = (reason: string) => /([^/]*) (?:changed|is new)$/.exec(reason)?.[1];
      return Object.fromEntries(outdated.map(({ reason, calls }) => [name(reason), calls]));
    },
  };
}

const start = "import os, sys, pathlib\nHERE = pathlib.Path(__file__).parent\n";

it("a file is an input of the calls that may have read it, and outputs are not", async (context) => {
  const data = { "a.txt": "1", "b.txt": "2", "c.txt": "3", "cached.txt": "10" };
  const ofPools = { "fork.txt": "0", "spawn.txt": "0", "joblib.txt": "0" };
  using project = new FunctionProject({
    ...data,
    ...ofPools,
    "f.py": `${start}
import functools, joblib, logging, multiprocessing, numpy as np, subprocess, tempfile
os.chdir(HERE)
logging.basicConfig(filename="log.txt")
doubled = joblib.Memory("cache", verbose=0).cache(np.multiply)
cached = functools.lru_cache(lambda: int((HERE / "cached.txt").read_text()))
def f(name):
    logging.error(name)
    with open("all.csv", "a") as file: file.write(name)
    open("all.csv").close()
    with open("part", "w") as file: file.write(name)
    os.replace("part", "last.txt")
    open("last.txt").close()
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["touch", folder + "/made"])
        open(folder + "/made").close()
    if name == "c":
        for method in ["fork", "spawn"]:
            with multiprocessing.get_context(method).Pool(1) as pool:
                pool.apply((HERE / f"{method}.txt").read_text)
        joblib.Parallel(2)([joblib.delayed(np.loadtxt)("joblib.txt")])
        try: open("optional.txt")
        except FileNotFoundError: pass
    return float(doubled(np.loadtxt(f"{name}.txt"), 2)) + cached()`,
  });
  const map = mapIn(project, ["a", "b", "c"], pythonFor(context));
  expect(await map.update()).toEqual([12, 14, 16]);
  rmSync(project.path("cache"), { recursive: true });
  for (const name of ["all.csv", "last.txt", "log.txt"]) project.write(name, "");
  expect(await map.outdated()).toEqual({});

  const callsOf = { "b.txt": [1], "cached.txt": [0, 1, 2] };
  for (const [name, text] of Object.entries({ "b.txt": "2", "cached.txt": "10", ...ofPools })) {
    project.write(name, "7");
    expect(await map.outdated()).toEqual({ [name]: callsOf[name as "b.txt"] ?? [2] });
    project.write(name, text);
  }
  project.write("optional.txt", "");
  expect(await map.outdated()).toEqual({ "optional.txt": [2] });
});

it("tracks files that compiled code and subprocesses read", async () => {
  using project = new FunctionProject({
    ...{ "a.c.txt": "1", "b.c.txt": "2", "a.cat.txt": "3", "b.cat.txt": "4" },
    "f.py": `${start}
import ctypes, subprocess
libc = ctypes.CDLL(None)
def f(name):
    file = libc.open(bytes(HERE / f"{name}.c.txt"), os.O_RDONLY)
    first = int(os.read(file, 100))
    os.close(file)
    subprocess.run(["cp", HERE / f"{name}.cat.txt", HERE / "scratch"], check=True)
    return first + int((HERE / "scratch").read_text())
`,
  });
  const map = mapIn(project, ["a", "b"]);
  expect(await map.update()).toEqual([4, 6]);
  expect(await map.outdated()).toEqual({});
  project.write("a.c.txt", "10");
  project.write("b.cat.txt", "40");
  expect(await map.outdated()).toEqual({ "a.c.txt": [0], "b.cat.txt": [1] });
  expect(await map.update()).toEqual([13, 42]);
});

itInSoak("calls run the submitted modules, and others are recorded as they ran", async () => {
  using project = new FunctionProject({
    "lib/stored.py": "VALUE = 1",
    "lib/late.py": "VALUE = 10",
    "f.py": `${start}
sys.path.insert(0, str(HERE / "lib"))
def f(x):
    os.rename(HERE / "lib/stored.py", HERE / "away")
    try: import stored
    finally: os.rename(HERE / "away", HERE / "lib/stored.py")
    return stored.VALUE + __import__("la" + "te").VALUE`,
  });
  const late = project.path("lib/late.py");
  utimesSync(late, 1e9, 1e9);
  execFileSync(testedPython(), ["-m", "py_compile", late]);
  // With the same size and time, Python takes the bytecode for valid.
  project.write("lib/late.py", "VALUE = 20");
  utimesSync(late, 1e9, 1e9);
  const map = mapIn(project, [0]);
  expect(await map.update()).toEqual([21]);

  project.write("lib/late.py", "VALUE = oops");
  expect(await map.outdated()).toEqual({ "late.py": [0] });
  await expect(map.update()).rejects.toThrow("oops");
  project.write("lib/late.py", "VALUE = 30");
  expect(await map.update()).toEqual([31]);
  expect(await map.outdated()).toEqual({});
});

itInSoak(
  "after an undone edit, a result is valid again unless its failed call overwrote its file",
  async () => {
    const saves = `if x == "writes": (HERE / "made").write_text("good")`;
    const good = `${start}def f(x):\n  ${saves}\n  return x`;
    using project = new FunctionProject({ "f.py": good });
    const map = mapIn(project, ["prints", "writes"]);
    await map.update();
    const writes = `if x == "writes": os.write(DESCRIPTOR, b"x")`;
    const opens = `DESCRIPTOR = os.open(HERE / "made", os.O_WRONLY | os.O_CREAT)`;
    project.write("f.py", `${start}${opens}\ndef f(x):\n  print(x)\n  ${writes}\n  oops`);
    await expect(map.update()).rejects.toThrow("oops");
    project.write("f.py", good);
    const again = new ParallelMap(python(`${project.path("f.py")}:f`), ["prints", "writes"]);
    const plan = await again.plan({ outputDir: project.path("out"), python: testedPython() });
    expect(plan).toMatchObject({ kept: 1, unfinished: 1 });
  },
);

itInSoak("a named module is resumed from its stored source", async () => {
  using project = new FunctionProject({
    "lab/__init__.py": "",
    "lab/fit.py": "import os\ndef f(x):\n    assert os.environ.get('GO')\n    return x * 2",
  });
  expect((await project.acme(["map", "lab.fit:f", "-i", "4,5", "-o", "out"])).exitCode).toBe(1);
  project.write("lab/fit.py", "def f(x");
  const { stderr } = await project.acme(["resume", "out"], { GO: "1" });
  expect(stderr).toContain("the version of f that is stored");
  const rows = await (await readResults(project.path("out"))).rows();
  expect(rows.map((row) => row.result_0)).toEqual([8, 10]);
});
