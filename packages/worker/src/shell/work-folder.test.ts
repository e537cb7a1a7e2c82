// The next worker removes the folders of killed workers, and keeps those of running ones.
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { nameForProcess, removeLeftovers, scriptFolderKind } from "@acme/credentials/process-space";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { claimWorkFolder, defaultWorkFolder } from "./machine.js";

let base: string;
beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), "acme-work-folder-"));
});
afterEach(() => rmSync(base, { recursive: true, force: true }));

const deadPid = () => spawnSync(process.execPath, ["-e", ""]).pid;

it("removes the folders of dead processes of this machine, and nothing else", async () => {
  const mine = claimWorkFolder(base, "worker");
  const name = basename(mine);
  const dead = name.replace(/-\d+-/, `-${deadPid()}-`);
  const elsewhere = dead.replace(/worker-[0-9a-f]{8}/, "worker-00000000");
  for (const folder of [name, dead, elsewhere, "precious"]) {
    mkdirSync(join(base, folder));
    writeFileSync(join(base, folder, "1.value"), "x");
  }
  const other = claimWorkFolder(base, "cluster");
  expect(other).not.toBe(mine);
  expect(existsSync(other)).toBe(false);
  await expect.poll(() => existsSync(join(base, dead))).toBe(false);
  expect(readdirSync(base).toSorted()).toEqual([elsewhere, "precious", name].toSorted());
});

it("removes the script folders of dead workers from TMPDIR, wherever its own folder is", async () => {
  vi.stubEnv("TMPDIR", base);
  onTestFinished(() => void vi.unstubAllEnvs());
  const live = nameForProcess(scriptFolderKind);
  for (const name of [live, nameForProcess(scriptFolderKind, deadPid())])
    mkdirSync(join(base, name, "scratch"), { recursive: true, mode: 0o700 });
  claimWorkFolder(join(base, "spill"), "worker");
  await expect.poll(() => readdirSync(base).toSorted()).toEqual([live, "spill"]);
});

/** From now on files are those of somebody else. */
function becomeAnother(): void {
  const uid = process.getuid?.() ?? 0;
  const spy = vi.spyOn(process as { getuid: () => number }, "getuid").mockReturnValue(uid + 1);
  onTestFinished(() => spy.mockRestore());
}

it("skips folders that others can access, and the targets of links", async () => {
  const name = basename(claimWorkFolder(base, "worker"));
  const [open, linked, own] = [1, 2, 3].map((digit) =>
    join(base, name.replace(/-\d+-.*$/, `-${deadPid()}-0000000${digit}`)),
  ) as [string, string, string];
  const precious = join(base, "precious");
  for (const folder of [open, own, precious]) mkdirSync(folder);
  chmodSync(open, 0o777);
  writeFileSync(join(precious, "thesis.tex"), "x");
  symlinkSync(precious, linked);
  symlinkSync(precious, join(own, "link"));
  claimWorkFolder(base, "worker");
  await expect.poll(() => existsSync(own)).toBe(false);
  expect([existsSync(open), existsSync(linked)]).toEqual([true, true]);
  expect(readdirSync(precious)).toEqual(["thesis.tex"]);
});

it("skips the folders of other users", async () => {
  const name = basename(claimWorkFolder(base, "worker"));
  const dead = join(base, name.replace(/-\d+-/, `-${deadPid()}-`));
  mkdirSync(dead);
  becomeAnother();
  await removeLeftovers(base, ["worker"]);
  expect(existsSync(dead)).toBe(true);
});

it("uses another folder if the default belongs to another user", () => {
  vi.stubEnv("TMPDIR", base);
  onTestFinished(() => void vi.unstubAllEnvs());
  const usual = defaultWorkFolder();
  expect(dirname(claimWorkFolder(usual, "worker"))).toBe(usual);
  becomeAnother();
  mkdirSync(defaultWorkFolder());
  const folder = claimWorkFolder(defaultWorkFolder(), "worker");
  expect(dirname(folder)).toBe(base);
  expect(basename(folder)).toMatch(/^acme-worker-/);
});

it("names an unusable folder, with advice", () => {
  const file = join(base, "file");
  writeFileSync(file, "");
  const claim = () => claimWorkFolder(join(file, "below"), "worker");
  expect(claim).toThrow(/Cannot use the folder .*below.*--local-directory/);
});

it("creates parent folders, and fails where the system forbids that", () => {
  const deep = join(base, "a", "b");
  expect(dirname(claimWorkFolder(deep, "worker"))).toBe(deep);
  // Linux says of this one that there is no such file or directory.
  expect(() => claimWorkFolder("/proc/acme/scratch", "worker")).toThrow(/--local-directory/);
});
