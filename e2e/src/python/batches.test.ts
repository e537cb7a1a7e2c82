// Quick calls run in batches. Tests that a slow or crashing call among them costs the others nothing, and that
// results which Python writes ahead of the worker equal those of a loop.
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type ComputeMapOptions,
  command,
  ParallelMap,
  python,
  range,
  readResults,
  verify,
} from "@acme/client";
import { asArray } from "@acme/hdf5";
import { afterAll, expect, it } from "vitest";
import { pythonFor } from "./site.js";

const root = mkdtempSync(join(tmpdir(), "acme-batches-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

writeFileSync(
  join(root, "work.py"),
  `
import os, signal, time
import numpy as np

def waits(i, slow, gate):
    if i == slow - 2:
        raise ValueError("just before the slow one")
    while i == slow and not os.path.exists(gate):
        time.sleep(0.02)
    return 2 * i

def arrays(i, length):
    if i == 70:
        os.kill(os.getpid(), signal.SIGKILL)
    if i == 90:
        raise ValueError("no array")
    # Some results have another size or type, and so break the series of equal layouts.
    values = np.arange(length + (i % 50 == 49 and length == 10_000), dtype="f4" if i % 40 == 39 else "f8")
    return values + i, np.array([i, -i])
`,
);

const count = 400;
const slow = 250;
const common = { local: true, nWorkers: 2, progress: false, onError: "continue" } as const;

/** The slow call ends only once all successes but its own have been reported. */
async function expectOthersFirst(
  mapOf: (gate: string) => ParallelMap<never, unknown>,
  options: ComputeMapOptions & { outputDir: string },
): Promise<void> {
  const gate = `${options.outputDir}.gate`;
  const done: number[] = [];
  const failed: number[] = [];
  for await (const call of mapOf(gate).run({ ...common, ...options })) {
    (call.status === "done" ? done : failed).push(call.index);
    if (done.length === count - 2) writeFileSync(gate, "");
  }
  expect([done.length, new Set(done).size, done.at(-1), failed]).toEqual([
    ...[count - 1, count - 1, slow],
    [slow - 2],
  ]);
  expect((await verify(options.outputDir)).problems).toMatchObject([{ index: slow - 2 }]);
}

it.for(["files", "packed"] as const)(
  "reports all others while a Python call blocks its batch: %s",
  async (output, context) => {
    const waits = python(`${join(root, "work.py")}:waits`);
    const outputDir = join(root, output);
    const options = { outputDir, output, python: pythonFor(context) };
    await expectOthersFirst(
      (gate) => new ParallelMap(waits, range(count), slow, gate) as never,
      options,
    );
    const results = await readResults(outputDir);
    for (const i of [slow - 1, slow, slow + 1]) expect(await results.value(i)).toBe(2 * i);
  },
);

it("does so for a program", async () => {
  const script = `[ $0 != ${slow - 2} ] || exit 1; while [ $0 = ${slow} ] && [ ! -e "$1" ]; do sleep 0.1; done`;
  const waits = command("sh", ["-c", script, "{0}", "{1}"]);
  await expectOthersFirst((gate) => new ParallelMap(waits, range(count), gate) as never, {
    outputDir: join(root, "program"),
  });
});

it("does so for a JavaScript function that awaits", async () => {
  const waits = async (i: number, slowId: number, gate: string) => {
    if (i === slowId - 2) throw new Error("just before the slow one");
    const { existsSync: exists } = process.getBuiltinModule("node:fs");
    while (i === slowId && !exists(gate)) await new Promise((done) => setTimeout(done, 20));
    return 2 * i;
  };
  await expectOthersFirst((gate) => new ParallelMap(waits, range(count), slow, gate) as never, {
    outputDir: join(root, "javascript"),
  });
});

it.for([
  { length: 10_000, resultShape: undefined },
  { length: 70_000, resultShape: [null, 70_000] },
])("stores arrays as a loop gives them, around a crash: $length", async (size, context) => {
  const { length, resultShape } = size;
  const outputDir = join(root, `arrays-${length}`);
  const map = new ParallelMap(python(`${join(root, "work.py")}:arrays`), range(160), length);
  const options = { ...common, outputDir, resultShape, python: pythonFor(context) };
  const failed: number[] = [];
  for await (const call of map.run(options)) if (call.status === "failed") failed.push(call.index);
  expect(failed.sort()).toEqual([70, 90]);
  const results = await readResults(outputDir);
  for (const i of range(160)) {
    if (failed.includes(i)) continue;
    const [values, pair] = ((await results.value(i)) as unknown[]).map((one) => asArray(one).data);
    const size = length + Number(i % 50 === 49 && length === 10_000);
    const isRight = values?.length === size && values.every((value, k) => value === k + i);
    expect([i, isRight, Array.from(pair ?? [], Number)]).toEqual([i, true, [i, 0 - i]]);
  }
  const payload = join(outputDir, "arrays_payload");
  expect([readdirSync(payload).length, existsSync(join(payload, "arrays_70.h5"))]).toEqual([
    158,
    false,
  ]);
  expect((await verify(outputDir)).problems).toHaveLength(2);
});
