// Whole runs without a cluster: every call's file and the container, read back by h5py.

import { copyFileSync, existsSync, readdirSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { type CallsReport, reportIn, writeResults } from "@acme/calls";
import { dataset, file, publishFile } from "@acme/hdf5";
import { decodeMessage } from "@acme/protocol";
import { endContainer, linkResults, readSerialized, verify } from "@acme/runs";
import { describeResult, tuple, type WrittenResult } from "@acme/runs/write";
import { decodeError, decodeValue } from "@acme/serialize";
import { expect, onTestFinished, type TestContext, test, vi } from "vitest";
import { runH5py } from "../fixtures/h5py.js";
import { nextContainer } from "../fixtures/next-container.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { repeatInputs, zipInputs } from "../inputs/inputs.js";
import { each, shared } from "../inputs/markers.js";
import { range } from "../inputs/ranges.js";
import { type ComputeMapOptions, storageRules } from "../options/compute-options.js";
import { describeRun } from "../status/describe-run.js";
import { RunSession } from "./run-session.js";

type Skip = (i: number) => boolean;

/** Makes the calls of `f(0)`, `f(1)`, … here, in this process, but for those left out. */
async function runHere(
  f: (i: number) => unknown,
  count: number,
  options: ComputeMapOptions = {},
  skip: Skip = () => false,
): Promise<RunSession> {
  const outputDir = join(temporaryFolder(), "out");
  const inputs = zipInputs(f, [range(count)]);
  const files = await RunSession.open({ fn: f, inputs, options: { ...options, outputDir } });
  for (const i of range(count).filter((i) => !skip(i))) {
    files.recordResult(i, await storeResult(files.job, i, f(inputs.row(i)[0] as number)));
  }
  await files.close("done", count);
  return files;
}

/** The folder of a run whose calls the test makes itself. */
async function begun(definition: Parameters<typeof RunSession.open>[0]): Promise<RunSession> {
  const files = await RunSession.open(definition);
  onTestFinished(() => files.close("done", definition.inputs.count));
  return files;
}

const pathsOf = (files: RunSession): string[] =>
  files.container.results.map((result) => files.path(result as WrittenResult));

const read = (context: TestContext, code: string, files: RunSession) =>
  runH5py(context, `f = h5py.File(paths[0], "r")\n${code}`, files.container.path as string);

/** The same container where nothing else is. */
function alone(files: RunSession): RunSession {
  const container = join(temporaryFolder(), "mailed.h5");
  copyFileSync(files.container.path as string, container);
  return { container: { path: container } } as RunSession;
}

test("the container holds every call's result, even without the payload files", async (context) => {
  const add = (x: number) => x + 4;
  const files = await runHere(add, 12, { attributes: { seed: 42, note: "ü" } });
  const found = read(
    context,
    `result = {
      "values": [shown(f[f"comp_{i}/result_0"]) for i in range(12)],
      "shape": f["comp_0/result_0"].shape, "completed": f["completed"][()].tolist(),
      "dtype": str(f["completed"].dtype), "function": f.attrs["function"], "n": int(f.attrs["n_inputs"]),
      "own": [f.attrs["seed"], f.attrs["note"]], "keys": sorted(f.attrs.keys()),
      "task": int(f["comp_3"].attrs["task_id"]), "made by": f["comp_3"].attrs["code_hash"]}`,
    alone(files),
  );
  expect(found).toEqual({
    values: range(12).map((i) => [i + 4]),
    shape: [1],
    completed: new Array(12).fill(true),
    dtype: "bool",
    function: "add",
    n: 12,
    own: [42, "ü"],
    keys: expect.arrayContaining(["acme_version", "code_hash", "note", "run_id", "seed", "user"]),
    task: 3,
    "made by": files.origin.codeHash,
  });
  expect(pathsOf(files)[11]).toBe(
    join(files.container.path as string, "..", "add_payload", "add_11.h5"),
  );
});

test("with resultShape it shows one array, and further outputs beside it", async (context) => {
  const scaled = (i: number) => [
    { data: Float32Array.of(i, 1, 2, 3, 4, 5), shape: [2, 3] },
    `n${i}`,
  ];
  const files = await runHere(scaled, 4, { resultShape: [2, 3, null], resultDtype: "float64" });
  const found = read(
    context,
    `view = f["result_0"]
result = {"virtual": view.is_virtual, "shape": view.shape, "dtype": str(view.dtype),
          "row": shown(view[0, 0, :]), "last": shown(view[:, :, 3]),
          "extra": [f[f"comp_{i}/result_1"][()].decode() for i in range(4)],
          "members": sorted(f["comp_0"].keys())}`,
    alone(files),
  );
  expect(found).toEqual({
    virtual: false,
    shape: [2, 3, 4],
    dtype: "float64",
    row: [0, 1, 2, 3],
    last: [3, 1, 2, 3, 4, 5],
    extra: ["n0", "n1", "n2", "n3"],
    members: ["result_1"],
  });
});

test("resultShape without a dtype keeps the type of the calls' arrays", async (context) => {
  const third = (i: number) => Float32Array.of(i, 1 / 3);
  const files = await runHere(third, 2, { resultShape: [null, 2] });
  const code = `result = [str(f["result_0"].dtype), shown(f["result_0"])]`;
  const float32 = Math.fround(1 / 3);
  expect(read(context, code, files)).toEqual(["float32", [0, float32, 1, float32]]);
});

test("large results stay in their files, which the container records", async (context) => {
  const pair = (i: number) => [Float64Array.of(i, 1), `n${i}`];
  const files = await runHere(pair, 3, { resultShape: [null, 2] });
  const content = await nextContainer(files.paths.folder);
  const large = (content.results ?? []).map((result) => ({
    ...(result as WrittenResult),
    bytes: 1e9,
  }));
  expect(await endContainer({ ...content, results: large })).toEqual({
    linkedBecause: "too-large",
    isWhole: false,
  });
  const code = `
d = f["result_0"]
result = [d.is_virtual, [s.file_name for s in d.virtual_sources()], shown(d), f["completed"][()].tolist(),
          f["comp_2/result_1"].asstr()[()], f.attrs["results_are_in"]]`;
  expect(read(context, code, files)).toEqual([
    true,
    ["pair_payload/pair_0.h5", "pair_payload/pair_1.h5", "pair_payload/pair_2.h5"],
    [0, 1, 1, 1, 2, 1],
    [true, true, true],
    "n2",
    expect.stringContaining("the files of pair_payload/, which have to stay beside this one"),
  ]);
  // Of so many a reader could not open all, and would show NaN without a word.
  const many = Array.from({ length: 101 }, (_, i) => large[i]);
  expect(await endContainer({ ...content, count: 101, results: many })).toEqual({
    isWhole: false,
  });
  // A group for each of so many takes longer to write than people like to wait.
  const few = Array.from(
    { length: 20_001 },
    (_, i) => content.results?.[i % content.results.length],
  );
  const groups = { ...content, layout: null, count: 20_001, results: few };
  expect(await endContainer(groups)).toMatchObject({ linkedBecause: "too-large" });
});

test("the folder can be moved", async (context) => {
  const files = await runHere((i: number) => i, 3, { resultShape: [null] });
  const before = join(files.container.path as string, "..");
  const after = `${before}-moved`;
  renameSync(before, after);
  const code = `result = shown(h5py.File(paths[0])["result_0"])`;
  expect(runH5py(context, code, join(after, "anonymous.h5"))).toEqual([0, 1, 2]);
});

test.for([
  ["float64", null],
  ["int32", -(2 ** 31)],
] as const)("missing results are filled (%s, %s) and marked incomplete", async (shown, context) => {
  const [dtype, fill] = shown;
  const files = await runHere(
    (i) => i + 1,
    4,
    { resultShape: [null], resultDtype: dtype },
    (i) => i === 2,
  );
  const code = `result = [shown(f["result_0"]), f["completed"][()].tolist(), sorted(f.keys())]`;
  expect(read(context, code, files)).toEqual([
    [1, 2, fill, 4],
    [true, true, false, true],
    ["call", "completed", "inputs", "result_0", "seed", "seed31", "usage"],
  ]);
});

test("strings are stacked into one array too, and dimensions get the given names", async (context) => {
  const label = (i: number) => (i === 1 ? "zweite ü" : i === 3 ? 3.5 : `n${i}`);
  const options = { resultShape: [null], resultDims: ["subject"], units: "words" };
  const files = await runHere(label, 5, options, (i) => i === 4);
  const code = `
d = f["result_0"]
result = [d.asstr()[()].tolist(), [list(x.keys()) for x in d.dims], d.attrs["units"],
          list(f["inputs/i"].dims[0].keys())]`;
  const found = [["n0", "zweite ü", "n2", "3.5", ""], [["subject"]], "words", ["subject"]];
  expect(read(context, code, files)).toEqual(found);
  const content = await nextContainer(files.paths.folder);
  await linkResults(content);
  await endContainer(content);
  expect(read(context, code, files)).toEqual(found);
});

test.each<[ComputeMapOptions, string]>([
  [{ resultShape: [null, 2], resultDims: ["call"] }, "a name for each dimension"],
  [{ resultShape: [null, 2], resultDims: ["x", "x"] }, "must be unique"],
  [{ resultShape: [null], resultDims: ["completed"] }, '"completed" is not a valid dimension name'],
  [{ resultDims: ["x"] }, "a name for each dimension"],
])("refuses invalid dimension names: %j", (options, why) => {
  expect(() => storageRules(options)).toThrow(why);
});

test("a newly created container is valid and empty", async (context) => {
  const outputDir = temporaryFolder();
  const options = { outputDir, resultShape: [null, 2] };
  const fn = function f() {};
  const inputs = repeatInputs(2, fn, []);
  const files = await begun({ fn, inputs, options });
  await files.begin({ scheduler: "tls://here:1" });
  await vi.waitFor(() => expect(existsSync(files.paths.container)).toBe(true), 20_000);
  const code = `result = [f["completed"][()].tolist(), shown(f["result_0"]), f["result_0"].shape]`;
  expect(read(context, code, files)).toEqual([
    [false, false],
    [null, null, null, null],
    [2, 2],
  ]);
});

test("results of different length are padded to the longest", async (context) => {
  const ragged = (i: number) => Float64Array.from({ length: i + 1 }, (_, k) => k);
  const files = await runHere(ragged, 3, { resultShape: [null, Infinity] });
  const code = `result = [f["result_0"].shape, f["result_0"].maxshape, shown(f["result_0"])]`;
  expect(read(context, code, files)).toEqual([
    [3, 3],
    [3, 3],
    [0, null, null, 0, 1, null, 0, 1, 2],
  ]);
});

test("values of every kind arrive as h5py users expect", async (context) => {
  const values = [
    18,
    "tëxt",
    true,
    12345678901234567890n,
    ["a", "bc"],
    new Int16Array([1, -2]),
    { data: Float64Array.of(1, 2), shape: [1], dtype: "complex128" },
    [],
  ];
  const kinds = (i: number) => values[i];
  const files = await runHere(kinds, values.length);
  const code = `
def describe(d):
    return [str(d.dtype), list(d.shape), str(d[()].tolist())]
result = [describe(f[f"comp_{i}/result_0"]) for i in range(8)]`;
  expect(read(context, code, files)).toEqual([
    ["float64", [1], "[18.0]"],
    ["|S5", [1], `[b't\\xc3\\xabxt']`],
    ["bool", [1], "[True]"],
    ["uint64", [1], "[12345678901234567890]"],
    ["|S2", [2], "[b'a', b'bc']"],
    ["int16", [2], "[1, -2]"],
    ["complex128", [1], "[(1+2j)]"],
    ["float64", [0], "[]"],
  ]);
});

test("a call that returns undefined is not listed as a fallback file", async () => {
  const saves = (i: number) => (i === 2 ? { a: 1 } : undefined);
  const files = await runHere(saves, 3);
  expect(files.container.fallbacks).toEqual(["saves_2.msgpack"]);
});

test("a result that HDF5 cannot hold is stored as msgpack, for that call only", async (context) => {
  const table = new Map([["a", new Float64Array(40_000).fill(1.5)]]);
  const mixed = (i: number) => [{ b: 2, list: [1, "x"] }, null, 5, table][i];
  const files = await runHere(mixed, 4);
  const names = ["mixed_0.msgpack", "mixed_1.msgpack", "mixed_2.h5", "mixed_3.msgpack"];
  const payload = join(files.container.path as string, "..", "mixed_payload");
  expect(pathsOf(files)).toEqual(names.map((name) => join(payload, name)));
  expect(files.container.fallbacks).toEqual(names.filter((name) => name.endsWith("msgpack")));
  expect(readdirSync(payload).sort()).toEqual(names);
  const values = [0, 1, 3].map((i) => {
    const frames = decodeMessage([readFileSync(join(payload, names[i] as string))]);
    return decodeValue(frames as Uint8Array[]);
  });
  expect(values).toEqual([{ b: 2, list: [1, "x"] }, null, table]);
  const code = `result = [sorted(f.keys()), f["completed"][()].tolist()]`;
  expect(read(context, code, files)).toEqual([
    [
      "call",
      "comp_2",
      "completed",
      "inputs",
      "left_out",
      "results",
      "results_present",
      "seed",
      "seed31",
      "usage",
    ],
    [true, true, true, true],
  ]);
});

test("an object among the outputs of a call leaves the arrays where they are", async (context) => {
  const info = (i: number) => ({ note: `n${i}`, peaks: [i] });
  const results = [
    (i: number) => [Float64Array.of(i, 1), info(i), "text"],
    (i: number) => [i, info(i)],
    (i: number) => [info(i), [i, 2]],
    (i: number) => tuple(i, null),
    (i: number) => [i, null, 3],
  ];
  const several = (i: number) => (results[i] as (i: number) => unknown)(i);
  const files = await runHere(several, results.length);
  const names = ["0.result_1", "1.result_1", "2.result_0", "3.result_1", "4"];
  expect(files.container.fallbacks).toEqual(names.map((name) => `several_${name}.msgpack`));
  const [first = "", , third = ""] = files.container.fallbacks.map((name) =>
    join(files.paths.payload, name),
  );
  expect([await readSerialized(first), await readSerialized(third)]).toEqual([info(0), info(2)]);
  const code = `
def found(c): return {k: shown(c[k]) for k in c}
result = [[found(f[f"comp_{i}"]) for i in range(4)], f["completed"][()].tolist(), "comp_4" in f,
          f["comp_0"].attrs["result_1"]]`;
  expect(read(context, code, files)).toEqual([
    [
      { result_0: [0, 1], result_2: ["text"] },
      { result_0: [1] },
      { result_1: [2, 2] },
      { result_0: [3] },
    ],
    [true, true, true, true, true],
    false,
    "several_payload/several_0.result_1.msgpack",
  ]);
  const again = await describeResult(files.paths.payload, "several_0.h5", files.origin.runId);
  expect(again).toMatchObject({ apart: ["several_0.result_1.msgpack"], shapes: [[2], []] });
  const { ok, problems } = await verify(files.paths.folder);
  expect([ok, problems]).toEqual([true, []]);
});

test("a result cannot name a file outside its folder as one of its outputs", async () => {
  const folder = temporaryFolder();
  const members = new Map([["result_0", dataset(Float64Array.of(1))]]);
  const attributes = { result_1: "f_0.result_1.msgpack", result_2: "../f_0.result_2.msgpack" };
  await publishFile(join(folder, "f_0.h5"), file({ members, attributes }));
  expect((await describeResult(folder, "f_0.h5", ""))?.apart).toEqual(["f_0.result_1.msgpack"]);
});

test("a wrong shape writes nothing", async () => {
  const wrong = (i: number) => new Float64Array(i);
  const outputDir = join(temporaryFolder(), "out");
  const options = { outputDir, resultShape: [null, 1] };
  const inputs = zipInputs(wrong, [range(3)]);
  const files = await begun({ fn: wrong, inputs, options });
  const job = { fn: wrong, calls: inputs.layout, ...files.job };
  const rows = [[1, 1] as const, [2, 2] as const];
  const failed = await writeResults(job, { attempt: 1, rows }).catch((thrown: Error) => thrown);
  const { values, failures } = reportIn(failed as Error) as CallsReport;
  expect(values).toEqual([expect.objectContaining({ file: "wrong_1.h5" }), null]);
  expect(failures.map(({ at }) => at)).toEqual([1]);
  const error = decodeError(failures[0]?.error as Uint8Array[]);
  expect(error).toMatchObject({ code: "RESULT_SHAPE", index: 2 });
  expect(readdirSync(join(outputDir, "wrong_payload"))).toEqual(["wrong_1.h5"]);
});

test("the container records each call's inputs", async (context) => {
  const fn = function score(..._args: unknown[]) {};
  const text = "(subject, gain, band, mode, { depth }, host) => 0";
  Object.defineProperty(fn, "toString", { value: () => text });
  const all = [
    ["s01", "Jürgen", "s03"],
    0.5,
    shared([8, 12]),
    "fast",
    { depth: each([1n, 2n, 3n]) },
  ];
  const inputs = zipInputs(fn, [...all, Float32Array.of(1, 2, 3)]);
  const outputDir = temporaryFolder();
  const files = await RunSession.open({ fn, inputs, options: { outputDir } });
  for (const i of [0, 2]) {
    const written = await storeResult(files.job, i, i);
    files.recordResult(i, written);
  }
  await files.close("done", 3);
  const code = `
plain = lambda v: v.decode() if isinstance(v, bytes) else v if isinstance(v, str) else v.item()
names = list(f["inputs"])
columns = [f["inputs"][k] for k in names]
result = [names, [[plain(v) for v in c[()]] for c in columns], [str(c.dtype) for c in columns],
          {k: plain(v) for k, v in f["comp_2"].attrs.items() if not k.endswith(("_hash", "run_id"))},
          list(f["inputs/argument_1"].dims[0].keys())]`;
  const names = [1, 2, 3, 4, 5, 6].map((k) => (k === 5 ? "depth" : `argument_${k}`));
  const found = read(context, code, files) as [string[], ...unknown[]];
  expect(found).toEqual([names, expect.anything(), expect.anything(), expect.anything(), ["call"]]);
  expect(found[1]).toEqual([
    ["s01", "Jürgen", "s03"],
    [0.5, 0.5, 0.5],
    ["[8,12]", "[8,12]", "[8,12]"],
    ["fast", "fast", "fast"],
    [1, 2, 3],
    [1, 2, 3],
  ]);
  expect(found[3]).toMatchObject({ argument_1: "s03", argument_2: 0.5, argument_6: 3, task_id: 2 });
  const { inputs: reported } = await describeRun(outputDir);
  expect(reported).toMatchObject({
    argument_1: ["s01", "Jürgen", "s03"],
    argument_2: [0.5, 0.5, 0.5],
  });
});

test("a second try of a call keeps the file of the first", async () => {
  const outputDir = temporaryFolder();
  let tries = 0;
  const counted = () => {
    tries += 1;
    return tries;
  };
  const inputs = repeatInputs(1, counted, []);
  const files = await begun({ fn: counted, inputs, options: { outputDir } });
  const job = { fn: counted, calls: { ownCount: 0, arguments: [] }, ...files.job };
  const sent = { attempt: 1, rows: [[0] as const] };
  const first = await writeResults(job, sent);
  const second = await writeResults(job, sent);
  expect(tries).toBe(1);
  const { codeHash } = files.origin;
  const { small, ...written } = first.values[0] as WrittenResult;
  expect(small?.arrays).toEqual([{ dtype: "float64", values: [1] }]);
  expect(second.values).toEqual([{ ...written, codeHash }]);
  expect(existsSync(join(outputDir, "counted_payload", "counted_0.h5"))).toBe(true);
});

test("a restarted task reuses existing results, even those after a failed call", async () => {
  const made: number[] = [];
  const odd = (i: number) => {
    made.push(i);
    if (i === 1) throw new Error("odd");
    return i;
  };
  const inputs = zipInputs(odd, [range(5)]);
  const files = await begun({ fn: odd, inputs, options: { outputDir: temporaryFolder() } });
  const job = { fn: odd, calls: inputs.layout, ...files.job };
  const rows = range(5).map((i) => [i, i] as const);
  const make = (calls: typeof rows) =>
    writeResults(job, { attempt: 1, rows: calls }).catch((thrown: Error) => reportIn(thrown));
  await make(rows.slice(0, 3));
  const second = (await make(rows)) as CallsReport;
  expect(made).toEqual([0, 1, 2, 1, 3, 4]);
  expect(second.failures.map(({ at }) => at)).toEqual([1]);
  const names = second.values.map((value) => (value as WrittenResult | null)?.file);
  expect(names).toEqual(["odd_0.h5", undefined, "odd_2.h5", "odd_3.h5", "odd_4.h5"]);
});

test("warns about options without effect, and rejects invalid options", () => {
  const memory: ComputeMapOptions = { output: "memory", outputDir: "x", resultShape: [null] };
  expect(storageRules(memory).notes).toEqual(['outputDir does nothing with output "memory"']);
  const unknown = { output: "paper" } as unknown as ComputeMapOptions;
  expect(() => storageRules(unknown)).toThrow('output "paper" is unknown');
  const misspelt = { outputdir: "x", ouput: "memory" } as ComputeMapOptions;
  expect(() => storageRules(misspelt)).toThrow(
    "outputdir: there is no such option, perhaps outputDir; there are needs, ",
  );
  for (const client of ["tcp://127.0.0.1:8786", Promise.resolve()]) {
    const options = { client } as unknown as ComputeMapOptions;
    expect(() => storageRules(options)).toThrow("the option client is not a Client");
  }
});
