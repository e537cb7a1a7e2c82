// Maps over Python functions: output goes to the calls' logs, results are stored as ACME stores
// them, and Python-only values are still returned.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  Client,
  grid,
  LocalCluster,
  MapError,
  ParallelMap,
  PythonObject,
  python,
  readResults,
  readSerialized,
} from "@acme/client";
import * as h5wasm from "h5wasm/node";
import { afterAll, expect, it, vi } from "vitest";
import type { SkippableContext } from "../skip-with-reason.js";
import { pythonFor } from "./site.js";

const folder = mkdtempSync(join(tmpdir(), "acme-python-map-"));
let started: Promise<{ cluster: LocalCluster; client: Client }> | undefined;

/** The client of a cluster that all tests share: one Python worker, which makes two calls at once. */
async function connected(context: SkippableContext): Promise<Client> {
  const executable = pythonFor(context);
  started ??= (async () => {
    const workers = { workers: 1, threadsPerWorker: 2, executable };
    const cluster = await LocalCluster.start({ nWorkers: 1, python: workers });
    return { cluster, client: await Client.connect(cluster) };
  })();
  return (await started).client;
}

afterAll(async () => {
  const { client, cluster } = (await started) ?? {};
  await client?.close();
  await cluster?.close();
  rmSync(folder, { recursive: true, force: true });
});

const logsOf = (outputDir: string): Record<string, string> => {
  const logs = join(outputDir, ".acme", "logs");
  const read = (name: string) => readFileSync(join(logs, name), "latin1");
  return Object.fromEntries(readdirSync(logs).map((name) => [name, read(name)]));
};

const printing = `
import logging, sys, threading, time
from concurrent.futures import ThreadPoolExecutor

logging.basicConfig(format="%(message)s", level=logging.INFO)

def chatty(x):
    print(f"{x} begins")
    time.sleep(0.2)
    logging.info(f"{x} logs")
    print(f"{x} on stderr", file=sys.stderr)
    sys.stdout.buffer.write(b"%d bytes \\xff\\n" % x)
    thread = threading.Thread(target=print, args=(f"{x} in a thread",))
    thread.start()
    thread.join()
    with ThreadPoolExecutor(1) as pool:
        pool.submit(print, f"{x} in a pool").result()
    print(f"{x} ends", end="")
    if x == 3:
        raise ValueError("three") from KeyError("the cause")
    return x
`;

const printed = (x: number) =>
  [
    ...[`${x} begins`, `${x} logs`, `${x} on stderr`, `${x} bytes \xff`],
    ...[`${x} in a thread`, `${x} in a pool`, `${x} ends`],
  ].join("\n");

it("a call's output is in its log and its failure report, and is shown on request", async (context) => {
  const client = await connected(context);
  const outputDir = join(folder, "printed");
  const lines: string[] = [];
  const spy = vi.spyOn(process.stderr, "write").mockImplementation((line) => {
    lines.push(String(line));
    return true;
  });
  const map = new ParallelMap(python.source(printing, "chatty"), [1, 2, 3, 4]);
  const failed = await map
    .compute({ client, outputDir, verbose: true })
    .catch((error: MapError) => error)
    .finally(() => spy.mockRestore());
  const logs = [1, 2, 3, 4].map((x, i) => [`chatty_${i}.log`, printed(x)]);
  expect(logsOf(outputDir)).toEqual(Object.fromEntries(logs));
  expect(failed).toBeInstanceOf(MapError);
  const [failure] = (failed as MapError).failures;
  expect(failure?.logTail).toBe(printed(3).replace("\xff", "\ufffd"));
  expect((failed as MapError).message).toMatch(
    /KeyError: .the cause.*direct cause.*ValueError: three/s,
  );
  expect((failed as MapError).message).not.toMatch(/_acme_|acme output/);
  for (const x of [1, 2, 3, 4]) expect(lines.join("")).toContain(`[chatty ${x - 1}] ${x} ends\n`);
});

