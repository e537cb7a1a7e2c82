// When the process of a Python function is replaced, how it ends, and that its memory is shown.
// What a call sees inside it is tested in `own-script.test.ts`.
import { existsSync } from "node:fs";
import { Client, command, LocalCluster, ParallelMap, readResults } from "@acme/client";
import { execa } from "execa";
import { afterAll, beforeAll, expect, it } from "vitest";
import { FunctionProject, program } from "./function-project.js";

let client: Client;

beforeAll(async () => {
  const shape = { nWorkers: 1, threadsPerWorker: 1, memoryLimit: "600 MB" } as const;
  const cluster = await LocalCluster.start({ ...shape, logLevel: "silent" });
  client = await Client.connect(cluster, { closesCluster: true });
});

afterAll(() => client.close());

const writer = `
import atexit, os, subprocess, threading, time
os.chdir(os.path.dirname(__file__))
out = open("rows", "a")
copy = subprocess.Popen("exec cat >> copied", shell=True, stdin=subprocess.PIPE)
def last():
    time.sleep(0.3)
    out.write("exit\\n")
    copy.communicate(b"copied\\n")
atexit.register(last)
def late():
    threading.main_thread().join()
    out.write("thread\\n")
threading.Thread(target=late).start()
made = []
def f(x):
    while x == "hang": time.sleep(1)
    made.append(x)
    out.write(f"{x}\\n")
    return len(made)`;

it("each process has run its normal exit steps when acme map returns", async () => {
  using project = new FunctionProject({ "a.py": writer });
  await project.acme(["map", "a.py#f", "-i", "7:8", "-o", "out"]);
  expect([project.read("rows"), project.read("copied")]).toEqual(["7\nthread\nexit\n", "copied\n"]);
});

it("a process ends after callsPerProcess calls, before the next one starts", async () => {
  using project = new FunctionProject({ "a.py": writer });
  const options = { client, callsPerProcess: 2, parallelism: 1 };
  expect(await project.values("a.py", [7, 7, 7], options)).toEqual([1, 2, 1]);
  expect(project.read("rows")).toBe("7\n7\nthread\nexit\n");
});

it("reuseProcesses imports the file again in the same process, until it is edited", async () => {
  const text =
    "import os\nmade = []\ndef f(x):\n    made.append(x)\n    return [os.getpid(), made]";
  using project = new FunctionProject({ "a.py": text });
  const call = async (x: number) =>
    ((await project.values("a.py", [x], { client, reuseProcesses: true })) as unknown[][])[0]!;
  const [pid] = await call(1);
  expect(await call(2)).toEqual([pid, [2]]);
  project.write("a.py", text.replace("[]", "[0]"));
  const [other, made] = await call(3);
  expect([other === pid, made]).toEqual([false, [0, 3]]);
});

it("a resumed run keeps --calls-per-process", async () => {
  using project = new FunctionProject({ "a.py": "import os\ndef f(x): return os.getpid()" });
  await project.acme(["map", "a.py#f", "-i", "0:4", "-o", "out", "--calls-per-process", "1"]);
  const { stderr } = await project.acme(["resume", "out", "--redo", "0,1,2,3"]);
  expect(stderr).toContain("--calls-per-process 1");
  const rows = await (await readResults(project.path("out"))).rows();
  expect(new Set(rows.map((row) => row.result_0)).size).toBe(4);
});

it("stopping a call does not lose the buffered output of earlier ones", async () => {
  using project = new FunctionProject({ "a.py": writer });
  const options = { client, timeLimitMs: 500, onError: "continue", parallelism: 1 } as const;
  expect(await project.values("a.py", [7, "hang"], options)).toEqual([1, undefined]);
  expect(project.read("rows")).toBe("7\nthread\nexit\n");
});

it("a process that does not end is killed after the grace period", async () => {
  using project = new FunctionProject({
    "a.py": "import atexit, os, time\natexit.register(time.sleep, 600)\nf = lambda x: os.getpid()",
  });
  const options = { client, callsPerProcess: 1, gracePeriodMs: 200 };
  const pids = (await project.values("a.py", [0, 1], options)) as number[];
  await expect.poll(() => pids.filter((pid) => existsSync(`/proc/${pid}`))).toEqual([]);
});

it("callsPerProcess changes nothing for a program, and is refused for JavaScript", async () => {
  const options = { client, callsPerProcess: 1, output: "memory", progress: false } as const;
  expect(await new ParallelMap(command("printf", ["{0}"]), ["a"]).compute(options)).toEqual(["a"]);
  await expect(new ParallelMap((x: number) => x, [1]).compute(options)).rejects.toThrow(
    "callsPerProcess is for Python functions",
  );
});

const leaking = `
import os, time
kept = []
def f(megabytes):
    with open(__file__ + ".starts", "a") as file: file.write("x")
    kept.append(b"x" * (megabytes * 1_000_000))
    time.sleep(30 if sum(map(len, kept)) > 560e6 else 0)
    return len(kept)`;

it("a process that has grown is replaced before it fails a call", async () => {
  using project = new FunctionProject({ "a.py": leaking });
  const counts = (await project.values("a.py", Array(10).fill(70), { client })) as number[];
  expect(Math.max(...counts)).toBeGreaterThan(2);
  expect(project.read("a.py.starts")).toHaveLength(10);
});

it("a call that is killed for memory in a used process gets one attempt in a new one", async () => {
  using project = new FunctionProject({ "a.py": leaking });
  const options = { client, onError: "continue", parallelism: 1, timeLimitMs: 20_000 } as const;
  expect(await project.values("a.py", [300, 300, 700], options)).toEqual([1, 1, undefined]);
  expect(project.read("a.py.starts")).toHaveLength(5);
});

it("the status includes Python's memory and CPU, and the worker's own figure does not", async () => {
  using project = new FunctionProject({
    "a.py": `
import os
def f(x):
    held = b"x" * 250_000_000
    while not os.path.exists(__file__ + ".end"): pass`,
  });
  const running = project.values("a.py", [0], { client });
  try {
    const shown = async () => {
      const words = [program, "status", client.schedulerAddress, "--json"];
      const [worker] = JSON.parse((await execa(process.execPath, words)).stdout).workers;
      return { hasMemory: worker.memoryBytes > 250e6, isBusy: worker.cpuPercent > 15 };
    };
    await expect.poll(shown, { timeout: 30_000 }).toEqual({ hasMemory: true, isBusy: true });
    const [worker] = Object.values((await client.schedulerInfo()).workers);
    expect(worker).toMatchObject({ status: "running" });
    expect(new Map(worker?.metrics as never).get("memory")).toBeLessThan(250e6);
  } finally {
    project.write("a.py.end", "");
    await running;
  }
});
