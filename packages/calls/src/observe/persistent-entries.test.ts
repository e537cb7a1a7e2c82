// Which later calls depend on a file that an earlier call opened.
// No file exists.
import { type FileRead, rerunLimits } from "@acme/runs/write";
import { expect, test } from "vitest";
import { PersistentFiles } from "./lasting-files.js";

const read = (name: string, mtimeMs = 1): FileRead => [`/p7/${name}`, { bytes: 1, mtimeMs }];
const names = (reads: readonly FileRead[]) => reads.map(([path]) => path.slice("/p7/".length));

function newProcess() {
  const files = new PersistentFiles("/p7");
  return (input: unknown, ...opened: string[]) => {
    const reads = opened.map((name) => read(name));
    const counted = files.addCall(reads, [input]);
    return { reads: names(counted.reads), lasting: names(counted.persistent) };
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
  expect(newProcess()(input, path)).toEqual({ reads: [path], lasting: [] });
});

test.each([
  ["s01", "atlas.txt"],
  ["a", "data.txt"],
  [1, "data/s11.txt"],
  [5, "model.h5"],
  [5, "rate_0.5.csv"],
  [7, "in-the-project.txt"],
])("the input %j does not name %s, which later calls depend on too", (input, path) => {
  expect(newProcess()(input, path).lasting).toEqual([path]);
});

test("a cached file of a subject counts for the later calls of that subject only", () => {
  const call = newProcess();
  call({ subject: "ann", rate: 1 }, "ann.txt");
  call({ subject: "bob", rate: 1 }, "bob.txt");
  expect(call({ subject: "ann", rate: 2 })).toEqual({ reads: ["ann.txt"], lasting: [] });
});

test("a cached file counts for a pair that has its subject in any place", () => {
  const call = newProcess();
  call({ a: "ann", b: "bob" }, "ann.txt", "bob.txt");
  expect(call({ a: "bob", b: "dan" }, "dan.txt").reads).toEqual(["dan.txt", "bob.txt"]);
  expect(call(["cid", "eve", "ann"], "cid.txt", "eve.txt").reads).toContain("ann.txt");
});

test("an unexplained cache hit makes all later calls depend on the cached files", () => {
  const files = new PersistentFiles("/p7");
  const call = (subject: string, hits: number, ...opened: string[]) => {
    const reads = opened.map((name) => read(name));
    const paths = reads.map(([path]) => path);
    return names(files.addCall(reads, [subject], [{ id: 0, hits, paths }]).persistent);
  };
  expect([call("ann", 0, "ann.txt"), call("ann", 1)]).toEqual([[], []]);
  expect(call("bob", 1, "bob.txt")).toEqual(["ann.txt"]);
});

test("a name is a coincidence if the next call has no such file of its own", () => {
  const call = newProcess();
  expect(call(0, "weights_0.npy", "data/0.txt").lasting).toEqual([]);
  expect(call(1, "data/1.txt").lasting).toEqual(["weights_0.npy"]);
});

test("each version of a lasting file is reported once", () => {
  const files = new PersistentFiles("/p7");
  expect(files.hasAny).toBe(false);
  expect(files.addImport([read("a")])).toEqual([read("a")]);
  expect(files.addCall([read("a"), read("a", 2)], ["x"]).persistent).toEqual([read("a", 2)]);
  expect(files.hasAny).toBe(true);
});

test("beyond the limit, the files of one value count for all later calls", () => {
  const many = Array.from({ length: rerunLimits.filesPerValue + 1 }, (_, at) => `ann/${at}.png`);
  expect(newProcess()("ann", ...many).lasting).toEqual(many.slice(-1));
});