it("a packed run stores logs in packs, and shows them only on request", async (context) => {
  const client = await connected(context);
  const outputDir = join(folder, "packed");
  const spy = vi.spyOn(process.stderr, "write").mockImplementation(() => true);
  const map = new ParallelMap(python.source(printing, "chatty"), [1, 3]);
  const computing = map.compute({ client, outputDir, output: "packed", onError: "continue" });
  const shown = await computing
    .then(() => spy.mock.calls.join(""))
    .finally(() => spy.mockRestore());
  const results = await readResults(outputDir);
  expect([await computing, await results.value(0)]).toEqual([join(outputDir, "chatty.h5"), 1]);
  expect(await results.log(0)).toBe(printed(1).replace("\xff", "\ufffd"));
  expect(Object.keys(logsOf(outputDir)).filter((name) => !name.endsWith(".pack"))).toEqual([]);
  expect(shown).not.toContain("[chatty");
});

it("a subprocess's output goes to the log of the only running call", async (context) => {
  const client = await connected(context);
  const outputDir = join(folder, "programs");
  const text = `
import os, subprocess
def runs(x):
    print("before")
    subprocess.run(["echo", "echoed"], check=True)
    os.write(2, b"written\\n")
    print("after")
`;
  await new ParallelMap(python.source(text, "runs"), [1]).compute({
    ...{ client, outputDir, progress: false },
  });
  expect(logsOf(outputDir)).toEqual({ "runs_0.log": "before\nechoed\nwritten\nafter\n" });
});

const results = `
import decimal
import numpy as np

def pair(x):
    return x, x / 2
def arrays(x):
    return np.ones((2, 3), dtype="float32"), np.arange(3, dtype="int16"), "note", True
def integer(x):
    return x
def numbers(x):
    return [1, 2, 3]
def text(x):
    return "\u00e9"
def imaginary(x):
    return complex(x, 2)
def single(x):
    return np.float32(x)
def generated(x):
    yield 1
    yield 2
`;

/** h5wasm has no name for booleans. */
const bool = "unknown";

it.for<[string, [type: string, shape: number[]][]]>([
  [
    "pair",
    [
      ["<q", []],
      ["<d", []],
    ],
  ],
  [
    "arrays",
    [
      ["<f", [2, 3]],
      ["<h", [3]],
      ["A4", []],
      [bool, []],
    ],
  ],
  ["integer", [["<q", [1]]]],
  ["numbers", [["<q", [3]]]],
  ["text", [["S2", [1]]]],
  ["imaginary", [["compound", [1]]]],
  ["single", [["<f", [1]]]],
  ["generated", [["<q", [2]]]],
])("%s is stored as ACME would", async ([name, expected], context) => {
  const client = await connected(context);
  const outputDir = join(folder, name);
  const [path = ""] = await new ParallelMap(python.source(results, name), [4]).compute({
    ...{ client, outputDir, progress: false },
  });
  await h5wasm.ready;
  const stored = new h5wasm.File(path, "r");
  const found = stored.keys().map((key) => {
    const { dtype, shape } = stored.get(key) as h5wasm.Dataset;
    return [typeof dtype === "string" ? dtype : "compound", shape];
  });
  stored.close();
  expect(found).toEqual(expected);
});

