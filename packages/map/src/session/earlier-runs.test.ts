// Recorded run folders of earlier versions can still be read, resumed and described.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { inflateRawSync } from "node:zlib";
import { readResults, verify } from "@acme/runs";
import { codeHash, mapTexts, packFunction } from "@acme/serialize";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { command } from "../command/command.js";
import { endAsEarlierRun } from "../fixtures/earlier-run.js";
import { runH5py } from "../fixtures/h5py.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { zipInputs } from "../inputs/inputs.js";
import { describeRun } from "../status/describe-run.js";
import { restoreRun } from "../stored/restore-run.js";
import { serializeCode } from "../stored/stored-code.js";
import { RunSession } from "./run-session.js";

/** By path, deflated; three functions in one folder, one with a call that failed. */
const recorded = JSON.parse(
  readFileSync(join(import.meta.dirname, "..", "fixtures", "earlier-runs.json"), "utf8"),
) as Readonly<Record<string, string>>;

let folder: string;

beforeEach(() => {
  folder = temporaryFolder();
  for (const [path, content] of Object.entries(recorded)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), inflateRawSync(Buffer.from(content, "base64")));
  }
});

async function goOn(name: string) {
  const { fn, inputs, options } = await restoreRun(folder, { name });
  return RunSession.open({ fn, inputs, options });
}

test("runs of earlier versions can be described and verified", async () => {
  const details = { done: 3, failed: 0, missing: 0, notHdf5: 0, computedBy: null };
  expect(await describeRun(folder, { name: "größe" })).toMatchObject({ name: "gr__e", ...details });
  expect(await describeRun(folder, { name: "power" })).toMatchObject({
    output: "single",
    ...details,
  });
  expect(await describeRun(folder, { name: "score" })).toMatchObject({
    ...{ calls: 4, done: 3, failed: 1, shape: [4, 2] },
    failures: [{ index: 2, error: "Error: no scan" }],
  });
  const holding = ["score", "gr__e", "power"].map((name) => describeRun(folder, { name }));
  expect((await Promise.all(holding)).map((run) => run.holdsResults)).toEqual([false, false, true]);
  for (const name of ["gr__e", "power"]) {
    expect(await verify(folder, { name })).toMatchObject({ ok: true, present: 3 });
  }
});

test("the tables of earlier versions' runs are complete", async () => {
  const given = { weight: 0.5, host: "node7" };
  expect((await (await readResults(folder, { name: "score" })).rows()).slice(2)).toMatchObject([
    { call: 2, subject: "s03", ...given, status: "failed", error: "Error: no scan", seconds: null },
    { call: 3, subject: "Jürgen", ...given, result_1: "seen Jürgen", seconds: 0.023771 },
  ]);
  const single = await readResults(folder, { name: "power" });
  expect((await single.rows()).map((row) => `${row.x} ${row.result_0}`)).toEqual([
    "1 1",
    "2 4",
    "3 9",
  ]);
  expect(await single.value(2)).toBe(9);
});

test("a missing file behind an earlier version's view is reported as lost", async () => {
  rmSync(join(folder, "score_payload", "score_1.h5"));
  expect(await describeRun(folder, { name: "score" })).toMatchObject({ done: 2, lost: 1 });
});

test("runs of earlier versions resume, with old and new results in the container", async (context) => {
  for (const name of ["gr__e", "power"]) {
    const files = await goOn(name);
    expect(files.container.path).toBe(join(folder, `${name}.h5`));
    expect([...files.done.keys()]).toEqual([0, 1, 2]);
    await files.close("done", 3);
  }
  const files = await goOn("score");
  expect([...files.done.keys()]).toEqual([0, 1, 3]);
  await files.accept();
  const written = await storeResult(files.job, 2, [Float64Array.of(3, 0.5), "seen at last"]);
  files.recordResult(2, written);
  await files.close("done", 4);
  const code = `
f, g, p = [h5py.File(path, "r") for path in paths]
result = [shown(f["result_0"]), [f[f"comp_{i}/result_1"].asstr()[()] for i in range(4)],
          f["completed"][()].tolist(), shown(g["comp_2/result_0"]), shown(p["comp_2/result_0"])]`;
  const containers = ["score", "gr__e", "power"].map((name) => join(folder, `${name}.h5`));
  expect(runH5py(context, code, ...containers)).toEqual([
    [3, 0.5, 3, 0.5, 3, 0.5, 6, 0.5],
    ["seen s01", "seen s02", "seen at last", "seen Jürgen"],
    [true, true, true, true],
    [6],
    [9],
  ]);
});

test("an update of an earlier version's run computes only the call that had failed", async () => {
  const { fn, inputs, options } = await restoreRun(folder, { name: "score" });
  const runFile = () => JSON.parse(readFileSync(join(folder, ".acme/run.json"), "utf8"));
  expect(runFile().schema).toBe(1);
  for (const _ of ["first", "again"]) {
    const resume = { update: true };
    const files = await RunSession.open({ fn, inputs, options: { ...options, resume } });
    expect([...files.done.keys()]).toEqual([0, 1, 3]);
    await files.accept();
    await files.close("cancelled", 4);
    expect(runFile()).toMatchObject({ schema: 5, earlierUntil: 0 });
  }
});

test("resumes a command that was packed as a function of another installation", async () => {
  const echo = () => command("echo", ["{0}"]);
  const inputs = zipInputs(echo(), [["a", "b"]]);
  const gone = (text: string) => text.replace(/^file:.*/, "file:///gone/part-1.js");
  const frames = mapTexts((await packFunction(echo())).frames, gone);
  const sha256 = codeHash(frames);
  for (const restores of [true, false]) {
    const outputDir = temporaryFolder();
    const first = await RunSession.open({ fn: echo(), inputs, options: { outputDir } });
    await endAsEarlierRun(first, "a", { sha256, frames });
    const fn = restores ? (await restoreRun(outputDir, {})).fn : echo();
    const next = await RunSession.open({ fn, inputs, options: { outputDir } });
    expect([next.keptCount, next.origin.codeHash]).toEqual([1, sha256]);
    expect(await (fn as (word: string) => unknown)("b")).toBe("b");
    await next.close("cancelled", 2);
  }
});

test("a variable that an earlier release did not record counts from when this one first sees it", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const fn = command("sh", ["-c", "echo $RATE {0}"]);
  const outputDir = temporaryFolder();
  const open = (rate: string | undefined) => {
    vi.stubEnv("RATE", rate);
    return RunSession.open({ fn, inputs: zipInputs(fn, [["a"]]), options: { outputDir } });
  };
  const { hash: sha256, frames } = await serializeCode(fn);
  await endAsEarlierRun(await open("0"), "a", { sha256, frames });
  for (const _ of ["first", "again"]) {
    const next = await open("1");
    expect(next.keptCount).toBe(1);
    await next.accept();
    await next.close("done", 1);
  }
  await expect(open("2")).rejects.toThrow("the variable RATE changed");
  await expect(open(undefined)).rejects.toThrow("the variable RATE is no longer set");
});
