// What each kind of dependency means for a result after an edit. Edits and entries have the short forms of
// `fixtures/simulated-study.ts`.
import { describe, expect, test } from "vitest";
import { folderListing, type SharedList } from "../model/dependency.js";
import { runWithoutNames, SimulatedRun } from "./fixtures/simulated-run.js";
import { absolute } from "./fixtures/simulated-study.js";

const files = [
  "raw/a.csv, raw/b.csv, raw/meta.json, raw/s1/x.nii, raw/s2/x.nii, scans/1.png, scans/2.png",
  "atlas, fit.so, link latest=v1, variable RATE=1, variable BASH_FUNC_fit%%=1",
  "software numpy=numpy 1.26, software samtools=#1, program R=/a/R, interpreter =Node 20",
].join(", ");

/** The verdict on the only call of a run, as in `outdated: atlas changed`. */
const verdictOf = (run: SimulatedRun) => run.verdicts().join("; ").replace(" 0:", ":") || "current";

function verdictAfter(entries: string, edits: string, field: "used" | "common" = "used"): string {
  const run = runWithoutNames(["a"], files);
  run.run(() => ({ [field]: run.seen(entries) }));
  expect(run.verdicts({})).toEqual([]);
  run.edit(edits);
  return verdictOf(run);
}

describe("a listed folder", () => {
  test.each([
    ["raw/c.csv", "outdated: raw/c.csv is new"],
    ["-raw/b.csv", "outdated: raw/b.csv was deleted"],
    ["-raw/b.csv, raw/c.csv", "outdated: raw/c.csv is new"],
    ["raw/c.json, raw/s3/c.csv, -raw/meta.json, raw/b.csv=2", "current"],
  ])("with a known pattern, after %s", (edits, verdict) => {
    expect(verdictAfter("glob raw/*.csv", edits)).toBe(verdict);
  });

  const all = "file raw/a.csv, file raw/b.csv";
  test.each([
    [all, "raw/c.csv", "outdated: raw/c.csv is new"],
    [all, "raw/c.CSV", "outdated: raw/c.CSV is new"],
    [all, "-raw/b.csv", "outdated: raw/b.csv was deleted"],
    [all, "raw/c.json, raw/c.json.gz, raw/s3/x.nii, -raw/meta.json", "current"],
    ["file raw/a.csv", "raw/c.csv", "doubtful: raw/c.csv is new"],
    ["file raw/a.csv", "-raw/b.csv", "doubtful: raw/b.csv was deleted"],
    ["file raw/a.csv", "raw/b.csv=2", "current"],
    ["file raw/a.csv, file raw/meta.json", "raw/c.csv, raw/c.json", "outdated: raw/c.json is new"],
    ["file raw/meta.json", "raw/c.csv", "current"],
    ["file raw/s1/x.nii, file raw/s2/x.nii", "raw/s3/x.nii", "outdated: raw/s3/ is new"],
    ["file raw/s1/x.nii", "raw/s3/x.nii", "doubtful: raw/s3/ is new"],
    ["file raw/s1/x.nii", "raw/c.csv", "current"],
    ["file atlas", "raw/c.csv", "doubtful: raw/c.csv is new"],
    ["file atlas", "raw/c.tsv", "doubtful: raw/c.tsv is new"],
    ["file atlas", "raw/notes.txt, raw/plot.png, raw/job.log, raw/draft.md", "current"],
  ])("of which the call has used %s, after %s", (entries, edits, verdict) => {
    expect(verdictAfter(`listing raw, ${entries}`, edits)).toBe(verdict);
  });

  test.each([
    ["1.nii", "one/ses-2/anat/2.nii", "doubtful: one/ses-2/ is new"],
    ["1.nii", "one/tables/2.csv", "current"],
    ["1.nii", "one/2.json", "current"],
    ["1.nii 1.json", "one/2.bval", "doubtful: one/2.bval is new"],
    ["1.nii 1.json", "one/notes.md, one/plot.png", "current"],
  ])("that holds only %s, which the call has read, after %s", (names, edits, verdict) => {
    const paths = names.split(" ").map((name) => `one/${name}`);
    const run = runWithoutNames(["a"], paths.join(", "));
    run.run(() => ({ used: run.seen(["listing one", ...paths].join(", file ")) }));
    run.edit(edits);
    expect(run.verdicts()[0]?.replace(" 0:", ":") ?? "current").toBe(verdict);
  });

  test.each([
    ["listing scans", "doubtful: scans/3.png is new"],
    ["listing scans, file scans/1.png, file scans/2.png", "outdated: scans/3.png is new"],
  ])("whose data are images: %s", (entries, verdict) => {
    expect(verdictAfter(entries, "scans/3.png")).toBe(verdict);
  });

  test.each(["listing raw", "glob raw/*.csv"])(
    "%s leaves out the run's outputs and ignored files",
    (entry) => {
      const run = runWithoutNames(["a", "b"], files);
      run.run((input) => ({
        used: run.seen(`${entry}, ${all}`),
        outputs: [run.output(`raw/${input}-clean.csv`, input)],
      }));
      run.edit("raw/skip.csv");
      run.ignored.add("raw/skip.csv");
      expect(run.verdicts()).toEqual([]);
      run.edit("raw/c.csv");
      expect(run.verdicts()).toEqual(["outdated 0,1: raw/c.csv is new"]);
    },
  );

  test("that an argument names is outdated by what the call may have picked", () => {
    const run = new SimulatedRun(["a"], files);
    const raw = absolute("raw");
    run.listsOf = (): SharedList[] => [
      {
        source: "folder",
        files: run.below(raw).map((name) => `${raw}/${name}`),
        listing: folderListing(raw),
      },
    ];
    run.run(() => ({ used: run.seen("listing raw, file raw/a.csv") }));
    run.edit("raw/b.csv=22, raw/c.json");
    expect(verdictOf(run)).toBe("current");
    run.edit("raw/c.csv");
    expect(verdictOf(run)).toBe("outdated: raw/c.csv is new");
  });
});

