// What keeps a Python process from serving another map, as far as the worker sees it.
import {
  closeSync,
  mkdirSync,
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
import { isGpuDevice, KeptReads, listOpenFiles } from "./kept-process.js";

const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-kept-")));
afterAll(() => rmSync(folder, { recursive: true }));

const served = { pickled: { folder: "archive" } } as ServedFunction;

/** The record of a read, as Python writes it. */
function readRecord(path: string, ofFile = path, changedNs?: bigint): string {
  const { size, mtimeNs, ino, ctimeNs, dev } = statSync(ofFile, { bigint: true });
  const time = (ns: bigint) => `${ns / 10n ** 9n} ${ns % 10n ** 9n}`;
  return `R ${size} ${time(mtimeNs)} ${ino} ${time(changedNs ?? ctimeNs)} ${dev}\0${path}\0\0`;
}

function after(text: string, { isRecorded = false, module = "" } = {}): KeptReads {
  const reads = new KeptReads(folder);
  const records = { text, env: {}, startMs: Date.now() + 1 };
  const files = { isImport: false, records, modules: [[module] as const], wroteNothing: false };
  reads.addFiles(files, served, isRecorded);
  return reads;
}

it("names a file that has changed, disappeared or appeared since it was read", () => {
  const path = join(folder, "data");
  const missing = after(`N\0${path}\0\0`);
  expect(missing.reuseBlocker()).toBeUndefined();
  writeFileSync(path, "1");
  expect(missing.reuseBlocker()).toBe(`${path} has changed`);
  const reads = after(readRecord(path));
  expect(reads.reuseBlocker()).toBeUndefined();
  writeFileSync(path, "22");
  expect(reads.reuseBlocker()).toBe(`${path} has changed`);
  rmSync(path);
  expect(reads.reuseBlocker()).toBe(`${path} has changed`);
});

it("names a listed folder or a pattern that has gained a file", () => {
  const raw = mkdtempSync(join(folder, "raw-"));
  const both = [after(`Q\0${raw}\0\0`), after(`P\0${raw}/*.csv\0\0`)];
  const blockers = () => both.map((reads) => reads.reuseBlocker());
  expect(blockers()).toEqual([undefined, undefined]);
  writeFileSync(join(raw, "a.txt"), "");
  expect(blockers()).toEqual([`${raw} has changed`, undefined]);
  writeFileSync(join(raw, "a.csv"), "");
  expect(blockers()).toEqual([`${raw} has changed`, `${raw}/*.csv has changed`]);
});

it("does not trust a recent timestamp in whole seconds", () => {
  const path = join(folder, "recent");
  const changedNs = BigInt(Math.floor(Date.now() / 1000)) * 10n ** 9n;
  expect(after(readRecord(path, folder, changedNs)).reuseBlocker()).toBe(
    `${path} may have changed`,
  );
});

it("ignores the map's own archive, and the modules that each map loads again", () => {
  const module = join(folder, "fit.py");
  const text = readRecord(join(folder, "archive/deleted.zip"), folder) + readRecord(module, folder);
  const reads = after(text, { module });
  expect([reads.reuseBlocker(), reads.takeUnrecorded()]).toEqual([undefined, []]);
});

it("hands over once what it has used in maps without a run folder", () => {
  const path = join(folder, "marker");
  const reads = after(`N\0${path}\0\0`);
  expect([reads.takeUnrecorded(), reads.takeUnrecorded()]).toEqual([
    [["path", path, "absent"]],
    [],
  ]);
  expect(after(`N\0${path}\0\0`, { isRecorded: true }).takeUnrecorded()).toEqual([]);
});

it("names a changed file that no result depends on, but a library may hold", () => {
  mkdirSync(join(folder, ".cache/huggingface"), { recursive: true });
  const path = join(folder, ".cache/huggingface/weights");
  writeFileSync(path, "1");
  const reads = after(readRecord(path));
  expect([reads.reuseBlocker(), reads.takeUnrecorded()]).toEqual([undefined, []]);
  writeFileSync(path, "22");
  expect(reads.reuseBlocker()).toBe(`${path} has changed`);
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
