// The real array against the view on the files, as h5py reads both: wherever results are stacked,
// when some are missing, differ in length, or are too large to be in memory together.

import { readFileSync, utimesSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { linkResults, type ResultShape } from "@acme/runs";
import { expect, test } from "vitest";
import { consolidate } from "../control/upkeep.js";
import { runH5py } from "../fixtures/h5py.js";
import { nextContainer } from "../fixtures/next-container.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { range } from "../inputs/ranges.js";
import { RunSession } from "./run-session.js";

interface Made {
  readonly count: number;
  readonly shape: ResultShape;
  readonly dtype?: string;
  readonly make: (i: number) => unknown;
  readonly skip?: number;
}

async function runOf({ count, shape, dtype = "float64", make, skip }: Made): Promise<RunSession> {
  const outputDir = temporaryFolder();
  const inputs = zipInputs(make as never, [range(count)]);
  const attributes = { note: "ü", weights: [0.5, 2] };
  const fn = Object.defineProperty(make, "name", { value: "f" });
  // What is read back here was never told to the disk.
  const how = { outputDir, fsync: false, resultShape: shape, resultDtype: dtype, attributes };
  const files = await RunSession.open({ fn, inputs, options: how });
  for (const i of range(count).filter((i) => i !== skip)) {
    const written = await storeResult(files.job, i, make(i));
    files.recordResult(i, written);
  }
  await files.close("done", count);
  return files;
}

const values = (length: number, i: number) =>
  Float64Array.from({ length }, (_, k) => 1_000 * i + k);

const cube = (i: number) => ({ data: values(24, i), shape: [2, 3, 4] });

const code = `
f = h5py.File(paths[0], "r")
d = f["result_0"]
result = {"virtual": d.is_virtual, "shape": d.shape, "dtype": str(d.dtype), "values": shown(d),
          "completed": f["completed"][()].tolist(), "note": f.attrs["note"],
          "weights": shown(f.attrs["weights"]), "n": int(f.attrs["n_inputs"]),
          "more": shown(f["comp_1/result_1"]) if "comp_1/result_1" in f else None}`;

test.for<[string, Made]>([
  ["first", { count: 5, shape: [null, 2, 3, 4], make: cube }],
  ["in the middle", { count: 5, shape: [2, null, 3, 4], make: cube, skip: 2 }],
  ["last", { count: 5, shape: [2, 3, 4, null], make: cube }],
  ["alone", { count: 7, shape: [null], make: (i) => i / 3, skip: 0 }],
  [
    "of whole numbers",
    { count: 3, shape: [2, null], dtype: "int16", make: (i) => [i, -i], skip: 1 },
  ],
  ["with more beside it", { count: 3, shape: [null, 2], make: (i) => [values(2, i), `n${i}`] }],
  [
    "of different length",
    {
      count: 4,
      shape: [2, Infinity, null],
      make: (i) => ({ data: values(2 * i, i), shape: [2, i] }),
    },
  ],
])("an array stacked %s equals its view", async ([, made], context) => {
  const files = await runOf(made);
  const whole = runH5py(context, code, files.container.path as string);
  await linkResults(await nextContainer(files.paths.folder));
  const before = runH5py(context, code, files.container.path as string) as { virtual: boolean };
  expect(before.virtual).toBe(true);
  expect(whole).toEqual({ ...before, virtual: false });
  expect(await consolidate({ resultsContainer: files.container.path })).toBe(files.container.path);
  expect(runH5py(context, code, files.container.path as string)).toEqual({
    ...before,
    virtual: false,
  });
});

test("results that exceed the memory budget are copied in several passes", async (context) => {
  const make = (i: number) => ({
    data: new Float64Array(1e6).fill(i).map((x, k) => x + k / 1e6),
    shape: [1_000, 1_000],
  });
  const files = await runOf({ count: 10, shape: [1_000, null, 1_000], make });
  await consolidate({ resultsContainer: files.container.path });
  const check = `
d = h5py.File(paths[0], "r")["result_0"]
want = numpy.arange(1e6).reshape(1000, 1, 1000) / 1e6 + numpy.arange(10).reshape(1, 10, 1)
result = [d.is_virtual, bool((d[()] == want).all())]`;
  expect(runH5py(context, check, files.container.path as string)).toEqual([false, true]);
});

test("two containers of 800 calls read correctly under a low open-file limit", async (context) => {
  const runs = [
    await runOf({ count: 800, shape: [null], make: (i) => i }),
    await runOf({ count: 800, shape: [null, 200], make: (i) => values(200, i) }),
  ];
  const check = `
import resource
resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
one, two = [h5py.File(path, "r")["result_0"] for path in paths]
want = 1000 * numpy.arange(800).reshape(800, 1) + numpy.arange(200)
result = [bool((one[()] == numpy.arange(800)).all()), bool((two[()] == want).all())]`;
  const containers = runs.map(({ container }) => container.path as string);
  expect(runH5py(context, check, ...containers)).toEqual([true, true]);
});

test("consolidate rejects a run without a container", async () => {
  const outputDir = join(temporaryFolder(), "out");
  const inputs = zipInputs(((x: number) => x) as never, [[1]]);
  const options = { outputDir, output: "serialized" } as const;
  const files = await RunSession.open({ fn: function f() {}, inputs, options });
  await files.close("cancelled", 1);
  await expect(consolidate(outputDir)).rejects.toThrow("its results are serialized");
  await expect(consolidate({ resultsContainer: undefined })).rejects.toThrow("no files yet");
});

test("consolidating keeps a displaced owner's late writes out of the journal", async () => {
  const { paths } = await runOf({ count: 2, shape: [null], make: (i) => i, skip: 1 });
  const token = join(paths.records, "owner-9.json");
  const silentOwner = { host: "other-node", pid: 1, started: "", birth: "", released: false };
  writeFileSync(token, JSON.stringify(silentOwner));
  utimesSync(token, 1, 1);
  await using oldJournal = await open(paths.journal, "a");
  await consolidate({ resultsContainer: paths.container });
  await oldJournal.write("late write\n");
  expect(readFileSync(paths.journal, "utf8")).not.toContain("late write");
});
