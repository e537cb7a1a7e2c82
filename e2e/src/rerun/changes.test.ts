// A second `acme map` after a change: what is detected, what is refused and with which message, and
// what `--update` computes.
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  utimesSync,
} from "node:fs";
import { join } from "node:path";
import { describeRun, ParallelMap, range } from "@acme/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { readContainer } from "./fixtures/container.js";
import { Project } from "./fixtures/project.js";

const script = (factor: number) => `echo $1 >> "$CALLS"; echo $((${factor} * $(cat "$1")))`;
const data = { "a.dat": "1", "b.dat": "2", "c.dat": "3" };
const mapOf = (inputs: string, ...more: string[]) => [
  ...["map", "--command", "sh fit.sh {0}", "--reads", "numbers", "--input", inputs, "-o", "out"],
  ...more,
];
const resultsOf = async (project: Project, name = "sh") =>
  (await readContainer(project.path(`out/${name}.h5`))).results.flat();

test("differences are named and refused; --dry-run shows the plan, --update carries it out", async () => {
  const project = new Project({ ...data, "fit.sh": script(10) });
  await project.succeeds(...mapOf("a.dat,b.dat"));
  project.takeCalls();
  for (const name of ["a.dat", "fit.sh"]) utimesSync(project.path(name), 1, 1);
  expect(await project.succeeds(...mapOf("a.dat,b.dat"))).toContain("all 2 results already exist");
  project.write({ "b.dat": "7" });
  expect(await project.fails(...mapOf("c.dat,b.dat,a.dat"))).toMatch(
    /1 new input \(2 calls then, 3 now\); b\.dat changed: call 1 \(b\.dat\)\. Give --update /,
  );
  expect(await project.plan(...mapOf("c.dat,b.dat,a.dat"))).toMatchObject({
    kept: 1,
    new: 1,
    outdated: [{ reason: "b.dat changed", calls: [1] }],
    unfinished: 0,
    removed: 0,
  });
  expect([project.takeCalls(), await resultsOf(project)]).toEqual([[], [10, 20]]);
  const { stdout, stderr } = await project.run(
    ...mapOf("c.dat,b.dat,a.dat", "--update", "--paths"),
  );
  expect(stderr).toMatch(
    /1 kept, 1 new, 1 outdated \(b\.dat changed\)\n.*computed 2 calls of sh, kept 1 from before; /s,
  );
  expect(stdout.split("\n")).toEqual(
    [2, 1, 0].map((id) => project.path(`out/sh_payload/sh_${id}.h5`)),
  );
  expect([project.takeCalls(), await resultsOf(project)]).toEqual([
    ["b.dat", "c.dat"],
    [30, 70, 10],
  ]);
  await project.succeeds("resume", "out", "--redo", "2");
  expect(project.takeCalls()).toEqual(["c.dat"]);
});

test("an edited script is a new version, whose results are marked apart from old ones", async () => {
  const project = new Project({ "a.dat": "1", "fit.sh": `set -e; test -e $1; ${script(10)}` });
  await project.fails(...mapOf("a.dat,b.dat"));
  project.write({ "b.dat": "2", "fit.sh": script(100) });
  expect(await project.fails("resume", "out")).toMatch(/\(fit\.sh changed\).* accept out/s);
  await project.succeeds("resume", "out", "--accept-new-code");
  const { results, versions } = await readContainer(project.path("out/sh.h5"));
  expect([results.flat(), new Set(versions).size]).toEqual([[10, 200], 2]);
  expect(await project.plan("resume", "out")).toMatchObject({
    kept: 1,
    outdated: [{ calls: [0] }],
  });
  await project.succeeds("resume", "out", "--update");
  expect(await resultsOf(project)).toEqual([100, 200]);
});

itInSoak(
  "an old result stays on disk, and out of the container, until its successor is written",
  async () => {
    const project = new Project({ ...data, "fit.sh": script(10) });
    await project.succeeds(...mapOf("a.dat,b.dat"));
    project.write({ "b.dat": "not a (number" });
    await project.fails(...mapOf("b.dat,a.dat", "--update"));
    expect(existsSync(project.path("out/sh_payload/sh_1.h5"))).toBe(true);
    expect(await project.succeeds("results", "out")).toMatch(
      /done +1 .*call 1 at results\[0\] \(argument_1: b\.dat\)/s,
    );
    project.write({ "b.dat": "5" });
    await project.succeeds("resume", "out");
    expect(await resultsOf(project)).toEqual([50, 10]);
  },
);

