// The average time of a run's calls.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startsFolder } from "@acme/calls";
import { expect, test } from "vitest";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { RunSession } from "../session/run-session.js";
import { describeRun } from "./describe-run.js";

test("the average leaves out a result whose time was not recorded", async () => {
  const outputDir = temporaryFolder();
  const fn = (x: number) => x;
  const inputs = zipInputs(fn, [[0, 1, 2]]);
  const folder = await RunSession.open({ fn, inputs, options: { outputDir } });
  await folder.begin({ origin: "this process", scheduler: "" });
  for (const [index, facts] of [{ ms: 1000 }, { attempt: 1 }, { ms: 3000 }].entries())
    folder.recordResult(index, await storeResult(folder.job, index, index), facts);
  await folder.close("done", 3);
  expect(await describeRun(outputDir)).toMatchObject({ done: 3, totalSeconds: 4, meanSeconds: 2 });
});

test("a result that no coordinator has recorded gets the time of its starts", async () => {
  const outputDir = temporaryFolder();
  const fn = (x: number) => x;
  const map = { fn, inputs: zipInputs(fn, [[0]]), options: { outputDir, checkpoints: true } };
  const first = await RunSession.open(map);
  await first.begin({ origin: "this process", scheduler: "" });
  await storeResult(first.job, 0, 0);
  await first.close("cancelled", 1);
  const starts = startsFolder(first.paths.records);
  mkdirSync(starts);
  for (const [at, end] of ["stopped", "finished"].entries()) {
    const record = JSON.stringify({ revision: 0, startMs: 1000, host: "n1", end });
    writeFileSync(join(starts, `0.${at + 1}`), `61000\n${record}\n`);
  }
  const second = await RunSession.open(map);
  await second.begin({ origin: "this process", scheduler: "" });
  await second.close("done", 1);
  expect(await describeRun(outputDir)).toMatchObject({ done: 1, meanSeconds: 120 });
});
