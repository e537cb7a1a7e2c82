// Cleanup must keep a run folder while any function's run in it has a live owner.
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { OwnerToken } from "../records/run-owner.js";
import { runPaths } from "../records/run-paths.js";
import { cleanup } from "./cleanup.js";

it.each(["first", "second"])("keeps a folder while its %s function is running", async (name) => {
  const folder = mkdtempSync(join(tmpdir(), "acme-cleanup-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const run = join(folder, "ACME_20260131-142501-123456");
  const { records } = runPaths(run, { name, isGuest: name === "second" });
  mkdirSync(records, { recursive: true });
  const owner = await OwnerToken.claim(records);
  expect(await cleanup({ olderThanDays: 0, folder })).toEqual({ removed: [], kept: [run] });
  await owner.release();
  expect(await cleanup({ olderThanDays: 0, folder })).toEqual({ removed: [run], kept: [] });
});