it("a Python-only value is a handle in JavaScript, and a pickle in files", async (context) => {
  const client = await connected(context);
  const text = `
import dataclasses, numpy
@dataclasses.dataclass
class Report:
    total: float
def report(x):
    return numpy.ones(2), Report(x + 0.5)
def total(pair):
    return pair[1].total
`;
  const report = python.source(text, "report");
  const total = python.source<(report: unknown) => number>(text, "total");
  const quiet = { client, progress: false } as const;
  const values = await new ParallelMap(report, [1, 2]).compute({ ...quiet, output: "memory" });
  expect(values[1]).toEqual([Float64Array.of(1, 1), expect.any(PythonObject)]);
  expect(await client.submit(total, [values[1]]).result()).toBe(2.5);
  const outputDir = join(folder, "reports");
  const paths = await new ParallelMap(report, [1, 2]).compute({ ...quiet, outputDir });
  expect(paths).toEqual([0, 1].map((i) => join(outputDir, `report_payload/report_${i}.pickle`)));
  const program = "import pickle, sys; print(pickle.load(open(sys.argv[1], 'rb'))[1])";
  const read = execFileSync(pythonFor(context), ["-c", program, paths[0] as string]);
  expect(String(read)).toBe("Report(total=1.5)\n");
  expect(await client.submit(total, [await readSerialized(paths[0] as string)]).result()).toBe(1.5);
  // They are results like any others.
  expect(await new ParallelMap(report, [1, 2]).compute({ ...quiet, outputDir })).toEqual(paths);
});

it("a function that calls sys.exit fails only its own call", async (context) => {
  const client = await connected(context);
  const text = "import sys\ndef leaves(x):\n    sys.exit(x)\n";
  const left = client.submit(python.source<(x: number) => never>(text, "leaves"), [3]);
  await expect(left.result()).rejects.toThrow("leaves called sys.exit(3)");
});

it("the error for an unknown function names its location and similar names", async (context) => {
  const client = await connected(context);
  const file = join(folder, "analysis.py");
  writeFileSync(file, "def compute(x):\n    return x\n");
  const messageOf = (fn: (x: number) => unknown) =>
    client
      .submit(fn, [1])
      .result()
      .catch((error: Error) => error.message);
  expect(await messageOf(python(`${file}:compuet`))).toBe(
    `${file} has no compuet: did you mean compute?`,
  );
  expect(await messageOf(python(`${file}:z`))).toBe(`${file} has no z: the functions are compute`);
  expect(await messageOf(python("math:sqr"))).toContain("math has no sqr: did you mean sqrt");
  expect(await messageOf(python("no.such:f"))).toMatch(
    /No module named 'no'.*install the package.*no\/such\.py/,
  );
  expect(await messageOf(python.source("import nothere", "f"))).toMatch(/'nothere'(?!.*pip)/);
  writeFileSync(file, "\ndef compute(x:\n    return x\n");
  expect(await messageOf(python(`${file}:compute`))).toContain(`(${file}, line 2): def compute(x:`);
});

it("named inputs are keyword arguments on Dask's workers too", async (context) => {
  const options = { client: await connected(context), output: "memory", progress: false } as const;
  const text = "def f(lr, depth):\n    return lr * depth\ndef g(row):\n    return row['lr']";
  const sweep = (name: string) =>
    new ParallelMap(python.source(text, name), grid({ lr: [1, 3], depth: [2] })).compute(options);
  expect([await sweep("f"), await sweep("g")]).toEqual([
    [2, 6],
    [1, 3],
  ]);
  const rowAndShared = new ParallelMap(python.source(text, "f"), [{ lr: 5 }], { depth: 2 });
  expect(await rowAndShared.compute(options)).toEqual([10]);
});

const nap = python.source("import time\ndef nap(s):\n    time.sleep(s)\n    return s\n", "nap");

it.for(["memory", "none", "files"] as const)(
  "the duration of a call counts its time in Python, without its wait: output %s",
  async (output, context) => {
    const client = await connected(context);
    const outputDir = join(folder, `timed-${output}`);
    const seconds = [1, 1, 0];
    const durations: number[] = [];
    const run = new ParallelMap(nap, seconds).run({ client, output, outputDir, progress: false });
    for await (const call of run) {
      if (call.status === "done") durations[call.index] = call.durationMs as number;
    }
    expect(durations.map((ms) => Math.floor(ms / 1000))).toEqual(seconds);
  },
);
