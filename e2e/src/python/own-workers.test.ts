// Python functions on our own workers, which need only an interpreter: what a file may import, how
// arguments and results are transferred, and that a call which dies or hangs affects no other.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  Client,
  type ComputeMapOptions,
  grid,
  kwargs,
  LocalCluster,
  localClusterSetup,
  ParallelMap,
  type PythonException,
  type PythonObject,
  python,
  readResults,
  shared,
} from "@acme/client";
import { execa } from "execa";
import { afterAll, beforeAll, expect, it } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { pythonFor } from "./site.js";
import { testedPython } from "./tested-python.js";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "acme-own-python-"));
/** Without any package. */
const bare = join(folder, "env", "bin", "python");
let client: Client;

beforeAll(async () => {
  execFileSync(testedPython(), ["-m", "venv", "--without-pip", join(folder, "env")]);
  const cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  client = await Client.connect(cluster, { closesCluster: true });
});

afterAll(async () => {
  await client.close();
  rmSync(folder, { recursive: true, force: true });
});

function project(files: Record<string, string>): string {
  const place = mkdtempSync(join(folder, "project-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(place, name), text);
  return place;
}

/** Tests know which of these they have. */
type Outcome = number & {
  readonly error: PythonException & { readonly code: string };
  readonly logTail: string;
  readonly sum: number;
  readonly model: PythonObject;
};

/** The value of each call, or its failure. */
async function outcomes(text: string, args: unknown[], options: ComputeMapOptions = {}) {
  const fn = python(`${join(project({ "analysis.py": text }), "analysis.py")}:f`);
  const given = { client, python: bare, progress: false, output: "memory", ...options } as const;
  const all: unknown[] = [];
  for await (const call of new ParallelMap(fn, ...args).run({ ...given, onError: "continue" })) {
    all[call.index] = call.status === "failed" ? call : (call as { value?: unknown }).value;
  }
  return all as Outcome[];
}

const isRunning = (pid: number) =>
  existsSync(`/proc/${pid}`) && !/\) Z/.test(readFileSync(`/proc/${pid}/stat`, "utf8"));

it("a crash, an endless loop and sys.exit each fail one call", async () => {
  const text = `
import ctypes, os, sys, threading
def f(x):
    assert threading.current_thread() is threading.main_thread()
    if x == 1: ctypes.string_at(0)
    while x == 3: pass
    if x == 5: sys.exit(3)
    if x == 7: os._exit(0)
    return os.getpid()`;
  const all = await outcomes(text, [[0, 1, 2, 3, 4, 5, 6, 7, 8]], { timeLimitMs: 3_000 });
  expect(all.map((one) => one.error?.pythonType ?? one.error?.code ?? "done")).toEqual([
    ...["done", "PYTHON_CRASHED", "done", "CALL_TIMEOUT", "done"],
    ...["builtins.RuntimeError", "done", "PYTHON_CRASHED", "done"],
  ]);
  expect(all[1]?.error.message).toContain("SIGSEGV");
  expect(all[1]?.logTail).toMatch(/analysis\.py", line 5 in f/);
  expect(all[5]?.error.message).toContain("sys.exit(3)");
  expect(isRunning(Number(all[2]))).toBe(false);
});

it("the file is imported once, outside of the time limit, and calls have their own logs", async () => {
  const text = `
import ctypes, os, subprocess, time
time.sleep(2)
made = []
def f(x):
    made.append(x)
    print("python", x)
    subprocess.run(["echo", "program", str(x)])
    ctypes.CDLL(None).printf(b"c %d\\n", x)
    return {"made": len(made), "id": os.environ["ACME_TASK_ID"], "seed": int(os.environ["ACME_SEED"]),
            "threads": os.environ["OMP_NUM_THREADS"]}`;
  const outputDir = join(folder, "logs");
  await outcomes(text, [[0, 1, 2]], { output: "files", outputDir, timeLimitMs: 1_500, seed: 7 });
  const rows = await (await readResults(outputDir)).rows();
  expect(rows.map(({ made }) => made).sort()).toEqual([1, 2, 3]);
  expect(rows.map(({ id, threads }) => `${id} ${threads}`)).toEqual(["0 1", "1 1", "2 1"]);
  // The import takes two seconds, and counts for no call.
  expect(Math.max(...rows.map(({ seconds }) => Number(seconds)))).toBeLessThan(2);
  expect(new Set(rows.map(({ seed }) => seed)).size).toBe(3);
  for (const x of [0, 1, 2]) {
    const log = readFileSync(join(outputDir, ".acme", "logs", `f_${x}.log`), "utf8");
    expect(log).toBe(`python ${x}\nprogram ${x}\nc ${x}\n`);
  }
});

it("a call that uses too much memory is killed without affecting others", async () => {
  const shape = {
    nWorkers: 1,
    threadsPerWorker: 1,
    memoryLimit: "500 MB",
    logLevel: "silent",
  } as const;
  await using small = await Client.connect(await LocalCluster.start(shape), {
    closesCluster: true,
  });
  const text =
    "import time\ndef f(x):\n    held = b'x' * x\n    time.sleep(30 * (x > 2))\n    return x";
  const [first, large, last] = await outcomes(text, [[1, 9e8, 2]], { client: small });
  expect([first, large?.error.message, last]).toEqual([1, expect.stringContaining("memory"), 2]);
});

it("cancelling a map stops the function and its child processes", async () => {
  const file = join(folder, "pids");
  const text = `
import os, subprocess
def f(path):
    child = subprocess.Popen(["sleep", "600"])
    with open(path, "w") as out: out.write(f"{os.getpid()} {child.pid}")
    child.wait()`;
  const stop = new AbortController();
  const map = outcomes(text, [[file]], { signal: stop.signal }).catch(() => "cancelled");
  await expect.poll(() => existsSync(file) && readFileSync(file, "utf8")).toMatch(/\d \d/);
  stop.abort();
  expect(await map).toBe("cancelled");
  const pids = readFileSync(file, "utf8").split(" ").map(Number);
  await expect.poll(() => pids.filter(isRunning)).toEqual([]);
});

it.for([
  ["lr, depth", "lr * depth", [2, 6]],
  ["depth, lr=9, scale=10", "lr * depth * scale", [20, 60]],
  ["**given", "given['lr']", [1, 3]],
  ["row", "row['lr']", [1, 3]],
  ["config, depth=0", "config['depth'] + depth", [2, 2]],
] as const)("named inputs reach def f(%s)", async ([parameters, value, expected]) => {
  const text = `def f(${parameters}):\n    return ${value}`;
  expect(await outcomes(text, [grid({ lr: [1, 3], depth: [2] })])).toEqual(expected);
});

it("a coroutine is awaited, and a generator gives a list", async () => {
  expect(await outcomes("async def f(x):\n    return x", [[1]])).toEqual([1]);
  expect(await outcomes("def f(x):\n    yield from range(x)", [[2]])).toEqual([[0, 1]]);
});

it("a dict after other arguments stays a dict, and a misspelt name is not dropped", async () => {
  const options = "def f(x, options):\n    return x + options['x']";
  expect(await outcomes(options, [[1, 2], { x: 10 }])).toEqual([11, 12]);
  const train = "def f(lr=0.1, depth=3):\n    return lr * depth";
  expect(await outcomes(train, [[kwargs({ depth: 10 })]])).toEqual([1]);
  const [misspelt] = await outcomes(train, [[{ lrr: 1, depth: 2 }]]);
  expect(misspelt?.error.stack).toMatch(/unexpected keyword argument 'lrr'.*\*\*_/s);
});

it("a traceback has only the user's frames, and a missing module gets no pip command", async () => {
  const text =
    "def inner(x):\n    return 1 / x\ndef f(x):\n    if x: import helpers\n    return inner(x)";
  const [divided, imported] = await outcomes(text, [[0, 1]]);
  expect(divided?.error).toMatchObject({ name: "ZeroDivisionError", message: "division by zero" });
  expect(divided?.error.traceback.match(/File ".*\n.*/g)).toEqual([
    expect.stringMatching(/analysis\.py", line 5, in f\n +return inner\(x\)/),
    expect.stringMatching(/analysis\.py", line 2, in inner\n +return 1 \/ x/),
  ]);
  expect(imported?.error.message).toContain(`No module named 'helpers', for ${bare}`);
  expect(imported?.error.message).not.toContain("pip");
});

it("arrays arrive intact, and a call that modifies a shared one affects no other", async (context) => {
  const text = `
import numpy as np
def f(k, base):
    base += k
    return np.asfortranarray(base.reshape(300, 400)), base[::2].astype("f4"), k`;
  const base = Float64Array.from({ length: 120_000 }, (_, i) => i);
  const outputDir = join(folder, "arrays");
  const options = { output: "files", outputDir, python: pythonFor(context) } as const;
  await outcomes(text, [[1, 2, 3], shared(base)], options);
  const plus = base.map((x) => x + 3);
  expect(await (await readResults(outputDir)).value(2)).toEqual([
    { data: plus, shape: [300, 400], dtype: "float64" },
    Float32Array.from(plus.filter((_, i) => i % 2 === 0)),
    3,
  ]);
});

it("the file's classes and functions can be pickled, for results and for multiprocessing", async () => {
  const text = `
import multiprocessing
class Model: pass
def square(x): return x * x
def f(x):
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        return {"sum": sum(pool.map(square, [x, x])), "model": Model()}`;
  const [result] = await outcomes(text, [[3]]);
  expect([result?.sum, result?.model.typeName]).toEqual([18, "analysis.Model"]);
  const [again] = await outcomes(text, [[result?.model]]).catch((error) => [{ error }]);
  expect(again?.error.message).toContain("path of its .pickle file");
});

itInSoak("a dry run and an estimate include Python's memory", async () => {
  const map = new ParallelMap(python.source("def f(x):\n    return len(b'x' * x)", "f"), [3e8]);
  expect((await map.dryRun({ python: bare })).memoryBytes).toBeGreaterThan(3e8);
  expect((await map.estimate({ python: bare })).memoryPerTask).toBeGreaterThan(3e8);
  expect(await map.compute({ python: bare, debug: true, output: "memory" })).toEqual([3e8]);
});

it("a current client without Dask's workers needs no option", async () => {
  await using _ = await localClusterSetup({ nWorkers: 1 });
  const map = new ParallelMap(python("math:sqrt"), [4, 9]);
  expect(await map.compute({ output: "memory", progress: false })).toEqual([2, 3]);
});

it("acme map runs a Python file, detects an edited sibling module, and resumes", async () => {
  const cwd = project({ "subjects.csv": "subject,age\n007,30\n012,40\n" });
  mkdirSync(join(cwd, "code"));
  const write = (name: string, text: string) => writeFileSync(join(cwd, "code", name), text);
  write("rates.py", "rate = 2\n");
  const fit = `
import sys
from rates import rate
def fit(subject, age):
    return {"score": age * rate, "who": subject, "env": sys.prefix}
if __name__ == "__main__":
    raise SystemExit("not as a script")`;
  write("analysis.py", fit);
  const run = (env: object, ...words: string[]) =>
    execa(process.execPath, [program, ...words], { cwd, env: { ...env }, reject: false });
  const env = join(folder, "env");
  const words = ["-i", "subjects.csv", "-o", "out", "-w", "1", "--local"];
  const scores = async () => {
    const rows = await (await readResults(join(cwd, "out"))).rows();
    return rows.map((row) => [row.who, row.score, row.env].join());
  };
  await run({ VIRTUAL_ENV: env }, "map", "code/analysis.py#fit", ...words);
  expect(await scores()).toEqual([`007,60,${env}`, `012,80,${env}`]);
  write("rates.py", "rate = 10\n");
  expect((await run({}, "resume", "out", "--dry-run")).stderr).toContain("rates.py");
  expect((await run({}, "resume", "out", "--update")).stderr).toContain(`--python '${bare}'`);
  expect(await scores()).toEqual([`007,300,${env}`, `012,400,${env}`]);

  write("broken.py", "def fit(:\n");
  for (const [target, more, message] of firstInCi(1, [
    ["code/analysis.py#fitt", [], "has no fitt: did you mean fit?"],
    ["code/broken.py#fit", [], "SyntaxError"],
    ["code/analysis.py", [], "as code/analysis.py#compute"],
    ["code/analysis.py#fit", ["--python", "python99"], "there is no python99"],
  ] as const)) {
    const { exitCode, stderr } = await run({}, "map", target, "-i", "1,2", "-o", "no", ...more);
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining(message)]);
  }
  expect(existsSync(join(cwd, "no", ".acme"))).toBe(false);
});

itInSoak(
  "passes a single named input by value, and reuses the results of a JavaScript program's map",
  async () => {
    const cwd = project({ "a.py": "def f(x):\n    return 2 * x\n" });
    const run = (...words: string[]) =>
      execa(process.execPath, [program, ...words, "--python", bare, "-w", "1", "--local"], { cwd });
    await run("map", "a.py#f", "-i", "x=1,2", "-o", "named");
    await run("resume", "named", "--function", "a.py#f", "--redo", "0");
    const rows = await (await readResults(join(cwd, "named"))).rows();
    expect(rows.map((row) => row.result_0)).toEqual([2, 4]);

    const options = { client, python: bare, outputDir: join(cwd, "plain"), progress: false };
    await new ParallelMap(python(`${join(cwd, "a.py")}:f`), [1, 2]).compute(options);
    const { stderr } = await run("map", "a.py#f", "-i", "1,2", "-o", "plain");
    expect(stderr).toContain("all 2 results already exist");
  },
);