itInSoak(
  "the result of a removed input stays until tidy, also if the container had the only copy",
  async () => {
    const project = new Project({ ...data, "fit.sh": script(10) });
    await project.succeeds(...mapOf("a.dat,b.dat", "--cleanup-payload"));
    await project.succeeds(...mapOf("a.dat", "--update", "--cleanup-payload"));
    expect(readdirSync(project.path("out/sh_payload"))).toEqual(["sh_1.h5"]);
    await project.succeeds(...mapOf("b.dat,a.dat", "--update"));
    expect([project.takeCalls(), await resultsOf(project)]).toEqual([
      ["a.dat", "b.dat"],
      [20, 10],
    ]);
    await project.succeeds(...mapOf("a.dat", "--update"));
    await project.succeeds("results", "out", "--tidy");
    expect(existsSync(project.path("out/sh_payload"))).toBe(false);
  },
);

test("a repeat passes over logs and output folders, and stops for lost inputs and outputs", async () => {
  const files = { ...data, "log.txt": "", "a.dat.out": "", "figures/x": "" };
  const project = new Project({ ...files, "fit.sh": "echo $1 | tee -a $2 > $3" });
  const words = [
    "map",
    "--command",
    "sh fit.sh {0} log.txt {0}.out figures",
    "-i",
    "a.dat,b.dat",
    "-o",
    "out",
  ];
  await project.succeeds(...words);
  project.write({ "log.txt": "emptied", "figures/y": "" });
  expect(await project.succeeds(...words)).toContain("all 2 results");
  project.write({ "a.dat.out": "edited" });
  rmSync(project.path("b.dat"));
  expect(await project.plan(...words)).toMatchObject({
    outdated: [{ reason: "b.dat was deleted", calls: [1] }],
    doubtful: [{ reason: "a.dat.out was overwritten", calls: [0] }],
  });
  await project.fails(...words);
  await project.succeeds(...words, "--accept-changes");
  expect(await project.succeeds(...words)).toContain("all 2 results");
  expect(readFileSync(project.path("out/provenance.json"), "utf8")).toContain("b.dat was deleted");
});

itInSoak("a large file is compared by its content, on a worker", async () => {
  const project = new Project({ "big.dat": "x" });
  truncateSync(project.path("big.dat"), 65 * 2 ** 20);
  const words = ["map", "--command", "head -c 1 {0}", "--input", "big.dat", "-o", "out"];
  await project.succeeds(...words);
  utimesSync(project.path("big.dat"), 1, 1);
  expect(await project.succeeds(...words)).toMatch(
    /comparing the content .*the result already exists/s,
  );
  project.write({ "big.dat": "y" });
  truncateSync(project.path("big.dat"), 65 * 2 ** 20);
  expect(await project.fails(...words)).toContain("big.dat changed: call 0");
});

test("checks --needs before any call starts, and --makes after each call", async () => {
  const copy = 'echo $1 >> "$CALLS"; [ $1 = b ] || cat data/$1/* > $1.sum';
  const project = new Project({ "data/a/1": "1", "fit.sh": copy });
  const words = ["map", "--command", "sh fit.sh {0}", "-i", "a,b", "-o", "out"];
  words.push("--needs", "data/{0}", "--makes", "{0}.s*");
  expect(await project.fails(...words)).toContain("missing: data/b (call 1). No call was started");
  expect(readdirSync(project.path("out"))).toEqual([]);
  project.write({ "data/b/1": "2" });
  expect(await project.fails(...words)).toMatch(
    /ended without writing \S+b\.s\*, which does not exist/,
  );
  project.write({ "b.sum": "half of it" });
  expect(await project.fails(...words)).toContain("may be incomplete");
  project.write({ "fit.sh": copy.replace("[ $1 = b ] || ", "") });
  await project.succeeds(...words, "--accept-new-code");
  project.takeCalls();
  project.write({ "data/a/2": "more" });
  rmSync(project.path("b.sum"));
  expect(await project.fails(...words)).toContain(
    "data/a/2 is new: call 0 (a); b.sum is missing: call 1",
  );
  await project.succeeds("resume", "out", "--update");
  expect(project.takeCalls()).toEqual(["a", "b"]);
});

const load = `
import { readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
const load = createRequire(import.meta.url);
const { factor } = load(["./settings", "json"].join("."));
export const read = (name) => Float64Array.of(factor * Number(readFileSync(name, "utf8")));`;

