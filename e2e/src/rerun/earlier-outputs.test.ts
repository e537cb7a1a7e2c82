// A call that finds or reads what an earlier attempt has made must not carry an old number into a new result.
import { rmSync } from "node:fs";
import { expect, test } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { readContainer } from "./fixtures/container.js";
import { Project } from "./fixtures/project.js";

const skipping = "[ -e $1.res ] || echo $(($2 * $(cat $1.txt))) > $1.res; cat $1.res";
const data = { "a.txt": "1", "b.txt": "2" };
const mapOf = (subjects: string, factor: number, ...more: string[]) => [
  ...["map", "-c", "sh fit.sh {s} {k}", "--reads", "numbers", "-o", "out", "--update"],
  ...["-i", `s=${subjects}`, "--share", `k=${factor}`, ...more],
];
const resultsOf = async (project: Project) =>
  (await readContainer(project.path("out/sh.h5"))).results.flat();

test("a call with other arguments does not take over the output of a removed one", async () => {
  const project = new Project({ ...data, "fit.sh": skipping });
  await project.succeeds(...mapOf("a,b", 1));
  expect(await project.fails(...mapOf("a,b", 5))).toMatch(/a\.res.*no longer among the inputs/);
  for (const name of ["a.res", "b.res"]) rmSync(project.path(name));
  await project.succeeds(...mapOf("a,b", 5));
  expect(await resultsOf(project)).toEqual([5, 10]);
});

itInSoak("an index that the remaining calls use outlives the call that made it", async () => {
  const fit = "[ -e index ] || cp a.txt index; echo $(($(cat index) + $(cat $1.txt)))";
  const project = new Project({ ...data, "c.txt": "3", "fit.sh": fit });
  await project.succeeds(...mapOf("a", 1));
  await project.succeeds(...mapOf("a,b", 1));
  await project.succeeds(...mapOf("b,c", 1));
  expect(await resultsOf(project)).toEqual([3, 4]);
});

itInSoak("a call does not pass off its overwritten output as computed", async () => {
  const project = new Project({ ...data, "fit.sh": skipping });
  await project.succeeds(...mapOf("a,b", 1));
  project.write({ "a.res": "77" });
  expect(await project.fails(...mapOf("a,b", 1, "--redo", "doubtful"))).toContain(
    "a.res was overwritten",
  );
  await project.succeeds(...mapOf("a,b", 1, "--accept-changes"));
  expect(await resultsOf(project)).toEqual([77, 2]);
  expect(await project.succeeds(...mapOf("a,b", 1))).toContain("all 2 results");
});

itInSoak("a marker that comes and goes leaves an index current", async () => {
  const job = `#!/bin/bash
s=s$SLURM_ARRAY_TASK_ID; echo $s >> $CALLS
if [ -e data/$s.exclude ]; then echo -1 > $s.res; exit; fi
[ -f $s.idx ] || cat data/$s.txt > $s.idx
cat $s.idx > $s.res`;
  const project = new Project({ "job.sh": job, "data/s1.txt": "1", "data/s2.txt": "2" });
  const words = ["sbatch", "--array=1-2", "--update", "job.sh"];
  await project.succeeds(...words);
  project.write({ "data/s2.exclude": "" });
  await project.succeeds(...words);
  rmSync(project.path("data/s2.exclude"));
  for (let times = 0; times < 2; times++) await project.succeeds(...words);
  expect(project.takeCalls()).toEqual(["s1", "s2", "s2", "s2"]);
});

itInSoak("the folder of a function's figures may be deleted", async () => {
  const source = `import os
def f(s):
    os.makedirs("figures", exist_ok=True)
    open(f"figures/{s}.png", "w").close()
    return 1`;
  const project = new Project({ "f.py": source });
  const words = ["map", "f.py#f", "-i", "a,b,c", "-o", "out"];
  await project.succeeds(...words);
  rmSync(project.path("figures"), { recursive: true });
  expect(await project.succeeds(...words)).toContain("all 3 results");
});
