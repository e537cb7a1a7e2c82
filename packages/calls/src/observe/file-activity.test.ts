// The reads and writes that remain of the records of real shell commands.
import { execFileSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { describe, expect, it, type TestContext } from "vitest";
import { type FileVersionRead, fileActivity } from "./file-activity.js";
import { ObservedStart } from "./observed-start.js";
import { UserFiles } from "./user-files.js";

const inputs = "mkdir -p data/deep; echo a > data/a; echo b > data/b; ln -s data/deep link";

/** Runs a script among the files of `inputs`. A file that was not found is listed with a question mark. */
function activityOf(context: TestContext, script: string, mostPaths = 100) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-activity-")));
  context.onTestFinished(() => rmSync(folder, { recursive: true }));
  const env = { PATH: "/usr/bin:/bin" };
  execFileSync("sh", ["-c", `${inputs}; touch -t 202001010000 data/a data/b`], {
    cwd: folder,
    env,
  });
  const start = new ObservedStart({ program: "sh", folder, env });
  execFileSync("sh", ["-ec", script], { cwd: folder, env: { ...env, ...start.variables } });
  const { text, times } = start.close();
  const userFiles = new UserFiles([folder], env);
  const { reads, rewritten, writes, gaps } = fileActivity(text, { userFiles, mostPaths, ...times });
  const shown = ({ path, stats }: FileVersionRead) =>
    relative(folder, path) + (stats.size < 0 ? "?" : "");
  return {
    reads: reads.map(shown),
    rewritten: rewritten.map(shown),
    writes: writes.map((path) => relative(folder, path)).sort(),
    gaps,
  };
}

describe("fileActivity", () => {
  it.for<[string, object]>([
    ["cat data/a data/a ./data/../data/a > out", { reads: ["data/a"], writes: ["out"] }],
    ["cat data/c 2>/dev/null || true", { reads: ["data/c?"] }],
    ["echo 1 > tmp; cat tmp; rm tmp", {}],
    ["cp data/a tmp; mv tmp out; cat out", { reads: ["data/a"], writes: ["out"] }],
    ["mkdir -p w/x; cp data/a w/x/a; cat w/x/a; rm -r w", { reads: ["data/a"] }],
    [
      "mkdir w; cp -p data/a w; mv w out; cat out/a",
      { reads: ["data/a"], writes: ["out", "out/a"] },
    ],
    ["ln -s data/a in; cat in; rm in", { reads: ["data/a"] }],
    ["ln -s data in; cat in/a; rm in", { reads: ["data/a"] }],
    ["ln data/a in; cat in; rm in", { reads: ["data/a"] }],
    ["cat link/../a", { reads: ["data/a"] }],
    ["cat /dev/stdin < data/a", { reads: ["data/a"] }],
    ["cat <> data/a", { reads: ["data/a"] }],
    ["echo new 1<> data/a", { rewritten: ["data/a"], writes: ["data/a"] }],
    ["echo new > data/a; cat data/a", { writes: ["data/a"] }],
    ["sed -i s/a/b/ data/a", { rewritten: ["data/a"], writes: ["data/a"] }],
    [
      "sleep 0.02; chmod u+w data/a; sed -i s/a/b/ data/a",
      { rewritten: ["data/a"], writes: ["data/a"] },
    ],
    ["gzip data/a", { rewritten: ["data/a?"], writes: ["data/a", "data/a.gz"] }],
    ["rm data/a", { writes: ["data/a"] }],
    ["echo 1 > \"$(printf '\\377')\"", { gaps: ["a file name is not UTF-8"] }],
  ])("derives the reads and writes of %s", ([script, expected], context) => {
    if (process.platform !== "linux") return;
    const nothing = { reads: [], rewritten: [], writes: [], gaps: [] };
    expect(activityOf(context, script)).toEqual({ ...nothing, ...expected });
  });

  it("keeps the reads of a call that uses too many files, and reports a gap", (context) => {
    if (process.platform !== "linux") return;
    expect(activityOf(context, "echo 1 > out; cat data/a data/b", 2)).toMatchObject({
      reads: ["data/a", "data/b"],
      writes: [],
      gaps: ["a call used more than 2 files"],
    });
  });
});
