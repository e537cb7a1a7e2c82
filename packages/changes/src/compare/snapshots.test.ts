// What a snapshot says about calls that are not observed. `nearby-files.test.ts` has which files it includes.
import { expect, test } from "vitest";
import { absentFile, unknownFile } from "../model/file-versions.js";
import { runWithoutNames } from "./fixtures/simulated-run.js";
import { absolute } from "./fixtures/simulated-study.js";
import { closeSnapshot, snapshotBefore } from "./snapshots.js";

const gap = "fit is written in Go";

function unobserved(settings: object = {}) {
  const run = runWithoutNames(["a", "b"], "config.yml, raw/a.csv, raw/b.csv, other/atlas");
  return Object.assign(run, { gap }, settings);
}

function finished(settings?: object) {
  const run = unobserved(settings);
  return run.run((input) => run.edit(`out/${input}.csv`));
}

test.each([
  ["", undefined],
  ["raw/a.csv=2", "raw/a.csv changed"],
  ["config.yml=2", "config.yml changed"],
  ["-raw/b.csv", "raw/b.csv was deleted"],
  ["raw/c.csv", "raw/c.csv is new"],
  ["plot.R, new/c.csv, out/summary.csv", undefined],
  ["-out/a.csv", "out/a.csv is missing"],
  ["out/b.csv=2", "out/b.csv was overwritten"],
])("after %j, the doubt is: %s", (edits, reason) => {
  const run = finished();
  run.edit(edits);
  const verdicts = reason === undefined ? [] : [`doubtful 0,1: ${reason}`];
  expect([run.verdicts({}), run.verdicts()]).toEqual([verdicts, verdicts]);
  expect([...run.plan().gaps]).toEqual([gap]);
});

test.each([
  ["images/a.png=2", "images/a.png changed"],
  ["images/b.png", "images/b.png is new"],
  ["raw/plot.png, raw/notes.md, images/plot.pdf, runs/first.h5=2", undefined],
])("beside images and other runs, the doubt after %j is: %s", (edits, reason) => {
  const run = unobserved();
  run.edit("images/a.png, runs/first.h5");
  run.run((input) => run.edit(`out/${input}.png`)).edit(`${edits}, -out/a.png`);
  expect(run.verdicts()).toEqual(reason ? [`doubtful 0,1: ${reason}`] : []);
});

test("`needs` that is given afterwards does not hide a change of its files", () => {
  const run = finished({ hasTooManyFiles: true });
  run.edit("raw/b.csv=2");
  run.listsOf = (input) => [{ source: "needed", files: [absolute(`raw/${input}.csv`)] }];
  expect(run.plan().unchecked).toEqual([1]);
});

test("ignored files do not count", () => {
  const run = finished();
  run.edit("raw/a.csv=2, raw/c.csv, -out/a.csv");
  for (const name of ["raw/a.csv", "raw/c.csv", "out/a.csv"]) run.ignored.add(name);
  expect(run.verdicts()).toEqual([]);
});

test("`needs` replaces the snapshot", () => {
  const listsOf = (input: string) => [{ source: "needed", files: [absolute(`raw/${input}.csv`)] }];
  const run = finished({ listsOf });
  run.edit("config.yml=2, raw/c.csv, raw/b.csv=2");
  expect(run.verdicts()).toEqual(["outdated 1: raw/b.csv changed"]);
});

test("a doubt ends when it is accepted or its calls are computed again", () => {
  const run = finished();
  run.edit("raw/a.csv=2");
  expect(run.accept({ accepts: "all" })).toEqual([]);
  expect(run.verdicts()).toEqual([]);
  run.edit("raw/c.csv");
  expect(run.verdicts()).toEqual(["doubtful 0,1: raw/c.csv is new"]);
  run.run((input) => run.edit(`out/${input}.csv=2`), { redoesDoubtful: true });
  expect([run.done, run.verdicts()]).toEqual([["a", "b"], []]);
});

test("the outputs of later calls are no change for earlier ones", () => {
  const run = unobserved();
  const call = (input: string) => run.edit(`raw/${input}.clean.csv`);
  run.run(call).inputs = ["a", "b", "c"];
  expect(run.run(call).verdicts()).toEqual([]);
});

test("a file that changes while calls run is a doubt the first time, and an output the second", () => {
  const run = unobserved();
  const call = (input: string) => run.edit(`other/atlas=${input}`);
  expect(run.run(call).verdicts()).toEqual([
    "doubtful 0,1: other/atlas changed while unobserved calls ran, and is no declared output",
  ]);
  expect(run.run(call, { redoesDoubtful: true }).verdicts()).toEqual([]);
});

test("with too many files, results are unchecked unless they have `needs`", () => {
  const listsOf = (input: string) =>
    input === "a" ? [{ source: "needed", files: [absolute("raw/a.csv")] }] : [];
  const run = finished({ hasTooManyFiles: true, listsOf });
  expect(run.plan({ update: true })).toMatchObject({ kept: 2, unchecked: [1] });
  expect(run.verdicts({ redoesDoubtful: true })).toEqual(["outdated 1: too many files to check"]);
});

const stamp = (mtimeMs: number, ctimeMs = mtimeMs) => ({ bytes: 1, mtimeMs, ino: 1, ctimeMs });

test.each([
  ["an old file", { ...stamp(5), bornMs: 5 }, [stamp(5)]],
  ["a new file", { ...stamp(15), bornMs: 15 }, []],
  ["a copy with an old time", { ...stamp(5, 15), bornMs: 15 }, []],
  ["an old file that was written", { ...stamp(15), bornMs: 5 }, [unknownFile]],
  ["an old file that got another mode", { ...stamp(5, 15), bornMs: 5 }, [stamp(5, 15)]],
  ["an old file of unknown birth", { ...stamp(5), bornMs: 0 }, [stamp(5)]],
  ["a written file of unknown birth", { ...stamp(15), bornMs: 0 }, []],
])("a snapshot that is taken afterwards, of %s", (_, file, states) => {
  expect(snapshotBefore(new Map([["/a", file]]), 10)).toEqual({
    files: states.map((state) => ["/a", state]),
  });
});

test("the outputs are the files that have appeared during the calls, and those that `makes` names", () => {
  const files = ["/same", "/edited", "/gone", "/made", "/made-gone"].map(
    (path) => [path, stamp(5)] as const,
  );
  const times = { "/same": 5, "/edited": 15, "/made": 15, "/new": 15, "/later": 25 };
  const listing = new Map(
    Object.entries(times).map(([path, ms]) => [path, { ...stamp(ms), bornMs: 0 }]),
  );
  const isOutput = (path: string) => path.startsWith("/made");
  expect(closeSnapshot({ files, isOpen: true }, { listing, untilMs: 20, isOutput })).toEqual({
    snapshot: { files, changed: ["/edited"] },
    outputs: [
      ["/made", "made", stamp(15)],
      ["/new", "made", stamp(15)],
      ["/made-gone", "removed", absentFile],
    ],
  });
});
