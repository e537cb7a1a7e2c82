// Which changes around the data leave a result current: of a file's metadata, of a folder among the arguments,
// and of another run.
import { describe, expect, test } from "vitest";
import {
  type Dependency,
  folderListing,
  moveDependency,
  type SharedList,
} from "../model/dependency.js";
import { compareVersions, type FileStamp } from "../model/file-versions.js";
import { runWithoutNames, SimulatedRun } from "./fixtures/simulated-run.js";
import { absolute } from "./fixtures/simulated-study.js";

const verdictOf = (run: SimulatedRun) => run.verdicts().join("; ").replace(" 0:", ":") || "current";

const chmod = { ctimeMs: 100 };
const touch = { ctimeMs: 100, mtimeMs: 100 };
const copy = { ctimeMs: 100, ino: 2 };

test.each<[Partial<FileStamp>, Partial<FileStamp>, string]>([
  [{ samples: "a" }, chmod, "same"],
  [{ samples: "a" }, touch, "unsure"],
  [{ samples: "a" }, copy, "unsure"],
  [{ samples: "a" }, { ...chmod, samples: "b" }, "other"],
  [{ samples: "a" }, { ...touch, bytes: 2 }, "other"],
  [{ samples: "a", sha256: "a" }, touch, "same"],
  [{ samples: "a", sha256: "a" }, { ...chmod, sha256: "b" }, "other"],
  [{ samples: "a", sha256: "a" }, { ...chmod, sha256: undefined }, "same"],
  [{}, { samples: "a" }, "same"],
  [{}, { ...chmod, samples: "a" }, "unsure"],
  [{}, { ...touch, samples: "a" }, "other"],
])("a version with %j, after %j, is: %s", (hashes, change, likeness) => {
  const before = { bytes: 1, mtimeMs: 1, ctimeMs: 1, ino: 1, ...hashes };
  expect(compareVersions(before, { ...before, ...change })).toBe(likeness);
});

describe.each(["file", "code", "updated", "output", "declared"])("a large file as %s", (kind) => {
  function verdictAfter(change: Partial<FileStamp>): string {
    const run = runWithoutNames(["a"], "big");
    run.restamp("big", { sha256: undefined, samples: "a" });
    const output = [absolute("big"), "made", run.today.file(absolute("big"))] as const;
    const outputs = kind === "file" || kind === "code" ? [] : [output];
    run.run(() => ({ used: run.seen(`${kind} big`), outputs }));
    run.restamp("big", change);
    return verdictOf(run);
  }

  test("is current after chmod, and in doubt after touch", () => {
    expect(verdictAfter(chmod)).toBe("current");
    expect(verdictAfter(touch)).toBe("doubtful: big was touched, and may have changed");
  });

  test("has changed if its samples have, whatever its size and time", () => {
    expect(verdictAfter({ ...chmod, samples: "b" })).toMatch(/big (changed|was overwritten)$/);
  });
});

test("a snapshot takes no notice of chmod", () => {
  const run = Object.assign(runWithoutNames(["a"], "raw/a"), { gap: "fit is written in Go" });
  run.restamp("raw/a", { sha256: undefined });
  run.run().restamp("raw/a", chmod);
  expect(verdictOf(run)).toBe("current");
});

test.each([
  ["", false, "s1/raw=22, s1/fit", "current"],
  ["", true, "s1/raw=22, s1/fit", "current"],
  ["file s1/raw", false, "s1/other=22, s1/fit", "current"],
  ["file s1/raw", false, "s1/raw=2", "outdated: s1/raw changed"],
  ["glob s1/r*", false, "s1/raw=22, s1/fit", "current"],
  ["listing s1", true, "s1/raw=22", "current"],
  ["listing s1", false, "s1/fit", "outdated: s1/fit is new"],
  ["path s1/raw", false, "s1/raw=22, s1/fit", "current"],
  ["path s1/raw", true, "s1/other=22, s1/fit", "current"],
  ["path s1/raw", true, "s1/raw=22", "outdated: s1/raw changed"],
  ["listing s1, path s1/raw", true, "s1/raw=22", "outdated: s1/raw changed"],
  ["path s1/raw, file s1/other", true, "s1/raw=22", "current"],
])("a folder among the arguments, used as %j, by a program: %s, after %s", (...row) => {
  const [entries, isProgram, edits, verdict] = row;
  const run = new SimulatedRun(["a"], "s1/raw, s1/other");
  const folder = absolute("s1");
  run.listsOf = (): SharedList[] => {
    const files = run.below(folder).map((name) => `${folder}/${name}`);
    return [{ source: "folder", files, listing: folderListing(folder) }];
  };
  run.run(() => ({ used: run.seen(entries), ...(isProgram && { ranPrograms: true }) }));
  run.edit(edits);
  expect(verdictOf(run)).toBe(verdict);
});

describe("what a call has read of another run", () => {
  test.each([
    ["position 3", "one a", "one b", "current"],
    ["position 3", "one a", "two b", "outdated: result 3 of the run first changed"],
    ["count", "2", "3", "outdated: the number of calls of the run first changed"],
    ["table", "one", "", "doubtful: the run first is gone"],
    ["run", "", "found", "outdated: the run first is new"],
  ])("%s, from %j to %j", (part, before, now, verdict) => {
    const name = absolute(`first/fit#${part}`);
    const run = runWithoutNames(["a"], "").run(() => ({ used: [["result", name, before]] }));
    run.today.value = () => now;
    expect(verdictOf(run)).toBe(verdict);
  });

  test("moves with the run's folder", () => {
    const entry: Dependency = ["result", "/old/#1/fit#call 3", "one a"];
    const move = (path: string) => (path === "/old/#1" ? "/new/#1" : path);
    expect(moveDependency(entry, move)).toEqual(["result", "/new/#1/fit#call 3", "one a"]);
  });
});
