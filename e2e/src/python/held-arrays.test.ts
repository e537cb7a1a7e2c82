// Python writes large result arrays directly to their files. Tests which arrays qualify, and that
// any fault leaves either the right result or none. The function wraps `os.pwrite` to observe the
// writes and inject faults.
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  Client,
  type ComputeMapOptions,
  LocalCluster,
  ParallelMap,
  python,
  readSerialized,
  verify,
} from "@acme/client";
import { asArray, inspectFile, readDataset } from "@acme/hdf5";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ChaosSite } from "../map/chaos-site.js";
import type { SkippableContext } from "../skip-with-reason.js";
import { itInSoak } from "../soak-mode.js";
import { pythonFor } from "./site.js";

const length = 100_000;
const text = `
import collections, os, resource, signal, tempfile, time
import numpy as np

Pair = collections.namedtuple("Pair", "first second")
pwrite, ftruncate = os.pwrite, os.ftruncate
limit = resource.getrlimit(resource.RLIMIT_NOFILE)
VALUES = {
    "tuple": lambda a: (a, 1.5, a, a.reshape(100, -1).T.T[:, ::2]),
    "named": lambda a: Pair(a, a + 0),
    "dict": lambda a: {"n": 1, "deep": [{"a": a}]},
    "beside a dict": lambda a: (a, {"a": a + 0}),
    "rows": lambda a: [a, {}, [a, a]],
    "object": lambda a: collections.deque([a]),
}

def f(case, i):
    resource.setrlimit(resource.RLIMIT_NOFILE, limit)
    a = np.arange(${length}.0) + i
    log = os.environ["ACME_OUTPUT_DIR"] + f".{case}.{i}"
    is_first = os.environ["ACME_ATTEMPT"] == "1"
    writes = []

    def troubled(fd, data, at):
        if len(data) < 10_000:
            return pwrite(fd, data, at)
        writes.append(at)
        if case == "full" and len(writes) == 2:
            os.dup2(os.open("/dev/full", os.O_WRONLY), fd)
        if case == "changing":
            a[:] += 1
        if case == "killed" and is_first and len(writes) == 2:
            os.kill(os.getpid(), signal.SIGKILL)
        if case in ("slow", "stuck") and len(writes) == 2:
            time.sleep(1.2 if case == "slow" else 600)
        os.system(f"echo {len(data)} >> '{log}'")
        return pwrite(fd, data, at)

    def in_a_copy(fd, size):
        """As an overlay file system does when a file is opened for writing."""
        with tempfile.TemporaryFile() as copy:
            os.dup2(copy.fileno(), fd)
        ftruncate(fd, size)

    os.pwrite = troubled
    os.ftruncate = lambda fd, size: (in_a_copy if case == "overlay" and size else ftruncate)(fd, size)
    if case == "unseen":
        resource.setrlimit(resource.RLIMIT_NOFILE, (3, limit[1]))
    return VALUES.get(case, lambda a: a)(a)
`;

const root = mkdtempSync(join(tmpdir(), "acme-held-"));
writeFileSync(join(root, "arrays.py"), text);
const fn = python(`${join(root, "arrays.py")}:f`);
let client: Client;

beforeAll(async () => {
  const cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  client = await Client.connect(cluster, { closesCluster: true });
});

afterAll(async () => {
  await client.close();
  rmSync(root, { recursive: true, force: true });
});

async function run(context: SkippableContext, cases: string[], options: ComputeMapOptions) {
  const { outputDir = "" } = options;
  const all = { client, python: pythonFor(context), progress: false, ...options } as const;
  const errors: Record<string, { code?: string }> = {};
  const map = new ParallelMap(fn, cases, [...cases.keys()]);
  for await (const call of map.run({ ...all, onError: "continue" })) {
    if (call.status === "failed") errors[cases[call.index] as string] = call.error as never;
  }
  /** In arrays, by Python. */
  const written = cases.map((name, i) => {
    const log = `${outputDir}.${name}.${i}`;
    const sizes = existsSync(log) ? readFileSync(log, "utf8").trim().split("\n") : [];
    return sizes.reduce((sum, size) => sum + Number(size), 0) / (8 * length);
  });
  return { errors, written, payload: join(outputDir, "f_payload") };
}

async function arrayIn(path: string, name = "result_0") {
  const [summary] = (await inspectFile(path, [name]))?.datasets ?? [];
  return (await readDataset(path, summary as never))?.data as Float64Array;
}

const startIn = async (path: string) =>
  (await inspectFile(path, ["result_0"]))?.datasets[0]?.contiguous?.at as number;

const counting = (from: number) => Float64Array.from({ length }, (_, k) => from + k);
const bytesOf = ({ buffer, byteOffset, byteLength }: ArrayBufferView) =>
  Buffer.from(buffer, byteOffset, byteLength);
const same = (a: unknown, b: ArrayBufferView) =>
  bytesOf(asArray(a).data as Float64Array).equals(bytesOf(b));

