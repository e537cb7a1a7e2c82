// What a run folder holds after a second start: no damaged result, and the inputs of every call.
// The calls are made in this process.
import { closeSync, openSync, readFileSync, rmSync, utimesSync, writeSync } from "node:fs";
import { join } from "node:path";
import { findRun, readSerialized } from "@acme/runs";
import { expect, test } from "vitest";
import { consolidate, tidy } from "../control/upkeep.js";
import { runH5py } from "../fixtures/h5py.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { each } from "../inputs/markers.js";
import { linspace, range } from "../inputs/ranges.js";
import { resumedOptions } from "../options/earlier-options.js";
import { ParallelMap } from "../parallel-map.js";
import { describeRun } from "../status/describe-run.js";

const filled = (i: number) => new Float64Array(5_000).fill(i + 1);

function damage(path: string): void {
  const file = openSync(path, "r+");
  writeSync(file, "DAMAGED!", 20_000);
  closeSync(file);
}

test("a damaged file is computed again, and never copied over the good result", async (context) => {
  const outputDir = temporaryFolder();
  const options = { outputDir, resultShape: [null, 5_000], debug: true };
  const container = join(outputDir, "filled.h5");
  const sums = () =>
    runH5py(context, 'result = shown(h5py.File(paths[0])["result_0"][:].sum(1))', container);
  await new ParallelMap(filled, range(3)).compute(options);
  damage(join(outputDir, "filled_payload/filled_1.h5"));
  await consolidate(outputDir);
  expect(sums()).toEqual([5_000, 10_000, 15_000]);
  rmSync(join(outputDir, "filled_payload/filled_2.h5"));
  await new ParallelMap(filled, range(3)).compute(options);
  expect(sums()).toEqual([5_000, 10_000, 15_000]);
  expect(readFileSync(join(outputDir, "filled_payload/filled_1.h5")).includes("DAMAGED")).toBe(
    false,
  );
});

test("a file edited in the second in which the run ended is restored", async () => {
  const options = { outputDir: temporaryFolder(), resultShape: [null, 5_000], debug: true };
  await new ParallelMap(filled, range(3)).compute(options);
  const edited = join(options.outputDir, "filled_payload/filled_1.h5");
  damage(edited);
  // As on a file system whose timestamps are whole seconds.
  const { container, journal } = (await findRun(options.outputDir)).paths;
  const second = Math.ceil(Date.now() / 1_000);
  for (const path of [container, journal, edited]) utimesSync(path, second, second);
  await new ParallelMap(filled, range(3)).compute(options);
  expect(readFileSync(edited).includes("DAMAGED")).toBe(false);
});

test("the inputs from a generator stay in the container", async (context) => {
  const outputDir = temporaryFolder();
  function* subjects() {
    yield* ["anna", "bertha"];
  }
  const size = (name: string) => name.length;
  const named = () =>
    runH5py(
      context,
      'result = shown(h5py.File(paths[0])["inputs/name"])',
      join(outputDir, "size.h5"),
    );
  for (const _ of range(2)) {
    await new ParallelMap(size, each(subjects())).compute({ outputDir, debug: true });
    expect(named()).toEqual(["anna", "bertha"]);
  }
  rmSync(join(outputDir, "size.h5"));
  await tidy(outputDir);
  expect(named()).toEqual(["anna", "bertha"]);
  expect((await describeRun(outputDir)).inputs).toEqual({ name: ["anna", "bertha"] });
});

test("the size of batch jobs is not kept for a run that moves to this machine", () => {
  const earlier = { nWorkers: 100, partition: "long", memPerWorker: "8 GB", retries: 2 };
  expect(resumedOptions(earlier, { memPerWorker: "16 GB", retries: undefined })).toEqual({
    options: { ...earlier, memPerWorker: "16 GB" },
    note: "as before: nWorkers 100, partition 'long', retries 2",
  });
  expect(resumedOptions(earlier, { local: true }).options).toEqual({ local: true, retries: 2 });
  const here = { local: true, nWorkers: 2 };
  expect(resumedOptions(here, { partition: "long" }).options).toEqual({ partition: "long" });
});

test("refuses ranges that are too large for memory", () => {
  expect(() => range(1e12)).toThrow(
    "range() would make 1000000000000 numbers, more than 100000000",
  );
  expect(() => linspace(0, 1, 1e12)).toThrow("more than 100000000");
});

test("outputs that HDF5 cannot hold survive tidy, a second start and an update", async (context) => {
  const outputDir = temporaryFolder();
  const both = (x: number) => [Float64Array.of(x, -x), { of: x }, `text ${x}`];
  const options = { outputDir, resultShape: [2, null], debug: true, resume: { update: true } };
  await new ParallelMap(both, [1, 2]).compute(options);
  await tidy(outputDir);
  await new ParallelMap(both, [1, 2]).compute(options);
  await new ParallelMap(both, [3, 2, 1]).compute(options);
  const apart = [0, 1, 2].map((id) => join(outputDir, `both_payload/both_${id}.result_1.msgpack`));
  expect(await Promise.all(apart.map(readSerialized))).toEqual([{ of: 1 }, { of: 2 }, { of: 3 }]);
  const code = `f = h5py.File(paths[0])
result = [shown(f["result_0"]), [f[f"comp_{i}/result_2"].asstr()[()] for i in range(3)]]`;
  expect(runH5py(context, code, join(outputDir, "both.h5"))).toEqual([
    [3, 2, 1, -3, -2, -1],
    ["text 3", "text 2", "text 1"],
  ]);
});

test("stacked texts come back out of a tidied container", async (context) => {
  const outputDir = temporaryFolder();
  const options = { outputDir, resultShape: [null], debug: true, cleanupPayload: true };
  const shout = (word: string) => word.toUpperCase();
  await new ParallelMap(shout, ["a", "süß"]).compute(options);
  const more = new ParallelMap(shout, ["süß", "much longer", "a"]);
  await more.compute({ ...options, resume: { update: true } });
  const code = 'result = shown(h5py.File(paths[0])["result_0"])';
  expect(runH5py(context, code, join(outputDir, "shout.h5"))).toEqual(["SÜSS", "MUCH LONGER", "A"]);
});