itInSoak("a function's run follows its project when that is copied or renamed", async () => {
  const project = new Project({ "a.dat": "1", "load.mjs": load, "settings.json": '{"factor": 2}' });
  const original = project.cwd;
  await project.fails(
    "map",
    "./load.mjs#read",
    "-i",
    `a.dat,${project.path("b.dat")}`,
    "-o",
    "out",
  );
  project.cwd = join(project.root, "copy");
  cpSync(original, project.cwd, { recursive: true });
  project.write({ "b.dat": "5", "../study/b.dat": "9" });
  expect(await project.succeeds("resume", "out")).toContain("kept 1 from before");
  expect(await resultsOf(project, "read")).toEqual([2, 10]);
  project.cwd = project.root;
  renameSync(original, project.path("renamed"));
  await project.succeeds("resume", "renamed/out");
  project.cwd = project.path("renamed");
  expect(await resultsOf(project, "read")).toEqual([2, 18]);
  project.write({ "settings.json": '{"factor": 3}' });
  expect(await project.fails("resume", "out")).toContain("settings.json changed");
  project.write({ "load.mjs": load.replace("factor *", "-factor *") });
  expect(await project.succeeds("resume", "out", "--update")).not.toContain("stored with the run");
  expect(await resultsOf(project, "read")).toEqual([-3, -27]);
  const again = ["map", "./load.mjs#read", "-i", `a.dat,${project.path("b.dat")}`, "-o", "out"];
  expect(await project.succeeds(...again)).toContain("all 2 results already exist");
});

itInSoak("notices an edit of a script that sh -c runs, also during the run", async () => {
  const project = new Project({ ...data, "fit.sh": `${script(10)}; echo "# edited" >> fit.sh` });
  const words = ["map", "--command", "sh -c 'sh fit.sh {0}'", "-i", "a.dat", "-o", "out"];
  expect(await project.succeeds(...words)).toContain("fit.sh changed while calls ran: results may");
  expect(await project.fails(...words)).toMatch(/\(fit\.sh changed\).* accept out/s);
  await project.succeeds(...words, "--accept-new-code");
  project.cwd = project.root;
  expect(await project.fails(...words.with(-1, "study/out"))).toContain("its directory changed");
});

itInSoak("a program that resumes from another directory reads the same files", async () => {
  const project = new Project({ "a.dat": "1", "load.mjs": load, "settings.json": '{"factor": 2}' });
  await project.fails("map", "./load.mjs#read", "-i", "a.dat,b.dat", "-o", "out");
  project.write({ "b.dat": "5" });
  await ParallelMap.resume(project.path("out"), { progress: false });
  expect(await resultsOf(project, "read")).toEqual([2, 10]);
});

itInSoak(
  "an edited shared file outdates all calls, even beside 200,000 other strings",
  async () => {
    const project = new Project({ "mask.dat": "1" });
    const words = Array.from({ length: 200_000 }, (_, i) => `word${i}`);
    const options = { words, mask: project.path("mask.dat") };
    const first = (x: number, _: unknown) => x;
    const map = new ParallelMap(first, range(50), options);
    const how = { outputDir: project.path("out"), debug: true };
    await map.compute(how);
    project.write({ "mask.dat": "2" });
    await expect(map.compute(how)).rejects.toThrow(
      "mask.dat changed: calls 0, 1, 2, 3, 4 and 45 more",
    );
  },
);

itInSoak("a refused update changes nothing, and an ignored file does not count", async () => {
  const project = new Project({ "a/x": "1", "a/notes.txt": "", "fit.sh": "cat $1/x" });
  await project.succeeds(...mapOf("a"));
  project.write({ "a/x": "2" });
  await project.fails(...mapOf("a", "--update", "--mem-per-call", "900TB"));
  expect(await describeRun(project.path("out"))).toMatchObject({ done: 1, warnings: [] });
  expect(await project.fails("resume", "out")).toContain("a/x changed: call 0");
  await project.succeeds("resume", "out", "--update", "--ignore", "*.txt");
  project.write({ "a/notes.txt": "read it" });
  expect(await project.plan("resume", "out")).toMatchObject({ kept: 1, warnings: [] });
  expect(await describeRun(project.path("out"))).toMatchObject({ warnings: [] });
  expect(await resultsOf(project)).toEqual([2]);
});

