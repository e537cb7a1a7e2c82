// The names of errors, and operations on files that are not there. Real mounts are tried in e2e/src/resilience.
import { mkdirSync, mkdtempSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { getSystemErrorName } from "node:util";
import { expect, test } from "vitest";
import * as files from "./files.js";

/** As Node throws it: libuv has no name for these. */
function systemError(name: "EDQUOT" | "ESTALE") {
  const errno = -constants.errno[name];
  return Object.assign(new Error(name), { errno, code: getSystemErrorName(errno) });
}

test("errors are named by their errno", () => {
  const [quota, stale] = [systemError("EDQUOT"), systemError("ESTALE")];
  expect([quota, stale, { code: "ENOSPC" }, null].map(files.systemErrorCode)).toEqual([
    "EDQUOT",
    "ESTALE",
    "ENOSPC",
    undefined,
  ]);
  expect([quota, stale].map(files.isOutOfSpace)).toEqual([true, false]);
  expect([quota, stale].map(files.isGone)).toEqual([false, true]);
});

test("missing paths count as empty, and cleanup does not follow links", async () => {
  const root = mkdtempSync(join(tmpdir(), "acme-files-"));
  const missing = join(root, "no", "such");
  expect([files.statNow(missing), files.readTextNow(missing)]).toEqual([undefined, undefined]);
  expect([files.entriesIn(missing), await files.namesIn(missing)]).toEqual([[], []]);
  for (const name of ["old", "data"]) mkdirSync(join(root, name));
  writeFileSync(join(root, "data/a.txt"), "1");
  symlinkSync("../data", join(root, "old/link"));
  expect([files.cleanUpSync(join(root, "old")), files.cleanUpSync(missing)]).toEqual([true, true]);
  expect(readdirSync(root, { recursive: true })).toEqual(["data", "data/a.txt"]);
  expect(await files.cleanUp(root)).toBe(true);
});
