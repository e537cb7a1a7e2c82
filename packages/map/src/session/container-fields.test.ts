// Objects in the container, as h5py sees them.
import { readFileSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { file, inspectFile, writeFile } from "@acme/hdf5";
import { readSerialized, resultLimits, tuple } from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import { seedOf } from "@acme/runtime/values";
import { expect, type TestContext, test } from "vitest";
import { consolidate, tidy } from "../control/upkeep.js";
import { runH5py } from "../fixtures/h5py.js";
import { runHere } from "../fixtures/run-here.js";
import { storageRules } from "../options/compute-options.js";
import { describeRun } from "../status/describe-run.js";

const describeList = `
def tree(node):
    if isinstance(node, h5py.Group): return {name: tree(one) for name, one in node.items()}
    extra = {k: v for k, v in node.attrs.items() if k in ("field", "encoding")}
    kind = "text" if node.dtype.kind in "SO" else node.dtype.name
    values = [str(v) if isinstance(v, int) and abs(v) > 2**53 else v for v in shown(node[()])]
    return [kind, list(node.shape), values, *([extra] if extra else [])]
f = h5py.File(paths[0])
result = {name: tree(f[name]) for name in ("results", "results_present", "completed") if name in f}`;

const listsOf = (context: TestContext, container: string) =>
  runH5py(context, describeList, container) as Record<string, Record<string, unknown>>;

test("single values are columns, and arrays of one shape are stacked", async (context) => {
  const model = (k: number) => ({
    loss: k / 2,
    converged: k > 1,
    name: `größe ${k}`,
    id: 2n ** 60n + BigInt(k),
    curve: [k, k + 1],
    weights: { data: Float32Array.of(k, 1, 2, 3), shape: [2, 2] },
    labels: ["a", "b".repeat(k)],
  });
  const { container } = await runHere([model(1), new Error("no"), model(3)]);
  expect(listsOf(context, container)).toEqual({
    completed: ["bool", [3], [true, false, true]],
    results: {
      loss: ["float64", [3], [0.5, null, 1.5]],
      converged: ["bool", [3], [false, false, true]],
      name: ["text", [3], ["größe 1", "", "größe 3"]],
      id: ["int64", [3], ["1152921504606846977", "-9223372036854775808", "1152921504606846979"]],
      curve: ["float64", [3, 2], [1, 2, null, null, 3, 4]],
      weights: ["float32", [3, 2, 2], [1, 1, 2, 3, null, null, null, null, 3, 1, 2, 3]],
      labels: ["text", [3, 2], ["a", "b", "", "", "a", "bbb"]],
    },
  });
});

test("missing, mixed and ragged fields are distinguishable from values", async (context) => {
  const { container } = await runHere([
    { ok: false, score: 1, peaks: [1, 2], found: [{ at: 1 }] },
    { ok: null, score: "n/a", peaks: [], found: [{ at: 2 }, null] },
    { score: Number.NaN, peaks: "none" },
  ]);
  const json = { encoding: "json" };
  expect(listsOf(context, container)).toMatchObject({
    results: {
      ok: ["bool", [3], [false, false, false]],
      score: ["text", [3], ["1", '"n/a"', "NaN"], json],
      found: ["text", [3], ['[{"at":1}]', '[{"at":2},null]', ""], json],
      peaks: {
        comp_0: ["float64", [2], [1, 2]],
        comp_1: ["float64", [0], []],
        comp_2: ["text", [], ["none"]],
      },
    },
    results_present: {
      ok: ["bool", [3], [true, false, false]],
      found: ["bool", [3], [true, true, false]],
    },
  });
});

test("nested fields and odd names get names of their own", async (context) => {
  const odd = {
    a: { b: 1 },
    "a.b": 2,
    "val/loss": 3,
    val_loss: 4,
    "": 5,
    "x\0": 6,
    ["__proto__"]: 7,
  };
  const { container } = await runHere([{ ...odd, image: { data: [1], shape: [1], unit: "mV" } }]);
  const named = (value: number, ...path: string[]) => [
    ...["float64", [1], [value]],
    ...(path.length > 0 ? [{ field: JSON.stringify(path) }] : []),
  ];
  const { results } = listsOf(context, container);
  expect(results).toMatchObject({
    "a.b": named(2),
    "a.b_2": named(1, "a", "b"),
    val_loss: named(4),
    val_loss_2: named(3, "val/loss"),
    _: named(5, ""),
    x_: named(6, "x\0"),
    ["__proto__"]: named(7),
  });
  expect(Object.keys(results ?? {}).slice(-3)).toEqual(["image.data", "image.shape", "image.unit"]);
});

test("a field that HDF5 cannot hold is named, and affects no other field", async (context) => {
  class Model {
    depth = 3;
  }
  const value: Record<string, unknown> = { loss: 0.5, model: new Model(), seen: new Set([1]) };
  value.self = value;
  const { folder, container } = await runHere([value, tuple([1, 2], { loss: 2 }), { model: null }]);
  expect((await describeRun(folder)).fields).toEqual({
    stored: ["loss", "result_1.loss"],
    leftOut: ["model", "seen", "self"],
    leftOutText: expect.stringContaining("model of call 0 (in f_payload/f_0.msgpack); seen of"),
  });
  expect(listsOf(context, container).results?.loss).toEqual(["float64", [3], [0.5, null, null]]);
});

test("an object with a name for each word is one value", async (context) => {
  const words = Array.from({ length: resultLimits.fields + 1 }, (_, k) => [`w${k}`, k]);
  const counts = Object.fromEntries(words);
  const { container } = await runHere([{ counts }]);
  const { results } = listsOf(context, container);
  expect(results).toEqual({
    counts: ["text", [1], [JSON.stringify(counts)], { encoding: "json" }],
  });
});

test("large arrays are stored correctly in any memory layout", async (context) => {
  const side = 100;
  const large = (k: number) => {
    const data = Float64Array.from({ length: side * side }, (_, i) => k + i);
    return {
      flat: data,
      tail: data.subarray(side),
      rows: Array.from({ length: side }, (_, row) => data.slice(row * side, (row + 1) * side)),
      halves: [data.slice(0, 5_000), data.slice(5_000)],
      transposed: { data, shape: [side, side], strides: [1, side] },
      plain: Array.from(data),
    };
  };
  const { container } = await runHere([large(1), large(2)]);
  const code = `
r = h5py.File(paths[0])["results"]
want = numpy.arange(10000.0) + [[1], [2]]
square = want.reshape(2, 100, 100)
wanted = dict(flat=want, tail=want[:, 100:], rows=square, halves=want.reshape(2, 2, -1), plain=want)
wanted["transposed"] = square.transpose(0, 2, 1)
result = [name for name in wanted if not numpy.array_equal(r[name][()], wanted[name])]`;
  expect(runH5py(context, code, container)).toEqual([]);
});

test("files of objects stay after tidy, and the container is not replaced if one is gone", async (context) => {
  const { folder, container } = await runHere([{ loss: 1 }, { loss: 2 }, 3]);
  expect((await tidy(folder)).removed).toBe(1);
  expect(await readSerialized(join(folder, "f_payload", "f_1.msgpack"))).toEqual({ loss: 2 });
  expect(listsOf(context, container).results?.loss).toEqual(["float64", [3], [1, 2, null]]);
  const linked = await runHere([{ loss: 1 }, { loss: 2 }], { container: "linked" });
  rmSync(join(linked.folder, "f_payload", "f_0.msgpack"));
  await expect(consolidate(linked.folder)).rejects.toThrow("resume the run");
  expect(listsOf(context, linked.container).results?.loss).toEqual(["float64", [2], [1, 2]]);
});

test("a damaged object is not copied into a linked container", async (context) => {
  const options = { container: "linked" } as const;
  const { folder, container } = await runHere([{ loss: 1 }, { loss: 2 }], options);
  const path = join(folder, "f_payload", "f_0.msgpack");
  const { mtime, atime } = statSync(path);
  writeFileSync(path, Buffer.concat([readFileSync(path).subarray(0, -1), Buffer.of(9)]));
  utimesSync(path, atime, mtime);
  await runHere([{ loss: 1 }, { loss: 2 }], { ...options, outputDir: folder });
  expect(listsOf(context, container).results?.loss).toEqual(["float64", [2], [1, 2]]);
});

test("consolidate adds the fields to a container of an earlier release", async (context) => {
  const { folder, container } = await runHere([{ loss: 1 }, { loss: 2 }]);
  const runId = (await inspectFile(container, []))?.attributes.get("run_id") as string;
  await writeFile(container, file({ attributes: { run_id: runId, holds_all: 1n } }));
  expect(await describeRun(folder)).toMatchObject({ notHdf5: 2, fields: null });
  await consolidate(folder);
  expect(listsOf(context, container).results).toEqual({ loss: ["float64", [2], [1, 2]] });
});

const row = (k: number) => new Float64Array(10_000).fill(k);

test("a linked container has a view, and is known to lack a file that is gone", async (context) => {
  const options = { container: "linked", resultShape: [null, 10_000] } as const;
  const { folder, container } = await runHere([row(1), row(2)], options);
  const code = `f = h5py.File(paths[0]); result = [shown(f["result_0"][:, 0]), f.attrs["results_are_in"]]`;
  expect(runH5py(context, code, container)).toEqual([
    [1, 2],
    expect.stringContaining("f_payload/"),
  ]);
  expect(statSync(container).size).toBeLessThan(80_000);
  rmSync(join(folder, "f_payload", "f_0.h5"));
  expect(await describeRun(folder)).toMatchObject({ holdsResults: false, lost: 1 });
});

test("a linked container over many files uses links instead of a view that shows NaN", async (context) => {
  const values = Array.from({ length: storageLimits.viewFiles + 1 }, (_, k) => k);
  const options = { container: "linked", resultShape: [null], fsync: false } as const;
  const { folder, container } = await runHere(values, options);
  const code = `
import resource
resource.setrlimit(resource.RLIMIT_NOFILE, (32, 32))
f = h5py.File(paths[0])
result = shown(f["result_0"]) if "result_0" in f else sum(f[f"comp_{i}/result_0"][()] for i in range(101))`;
  expect(runH5py(context, code, container)).toBe(5_050);
  await consolidate(folder);
  expect(runH5py(context, code, container)).toEqual(values);
});

test("each call has its seed, under another name if a dimension has that one", async (context) => {
  const options = { seed: 7, resultShape: [null], resultDims: ["seed"] };
  const { container } = await runHere([1, 2], options);
  const code =
    'f = h5py.File(paths[0]); result = [f[name][()].tolist() for name in ("seed", "call", "acme_seed")]';
  expect(runH5py(context, code, container)).toEqual([
    [0, 1],
    [0, 1],
    [seedOf(7, 0), seedOf(7, 1)],
  ]);
});

test("a linked container has the small fields of objects, and names the large ones", async () => {
  const { folder } = await runHere([{ loss: 1, map: row(1) }], { container: "linked" });
  expect((await describeRun(folder)).fields).toMatchObject({ stored: ["loss"], leftOut: ["map"] });
  await consolidate(folder);
  expect((await describeRun(folder)).fields).toEqual({ stored: ["loss", "map"], leftOut: [] });
});

test.each([{ cleanupPayload: true }, { output: "single" } as const])(
  "links are refused with %o, which removes their files",
  (options) => {
    expect(() => storageRules({ container: "linked", ...options })).toThrow("leave one out");
  },
);
