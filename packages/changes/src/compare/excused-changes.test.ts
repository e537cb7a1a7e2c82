// Where a name is no excuse: notes that are data, entries of caches, and variables that lead to files.
import { expect, test } from "vitest";
import type { Dependency } from "../model/dependency.js";
import { runWithoutNames } from "./fixtures/simulated-run.js";

/** @param seen - what the only call has used */
function verdictAfter(files: string, seen: string, edits: string, settings = ["", ""]): string {
  const run = runWithoutNames(["a"], files);
  run.settings = settings[0] as string;
  run.run(() => ({ used: run.seen(seen) })).edit(edits);
  run.settings = settings[1] as string;
  return run.verdicts().join("; ").replace(" 0:", ":") || "current";
}

test.each([
  [
    "v/note_1.txt, v/note_2.txt",
    "file v/note_2.txt",
    "v/note_3.txt",
    "doubtful: v/note_3.txt is new",
  ],
  ["v/a.txt, v/notes.md", "file v/notes.md", "v/notes.txt", "doubtful: v/notes.txt is new"],
  [
    "v/a.jpg, v/b.jpg",
    "file v/a.jpg",
    "v/license_plate.jpg",
    "doubtful: v/license_plate.jpg is new",
  ],
  ["v/a.jpg", "file v/a.jpg", "v/b.png", "doubtful: v/b.png is new"],
  ["v/a.nii", "file v/a.nii", "v/b.nii.gz", "doubtful: v/b.nii.gz is new"],
  ["v/a.csv", "file v/a.csv", "v/b.png, v/b.gz", "current"],
  ["v/a.txt, v/b.txt", "file v/a.txt", "v/notes.txt, v/README.txt", "current"],
  ["v/a.txt, v/b.txt", "file v/a.txt, file v/b.txt", "v/notes.txt", "outdated: v/notes.txt is new"],
])("a call lists %s and reads %s; after %s: %s", (files, read, edits, verdict) => {
  expect(verdictAfter(files, `listing v, ${read}`, edits)).toBe(verdict);
});

test.each([
  [
    "runs/a/f.h5, runs/x.csv, runs/y.csv",
    "listing runs, file runs/a/f.h5",
    "outdated: runs/b/ is new",
  ],
  ["runs/a/f.h5", "listing runs", "doubtful: runs/b/ is new"],
  ["runs/a/f.h5", "listing runs, listing runs/a", "outdated: runs/b/ is new"],
])("a new run counts for a call that goes through runs: %s, %s", (files, seen, verdict) => {
  expect(verdictAfter(files, seen, "runs/b/f.h5")).toBe(verdict);
});

test.each([
  ["-memo/a", "doubtful: the cache entry memo/a is gone"],
  ["memo/a=2", "doubtful: the cache entry memo/a changed"],
  ["memo/a=1, memo/b", "current"],
])("a call has taken a value from a cache; after %s: %s", (edits, verdict) => {
  expect(verdictAfter("memo/a", "cache memo/a", edits)).toBe(verdict);
});

const leads = "doubtful: the variable DIR leads to other files";

test.each([
  ["/study/old", "/study/new", leads],
  ["/study/old", "/study/empty", leads],
  ["/study/old", "", "doubtful: the variable DIR no longer leads to the files that were read"],
  ["/study/old", "/study/empty:/study/old", "current"],
  ["/study/old", "/study/new:/study/old", leads],
  ["", "/study/new", leads],
  ["", "/study/old", "current"],
  ["", "/study/empty", "current"],
  ["/study/empty", "", "current"],
  ["/study", "", "current"],
  ["/study", "/study/new", leads],
  ["", "/", "current"],
])("a call has read old/s1/a; DIR was %j and is %j: %s", (before, now, verdict) => {
  const files = `old/s1/a, new/s1/a, empty/s2/b, pointer DIR=${before}`;
  const settings = [before, now].map((value) => (value === "" ? "" : "pointer DIR"));
  expect(verdictAfter(files, "file old/s1/a", `pointer DIR=${now}`, settings)).toBe(verdict);
});

test.each([
  ["mine@2", "outdated 0: the variable HIGH_PASS changed"],
  ["theirs@2", expect.stringMatching(/^doubtful 0: the variable HIGH_PASS may be a secret/)],
])("a variable with a private hash, which is now %s", (state, verdict) => {
  const run = runWithoutNames(["a"], `variable HIGH_PASS=${state}`);
  const common: Dependency[] = [["variable", "HIGH_PASS", "mine@1"]];
  expect(run.run(() => ({ common })).verdicts()).toEqual([verdict]);
});

test("a variable also leads to a folder that a call has only listed", () => {
  const settings = ["pointer DIR", "pointer DIR"];
  const files = "old/a, new/b, pointer DIR=/study/old";
  expect(verdictAfter(files, "listing old", "pointer DIR=/study/new", settings)).toBe(leads);
});

test.each([
  ["/study/empty", false],
  ["/study/new", true],
])("a variable that is newly %s needs a new revision: %s", (value, isRevised) => {
  const run = runWithoutNames(["a"], "old/a, new/a, empty/b");
  run.run(() => ({ state: "failed", used: run.seen("file old/a") })).edit(`pointer DIR=${value}`);
  run.settings = "pointer DIR";
  expect(run.plan().isRevised).toBe(isRevised);
});