itInSoak(
  "a folder among a command's fixed arguments is an input, unless the calls fill it",
  async () => {
    const prepare = 'echo $3 >> "$CALLS"; cat $1/sub-$3/scan.txt | tee $2/$3.txt';
    const scans = { "study/sub-1/scan.txt": "1", "study/sub-2/scan.txt": "2" };
    const project = new Project({ ...scans, "prepare.sh": prepare, "made/notes.txt": "" });
    const map = [
      "map",
      "-c",
      "sh prepare.sh study made {0}",
      "--reads",
      "numbers",
      "-i",
      "1,2",
      "-o",
      "out",
      "--update",
    ];
    await project.succeeds(...map);
    expect(await project.plan(...map)).toMatchObject({ kept: 2, warnings: [] });
    project.write({ "study/sub-1/scan.txt": "10" });
    expect(await project.succeeds(...map)).toContain("study/sub-1/scan.txt changed");
    expect(await resultsOf(project)).toEqual([10, 2]);
  },
);

itInSoak("the warning about a killed call gives its position after an update", async () => {
  const project = new Project({ "fit.sh": "[ $1 != 2 ] || kill -KILL $$; echo $1" });
  await project.succeeds(...mapOf("1"));
  expect(await project.fails(...mapOf("2,1", "--update"))).toContain(
    "call 1 at results[0] was killed, probably out of memory",
  );
});

itInSoak("another PYTHONPATH is a doubt only if it leads to other code", async () => {
  const modules = { "../one/lab.py": "K = 1", "../two/lab.py": "K = 2", "../tools/other.py": "" };
  const project = new Project({ ...modules, "f.py": "import lab\ndef f(x): return lab.K" });
  const map = ["map", "f.py#f", "-i", "0,1", "-o", "out", "--update"];
  const search = (...names: string[]) => {
    project.variables = { PYTHONPATH: names.map((name) => join(project.root, name)).join(":") };
  };
  search("one");
  await project.succeeds(...map);
  search("tools", "one", "two");
  expect(await project.succeeds(...map)).toContain("all 2 results");
  search("two", "one");
  expect(await project.fails(...map)).toContain("PYTHONPATH now leads to another lab");
  await project.succeeds(...map, "--redo", "doubtful");
  expect(await resultsOf(project, "f")).toEqual([2, 2]);
});

itInSoak("another target of an alias is a doubt, and other settings are none", async () => {
  const manifest = (target: string, more = {}) =>
    JSON.stringify({ imports: { "#k": target }, ...more });
  const project = new Project({
    "one.mjs": "export const K = 1;",
    "two.mjs": "export const K = 2;",
    "f.mjs": 'import { K } from "#k";\nexport const f = (x) => K;',
    "package.json": manifest("./one.mjs"),
  });
  const map = ["map", "./f.mjs#f", "-i", "0,1", "-o", "out", "--update"];
  await project.succeeds(...map);
  project.write({
    "package.json": manifest("./one.mjs", { scripts: { start: "node f.mjs" } }),
    "tsconfig.json": '{ "compilerOptions": { "noUnusedLocals": true } } // A note.',
  });
  expect(await project.succeeds(...map)).toContain("all 2 results");
  project.write({ "tsconfig.json": '{ "compilerOptions": { "paths": { "k": ["./two.mjs"] } } }' });
  expect(await project.fails(...map)).toContain("tsconfig.json has other settings for modules");
  project.write({ "package.json": manifest("./two.mjs"), "tsconfig.json": "{}" });
  expect(await project.fails(...map)).toContain("package.json has other settings for modules");
  await project.succeeds(...map, "--redo", "doubtful");
  expect(await resultsOf(project, "f")).toEqual([2, 2]);
});

test("a plan reports that observation is turned off", async () => {
  const plan = await new Project().plan(
    "map",
    "--no-observe",
    "-c",
    "seq {0}",
    "-i",
    "1,2",
    "-o",
    "out",
  );
  expect(plan.watched).toEqual(["arguments", "the command line"]);
  expect(plan.notWatched[0]).toContain("observation is turned off");
});

test("a needed file that changes during a detached run is reported by results and --then", async () => {
  // The calls run concurrently, so the second one waits for the first to read the file before it corrects it.
  const fit = `cat $1.dat
if [ $1 = a ]; then echo a > "$CALLS"; exit; fi
until [ -s "$CALLS" ]; do sleep 0.1; done
echo 100 > a.dat`;
  const project = new Project({ ...data, "fit.sh": fit });
  const more = ["--needs", "{0}.dat", "--detach", "--then", "cat > summary"];
  await project.succeeds(...mapOf("a,b", ...more));
  const warning = /outdated\W+a\.dat changed: call 0/;
  expect(await project.succeeds("results", "out", "--wait")).toMatch(warning);
  expect(readFileSync(project.path("summary"), "utf8")).toMatch(warning);
  expect(await resultsOf(project)).toEqual([1, 2]);
});

