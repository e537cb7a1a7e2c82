// The dependencies and outputs that remain of the records of real shell commands.
import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import {
  type Dependency,
  fileActivity,
  isAbsent,
  isFileDependency,
  SeenFolders,
  UserFiles,
} from "@acme/changes/records";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { needsCompiler } from "./fixtures/needs-compiler.js";
import { ObservedStart } from "./observed-start.js";

const inputs = `mkdir -p data/deep; echo a > data/a; echo b > data/b; ln -s data/deep link
  echo 'true' > fit.sh; cp /bin/true fit; echo 1 > data/deep/.scan_1.txt
  mkdir .cache; echo 1 > .cache/a; echo true > .cache/a.sh
  touch -t 202001010000 data/a data/b`;

/**
 * Runs a script among the files of `inputs`. A file that is gone is listed with a question mark.
 *
 * @param hookRecords - what the hooks of a language would add, with `|` for NUL and `~` for the project
 */
function activityOf(script: string, hookRecords = "") {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-activity-")));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const env = { PATH: "/usr/bin:/bin" };
  // The inputs must be older than the call, also by a coarse clock.
  execFileSync("sh", ["-c", `${inputs}; sleep 0.02`], { cwd: folder, env });
  const start = new ObservedStart({ program: "sh", folder, env }, true);
  execFileSync("sh", ["-ec", script], { cwd: folder, env: { ...env, ...start.variables } });
  const { text, startMs } = start.close();
  const activity = fileActivity(text + hookRecords.replaceAll("|", "\0").replaceAll("~", folder), {
    userFiles: new UserFiles([folder], env, { folder, lookedMs: startMs }),
    folders: new SeenFolders(),
    startMs,
    isExcluded: (path) => path.startsWith(`${folder}/results`),
  });
  const shown = (entry: Dependency) => {
    const state = isFileDependency(entry) ? (isAbsent(entry[2]) ? "?" : "") : ` = ${entry[2]}`;
    return `${entry[0]} ${entry[1]}${state}`.replaceAll(`${folder}/`, "");
  };
  return {
    used: activity.used.map(shown).sort(),
    outputs: activity.outputs.map(([path, how]) => `${how} ${relative(folder, path)}`).sort(),
    gaps: activity.gaps,
  };
}