it("writes bare arrays and those in tuples and dicts, and leaves others to the worker", async (context) => {
  const outputDir = join(root, "kinds");
  const cases = ["alone", "tuple", "named", "dict", "beside a dict", "rows", "unseen", "overlay"];
  const { errors, written, payload } = await run(context, cases, { outputDir });
  expect(errors).toEqual({});
  expect(written).toEqual([1, 2, 2, 1, 2, 0, 0, 1]);
  for (const i of [0, 1, 2, 4, 5, 6, 7]) {
    expect(same(await arrayIn(join(payload, `f_${i}.h5`)), counting(i)), cases[i]).toBe(true);
  }
  expect(same(await arrayIn(join(payload, "f_1.h5"), "result_2"), counting(1))).toBe(true);
  expect((await arrayIn(join(payload, "f_1.h5"), "result_3"))[1]).toBe(3);
  const rows = await arrayIn(join(payload, "f_5.h5"), "result_2");
  expect(same(rows.subarray(length), counting(5))).toBe(true);
  const dict = (await readSerialized(join(payload, "f_3.msgpack"))) as { deep: [{ a: unknown }] };
  expect(same(dict.deep[0].a, counting(3))).toBe(true);
  const apart = (await readSerialized(join(payload, "f_4.result_1.msgpack"))) as { a: unknown };
  expect(same(apart.a, counting(4))).toBe(true);
  expect((await verify(outputDir)).problems).toEqual([]);
});

it("writes the large pickle of an object too", async (context) => {
  const outputDir = join(root, "pickle");
  const { errors, written, payload } = await run(context, ["object"], { outputDir });
  expect([errors, written.map(Math.round)]).toEqual([{}, [1]]);
  expect(readFileSync(join(payload, "f_0.pickle")).includes(bytesOf(counting(0)))).toBe(true);
  expect((await verify(outputDir)).problems).toEqual([]);
});

itInSoak("a kill leaves no file; a slow disk and a changing array do no harm", async (context) => {
  const outputDir = join(root, "troubles");
  const cases = ["alone", "changing", "killed", "slow", "alone"];
  const options = { outputDir, timeLimitMs: 1_000, retries: 0 };
  const { errors, payload } = await run(context, cases, options);
  expect(errors).toMatchObject({ killed: { code: "PYTHON_CRASHED" } });
  expect(readdirSync(payload).filter((name) => !name.includes(".failed"))).toEqual([
    "f_0.h5",
    "f_1.h5",
    "f_3.h5",
    "f_4.h5",
  ]);
  const { problems } = await verify(outputDir);
  expect(problems.filter(({ problem }) => problem !== "missing")).toEqual([]);
});

it("stops at a full disk, and leaves no file", async (context) => {
  const outputDir = join(root, "full");
  await expect(run(context, ["full"], { outputDir })).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(readdirSync(join(outputDir, "f_payload"))).toEqual([]);
});

it("leaves no file when the run is cancelled while Python writes", async (context) => {
  const outputDir = join(root, "cancelled");
  const controller = new AbortController();
  const running = run(context, ["stuck"], { outputDir, signal: controller.signal });
  await expect.poll(() => existsSync(`${outputDir}.stuck.0`), { timeout: 30_000 }).toBe(true);
  controller.abort();
  await running.catch(() => {});
  await expect
    .poll(() => readdirSync(join(outputDir, "f_payload")), { timeout: 30_000 })
    .toEqual([]);
});

it("stacks arrays correctly after a retry and an update", async (context) => {
  const outputDir = join(root, "stacked");
  const options = { outputDir, resultShape: [null, 100, 1000], callsPerProcess: 1, retries: 1 };
  const first = await run(context, ["alone", "killed"], options);
  expect(first.errors).toEqual({});
  expect(first.written[0]).toBe(1);
  // At the same offset within a block, so that a file system can share it.
  const [row, stack] = [join(first.payload, "f_1.h5"), join(outputDir, "f.h5")];
  expect(((await startIn(stack)) + 8 * length) % 4096).toBe((await startIn(row)) % 4096);
  const second = await run(context, ["alone", "other"], { ...options, resume: { update: true } });
  expect(second).toMatchObject({ errors: {}, written: [1, 1] });
  const whole = await arrayIn(join(outputDir, "f.h5"));
  expect(same(whole.subarray(0, length), counting(0))).toBe(true);
  expect(same(whole.subarray(length), counting(1))).toBe(true);
  expect((await verify(outputDir)).problems).toEqual([]);
});

it("leaves an array that needs a type conversion to the worker", async (context) => {
  const outputDir = join(root, "converted");
  const options = { outputDir, resultShape: [null, length], resultDtype: "float32" };
  expect(await run(context, ["alone"], options)).toMatchObject({ errors: {}, written: [0] });
  expect(same(await arrayIn(join(outputDir, "f.h5")), Float32Array.from(counting(0)))).toBe(true);
});

const allSteps = ["open", "write", "fsync", "link", "unlink"].flatMap((call) =>
  ["before", "after"].map((when) => ({ role: "worker", when, call, match: "f_0.h5" })),
);

/** Each takes a new worker, so all are tried only with the systems `python-3.9` and `python-newest`. */
const steps =
  process.env.ACME_TEST_PYTHON === undefined
    ? allSteps.filter(({ when, call }) => when === "before" && call === "write")
    : allSteps;

itInSoak(
  "has the right result when the worker is killed at any step",
  async (context) => {
    await using site = await ChaosSite.start();
    await using own = await Client.connect(site.address);
    for (const [turn, step] of steps.entries()) {
      await site.ready();
      const outputDir = join(site.root, `run-${turn}`);
      writeFileSync(`${outputDir}.crash`, JSON.stringify(step));
      const { errors, written, payload } = await run(context, ["alone"], {
        outputDir,
        client: own,
      });
      const what = `${step.when} ${step.call}`;
      expect(existsSync(`${outputDir}.crashed`), what).toBe(true);
      expect(errors, what).toEqual({});
      expect(written[0], what).toBeGreaterThanOrEqual(1);
      expect(same(await arrayIn(join(payload, "f_0.h5")), counting(0)), what).toBe(true);
      expect((await verify(outputDir)).problems, what).toEqual([]);
    }
  },
  180_000,
);
