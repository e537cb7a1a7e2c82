// Runs whose results are only in the container: what remains, what is read, and resuming.
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { verify } from "@acme/runs";
import { expect, test } from "vitest";
import { consolidate, tidy, updateContainer } from "../control/upkeep.js";
import { runH5py } from "../fixtures/h5py.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { describeRun } from "../status/describe-run.js";
import { RunSession } from "./run-session.js";

const square = (x: number): unknown => (x === 2 ? { not: "hdf5" } : x * x);

async function begin(outputDir: string, cleanupPayload = false) {
  const inputs = zipInputs(square as never, [[0, 1, 2, 3]]);
  const files = await RunSession.open({
    fn: square,
    inputs,
    options: { outputDir, cleanupPayload },
  });
  await files.begin({ scheduler: "tls://here:1" });
  const compute = async (...indexes: number[]) => {
    for (const i of indexes) {
      const written = await storeResult(files.job, i, square(i));
      files.recordResult(i, written);
    }
  };
  const end = () => files.close("done", 4);
  return { files, compute, end };
}

const payload = (outputDir: string) => readdirSync(join(outputDir, "square_payload"));

const values = `
f = h5py.File(paths[0], "r")
result = [shown(f[f"comp_{i}/result_0"]) for i in (0, 1, 3)]`;

test("a run with cleanup keeps only its container and results that HDF5 cannot hold", async (context) => {
  const outputDir = temporaryFolder();
  const first = await begin(outputDir, true);
  await first.compute(0, 1, 2);
  await first.end();
  expect(payload(outputDir)).toHaveLength(3);
  const second = await begin(outputDir, true);
  await second.compute(3);
  await second.end();
  expect(payload(outputDir)).toEqual(["square_2.msgpack"]);
  const container = join(outputDir, "square.h5");
  expect(second.files.path({ file: "square_1.h5", bytes: 1, crc32: 1, shapes: [[1]] })).toBe(
    container,
  );
  expect(runH5py(context, values, container)).toEqual([[0], [1], [9]]);
  expect(await verify(outputDir)).toMatchObject({ ok: true, present: 4 });
  expect(await describeRun(outputDir)).toMatchObject({ done: 4, missing: 0, notHdf5: 1, lost: 0 });
  // Neither of these may write a container from files that are gone.
  expect([await updateContainer(outputDir), await consolidate(outputDir)]).toEqual([
    false,
    container,
  ]);
  const third = await begin(outputDir);
  expect([...third.files.done.keys()]).toEqual([0, 1, 2, 3]);
  await third.end();
  expect(runH5py(context, values, container)).toEqual([[0], [1], [9]]);
});

test("tidy removes nothing if a result file is unreadable", async (context) => {
  const outputDir = temporaryFolder();
  const { compute, end } = await begin(outputDir);
  await compute(0, 1, 2, 3);
  await end();
  rmSync(join(outputDir, "square.h5"));
  // Of the same size, so that nobody but its reader sees it.
  const path = join(outputDir, "square_payload", "square_1.h5");
  writeFileSync(path, readFileSync(path).fill(1, 60, 200));
  await expect(tidy(outputDir)).rejects.toThrow(/cannot be read .*checksum: square_1\.h5/);
  expect(payload(outputDir)).toHaveLength(4);
  await (await begin(outputDir)).end();
  const mask = `result = h5py.File(paths[0], "r")["completed"][()].tolist()`;
  const container = join(outputDir, "square.h5");
  expect(runH5py(context, mask, container)).toEqual([true, false, true, true]);
});

test("tidy accepts only a complete run that is not in use", async (context) => {
  const outputDir = temporaryFolder();
  const first = await begin(outputDir);
  await first.compute(0, 1, 2);
  await expect(tidy(outputDir)).rejects.toMatchObject({ code: "RUN_IN_USE" });
  await first.end();
  await expect(tidy(outputDir)).rejects.toThrow("1 of 4 calls has no result yet");
  expect(payload(outputDir)).toHaveLength(3);
  const second = await begin(outputDir);
  await second.compute(3);
  await second.end();
  const container = join(outputDir, "square.h5");
  expect(await tidy(outputDir)).toEqual({ container, removed: 3 });
  // As if it had been stopped in the middle.
  writeFileSync(join(outputDir, "square_payload", "square_0.h5"), "");
  expect(await tidy(outputDir)).toEqual({ container, removed: 1 });
  expect(runH5py(context, values, container)).toEqual([[0], [1], [9]]);
  rmSync(container);
  await expect(tidy(outputDir)).rejects.toThrow("no result yet");
  expect(existsSync(container)).toBe(false);
});
