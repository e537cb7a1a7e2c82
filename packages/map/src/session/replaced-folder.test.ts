// A map whose folder is deleted and used for another run must leave that run alone, and a run is not released
// while its files are still being deleted.
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type CallsReport, reportIn, writeResults } from "@acme/calls";
import { isOwned, ResultFiles } from "@acme/runs";
import { expect, test } from "vitest";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import type { ComputeMapOptions } from "../options/compute-options.js";
import { describeRun } from "../status/describe-run.js";
import { RunSession } from "./run-session.js";

const double = (x: number) => ({ value: 2 * x });

async function open(outputDir: string, values: number[], options: ComputeMapOptions = {}) {
  const inputs = zipInputs(double, [values]);
  const folder = await RunSession.open({ fn: double, inputs, options: { ...options, outputDir } });
  const job = { fn: double, calls: inputs.layout, ...folder.job };
  const rows = values.map((value, at) => [at, value] as const);
  const compute = () =>
    writeResults(job, { attempt: 1, rows }).catch((error: Error) => reportIn(error) as CallsReport);
  return { folder, compute };
}

async function replaced(options: ComputeMapOptions = {}) {
  const out = join(temporaryFolder(), "out");
  const old = await open(out, [1, 2], options);
  rmSync(out, { recursive: true });
  return { out, old, fresh: await open(out, [100, 200], options) };
}

test.each(["files", "packed"] as const)(
  "old workers publish no %s results in the new run",
  async (output) => {
    const { out, old, fresh } = await replaced({ output });
    const record = readFileSync(fresh.folder.paths.run, "utf8");
    expect((await old.compute()).failures).toHaveLength(2);
    old.folder.warn("about the old run");
    await old.folder.close("failed", 2);
    expect(String(old.folder.lost.reason)).toContain("holds another run");
    expect(readdirSync(fresh.folder.paths.payload)).toEqual([]);
    expect(readFileSync(fresh.folder.paths.run, "utf8")).toBe(record);
    expect(await isOwned(fresh.folder.paths.records)).toBe(true);
    await fresh.folder.close("cancelled", 2);
    expect((await describeRun(out)).done).toBe(0);
  },
);

test("a file that names another run is not adopted", async () => {
  const { out, old, fresh } = await replaced();
  // As a worker of an earlier version does, which does not look at the run first.
  const files = new ResultFiles(old.folder.job);
  await files.put(0, 2);
  await files.flush();
  expect(await new ResultFiles(fresh.folder.job).find(0)).toBeUndefined();
  expect((await describeRun(out)).done).toBe(0);
  await Promise.all([old.folder.discard(), fresh.folder.discard()]);
});

test("a map that is cancelled while it waits for its cluster leaves the new run in place", async () => {
  const { old, fresh } = await replaced();
  await expect(old.folder.begin({ origin: "", scheduler: "" })).rejects.toThrow(/another run/);
  await old.folder.discard();
  expect(existsSync(fresh.folder.paths.run)).toBe(true);
  await fresh.folder.discard();
});

test("a run is released only when its files have been deleted", async () => {
  const count = 100;
  const values = Array.from({ length: count }, (_, at) => at);
  const { folder } = await open(join(temporaryFolder(), "out"), values, { cleanupPayload: true });
  const files = new ResultFiles(folder.job);
  for (const at of values) await files.put(at, at);
  for (const [at, outcome] of (await files.flush()).entries()) {
    if (outcome.status === "fulfilled") folder.recordResult(at, outcome.value);
  }
  const closing = folder.close("done", count);
  while (await isOwned(folder.paths.records));
  expect(existsSync(folder.paths.payload)).toBe(false);
  await closing;
});