test.each([
  ["path exclude", "exclude", "outdated: exclude is new"],
  ["path exclude", "exclude=", "outdated: exclude is new"],
  ["path atlas", "-atlas", "outdated: atlas was deleted"],
  ["path atlas", "atlas=22", "current"],
  ["path raw/s3", "raw/s3/x.nii", "outdated: raw/s3 is new"],
  ["size atlas", "atlas=22", "outdated: atlas changed"],
  ["size atlas", "atlas=2", "current"],
  ["age atlas", "atlas=1", "outdated: atlas changed"],
  ["file atlas, file raw/a.csv", "-atlas", "outdated: atlas was deleted"],
  ["file atlas, file raw/a.csv", "-atlas, -raw/a.csv", "doubtful: atlas was deleted"],
  ["file atlas, code fit.so", "-atlas", "doubtful: atlas was deleted"],
  ["file atlas, path exclude", "-atlas, exclude", "outdated: exclude is new"],
  ["link latest", "link latest=v2", "outdated: latest leads elsewhere"],
  ["link latest", "link latest=", "outdated: latest was deleted"],
  ["code fit.so", "fit.so=2", "outdated: fit.so changed"],
  ["code fit.so", "fit.so=1", "current"],
])("a call that has used %s, after %s", (entries, edits, verdict) => {
  expect(verdictAfter(entries, edits)).toBe(verdict);
});

test.each([
  ["variable RATE", "variable RATE=2", "outdated: the variable RATE changed"],
  ["variable RATE", "variable RATE=", "outdated: the variable RATE is no longer set"],
  ["variable SEED", "variable SEED=1", "outdated: the variable SEED changed"],
  ["variable RATE", "variable SEED=1", "current"],
  [
    "variable BASH_FUNC_fit%%",
    "variable BASH_FUNC_fit%%=2",
    "outdated: the shell function fit changed",
  ],
  ["software numpy", "software numpy=numpy 2.1", "doubtful: numpy 1.26 is now numpy 2.1"],
  ["software numpy", "software numpy=", "doubtful: numpy 1.26 is no longer installed"],
  ["software samtools", "software samtools=#2", "doubtful: samtools has another version"],
  ["program R", "program R=/b/R", "doubtful: R was /a/R, and is /b/R"],
  ["interpreter ", "interpreter =Node 22", "doubtful: the interpreter was Node 20, and is Node 22"],
])("a run that has used %s, after %s", (entries, edits, verdict) => {
  expect(verdictAfter(entries, edits, "common")).toBe(verdict);
});

