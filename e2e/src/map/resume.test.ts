// Resuming runs on a real cluster, by repeating the map or from the folder alone.
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { each, ParallelMap, range } from "@acme/client";
import { expect, test } from "vitest";
import { mapSite, temporaryFolder } from "./fixtures/map-site.js";

const site = mapSite();

const { here } = site;

test("a resumed run computes what failed, from the folder alone", async () => {
  const folder = temporaryFolder();
  const outputDir = join(folder, "out");
  const flag = join(folder, "now-it-works");
  const { existsSync, appendFileSync } = await import("node:fs");
  const picky = (i: number, flag: string) => {
    appendFileSync(`${flag}.calls`, `${i}\n`);
    if (i % 4 === 1 && !existsSync(flag)) throw new RangeError(`no ${i} yet`);
    return Float64Array.of(i, -i);
  };
  const pmap = new ParallelMap(picky, range(12), flag);
  const rules = { outputDir, resultShape: [null, 2], advice: "shell" } as const;
  const failure = await pmap.compute({ ...here(), ...rules }).catch((error: unknown) => error);
  expect(failure).toMatchObject({ code: "MAP_FAILED", failedIndexes: [1, 5, 9] });
  expect(String(failure)).toContain(`acme.js resume ${outputDir}\nto see the results: `);
  const reported = JSON.parse(readFileSync(join(outputDir, ".acme/errors/picky_5.json"), "utf8"));
  expect(reported).toMatchObject({ index: 5, name: "RangeError", message: "no 5 yet" });
  writeFileSync(flag, "");
  writeFileSync(`${flag}.calls`, "");
  const logfile = join(folder, "resumed.log");
  const paths = await ParallelMap.resume(outputDir, { ...here(), logfile });
  expect(paths).toHaveLength(12);
  expect(readFileSync(logfile, "utf8")).toContain("the version of picky that is stored");
  const again = readFileSync(`${flag}.calls`, "utf8").trim().split("\n").map(Number);
  expect(again.sort((a, b) => a - b)).toEqual([1, 5, 9]);
  const open = await ParallelMap.open(outputDir);
  expect(open.nInputs).toBe(12);
  const run = open.run(here());
  const calls: number[] = [];
  for await (const { index } of run) calls.push(index);
  expect(calls).toEqual(range(12));
});

test("inputs from a generator are compared as they are read", async () => {
  const folder = temporaryFolder();
  const outputDir = join(folder, "out");
  function* gains(by: number) {
    for (const i of range(3)) yield [...range(2_000), i * by];
  }
  const compute = (by: number) =>
    new ParallelMap((x: number[]) => x.length, each(gains(by))).compute({ ...here(), outputDir });
  await compute(1);
  // A session that is killed does not write this file.
  rmSync(join(outputDir, ".acme", "arguments.msgpack"));
  await expect(compute(1_000)).rejects.toMatchObject({ code: "INPUTS_CHANGED", index: 1 });
  const paths = await compute(1);
  // Earlier releases did not write this one, so the first resume adopts the inputs.
  rmSync(join(outputDir, ".acme", "argument-keys.ndjson"));
  expect(await compute(1)).toEqual(paths);
  await expect(compute(1_000)).rejects.toMatchObject({ code: "INPUTS_CHANGED", index: 1 });
});

test("refuses a second program that uses the same run folder", async () => {
  const outputDir = join(temporaryFolder(), "out");
  const slow = async (i: number) => {
    await new Promise((resolve) => setTimeout(resolve, 30));
    return i;
  };
  const pmap = new ParallelMap(slow, range(20));
  const first = pmap.run({ ...here(), outputDir });
  await first.next();
  await expect(pmap.compute({ ...here(), outputDir })).rejects.toMatchObject({
    code: "RUN_IN_USE",
    pid: process.pid,
  });
  await first.return();
  expect(await pmap.compute({ ...here(), outputDir })).toHaveLength(20);
});
