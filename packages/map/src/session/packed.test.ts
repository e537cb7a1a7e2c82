// Runs whose results are records in packs: that they read as files do, and what counts after damage, crashes,
// reruns and tidying.
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { findRun, RunState, readResults, tuple, verify } from "@acme/runs";
import { appendLog, getLogPacks, PackedResults, PickledResult } from "@acme/runs/write";
import { expect, test } from "vitest";
import { tidy, updateContainer } from "../control/upkeep.js";
import { runH5py } from "../fixtures/h5py.js";
import { runHere } from "../fixtures/run-here.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { manyFilesWarning } from "../report/file-count.js";
import { RunSession } from "./run-session.js";

const packed = { output: "packed" } as const;
const ramp = (length: number) => Float64Array.from({ length }, (_, i) => i / 2);

const everyKind = [
  7,
  ramp(700_000),
  ["a", "b".repeat(70_000), "c", "d", "e", "f", "g"],
  { loss: 0.5, weights: ramp(5_000) },
  tuple(ramp(3), { name: "x" }, { weights: ramp(5_000) }),
  // The number 42.
  new PickledResult(Buffer.from("80044b2a2e", "hex")),
  undefined,
];

async function valuesIn(folder: string): Promise<unknown[]> {
  const results = await readResults(folder);
  const rows = await results.rows();
  return Promise.all(
    rows.map(({ call, status }) => (status === "done" ? results.value(call) : status)),
  );
}

const packsIn = (folder: string): string[] =>
  readdirSync(join(folder, "f_payload")).map((name) => join(folder, "f_payload", name));

const packBytes = (folder: string): number =>
  packsIn(folder).reduce((sum, path) => sum + statSync(path).size, 0);

/** A session of a run with so many calls, which has begun. */
async function begin(outputDir: string, calls: number): Promise<RunSession> {
  const fn = function f(x: never, y: never) {
    return [x, y];
  };
  const inputs = zipInputs(fn, [Array.from({ length: calls }, (_, i) => i)]);
  const folder = await RunSession.open({ fn, inputs, options: { ...packed, outputDir } });
  await folder.begin({ scheduler: "" });
  return folder;
}

const datasets = `
import hashlib
result = []
for path in paths:
    found = {}
    def add(name, one):
        if isinstance(one, h5py.Dataset):
            values = one[()]
            content = repr(values.tolist()).encode() if one.dtype == object else values.tobytes()
            found[name] = [str(one.dtype), list(one.shape), hashlib.sha1(content).hexdigest()]
    h5py.File(path, "r").visititems(add)
    result.append(found)`;

test("values, table and container match those of a run with files", async (context) => {
  const files = await runHere(everyKind, { seed: 7 });
  const { folder, container } = await runHere(everyKind, { ...packed, seed: 7 });
  const table = async (path: string) => (await readResults(path)).rows();
  const wanted = await valuesIn(files.folder);
  expect(packsIn(folder)).toHaveLength(1);
  expect(await table(folder)).toEqual(await table(files.folder));
  expect(await verify(folder)).toMatchObject({ ok: true, checked: 7 });
  const same = async () => isDeepStrictEqual(await valuesIn(folder), wanted);
  expect(await same()).toBe(true);
  await tidy(folder);
  expect(packBytes(folder)).toBeLessThan(100_000);
  expect(await same()).toBe(true);
  // The container is made again from what it held itself, and from the records that tidying has kept.
  await runHere(everyKind, { ...packed, outputDir: folder, resume: { redo: [0] } });
  expect(await same()).toBe(true);
  const [ours, theirs] = runH5py(context, datasets, container, files.container) as object[];
  expect(Object.keys(theirs as object)).toContain("results/result_2.weights");
  expect(ours).toEqual(theirs);
});

test("a pack truncated anywhere yields only complete results, and is not appended to", async () => {
  const { folder } = await runHere([10, 11, 12], packed);
  const [pack] = packsIn(folder) as [string];
  const whole = readFileSync(pack);
  const storedRun = await findRun(folder, {});
  for (const path of [storedRun.paths.container, storedRun.paths.journal]) rmSync(path);
  const second = whole.indexOf("ACMP", 1);
  const third = whole.indexOf("ACMP", second + 1);
  for (
    let length = second;
    length <= third;
    length += length < second + 40 || length > third - 9 ? 1 : 7
  ) {
    writeFileSync(pack, whole.subarray(0, length));
    const calls = await (await RunState.load(storedRun)).calls();
    expect(calls.map(({ result }) => result !== undefined)).toEqual([
      true,
      length === third,
      false,
    ]);
  }
  writeFileSync(pack, whole.subarray(0, third - 1));
  await runHere([20, 21, 22], { ...packed, outputDir: folder });
  expect([await valuesIn(folder), statSync(pack).size]).toEqual([[10, 21, 22], third - 1]);
});