test("a deleted file that an argument names is a doubt if the call has read nothing else", () => {
  const run = new SimulatedRun(["a", "b"], "a.dat, b.dat, atlas");
  run.run((input) => (input === "a" ? {} : { used: run.seen("file b.dat, file atlas") }));
  run.edit("-a.dat, -b.dat");
  expect(run.verdicts()).toEqual([
    "outdated 1: b.dat was deleted",
    "doubtful 0: a.dat was deleted",
  ]);
});

test("a path that a call has tested and another has then written is no change", () => {
  const run = runWithoutNames(["a", "b"], "");
  run.run((input) =>
    input === "a" ? { used: run.seen("path index") } : { outputs: [run.output("index", "1")] },
  );
  expect(run.verdicts({})).toEqual([]);
});

test("a word of a script counts as a variable once it is exported", () => {
  const run = runWithoutNames(["a"], "").run();
  run.edit("variable DEBUG=1");
  run.settings = "variable DEBUG";
  expect(verdictOf(run)).toBe("outdated: the variable DEBUG changed");
  run.accept({ acceptsNewCode: true });
  expect(verdictOf(run)).toBe("current");
  run.edit("variable DEBUG=2");
  expect(verdictOf(run)).toBe("outdated: the variable DEBUG changed");
});

test("another version of a package casts doubt only on the results of the old one", () => {
  const run = runWithoutNames(["a"], files);
  const call = () => ({ common: run.seen("software numpy") });
  run.run(call).edit("software numpy=numpy 2.1");
  run.inputs = ["a", "b"];
  run.run(call, { update: true, accepts: "doubts" });
  expect(run.verdicts()).toEqual([]);
  run.edit("software numpy=numpy 1.26");
  expect(run.verdicts()).toEqual(["doubtful 1: numpy 2.1 is now numpy 1.26"]);
});

test.each([
  ["", []],
  ["own.h5=corrected", ["outdated 0: own.h5 changed"]],
  ["all.db=sorted", ["doubtful 0,1: all.db changed"]],
])("files that calls have updated, after %j", (edits, verdicts) => {
  const run = runWithoutNames(["a", "b"], "own.h5, all.db");
  run.run((input) => {
    const names = input === "a" ? ["own.h5", "all.db"] : ["all.db"];
    const outputs = names.map((name) => run.output(name, input, "updated"));
    return { outputs, used: names.flatMap((name) => run.seen(`updated ${name}`)) };
  });
  run.edit(edits);
  expect(run.verdicts()).toEqual(verdicts);
});

test("a lost file is no purge while its list has others, which the call may now pick", () => {
  const run = runWithoutNames(["a"], "data/a.txt, data/b.txt");
  run.run(() => ({ used: run.seen("listing data, file data/a.txt") }));
  run.edit("-data/a.txt");
  expect(run.verdicts()).toEqual(["outdated 0: data/a.txt was deleted"]);
  run.edit("-data/b.txt");
  expect(run.verdicts()).toEqual(["doubtful 0: data/a.txt was deleted"]);
});

