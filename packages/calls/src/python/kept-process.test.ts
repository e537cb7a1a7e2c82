// What keeps a Python process from serving another map, as far as the worker sees it.
import {
  closeSync,
  mkdtempSync,
  openSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ServedFunction } from "@acme/python";
import { afterAll, expect, it } from "vitest";
import type { FileStats } from "../observe/record-file.js";
import { isGpuDevice, listOpenFiles, ProcessReads } from "./kept-process.js";

const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-kept-")));
afterAll(() => rmSync(folder, { recursive: true }));

const served = { pickled: { folder: "archive" } } as ServedFunction;

function afterReading(path: string, stats: FileStats): ProcessReads {
  const reads = new ProcessReads(folder);
  const times = { startMs: Date.now(), endMs: Date.now() };
  const none = { isImport: false, writes: [], modules: [], wroteNothing: false };
  reads.add({ ...none, reads: [{ path, stats }], times }, served, false);
  return reads;
}

it("names a file that has changed, disappeared or appeared since it was read", () => {
  const path = join(folder, "data");
  const missing = afterReading(path, { size: -1, mtimeMs: 0, ino: 0, ctimeMs: 0, dev: 0 });
  expect(missing.reuseBlocker()).toBeUndefined();
  writeFileSync(path, "1");
  expect(missing.reuseBlocker()).toBe(`${path} has changed`);
  const reads = afterReading(path, statSync(path));
  expect(reads.reuseBlocker()).toBeUndefined();
  writeFileSync(path, "22");
  expect(reads.reuseBlocker()).toBe(`${path} has changed`);
  rmSync(path);
  expect(reads.reuseBlocker()).toBe(`${path} has changed`);
});

it("does not trust a recent timestamp in whole seconds", () => {
  const stats = { ...statSync(folder), ctimeMs: Math.floor(Date.now() / 1000) * 1000 };
  expect(afterReading(join(folder, "recent"), stats).reuseBlocker()).toMatch(/may have changed$/);
});

it("ignores the map's own archive", () => {
  const reads = afterReading(join(folder, "archive/deleted.zip"), statSync(folder));
  expect([reads.reuseBlocker(), reads.takeUnrecorded()]).toEqual([undefined, []]);
});

it("recognizes the devices of GPUs among a process's open files", () => {
  const devices = ["/dev/nvidia0", "/dev/nvidia-uvm", "/dev/kfd", "/dev/dri/renderD128"];
  const others = ["/dev/null", "/data/dev/nvidia0", "socket:[1]"];
  expect([...devices, ...others].filter(isGpuDevice)).toEqual(devices);
  const path = join(folder, "open");
  const descriptor = openSync(path, "w");
  expect(listOpenFiles(process.pid).includes(path)).toBe(process.platform === "linux");
  closeSync(descriptor);
});
