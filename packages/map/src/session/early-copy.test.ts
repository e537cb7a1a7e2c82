// Large arrays go into the next container while calls run. The container is the same whatever becomes of that copy.

import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, type TestContext, test, vi } from "vitest";
import { consolidate } from "../control/upkeep.js";
import { runH5py } from "../fixtures/h5py.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import type { ComputeMapOptions } from "../options/compute-options.js";
import { RunSession } from "./run-session.js";

const length = 70_001;
const large = (i: number) => Float64Array.from({ length }, (_, k) => i * length + k);
const stacked = { resultShape: [null, length] };

async function open(options: ComputeMapOptions = {}) {
  const fn = function f(x: never) {
    return x;
  };
  const given = { outputDir: temporaryFolder(), fsync: false, ...options };
  const session = await RunSession.open({ fn, inputs: zipInputs(fn, [[0, 1, 2]]), options: given });
  await session.begin({ origin: "this process", scheduler: "" });
  return session;
}

const record = async (session: RunSession, i: number, value: unknown = large(i), ms = 1) =>
  session.recordResult(i, await storeResult(session.job, i, value), { ms });

const copiesIn = ({ paths: { records } }: RunSession) =>
  readdirSync(records).flatMap((name) =>
    name.endsWith(".partial.tmp") ? join(records, name) : [],
  );

/** Waits until the early copy has a call's array, and returns the copy's path. */
const copyWith = (session: RunSession, i: number) =>
  vi.waitFor(() => {
    const [path = ""] = copiesIn(session);
    expect(readFileSync(path).includes(Buffer.from(large(i).buffer))).toBe(true);
    return path;
  }, 20_000);

/** For each call: whether its array is right, "NaN" for an empty row, or null if it has no group. */
const rowsIn = (context: TestContext, { paths }: RunSession) =>
  runH5py(
    context,
    `
f = h5py.File(paths[0], "r")
def check(i):
    row = f["result_0"][i] if "result_0" in f else f.get(f"comp_{i}/result_0")
    if row is None: return None
    if numpy.isnan(row[()]).all(): return "NaN"
    return bool(f["completed"][i] and (row[()] == i * ${length} + numpy.arange(${length})).all())
result = [check(i) for i in range(3)]`,
    paths.container,
  );

test.for<[string, ComputeMapOptions, unknown]>([
  ["groups", {}, null],
  ["a stacked array", stacked, "NaN"],
  ["a packed run", { output: "packed" }, null],
])("the early copy of %s becomes the container", async ([, options, missing], context) => {
  const session = await open(options);
  await record(session, 2);
  await record(session, 0);
  const { ino } = statSync(await copyWith(session, 0));
  // Nothing is read a second time.
  for (const name of readdirSync(session.paths.payload)) rmSync(join(session.paths.payload, name));
  await session.close("cancelled", 3);
  expect(statSync(session.paths.container).ino).toBe(ino);
  expect(rowsIn(context, session)).toEqual([true, missing, true]);
  expect(copiesIn(session)).toEqual([]);
});

test("rows are written again if a later result changes their type", async (context) => {
  const session = await open(stacked);
  await record(session, 2, Int32Array.from(large(2)));
  await record(session, 1);
  await record(session, 0, Int32Array.from(large(0)));
  await session.close("done", 3);
  expect(rowsIn(context, session)).toEqual([true, true, true]);
});

test("making room deletes the copy, once", async (context) => {
  const session = await open();
  await record(session, 0);
  await copyWith(session, 0);
  expect([await session.room.make(), await session.room.make()]).toEqual([true, false]);
  await record(session, 1);
  await record(session, 2);
  expect(copiesIn(session)).toEqual([]);
  await session.close("done", 3);
  expect(rowsIn(context, session)).toEqual([true, true, true]);
  expect(statSync(session.paths.container).size).toBeLessThan(3.1 * 8 * length);
});

test("the container does not depend on a copy that is gone", async (context) => {
  const session = await open();
  for (const i of [0, 1, 2]) await record(session, i);
  rmSync(await copyWith(session, 2));
  await session.close("done", 3);
  expect(rowsIn(context, session)).toEqual([true, true, true]);
});

test.for<[string, ComputeMapOptions, number]>([
  ["a linked container", { container: "linked" }, 1],
  ["slow calls", {}, 60_000],
])("there is no early copy for %s", async ([, options, ms]) => {
  const session = await open(options);
  await record(session, 0, large(0), ms);
  await session.room.earlyCopy?.settle();
  expect(copiesIn(session)).toEqual([]);
  await session.close("cancelled", 3);
});

test("a resume and upkeep each delete the copy of a killed session", async () => {
  const first = await open();
  const { folder } = first.paths;
  await record(first, 0);
  const path = await copyWith(first, 0);
  await first.close("cancelled", 3);
  writeFileSync(path, "left");
  const second = await open({ outputDir: folder });
  expect(copiesIn(second)).toEqual([]);
  await second.close("cancelled", 3);
  writeFileSync(path, "left");
  await consolidate(folder);
  expect(copiesIn(second)).toEqual([]);
});
