// Where the log of a run is, by the rule of the option, and what its lines look like.
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../fixtures/temporary-folder.js";
import { checkLogfile, LogFile, logPath } from "./log-file.js";

test("writes a log beside file results, and otherwise only on request", async () => {
  const name = "f";
  const own = /ACME_f_\d{8}-\d{6}\.log$/;
  expect(logPath({ logfile: undefined, folder: "/out", name })).toMatch(own);
  expect(logPath({ logfile: true, folder: "/out", name })).toMatch(/^\/out\/ACME_f_/);
  expect(logPath({ logfile: undefined, folder: undefined, name })).toBeUndefined();
  expect(logPath({ logfile: false, folder: "/out", name })).toBeUndefined();
  const here = logPath({ logfile: true, folder: undefined, name });
  expect(here).toMatch(own);
  expect(here?.startsWith(resolve("."))).toBe(true);
  const folder = temporaryFolder();
  const given = join(folder, "mine.log");
  expect(logPath({ logfile: given, folder: "/out", name })).toBe(given);
  mkdirSync(join(folder, "sub"));
  await expect(checkLogfile(join(folder, "sub"))).rejects.toThrow("is a folder");
});

test("appends lines in order, and ignores write errors", async () => {
  const path = join(temporaryFolder(), "run.log");
  writeFileSync(path, "before\n");
  const log = new LogFile(path);
  log.line("INFO", "4 calls of f");
  await log.written();
  expect(readFileSync(path, "utf8")).toBe("before\n");
  log.startWriting();
  log.line("WARNING", "odd");
  await log.written();
  log.line("ANNOUNCE", "done");
  await log.written();
  const lines = readFileSync(path, "utf8").trimEnd().split("\n");
  expect(lines.map((line) => line.replace(/^\S+Z /, ""))).toEqual([
    "before",
    "INFO     4 calls of f",
    "WARNING  odd",
    "ANNOUNCE done",
  ]);
  const nowhere = new LogFile(join(path, "no", "such.log"));
  nowhere.startWriting();
  nowhere.line("ERROR", "lost");
  await nowhere.written();
});

test("a packed run continues its last log, unless that would show a private option", () => {
  const folder = temporaryFolder();
  const last = join(folder, "ACME_f_20200102-000000.log");
  for (const file of ["ACME_f_20200101-000000.log", "ACME_f_g_20200103-000000.log"])
    writeFileSync(join(folder, file), "");
  writeFileSync(last, "");
  chmodSync(last, 0o644);
  const pathWith = (continuesWith?: object) =>
    logPath({ logfile: undefined, folder, name: "f", continuesWith });
  expect(pathWith({})).toBe(last);
  expect([pathWith(), pathWith({ prologue: "export TOKEN=1" })]).not.toContain(last);
});