test("a call that skips its work because mkdir fails does not pass an old output for a new one", async () => {
  const fit = "if mkdir $1.d; then cp $1.dat $1.d/copy; fi; echo 1";
  const project = new Project({ ...data, "fit.sh": fit });
  await project.succeeds(...mapOf("a"));
  project.write({ "a.dat": "7" });
  expect(await project.fails(...mapOf("a", "--update"))).toMatch(/a\.d\b.*delete/is);
});

test("an outdated output that all calls read stops the update before they run", async () => {
  const fit = `[ -d atlas ] || { mkdir atlas; echo 10 > atlas/mean; }
echo $(($(cat atlas/mean) + $(cat $1.dat)))`;
  const project = new Project({ "a.dat": "1", "b.dat": "2", "c.dat": "3", "fit.sh": fit });
  const map = mapOf("a,b,c", "-w", "1", "--update");
  await project.succeeds(...map);
  project.write({ "a.dat": "7" });
  expect(await project.fails(...map)).toMatch(/2 calls read atlas\/mean.*a\.dat changed.*--ignore/);
  expect(await project.succeeds(...map, "--ignore", "atlas")).toContain("computed 1 call");
  expect(await resultsOf(project)).toEqual([17, 12, 13]);
});

test("the folder that the user has come from is no dependency", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const project = new Project({ "fit.sh": "bash -c 'echo 1'", "../downloads/a": "" });
  vi.stubEnv("OLDPWD", project.path("../downloads"));
  await project.succeeds(...mapOf("a"));
  rmSync(project.path("../downloads"), { recursive: true });
  expect(await project.plan(...mapOf("a"))).toMatchObject({ kept: 1 });
});

test("a variable counts that a script with a computed name reads", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const project = new Project({ "fit.sh": "sh steps/$1.sh", "steps/a.sh": "echo $((1 + 0$RATE))" });
  await project.succeeds(...mapOf("a"));
  vi.stubEnv("RATE", "4");
  await project.succeeds(...mapOf("a", "--update"));
  expect(await resultsOf(project)).toEqual([5]);
});

test.each([
  ["a reference", "load(0)", [0, -8, -7]],
  ["the day before", "Days().load(max(day - 1, 0))", [0, -8, 1]],
])(
  "a file that lru_cache holds counts for the calls that use it as %s",
  async (_, other, expected) => {
    const source = `import functools
class Days:
    @staticmethod
    @functools.cache
    def load(day): return int(open(f"day{day}.txt").read())
load = Days.load
def change(day): return load(day) - ${other}`;
    const project = new Project({
      "f.py": source,
      "day0.txt": "1",
      "day1.txt": "2",
      "day2.txt": "3",
    });
    const map = ["map", "f.py#change", "-i", "0:3", "-o", "out", "--update"];
    await project.succeeds(...map);
    project.write({ "day0.txt": "10" });
    await project.succeeds(...map);
    expect(await resultsOf(project, "change")).toEqual(expected);
  },
);

itInSoak(
  "unobserved files of a shared folder stay input after a touch or a correction during the run",
  async () => {
    // The last call stands for a person who corrects the first call's file just then.
    const script = "cat $1/$2; [ $2 != c ] || [ ! -e correction ] || mv correction $1/a";
    const files = { "data/a": "1", "data/b": "2", "data/c": "3", correction: "10" };
    const project = new Project({ ...files, "fit.sh": script });
    const map = [
      "map",
      "-c",
      "sh fit.sh data {0}",
      "--reads",
      "numbers",
      "-i",
      "a,b,c",
      "-o",
      "out",
      "--update",
      "--no-observe",
    ];
    expect(await project.succeeds(...map)).toMatch(/some results are outdated \(.*data\/a changed/);
    for (const name of ["b", "c"]) utimesSync(project.path(`data/${name}`), 1, 1);
    expect(await project.succeeds(...map)).not.toContain("counts as output");
    expect(await resultsOf(project)).toEqual([10, 2, 3]);
    project.write({ "data/c": "30" });
    expect(await project.plan(...map)).toMatchObject({ kept: 0 });
  },
);