test.for([
  ["header", 9, "missing"],
  ["data", 400, "checksum"],
] as const)("damage to the %s of a record loses only that result", async ([, offset, problem]) => {
  const { folder, container } = await runHere([10, 11, 12], packed);
  const [pack] = packsIn(folder) as [string];
  const bytes = readFileSync(pack);
  const at = bytes.indexOf("ACMP", 1) + offset;
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  writeFileSync(pack, bytes);
  expect((await verify(folder)).problems).toMatchObject([{ index: 1, problem }]);
  const copy = temporaryFolder();
  cpSync(folder, copy, { recursive: true });
  await runHere([20, 21, 22], { ...packed, outputDir: copy });
  expect([await valuesIn(copy), (await verify(copy)).ok]).toEqual([[10, 11, 12], true]);
  rmSync(container);
  await runHere([20, 21, 22], { ...packed, outputDir: folder });
  expect([await valuesIn(folder), (await verify(folder)).ok]).toEqual([[10, 21, 12], true]);
});

test("a superseded record never counts again, and tidying drops it", async () => {
  const { folder, container } = await runHere([{ v: 0 }, { v: 1 }], packed);
  const again = (values: unknown[], redo: number[]) =>
    runHere(values, { ...packed, outputDir: folder, resume: { redo } });
  await again([new Error("no"), { v: 11 }], [0, 1]);
  expect(await valuesIn(folder)).toEqual(["failed", { v: 11 }]);
  await again([{ v: 10 }, { v: 21 }], [0]);
  expect(await valuesIn(folder)).toEqual([{ v: 10 }, { v: 11 }]);
  const copy = temporaryFolder();
  cpSync(folder, copy, { recursive: true });
  await tidy(copy);
  expect(await valuesIn(copy)).toEqual([{ v: 10 }, { v: 11 }]);
  const records = (path: string) => readFileSync(path, "latin1").split("ACMP").length - 1;
  // The last update has kept its own pack, one for the other result, and one for the earlier versions.
  expect(packsIn(folder).map(records).sort()).toEqual([1, 1, 2]);
  expect(packsIn(copy).map(records)).toEqual([2]);
  for (const later of packsIn(folder).filter((one) => records(one) === 1)) rmSync(later);
  rmSync(container);
  expect(await valuesIn(folder)).toEqual(["missing", "missing"]);
});

const versionOf = (call: number, version: number) => ({ call, version, weights: ramp(10_000) });

/** Computes some of four calls again, with results of this version. */
const update = (outputDir: string, version: number, redo: number[]) =>
  runHere(
    [0, 1, 2, 3].map((call) => versionOf(call, version)),
    { ...packed, outputDir, ...(version > 0 && { resume: { redo } }) },
  );

test.for<[string, (version: number) => number[]]>([
  ["all calls", () => [0, 1, 2, 3]],
  ["each call in turn", (version) => [version % 4]],
])("updates of %s keep two earlier versions in three packs", async ([, redoOf]) => {
  const folder = temporaryFolder();
  await update(folder, 0, []);
  const oneVersion = packBytes(folder);
  const versions = [0, 0, 0, 0];
  for (let version = 1; version <= 13; version++) {
    await update(folder, version, redoOf(version));
    for (const call of redoOf(version)) versions[call] = version;
    expect(packsIn(folder).length).toBeLessThanOrEqual(3);
    expect(packBytes(folder)).toBeLessThan(3.1 * oneVersion);
  }
  expect(await valuesIn(folder)).toEqual(versions.map((one, call) => versionOf(call, one)));
  const { replaced } = await RunState.load(await findRun(folder, {}));
  expect(replaced.size.results).toBe(8);
  expect(await replaced.verify([...replaced.byCall.values()].flat())).toBe(true);
});

test("a reader finds its results after updates have moved them", async () => {
  const folder = temporaryFolder();
  const numbers = (redo: number[], ...values: number[]) =>
    runHere(values, { ...packed, outputDir: folder, ...(redo.length > 0 && { resume: { redo } }) });
  await numbers([], 10, 11, 12);
  const [first] = packsIn(folder);
  const [table, values] = [await readResults(folder), await readResults(folder)];
  await numbers([0], 20, 0, 0);
  await numbers([0], 30, 0, 0);
  expect(packsIn(folder)).not.toContain(first);
  expect((await table.rows()).map((row) => row.result_0)).toEqual([10, 11, 12]);
  expect([await values.value(0), await values.value(2)]).toEqual([10, 12]);
});

test("of records that a crash has left twice, the next update keeps the intact ones", async () => {
  const [folder, before] = [temporaryFolder(), temporaryFolder()];
  await update(folder, 0, []);
  cpSync(join(folder, "f_payload"), before, { recursive: true });
  await update(folder, 1, [0]);
  await update(folder, 2, [0]);
  cpSync(before, join(folder, "f_payload"), { recursive: true });
  const { packs } = await RunState.load(await findRun(folder, {}));
  for (const [call, copy] of [
    [1, 0],
    [2, 1],
  ] as const) {
    const { pack, at } = packs.recordsOf(call)[copy]!;
    const path = join(folder, "f_payload", pack);
    writeFileSync(path, readFileSync(path).fill(7, at + 400, at + 410));
  }
  await update(folder, 3, [0]);
  expect(packsIn(folder)).toHaveLength(3);
  expect(await valuesIn(folder)).toEqual([3, 0, 0, 0].map((one, call) => versionOf(call, one)));
});