describe("an output", () => {
  /** @param kind - undefined for an output that does not belong to the result */
  function writing(kind: string | undefined, nameOf = (input: string) => `${input}.out`) {
    const run = runWithoutNames(["a", "b"], "");
    return run.run((input) => ({
      outputs: [run.output(nameOf(input), input)],
      used: kind === undefined ? [] : run.seen(`${kind} ${nameOf(input)}`),
    }));
  }

  test.each([
    ["declared", "-a.out", ["outdated 0: a.out is missing"]],
    ["declared", "a.out=other", ["outdated 0: a.out was overwritten"]],
    ["output", "-a.out", ["doubtful 0: a.out is missing"]],
    ["output", "a.out=other", ["doubtful 0: a.out was overwritten"]],
    ["output", "a.out=a", []],
    [undefined, "-a.out, b.out=other", []],
  ])("of the kind %s, after %s", (kind, edits, verdicts) => {
    const run = writing(kind);
    expect(run.verdicts({})).toEqual([]);
    run.edit(edits);
    expect(run.verdicts()).toEqual(verdicts);
  });

  test.each(["", "-scratch", "scratch=other"])(
    "that calls overwrite in turn, after %j",
    (edits) => {
      const run = writing("output", () => "scratch");
      run.edit(edits);
      expect(run.verdicts()).toEqual([]);
    },
  );

  test("that `makes` names but no call has recorded outdates when it is missing", () => {
    const missingProducts = new Map([[1, absolute("b.bam")]]);
    expect(writing(undefined).verdicts({ update: true, missingProducts })).toEqual([
      "outdated 1: b.bam is missing",
    ]);
  });
});

describe("a call's own earlier output", () => {
  /** The call makes `model` from `atlas`, and is then repeated with the model in place. */
  function repeated(entry: string, rewrites = false) {
    const run = runWithoutNames(["a"], "atlas");
    run.run(() => ({ used: run.seen("file atlas"), outputs: [run.output("model", "1")] }));
    const again = () => ({
      outputs: rewrites ? [run.output("model", "2", "updated")] : [],
      used: run.seen(entry),
    });
    return run.run(again, { redo: new Set([0]) });
  }

  test.each([
    ["file model", false],
    ["path model", false],
    ["updated model", true],
  ])("passes on what it was made from: %s", (entry, rewrites) => {
    const run = repeated(entry, rewrites);
    expect(verdictOf(run)).toBe("current");
    run.edit("atlas=2");
    expect(verdictOf(run)).toBe("outdated: atlas changed");
    expect(run.plan({ update: true }).staleOutputs).toMatchObject([
      { path: absolute("model"), maker: 0, reason: "atlas changed" },
    ]);
  });

  test("is no worse for the removal of what it was made from", () => {
    const run = repeated("file model");
    run.edit("-atlas");
    expect(verdictOf(run)).toBe("current");
  });

  function failedOnModel(change: (run: SimulatedRun) => void) {
    const run = repeated("path model");
    change(run);
    return run.run(() => ({ state: "failed", stale: [absolute("model")] }));
  }

  test("stops every later update, until it is deleted", () => {
    const run = failedOnModel((one) => one.edit("atlas=2"));
    expect(run.verdicts()).toEqual(["stuck on model: atlas changed"]);
    run.edit("-model");
    expect(run.plan({ update: true })).toMatchObject({ stuck: [], staleOutputs: [], pending: [0] });
  });

  test("stays outdated after the failed call has written to the changed database", () => {
    const run = runWithoutNames(["a"], "all.db");
    const updating = (text: string) => ({
      outputs: [run.output("all.db", text, "updated")],
      used: run.seen("updated all.db"),
    });
    run.run(() => {
      const { outputs, used } = updating("seen");
      return { used, outputs: [...outputs, run.output("model", "1")] };
    });
    run.edit("all.db=corrected");
    run.run(() => ({ ...updating("seen again"), state: "failed", stale: [absolute("model")] }));
    expect(run.verdicts()).toEqual(["stuck on model: all.db changed"]);
  });

  test("stops an update if the code that made it has changed", () => {
    const run = failedOnModel((one) => Object.assign(one, { code: "second" }));
    expect(run.verdicts()).toEqual(["stuck on model: made by an earlier version of the code"]);
  });

  test("may be used once the change is accepted", () => {
    const run = failedOnModel((one) => one.edit("atlas=2"));
    const asked = { update: true, accepts: "doubts" } as const;
    expect(run.plan(asked)).toMatchObject({ stuck: [], staleOutputs: [], pending: [0] });
    run.run(() => ({ used: run.seen("path model") }), asked);
    expect(verdictOf(run)).toBe("current");
    run.edit("atlas=3");
    expect(verdictOf(run)).toBe("outdated: atlas changed");
  });
});
