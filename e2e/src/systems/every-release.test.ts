// Every earlier release is built from this repository's history, and leaves unfinished runs in one project. This
// checkout must show their results, make only the missing calls, and from then on notice what changes.
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { install, interpreterOfRelease } from "../harness/python-environments.js";
import { runNpm } from "../npm.js";
import { Project } from "../rerun/fixtures/project.js";

const ofFirst = ["number", "object", "program"] as const;
const withFile = [...ofFirst, "file"] as const;
const all = [...withFile, "notebook"] as const;
type Kind = (typeof all)[number];

/** The commit of each release, and the kinds of map that it had. */
const releases: Readonly<Record<string, readonly Kind[]>> = {
  e9259330: ofFirst,
  "108219f3": ofFirst,
  d310bc3d: withFile,
  "73733c6c": all,
  "423a76f7": all,
  ba6bde66: all,
  "7902ee64": all,
};

const squareInPython = `import os
def square(path):
    with open(os.environ["CALLS"], "a") as calls:
        calls.write(path + "\\n")
    with open(path) as data:
        return int(data.read()) ** 2
`;

const files = {
  "data/a.txt": "2",
  "data/b.txt": "3",
  "square.mjs": `import fs from "node:fs";
export function number(path) {
  fs.appendFileSync(process.env.CALLS, path + "\\n");
  return Number(fs.readFileSync(path, "utf8")) ** 2;
}
export const object = (path) => ({ square: number(path) });
`,
  "square.sh": 'echo "$1" >> "$CALLS"\nx=$(cat "$1") || exit 1\necho $((x * x))\n',
  "square.py": squareInPython,
  "notebook.py": `${squareInPython}
import sys
from acme_js import ParallelMap
paths = ["data/a.txt", "data/b.txt", "data/c.txt"]
place = dict(output_dir=sys.argv[1], local=True, n_workers=1)
ParallelMap(square, paths, on_error="continue", update="--update" in sys.argv, **place).compute()
`,
};

/** Returns the root of a built checkout, which stays in the cache folder. */
async function built(commit: string): Promise<string> {
  const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache");
  const cwd = join(cache, "acme-test-releases", commit);
  const mark = join(cwd, ".built");
  if (existsSync(mark)) return cwd;
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  await execa("git", ["archive", commit], { cwd: repositoryRoot, buffer: false }).pipe(
    "tar",
    ["-x"],
    { cwd },
  );
  const pnpm = ["npx", "-y", "pnpm@10"];
  await runNpm([...pnpm, "install", "--frozen-lockfile", "--ignore-scripts"], { cwd });
  await runNpm([...pnpm, "build"], { cwd });
  writeFileSync(mark, "");
  return cwd;
}

it("continues the runs of every release in one project", { timeout: 3_600_000 }, async () => {
  const { python } = install("releases", ["cloudpickle", "numpy"], interpreterOfRelease("3.11"));
  const project = new Project(files);
  const functions = {
    number: ["./square.mjs#number"],
    object: ["./square.mjs#object"],
    program: ["--command", "sh square.sh {0}", "--reads", "numbers"],
    file: ["square.py#square", "--python", python],
  };
  const runs = Object.entries(releases).flatMap(([commit, kinds]) =>
    kinds.map((kind) => ({ commit, kind, folder: `${kind}-${commit}` })),
  );
  type Run = (typeof runs)[number];

  /** @returns the calls that it made */
  async function map(root: string, { commit, kind, folder }: Run, ...flags: string[]) {
    const env = {
      ACME_HOME: join(project.root, "home"),
      CALLS: join(project.root, "calls.txt"),
      PYTHONPATH: join(root, "python/src"),
    };
    const how = { cwd: project.cwd, env, reject: false };
    const inputs = ["--input", "data/a.txt,data/b.txt,data/c.txt", "--on-error", "continue"];
    // The first releases ran locally by default, and had no flag for it.
    const place = root !== repositoryRoot && releases[commit] === ofFirst ? [] : ["--local"];
    const acme = [join(root, "packages/acme/bin/acme.js"), "map", ...place, "-w", "1"];
    const { exitCode, stderr } = await (kind === "notebook"
      ? execa(python, ["notebook.py", folder, ...flags], how)
      : execa(
          process.execPath,
          [...acme, ...functions[kind], ...inputs, "-o", folder, ...flags],
          how,
        ));
    return { exitCode, calls: project.takeCalls(), stderr };
  }

  async function expectCalls(run: Run, calls: string[], ...flags: string[]) {
    const { stderr, ...outcome } = await map(repositoryRoot, run, ...flags);
    expect.soft(outcome, `${run.folder}: ${stderr}`).toEqual({ exitCode: 0, calls });
  }

  async function expectValues({ folder }: Run, values: unknown[]) {
    const { stdout, stderr } = await project.run("results", folder, "--table", "jsonl");
    const rows = stdout.split("\n").map((line) => JSON.parse(line || "{}"));
    const found = rows.flatMap((row) => row.square ?? row.result_0 ?? []);
    expect.soft(found, `${folder}: ${stderr}`).toEqual(values);
  }

  for (const run of runs) {
    const { calls, stderr } = await map(await built(run.commit), run);
    expect(calls, `${run.folder}: ${stderr}`).toEqual(["data/a.txt", "data/b.txt", "data/c.txt"]);
  }
  for (const run of runs) await expectValues(run, [4, 9]);
  project.write({ "data/c.txt": "4" });
  for (const run of runs) await expectCalls(run, ["data/c.txt"]);
  for (const run of runs) await expectCalls(run, []);
  project.write({ "data/a.txt": "10" });
  for (const run of runs) await expectCalls(run, ["data/a.txt"], "--update");
  for (const run of runs) await expectValues(run, [100, 9, 16]);
});
