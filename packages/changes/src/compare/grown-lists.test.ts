// What a longer table, list or glob means for results. Calls are named after the files they read.
import { expect, test } from "vitest";
import { folderListing, type SharedList } from "../model/dependency.js";
import { runWithoutNames } from "./fixtures/simulated-run.js";
import { absolute } from "./fixtures/simulated-study.js";

/** Each character of a file is a line. */
function arrayAfter(entries: (input: string) => string, edits: string, lists: SharedList[] = []) {
  const run = runWithoutNames(["b", "d"], "raw/b.fq, raw/d.fq, list=bd, table=12345");
  run.listsOf = () => lists;
  run.run((input) => ({ used: run.seen(entries(input)) }));
  run.edit(edits);
  run.inputs = ["b", "d", "e"];
  run.array = { indicesUntil: () => 2, comesAfter: (name, other) => name > other };
  return run;
}

const glob: SharedList = {
  source: "glob",
  isCommon: true,
  files: [],
  listing: folderListing(absolute("raw")),
};
const grown = "doubtful 0,1: the list of files has only grown, by raw/e.fq";

test.each([
  ["raw/e.fq, raw/f.fq", grown],
  ["raw/c.fq", "outdated 0,1: raw/c.fq is new"],
  ["raw/c.fq, raw/e.fq", "outdated 0,1: raw/c.fq is new"],
  ["raw/e.fq, -raw/d.fq", "outdated 0,1: raw/e.fq is new"],
])("a glob, after %s", (edits, verdict) => {
  const ofScript = arrayAfter((input) => `listing raw, file raw/${input}.fq`, edits, [glob]);
  const observed = arrayAfter((input) => `glob raw/*.fq, file raw/${input}.fq`, edits);
  // The index whose own file is gone has a reason of its own.
  const expected = edits.includes("-") ? expect.stringMatching(/^outdated/) : verdict;
  for (const run of [ofScript, observed]) expect(run.verdicts()[0]).toEqual(expected);
});

test("a call that has read all files of a glob would read a new one", () => {
  const run = arrayAfter(() => "listing raw, file raw/b.fq, file raw/d.fq", "raw/e.fq", [glob]);
  expect(run.verdicts()).toEqual(["outdated 0,1: raw/e.fq is new"]);
});

test.each([
  ["list=bde", ["doubtful 0,1: list has only grown"]],
  ["list=bcd", ["outdated 0,1: list changed"]],
  ["list=b", ["outdated 0,1: list changed"]],
  ["list=bde, raw/b.fq=12", ["outdated 0: raw/b.fq changed", "doubtful 1: list has only grown"]],
])("a list, after %s", (edits, verdicts) => {
  const run = arrayAfter((input) => `file list, file raw/${input}.fq`, edits);
  expect(run.verdicts()).toEqual(verdicts);
});

test("without new indices, only a list with one item for each is a doubt", () => {
  const verdictsAfter = (edits: string) => {
    const run = arrayAfter(() => "file list, file table", edits);
    run.inputs = ["b", "d"];
    return run.verdicts();
  };
  expect(verdictsAfter("list=bde")).toEqual(["doubtful 0,1: list has only grown"]);
  expect(verdictsAfter("table=123456")).toEqual(["outdated 0,1: table changed"]);
});

test("after an accepted file, the next is a doubt only if it comes after that one too", () => {
  const run = arrayAfter((input) => `file raw/${input}.fq`, "raw/f.fq", [glob]);
  expect(run.accept({ update: true, accepts: "doubts" })).toEqual(["e"]);
  expect(run.verdicts()).toEqual([]);
  run.edit("raw/g.fq");
  expect(run.verdicts()).toEqual([grown.replace("e.fq", "g.fq")]);
  run.edit("raw/e.fq");
  expect(run.verdicts()).toEqual(["outdated 0,1: raw/e.fq is new"]);
});

test("further calls get a revision of their own, in which their start can record the glob", () => {
  const run = runWithoutNames(["b", "d"], "raw/b.fq");
  run.listsOf = () => [glob];
  run.run((input) => ({ state: input === "b" ? "succeeded" : "failed" }));
  expect(run.plan()).toMatchObject({ pending: [1], isRevised: true });
});

test.each([
  ["has gained a call", ["b", "d", "e"], "table=123", "doubtful 0,1: table has only grown"],
  ["has the same calls", ["b", "d"], "table=123", "outdated 0,1: table changed"],
  ["has an edited row", ["b", "d", "e"], "table=223", "outdated 0,1: table changed"],
  ["reads it in one call", ["b", "d", "e"], "b.txt=12", "outdated 0: b.txt changed"],
  ["globs", ["b", "d", "e"], "raw/z.fq", "outdated 0,1: raw/z.fq is new"],
])("a function that %s", (_, inputs, edits, verdict) => {
  const run = runWithoutNames(["b", "d"], "table=12, b.txt, d.txt, raw/b.fq");
  run.run((input) => ({ used: run.seen(`file table, file ${input}.txt, glob raw/*.fq`) }));
  run.inputs = inputs;
  run.edit(edits);
  expect(run.verdicts()).toEqual([verdict]);
});

test("a failed call is a gain only if it came after the results", () => {
  const verdictsAfter = (first: string[]) => {
    const run = runWithoutNames(first, "table=12");
    const call = (input: string) =>
      ({ used: run.seen("file table"), state: input === "e" ? "failed" : "succeeded" }) as const;
    run.run(call).inputs = ["b", "d", "e"];
    run.run(call).edit("table=123");
    return run.verdicts();
  };
  expect(verdictsAfter(["b", "d"])).toEqual(["doubtful 0,1: table has only grown"]);
  expect(verdictsAfter(["b", "d", "e"])).toEqual(["outdated 0,1: table changed"]);
});
