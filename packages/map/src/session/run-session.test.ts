// The place of a run: names, what is refused, what is left behind when a run cannot begin.

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileNameOf } from "@acme/runs";
import { expect, onTestFinished, test, vi } from "vitest";
import { updateContainer } from "../control/upkeep.js";
import { storeResult } from "../fixtures/store-result.js";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { repeatInputs } from "../inputs/inputs.js";
import { hashLocally } from "../rerun/hash-files.js";
import { describeRun } from "../status/describe-run.js";
import { acceptRun } from "./planning/accept-run.js";
import { openRun } from "./planning/open-run.js";
import { RunSession } from "./run-session.js";
import { SessionFiles } from "./session-files.js";

const named = (name: string) => Object.defineProperty(() => {}, "name", { value: name });

const inputs = repeatInputs(2, () => 0, []);

const map = { fn: named("f"), inputs };
const rules = { layout: null, dtype: null };
const here = { scheduler: "tls://here:1" };

test.each([
  ["square", "square"],
  ["", "anonymous"],
  ["../x y", "_._x_y-46c740c6"],
  ["-rf", "_rf-686c39ac"],
  ["ümläut", "_ml_ut-c88c6b29"],
  ["bound g", "bound_g"],
])("the function %j makes files named %s", (name, expected) => {
  expect(fileNameOf(named(name))).toBe(expected);
});

test("functions with awkward or similar names get separate runs in one folder", async () => {
  const outputDir = temporaryFolder();
  const names = [
    "größe",
    "grüße",
    "σ",
    "μ",
    "bound g",
    "bound_g",
    "errors",
    "logs",
    "x".repeat(101),
  ];
  const containers = new Set<string | undefined>();
  for (const session of [1, 2]) {
    for (const name of [...names, "x".repeat(102)]) {
      const files = await RunSession.open({ inputs, fn: named(name), options: { outputDir } });
      expect(files.isNew, name).toBe(session === 1);
      containers.add(files.container.path);
      await files.close("done", 2);
    }
  }
  expect(containers.size).toBe(10);
  expect(await describeRun(outputDir, { name: "μ" })).toMatchObject({ function: "μ" });
  expect(await describeRun(outputDir, { name: "logs" })).toMatchObject({ function: "logs" });
});

test("a run whose files were named by an earlier version keeps them", async () => {
  const outputDir = temporaryFolder();
  const fn = named("größe");
  const options = { outputDir };
  const place = {
    cwd: process.cwd(),
    folder: outputDir,
    name: "gr__e",
    hashOnWorkers: hashLocally,
  };
  const map = { fn, inputs, options, rules, ...place };
  const run = await openRun(map);
  const files = await SessionFiles.create(map, run);
  const { journal } = await acceptRun(run, run.storedRun, { files, attributes: {} });
  await journal.close();
  await run.owner.release();
  const again = await RunSession.open({ fn, inputs, options });
  expect(again.container.path).toBe(join(outputDir, "gr__e.h5"));
  expect(again.isNew).toBe(false);
  await again.close("cancelled", 2);
  const other = await RunSession.open({ fn: named("grüße"), inputs, options });
  expect(other.isNew).toBe(true);
  await other.close("cancelled", 2);
});

test("creates an output folder with its parents, and uses it as given", async () => {
  const outputDir = join(temporaryFolder(), "a", "b");
  const files = await RunSession.open({ ...map, options: { outputDir } });
  await files.begin(here);
  expect(files.container.path).toBe(join(outputDir, "f.h5"));
  const names = [".acme", "f.h5", "f_payload", "provenance.json"];
  // If git answers late, the provenance is amended in the background, through a temporary file.
  await expect.poll(() => readdirSync(outputDir).sort(), { timeout: 10_000 }).toEqual(names);
  await files.close("done", 2);
});

test("without outputDir, each run gets a new timestamped folder", async () => {
  const folder = temporaryFolder();
  const before = process.cwd();
  process.chdir(folder);
  onTestFinished(() => process.chdir(before));
  const first = await RunSession.open({ ...map, options: {} });
  const second = await RunSession.open({ ...map, options: {} });
  expect(second.container.path).not.toBe(first.container.path);
  await Promise.all([first.begin(here), second.begin(here)]);
  for (const name of readdirSync(folder)) expect(name).toMatch(/^ACME_\d{8}-\d{6}-\d{6}$/);
  await first.discard();
  expect(existsSync(join(first.container.path as string, ".."))).toBe(false);
  expect(existsSync(second.paths.run)).toBe(true);
  await second.close("done", 2);
});

test("an existing payload folder is refused and left alone", async () => {
  const outputDir = temporaryFolder();
  mkdirSync(join(outputDir, "f_payload"));
  writeFileSync(join(outputDir, "f_payload", "f_0.h5"), "mine");
  await expect(RunSession.open({ ...map, options: { outputDir } })).rejects.toMatchObject({
    code: "OUTPUT_EXISTS",
    path: join(outputDir, "f_payload"),
  });
  expect(readFileSync(join(outputDir, "f_payload", "f_0.h5"), "utf8")).toBe("mine");
});

test("an existing container is refused, and no folder is left behind", async () => {
  const outputDir = temporaryFolder();
  writeFileSync(join(outputDir, "f.h5"), "mine");
  await expect(RunSession.open({ ...map, options: { outputDir } })).rejects.toMatchObject({
    code: "OUTPUT_EXISTS",
  });
  expect(readdirSync(outputDir)).toEqual(["f.h5"]);
  expect(readFileSync(join(outputDir, "f.h5"), "utf8")).toBe("mine");
});

test("leaves a container unchanged that another process creates meanwhile", async () => {
  const outputDir = temporaryFolder();
  const files = await RunSession.open({ ...map, options: { outputDir } });
  writeFileSync(join(outputDir, "f.h5"), "mine");
  await expect(files.begin(here)).rejects.toMatchObject({ code: "OUTPUT_EXISTS" });
  await files.discard();
  expect(readdirSync(outputDir)).toEqual(["f.h5"]);
  expect(readFileSync(join(outputDir, "f.h5"), "utf8")).toBe("mine");
});

test("attributes that cannot be stored leave nothing behind", async () => {
  const outputDir = temporaryFolder();
  const attributes = { ragged: [[1, 2], [3]] };
  await expect(RunSession.open({ ...map, options: { outputDir, attributes } })).rejects.toThrow(
    /ragged|not/,
  );
  const taken = RunSession.open({ ...map, options: { outputDir, attributes: { started: "now" } } });
  await expect(taken).rejects.toThrow("started is written by acme");
  expect(readdirSync(outputDir)).toEqual([]);
});

test("a new run gets its first container only if it lasts", async () => {
  const files = await RunSession.open({ ...map, options: { outputDir: temporaryFolder() } });
  await files.begin(here);
  expect(existsSync(files.paths.container)).toBe(false);
  files.recordResult(0, await storeResult(files.job, 0, 1));
  await vi.waitFor(() => expect(existsSync(files.paths.container)).toBe(true), 20_000);
  // As after a kill: the owner is gone, and the container is younger than the result that it does not show.
  await files.opened.owner.release();
  expect(await updateContainer(files.paths.folder)).toBe(true);
  expect(await updateContainer(files.paths.folder)).toBe(false);
  await files.discard();
});
