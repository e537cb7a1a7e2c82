// Where a run's files go, and the error when they cannot be created there.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { fileNameOf, makeRunFolder, runPaths } from "./run-paths.js";

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "acme-run-"));
});

afterEach(() => rmSync(folder, { recursive: true, force: true }));

it("creates the requested folder", async () => {
  const run = runPaths(await makeRunFolder(join(folder, "deep", "run")), { name: "f" });
  expect(run.container).toBe(join(folder, "deep", "run", "f.h5"));
  expect(run.payload).toBe(join(folder, "deep", "run", "f_payload"));
});

it("reports which folder cannot be created and why", async () => {
  const file = join(folder, "a-file");
  writeFileSync(file, "");
  for (const outputDir of [file, join(file, "below")]) {
    await expect(makeRunFolder(outputDir)).rejects.toMatchObject({
      code: "OUTPUT_FOLDER",
      message: expect.stringContaining(outputDir),
    });
  }
});

it("fails on a file system that does not allow new folders", async () => {
  await expect(makeRunFolder("/proc/nowhere/run")).rejects.toMatchObject({
    code: "OUTPUT_FOLDER",
  });
});

it("converts function names to file names", () => {
  expect(fileNameOf({ name: "" })).toBe("anonymous");
  expect(fileNameOf({ name: "bound a/b" })).toBe("bound_a_b-ea694576");
  expect(fileNameOf({ name: "-rf" })).toBe("_rf-686c39ac");
});