describe("fileActivity", () => {
  beforeEach(needsCompiler);
  const readsA = ["file data/a"];
  const updatesA = { used: ["updated data/a"], outputs: ["updated data/a"] };

  it.for<[string, object]>([
    ["cat data/a data/a ./data/../data/a > out", { used: readsA, outputs: ["made out"] }],
    ["cat data/c 2>/dev/null || true", { used: ["path data/c = absent"] }],
    ["echo 1 > tmp; cat tmp; rm tmp", { outputs: ["removed tmp"] }],
    ["cp data/a tmp; mv tmp out; cat out", { used: readsA, outputs: ["made out", "removed tmp"] }],
    [
      "mkdir -p w/x; cp data/a w/x/a; cat w/x/a; rm -r w",
      { used: readsA, outputs: ["removed w", "removed w/x", "removed w/x/a"] },
    ],
    [
      "mkdir w; cp -p data/a w; mv w out; cat out/a",
      { used: readsA, outputs: ["folder out", "made out/a", "removed w", "removed w/a"] },
    ],
    ["ln -s data/a in; cat in; rm in", { used: readsA, outputs: ["removed in"] }],
    ["ln -s data in; cat in/a; rm in", { used: readsA, outputs: ["removed in"] }],
    ["ln data/a in; cat in; rm in", { used: readsA, outputs: ["removed in"] }],
    ["cat link/../a", { used: readsA }],
    ["cat /dev/stdin < data/a", { used: readsA }],
    ["cat <> data/a", { used: readsA }],
    ["echo new 1<> data/a", updatesA],
    ["echo new > data/a; cat data/a", { outputs: ["made data/a"] }],
    ["echo new >> data/a", { outputs: ["updated data/a"] }],
    ["gzip data/a", { used: ["updated data/a?"], outputs: ["made data/a.gz", "removed data/a"] }],
    ["rm data/a", { outputs: ["removed data/a"] }],
    ["echo 1 > \"$(printf '\\377')\"", { gaps: ["a file name is not UTF-8"] }],
    ["test -e data/a; test -d data", { used: ["path data = folder", "path data/a = file"] }],
    ["test -e out || echo 1 > out", { outputs: ["made out"] }],
    ["test -d data; test -e data/a; cat data/a", { used: readsA }],
    ["echo data/*", { used: ["listing data = a,b,deep/"] }],
    ["echo data/*/", { used: ["listing data = a,b,deep/", "path data/deep = folder"] }],
    [
      "test -d data/a/ || test -d data/b/. || test -d data/c/ || true",
      { used: ["path data/a = file", "path data/b = file", "path data/c = absent"] },
    ],
    [
      "ls -A data/deep; cat data/deep/.scan_1.txt",
      {
        used: [
          "file data/deep/.scan_1.txt",
          "glob data/deep/.*.txt = data/deep/.scan_1.txt",
          "listing data/deep = ",
        ],
      },
    ],
    ["mkdir w; echo w/*", { outputs: ["folder w"] }],
    ["readlink link", { used: ["link link = data/deep"] }],
    ["sh fit.sh; ./fit", { used: ["code fit", "code fit.sh"] }],
    ["cat .cache/a; ls .cache; test -e .cache/b || sh .cache/a.sh", { used: ["cache .cache/a"] }],
    ["cp data/a .cache/t; mv .cache/t .cache/b", { used: readsA, outputs: ["updated .cache/b"] }],
    ["echo 2 1<> .cache/a", { used: ["cache .cache/a"], outputs: ["updated .cache/a"] }],
    ["cat /etc/passwd; echo 1 > results.h5", {}],
  ])("derives the dependencies and outputs of %s", ([script, expected]) => {
    expect(activityOf(script)).toEqual({ used: [], outputs: [], gaps: [], ...expected });
  });

  it.for(["", "chmod u+w data/a; "])("takes %ssed -i for an update", (before) => {
    const { outputs, ...activity } = activityOf(`${before}sed -i s/a/b/ data/a`);
    expect(activity).toEqual({ used: updatesA.used, gaps: [] });
    expect(outputs).toEqual([expect.stringMatching(/^removed data\/sed\w+$/), "updated data/a"]);
  });

  const version = " 2 1 0 1 1 0 1";
  it.for<[string, string[]]>([
    ["P|~/data/[ac]|~|", ["glob data/[ac] = data/a"]],
    ["P|~/data/[ac]|~|Q|~/data||", ["glob data/[ac] = data/a", "listing data = a,b,deep/"]],
    ["P|/etc/*.conf||Q|/etc||", []],
    [`S${version}|~/data/a||Y${version}|~/data/b||`, ["age data/b = 1000", "size data/a = 2"]],
    ["J|~/link|~/data/deep|", ["link link = data/deep"]],
  ])("derives the dependencies of the records %s", ([records, used]) => {
    expect(activityOf("true", records)).toEqual({ used, outputs: [], gaps: [] });
  });

  it("does not count a listing that was made for a pattern", () => {
    expect(activityOf("echo data/*", "P|~/data/[ac]|~|").used).toEqual(["glob data/[ac] = data/a"]);
  });

  it("takes a module's bytecode for its source", () => {
    const records = `T${version}|~/fit.py|f|R${version}|~/__pycache__/fit.cpython-312.pyc||`;
    expect(activityOf("true", records).used).toEqual(["code fit.py"]);
  });

  it("keeps the reads of a call that has a gap, and says why it has", () => {
    expect(activityOf("cat data/a; env -i /bin/cat data/b")).toEqual({
      used: readsA,
      outputs: [],
      gaps: ["cat was started with another environment"],
    });
  });
});
