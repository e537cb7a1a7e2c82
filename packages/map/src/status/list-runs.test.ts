// The list of recent runs, over real run folders in every state, and after they were moved or damaged.
import { mkdirSync, readdirSync, renameSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findRun } from "@acme/runs";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { RunSession } from "../session/run-session.js";
import { runListLimits } from "./limits.js";
import { listRuns } from "./list-runs.js";
import { liveRuns } from "./live-runs.js";
import { indexedRuns, indexRun } from "./run-index.js";

const square = (x: number): number => x * x;
const cube = (x: number): number => x ** 3;

const soon = { timeout: 10_000 };

let home: string;
beforeEach(() => {
  home = temporaryFolder();
  vi.stubEnv("ACME_HOME", home);
});
afterEach(() => void vi.unstubAllEnvs());

async function open(outputDir: string, fn = square): Promise<RunSession> {
  const inputs = zipInputs(fn as never, [[0, 1, 2]]);
  const run = await RunSession.open({ fn, inputs, options: { outputDir } });
  await run.accept();
  await expect.poll(async () => (await indexedRuns())[0]?.runId, soon).toBe(run.origin.runId);
  return run;
}

async function compute(run: RunSession, ...indexes: number[]): Promise<RunSession> {
  await run.begin({ scheduler: "tls://here:1" });
  for (const i of indexes) run.recordResult(i, await storeResult(run.job, i, i));
  return run;
}

const finish = async (outputDir: string, fn = square) =>
  (await compute(await open(outputDir, fn), 0, 1, 2)).close("done", 3);

const states = async () =>
  (await listRuns()).map(({ state, done, failed, calls }) => [state, done, failed, calls]);

test("follows a run through waiting, running, an interruption, a failure and its end", async () => {
  const folder = temporaryFolder();
  expect(await listRuns()).toEqual([]);
  const first = await open(folder);
  expect(await states()).toEqual([["waiting", 0, 0, 3]]);
  await compute(first, 0);
  await expect.poll(states, soon).toEqual([["running", 1, 0, 3]]);
  expect(await liveRuns()).toMatchObject([{ folder, pid: process.pid, scheduler: "tls://here:1" }]);
  await first.close("cancelled", 3);
  expect(await states()).toEqual([["interrupted", 1, 0, 3]]);
  expect(await liveRuns()).toEqual([]);

  const second = await compute(await open(folder), 1);
  second.recordFailure({
    index: 2,
    args: [2],
    error: new Error("no"),
    attempts: 1,
    logTail: "",
  } as never);
  await second.close("failed", 3);
  expect(await states()).toEqual([["failed", 2, 1, 3]]);
  await (await compute(await open(folder), 2)).close("done", 3);
  expect(await states()).toEqual([["done", 3, 0, 3]]);
});

test("lists each function of a folder, newest first, and only what is still there", async () => {
  const [shared, moved, reused, damaged] = [0, 1, 2, 3].map((k) => join(home, `run${k}`)) as [
    string,
    string,
    string,
    string,
  ];
  for (const folder of [shared, moved, reused, damaged]) await finish(folder);
  await finish(shared, cube);
  renameSync(moved, `${moved}-new`);
  rmSync(reused, { recursive: true });
  await finish(reused, cube);
  writeFileSync((await findRun(damaged)).paths.run, "{");
  writeFileSync(join(home, "runs", "abc.json"), "{");
  const listed = async (limit?: number) =>
    (await listRuns({ limit })).map((run) => [run.folder, run.function, run.state]);
  expect(await listed()).toEqual([
    [reused, "cube", "done"],
    [shared, "cube", "done"],
    [damaged, "square", "unknown"],
    [shared, "square", "done"],
  ]);
  expect(await listed(4)).toHaveLength(4);
  await finish(`${moved}-new`);
  expect(await listed(1)).toEqual([[`${moved}-new`, "square", "done"]]);
  await expect(listRuns({ limit: 0 })).rejects.toThrow("give a whole number");
});

test("forgets the oldest runs, and tolerates a read-only home", async () => {
  const folder = temporaryFolder();
  const index = join(home, "runs");
  mkdirSync(index);
  for (let k = 0; k < runListLimits.maxIndexedRuns + runListLimits.indexSlack; k++) {
    writeFileSync(join(index, `${k}.json`), "{}");
    utimesSync(join(index, `${k}.json`), k, k);
  }
  await finish(folder);
  await expect.poll(() => readdirSync(index).length, soon).toBe(runListLimits.maxIndexedRuns);
  expect(readdirSync(index)).not.toContain("0.json");
  expect(await states()).toEqual([["done", 3, 0, 3]]);

  const storedRun = await findRun(folder);
  vi.stubEnv("ACME_HOME", storedRun.paths.run);
  await expect(indexRun(storedRun)).resolves.toBeUndefined();
});

test("reads an entry again only when it has been replaced", async () => {
  const run = await open(join(home, "out"));
  const [first] = await indexedRuns();
  expect((await indexedRuns())[0]).toBe(first);
  const { run: record, paths } = await findRun(join(home, "out"));
  await indexRun({ run: { ...record, runId: "later" }, paths });
  expect(await indexedRuns()).toMatchObject([{ runId: "later" }]);
  await run.close("cancelled", 3);
});
