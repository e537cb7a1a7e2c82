// What was once excused by its name, with real libraries and programs: an update gives the values of a loop, or stops
// and names the cause. The generated studies have further kinds.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { readResults } from "@acme/client";
import { execa } from "execa";
import { expect, test } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { numbersIn } from "./fixtures/container.js";
import { Project } from "./fixtures/project.js";

async function valuesOf(project: Project): Promise<number[]> {
  const results = await readResults(project.path("out"));
  const rows = await results.rows();
  return (await Promise.all(rows.map(({ call }) => results.value(call as number)))).flatMap(
    numbersIn,
  );
}

const scores = `
import json, os
from pathlib import Path
from joblib import Memory

@Memory("stored", verbose=0).cache
def load(subject):
    return int(Path(f"{subject}.txt").read_text())

def score(subject):
    with open(os.environ["CALLS"], "a") as file:
        file.write(subject + "\\n")
    Path(f"{subject}.clean").write_text(subject)
    return json.loads(Path("~/.mne/mne-python.json").expanduser().read_text()) * load(subject)
`;

test("entries of joblib.Memory, a library's settings and the files that a call leaves count", async () => {
  const { python } = installShared("functions");
  const project = new Project({ "scores.py": scores, "a.txt": "1", "b.txt": "2" });
  project.write({ "../home/.mne/mne-python.json": "10" });
  project.variables = { HOME: join(project.root, "home") };
  const byHand = (code: string) =>
    execa(python, ["-B", "-c", `from scores import *; ${code}`], { cwd: project.cwd });
  const update = [
    "map",
    "scores.py#score",
    "--python",
    python,
    "-i",
    "a,b",
    "-o",
    "out",
    "--update",
  ];
  await byHand("load('a'), load('b')");
  await project.succeeds(...update);
  project.takeCalls();

  project.write({ "b.txt": "7" });
  await byHand("load.call('b')");
  rmSync(project.path("a.clean"));
  const stop = await project.fails(...update);
  expect(stop).toContain("a.clean is missing: call 0");
  expect(stop).toMatch(/the cache entry stored\/joblib\/scores\/load\/\S+ changed: call 1/);
  await project.succeeds(...update, "--redo", "doubtful");
  expect([await valuesOf(project), project.takeCalls()]).toEqual([
    [10, 70],
    ["a", "b"],
  ]);

  project.write({ "../home/.mne/mne-python.json": "20" });
  await project.succeeds(...update);
  expect(await valuesOf(project)).toEqual([20, 140]);
});

test("a program's results are doubtful under another LC_ALL, and after a library's variable has moved", async () => {
  const project = new Project({ "old/a": "é", "new/a": "été" });
  const count = 'cat "$(printenv "$(echo WORDS)_DIR")/{0}" | wc -m';
  const update = ["map", "--shell", "-c", count, "-i", "a", "-o", "out", "--update"];
  const text = async () => String(await (await readResults(project.path("out"))).value(0)).trim();
  project.variables = { LC_ALL: "C", WORDS_DIR: project.path("old") };
  await project.succeeds(...update);
  expect(await text()).toBe("2");
  project.variables = { LC_ALL: "C", WORDS_DIR: project.path("new") };
  expect(await project.fails(...update)).toContain("the variable WORDS_DIR leads to other files");
  project.variables = { LC_ALL: "C.UTF-8", WORDS_DIR: project.path("old") };
  expect(await project.fails(...update)).toContain("the locale (LC_ALL or LC_COLLATE) changed");
  await project.succeeds(...update, "--redo", "doubtful");
  expect(await text()).toBe("1");
});

const children = {
  "tool.sh": 'echo "$CUT"',
  "run.py": `import subprocess
def run(x):
    return float(subprocess.check_output("echo $(($(sh tool.sh) * $GAIN))", shell=True))`,
  "run.mjs": `import { execSync } from "node:child_process";
export const run = (x) => Number(execSync("echo $(($(sh tool.sh) * $GAIN))"));`,
};

test.each([["run.py#run", "--python", "python3"], ["./run.mjs#run"]])(
  "the variables of a function's child processes count: %s",
  async (...words) => {
    const project = new Project(children);
    for (const [CUT, GAIN, value] of [
      ["2", "3", 6],
      ["5", "3", 15],
      ["5", "4", 20],
    ] as const) {
      project.variables = { CUT, GAIN };
      await project.succeeds("map", ...words, "-i", "1", "-o", "out", "--update");
      expect(await valuesOf(project)).toEqual([value]);
    }
  },
);

test("a credential in --env is renewed without a call, and the next call gets the new one", async () => {
  const project = new Project();
  const map = (key: string, inputs: string) =>
    project.succeeds(
      ...[
        "map",
        "-c",
        "printenv STORE_API_KEY",
        "--env",
        `STORE_API_KEY=${key}`,
        "--reads",
        "numbers",
      ],
      ...["--env", "AT={0}", "-i", inputs, "-o", "out", "--update"],
    );
  await map("1", "a");
  await map("2", "a,b");
  expect(await valuesOf(project)).toEqual([1, 2]);
});
