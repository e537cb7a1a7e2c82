// One file for all results: its content, the removal of per-call files, and resuming.
import { cpSync, existsSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { verify } from "@acme/runs";
import { expect, test } from "vitest";
import { runH5py } from "../fixtures/h5py.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { RunSession } from "./run-session.js";

const growing = (x: number): unknown => [Float64Array.from({ length: x }, () => x), `note ${x}`];

const odd = (x: number): unknown => (x === 2 ? { not: "hdf5" } : x);

const ragged = { resultShape: [null, Infinity], resultDtype: "float64" };

interface Begun {
  readonly outputDir: string;
  readonly fn: (x: number) => unknown;
  readonly rules?: typeof ragged;
  readonly kind?: "single" | "serialized" | "files";
}

async function begin({ outputDir, fn, rules, kind = "single" }: Begun) {
  const inputs = zipInputs(fn as never, [[1, 2, 3]]);
  const files = await RunSession.open({
    fn,
    inputs,
    options: { outputDir, output: kind, ...rules },
  });
  await files.accept();
  const compute = async (...indexes: number[]) => {
    for (const i of indexes) {
      const written = await storeResult(files.job, i, fn(inputs.row(i)[0] as number));
      files.recordResult(i, written);
    }
  };
  const end = () => files.close("done", inputs.count);
  return { files, compute, end };
}

test("everything is in one file, padded where it is shorter, and nothing else is left", async (context) => {
  const outputDir = temporaryFolder();
  const { files, compute, end } = await begin({ outputDir, fn: growing, rules: ragged });
  await compute(0, 1, 2);
  expect(existsSync(join(outputDir, "growing.h5"))).toBe(false);
  await end();
  expect(readdirSync(outputDir).sort()).toEqual([".acme", "growing.h5", "provenance.json"]);
  expect(files.path({ file: "growing_1.h5", bytes: 1, crc32: 1, shapes: [[2]] })).toBe(
    join(outputDir, "growing.h5"),
  );
  const code = `
with h5py.File(paths[0]) as f:
    whole = f["result_0"]
    result = [whole.is_virtual, list(whole.shape), shown(whole), shown(f["result_0_lengths"]),
              shown(f["completed"]), f["comp_1/result_1"].asstr()[()], "result_0" in f["comp_1"]]`;
  expect(runH5py(context, code, files.container.path as string)).toEqual([
    false,
    [3, 3],
    [1, null, null, 2, 2, null, 3, 3, 3],
    [1, 2, 3],
    [true, true, true],
    "note 2",
    false,
  ]);
  expect(await verify(outputDir)).toMatchObject({ ok: true, present: 3 });
});

test("a session that finds all results in the file computes and writes nothing", async () => {
  const outputDir = temporaryFolder();
  const first = await begin({ outputDir, fn: odd });
  await first.compute(0, 1, 2);
  await first.end();
  // What HDF5 cannot hold stays beside it.
  expect(readdirSync(join(outputDir, "odd_payload"))).toEqual(["odd_1.msgpack"]);
  const { files, end } = await begin({ outputDir, fn: odd });
  const { done, isContainerComplete } = files;
  expect([...done.keys()]).toEqual([0, 1, 2]);
  expect(isContainerComplete).toBe(true);
  expect(files.path(done.get(1)!)).toBe(join(outputDir, "odd_payload", "odd_1.msgpack"));
  await end();
  expect(readdirSync(join(outputDir, "odd_payload"))).toEqual(["odd_1.msgpack"]);
});

test("per-call files stay until the last call finishes and the container is rebuilt", async (context) => {
  const outputDir = temporaryFolder();
  const first = await begin({ outputDir, fn: growing });
  await first.compute(0, 2);
  await first.end();
  expect(readdirSync(join(outputDir, "growing_payload"))).toHaveLength(2);
  const second = await begin({ outputDir, fn: growing });
  expect([...second.files.done.keys()].sort()).toEqual([0, 2]);
  await second.compute(1);
  await second.end();
  expect(existsSync(join(outputDir, "growing_payload"))).toBe(false);
  const code = `
with h5py.File(paths[0]) as f:
    result = [sorted(f.keys()), shown(f["comp_2/result_0"])]`;
  expect(runH5py(context, code, join(outputDir, "growing.h5"))).toEqual([
    ["call", "comp_0", "comp_1", "comp_2", "completed", "inputs", "seed", "seed31", "usage"],
    [3, 3, 3],
  ]);
});

test("per-call files left by a crash during cleanup are removed by the next session", async () => {
  const outputDir = temporaryFolder();
  const first = await begin({ outputDir, fn: growing });
  await first.compute(0, 1, 2);
  const payload = join(outputDir, "growing_payload");
  cpSync(payload, `${payload}-before`, { recursive: true });
  await first.end();
  renameSync(`${payload}-before`, payload);
  expect(readdirSync(payload)).toHaveLength(3);
  const second = await begin({ outputDir, fn: growing });
  expect(second.files.isContainerComplete).toBe(true);
  await second.end();
  expect(existsSync(join(outputDir, "growing_payload"))).toBe(false);
});

test("serialized results lie in the folder itself, without a container", async () => {
  const outputDir = temporaryFolder();
  const first = await begin({ outputDir, fn: odd, kind: "serialized" });
  await first.compute(0, 1, 2);
  await first.end();
  expect(first.files.container.path).toBeUndefined();
  const names = ["odd_0.msgpack", "odd_1.msgpack", "odd_2.msgpack"];
  expect(readdirSync(outputDir).sort()).toEqual([".acme", ...names, "provenance.json"]);
  const second = await begin({ outputDir, fn: odd, kind: "serialized" });
  expect(second.files.done.size).toBe(3);
  await second.end();
  await expect(begin({ outputDir, fn: odd })).rejects.toMatchObject({ code: "INPUTS_CHANGED" });
  expect(await verify(outputDir)).toMatchObject({ ok: true, present: 3 });
});
