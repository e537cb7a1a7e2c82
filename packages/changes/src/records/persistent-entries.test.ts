// Which later calls depend on a file that an earlier call opened.
// No file exists.

import { expect, test } from "vitest";
import { rerunLimits } from "../limits.js";
import type { Dependency } from "../model/dependency.js";
import { PersistentEntries } from "./persistent-entries.js";

const read = (name: string, mtimeMs = 1): Dependency => [
  "file",
  `/p7/${name}`,
  { bytes: 1, mtimeMs },
];
const names = (reads: readonly Dependency[]) => reads.map(([, path]) => path.slice("/p7/".length));

/** Returns a function that makes a call. `persistent` has what that call has added for all later ones. */
function newProcess() {
  const process = new PersistentEntries("/p7");
  return (input: unknown, ...opened: string[]) => {
    const countBefore = process.entries.length;
    const used = process.addCall(
      opened.map((name) => read(name)),
      [input],
    );
    return { reads: names(used), persistent: names(process.entries.slice(countBefore)) };
  };
}

test.each([
  ["s01", "data/s01.txt"],
  [3, "data/sub-003_bold.nii"],
  [0.5, "rate_0.5.csv"],
  ["./data/a.txt", "data/a.txt"],
  ["/p7/data/a.txt", "data/a.txt"],
  [{ subject: "ann", rate: 2 }, "ann/eeg.mat"],
])("the input %j names %s, which only its call depends on", (input, path) => {
  expect(newProcess()(input, path)).toEqual({ reads: [path], persistent: [] });
});

test.each([
  ["s01", "atlas.txt"],
  ["a", "data.txt"],
  [1, "data/s11.txt"],
  [5, "model.h5"],
  [5, "rate_0.5.csv"],
  [7, "in-the-project.txt"],
])("the input %j does not name %s, which later calls depend on too", (input, path) => {
  expect(newProcess()(input, path).persistent).toEqual([path]);
});

test("a file that a map's shared argument names counts only for later maps with that argument", () => {
  const process = new PersistentEntries("/p7");
  const map = (subject: string, ...opened: string[]) => {
    process.beginMap([subject]);
    const used = process.addCall(
      opened.map((name) => read(name)),
      [7],
    );
    return [...new Set(names([...used, ...process.entries]))].sort();
  };
  expect(map("a", "atlas.nii", "a.txt", "a/7.csv")).toEqual(["a.txt", "a/7.csv", "atlas.nii"]);
  expect(map("b", "b.txt", "b/7.csv")).toEqual(["atlas.nii", "b.txt", "b/7.csv"]);
  expect(map("a")).toEqual(["a.txt", "a/7.csv", "atlas.nii"]);
});

test("a name that a shared argument has matched by coincidence counts for later maps", () => {
  const process = new PersistentEntries("/p7");
  process.beginMap([1]);
  process.addCall([read("atlas_1.nii")], ["x"]);
  process.beginMap([2]);
  process.addCall([], ["x"]);
  expect(names(process.entries)).toEqual(["atlas_1.nii"]);
});

test("a cached file of a subject counts for the later calls of that subject only", () => {
  const call = newProcess();
  call({ subject: "ann", rate: 1 }, "ann.txt");
  call({ subject: "bob", rate: 1 }, "bob.txt");
  expect(call({ subject: "ann", rate: 2 })).toEqual({ reads: ["ann.txt"], persistent: [] });
});

test("a cached file counts for a pair that has its subject in any place", () => {
  const call = newProcess();
  call({ a: "ann", b: "bob" }, "ann.txt", "bob.txt");
  expect(call({ a: "bob", b: "dan" }, "dan.txt").reads).toEqual(["dan.txt", "bob.txt"]);
  expect(call(["cid", "eve", "ann"], "cid.txt", "eve.txt").reads).toContain("ann.txt");
});

test("an unexplained cache hit makes all later calls depend on the cached files", () => {
  const files = new PersistentEntries("/p7");
  const call = (subject: string, hits: number, ...opened: string[]) => {
    const reads = opened.map((name) => read(name));
    const paths = reads.map(([, path]) => path);
    files.addCall(reads, [subject], [{ id: 0, hits, paths }]);
    return names(files.entries);
  };
  expect([call("ann", 0, "ann.txt"), call("ann", 1)]).toEqual([[], []]);
  expect(call("bob", 1, "bob.txt")).toEqual(["ann.txt"]);
});

test("a name is a coincidence if the next call has no such file of its own", () => {
  const call = newProcess();
  expect(call(0, "weights_0.npy", "data/0.txt").persistent).toEqual([]);
  expect(call(1, "data/1.txt").persistent).toEqual(["weights_0.npy"]);
});

test("each version of a persistent file is reported once", () => {
  const files = new PersistentEntries("/p7");
  expect(files.entries).toEqual([]);
  files.addImport([read("a")]);
  expect(files.entries).toEqual([read("a")]);
  files.addCall([read("a"), read("a", 2)], ["x"]);
  expect(files.entries).toEqual([read("a"), read("a", 2)]);
});

test.each<[Dependency, boolean]>([
  [["listing", "/p7/raw", ["ann/"]], true],
  [["listing", "/p7/raw/ann", []], false],
  [["glob", "/p7/raw/*.csv", []], true],
  [["glob", "/p7/raw/ann/*.csv", []], false],
  [["path", "/p7/exclude", "absent"], true],
  [["path", "/p7/ann.exclude", "absent"], false],
  [["link", "/p7/latest", "v1"], true],
  [["updated", "/p7/all.db", { bytes: 1, mtimeMs: 1 }], false],
])("whether %j of the call for ann counts for all later calls: %s", (entry, isPersistent) => {
  const process = new PersistentEntries("/p7");
  expect(process.addCall([entry], ["ann"])).toEqual([entry]);
  expect(process.entries).toEqual(isPersistent ? [entry] : []);
});

test("beyond the limit, the files of one value count for all later calls", () => {
  const many = Array.from({ length: rerunLimits.filesPerValue + 1 }, (_, at) => `ann/${at}.png`);
  expect(newProcess()("ann", ...many).persistent).toEqual(many.slice(-1));
});