test("updates keep the logs of a result and of the one before it, in two packs", async () => {
  const outputDir = temporaryFolder();
  const session = await begin(outputDir, 3);
  await session.close("cancelled", 3);
  const print = (revision: number, id: number) =>
    appendLog(
      getLogPacks({ ...session.job, revision }, session.paths.logs)!,
      id,
      Buffer.from(`${revision}\n`),
    );
  print(0, 0);
  print(0, 1);
  await runHere([0, 1, 2], { ...packed, outputDir });
  const early = await readResults(outputDir);
  expect(await early.log(0)).toBe("0\n");
  for (let revision = 1; revision <= 4; revision++) {
    await runHere([0, 1, 2], { ...packed, outputDir, resume: { redo: [1] } });
    print(revision, 1);
  }
  expect(readdirSync(session.paths.logs)).toHaveLength(2);
  expect([await early.log(0), await early.log(1)]).toEqual([
    "0\n",
    "3\n--- started again ---\n4\n",
  ]);
});

test("results without a line in the journal count, but not those that were discarded", async () => {
  const outputDir = temporaryFolder();
  const session = await begin(outputDir, 3);
  await session.close("cancelled", 3);
  const store = new PackedResults(session.job);
  await store.put(0, -1);
  await store.discard();
  const reused = ramp(2);
  await store.put(1, reused);
  await store.put(2, reused.fill(9));
  await store.flush();
  expect(await valuesIn(outputDir)).toEqual(["missing", ramp(2), reused]);
  rmSync(session.paths.container);
  await updateContainer(outputDir);
  for (const pack of packsIn(outputDir)) rmSync(pack);
  expect(await valuesIn(outputDir)).toEqual(["missing", ramp(2), reused]);
});

test("logs are joined by call, and tidying keeps those of the results that count", async () => {
  const outputDir = temporaryFolder();
  const session = await begin(outputDir, 3);
  await session.close("cancelled", 3);
  const print = (revision: number, id: number, text: string) =>
    appendLog(
      getLogPacks({ ...session.job, revision }, session.paths.logs)!,
      id,
      Buffer.from(text),
    );
  const logs = async () => {
    const results = await readResults(outputDir);
    return Promise.all([0, 1, 2].map((call) => results.log(call)));
  };
  print(0, 0, "a");
  print(0, 1, "old\n");
  print(0, 0, "b\n");
  await runHere([0, 1, 2], { ...packed, outputDir });
  await runHere([0, 1, 2], { ...packed, outputDir, resume: { redo: [1] } });
  print(1, 1, "new\n");
  expect(await logs()).toEqual(["ab\n", "old\n--- started again ---\nnew\n", ""]);
  const before = temporaryFolder();
  cpSync(session.paths.logs, before, { recursive: true });
  await tidy(outputDir);
  expect(await logs()).toEqual(["ab\n", "new\n", ""]);
  // As after a crash before the old packs were removed.
  cpSync(before, session.paths.logs, { recursive: true });
  expect(await logs()).toEqual(["ab\n", "new\n", ""]);
});

test("a packed run has the current schema, and cannot be mixed with files or links", async () => {
  const { folder } = await runHere([1], packed);
  expect((await findRun(folder, {})).run).toMatchObject({ schema: 5, output: "packed" });
  expect((await findRun((await runHere([1])).folder, {})).run).toMatchObject({
    schema: 5,
    output: "files",
  });
  await expect(runHere([1], { outputDir: folder })).rejects.toThrow('begun with output: "packed"');
  await expect(runHere([1], { ...packed, container: "linked" })).rejects.toThrow("leave one out");
});

test("a map warns if it may create more than 50,000 files", async () => {
  const inputs = zipInputs(Math.sqrt, [Array.from({ length: 25_001 }, (_, i) => i)]);
  const options = { outputDir: temporaryFolder() };
  const folder = await RunSession.open({ fn: Math.sqrt, inputs, options });
  expect(folder.drainWarnings()).toEqual([manyFilesWarning(25_001, "files", "program")]);
  await folder.discard();
  expect(manyFilesWarning(25_001, "single", "shell")).toMatch(/25001 files, or 50002 if .* --pack/);
  expect(manyFilesWarning(60_000, "files", "program")).toMatch(/60000 files.*output: "packed"/);
  expect(manyFilesWarning(25_000, "files", "shell")).toBeUndefined();
  expect(manyFilesWarning(1_000_000, "packed", "shell")).toBeUndefined();
});
