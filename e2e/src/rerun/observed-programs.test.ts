// Nothing is declared here: the preloaded library finds which files a program reads and writes.
import { existsSync, readFileSync, rmSync } from "node:fs";
import { expect, test } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { Project } from "./fixtures/project.js";

const header = (range: string) => `#!/bin/bash\n#SBATCH --array=${range}\nset -e\n`;
const counted = "echo $SLURM_ARRAY_TASK_ID >> $CALLS\n";
const modes = [
  ["observed", []],
  ["not observed", ["--no-observe"]],
] as const;

test("a corrected file that only a list names stops a repeat, and an update reruns its call", async () => {
  const project = new Project({
    "job.sh": `${header("1-3")}${counted}f=$(sed -n "\${SLURM_ARRAY_TASK_ID}p" list)\nsort $f > $f.out\n`,
    list: "a.dat\nb.dat\nc.dat\n",
    ...{ "a.dat": "1\n", "b.dat": "2\n", "c.dat": "3\n" },
  });
  expect(await project.succeeds("sbatch", "job.sh")).not.toContain("WARNING");
  expect(project.takeCalls()).toEqual(["1", "2", "3"]);
  project.write({ "b.dat": "20\n" });
  expect(await project.fails("sbatch", "job.sh")).toContain("index 2 are outdated: b.dat changed");
  expect(project.takeCalls()).toEqual([]);
  await project.succeeds("sbatch", "--update", "job.sh");
  expect(project.takeCalls()).toEqual(["2"]);
  expect(readFileSync(project.path("b.dat.out"), "utf8")).toBe("20\n");
  expect(await project.succeeds("sbatch", "job.sh")).not.toContain("WARNING");
  expect(project.takeCalls()).toEqual([]);
});

itInSoak("a call that skips its existing output fails until that is deleted", async () => {
  const project = new Project({
    "job.sh": `${header("1-2")}f=$(sed -n "\${SLURM_ARRAY_TASK_ID}p" list)\n[ -e $f.out ] || sort $f > $f.out\n`,
    ...{ list: "a.dat\nb.dat\n", "a.dat": "1\n", "b.dat": "2\n" },
  });
  await project.succeeds("sbatch", "job.sh");
  project.write({ "b.dat": "20\n" });
  await project.fails("sbatch", "--update", "job.sh");
  expect(await project.fails("sbatch", "--update", "job.sh")).toMatch(
    /b\.dat\.out.*b\.dat changed/,
  );
  rmSync(project.path("b.dat.out"));
  await project.succeeds("sbatch", "--update", "job.sh");
  expect(readFileSync(project.path("b.dat.out"), "utf8")).toBe("20\n");
  expect(await project.succeeds("sbatch", "job.sh")).not.toContain("WARNING");
});

itInSoak("a corrected file of a glob blocks a repeat, and outdates only its call", async () => {
  const project = new Project({
    "job.sh": `${header("0-2")}${counted}files=(in/*)\ncat \${files[$SLURM_ARRAY_TASK_ID]}\n`,
    ...{ "in/a": "1", "in/b": "2", "in/c": "3" },
  });
  await project.succeeds("sbatch", "job.sh");
  project.takeCalls();
  project.write({ "in/b": "20" });
  expect(await project.fails("sbatch", "job.sh")).toContain("in/b changed");
  await project.succeeds("sbatch", "--update", "job.sh");
  expect(project.takeCalls()).toEqual(["1"]);
});

itInSoak("an empty file is an input of the call that tested it", async () => {
  const project = new Project({
    "job.sh": `${header("0-1")}${counted}files=(in/*)\nf=\${files[$SLURM_ARRAY_TASK_ID]}\n[ ! -s $f ] || cat $f\n`,
    ...{ "in/a": "1", "in/b": "" },
  });
  await project.succeeds("sbatch", "job.sh");
  project.takeCalls();
  project.write({ "in/b": "2" });
  await project.succeeds("sbatch", "--update", "job.sh");
  expect(project.takeCalls()).toEqual(["1"]);
});

test.each(firstInCi(1, modes))(
  "samples that arrive during a run are not treated as output: %s",
  async (_, flags) => {
    const wait = "touch waiting; until [ -e arrived ]; do sleep 0.05; done\n";
    const print = "cat $" + "{files[$SLURM_ARRAY_TASK_ID]}\n";
    const project = new Project({
      "job.sh": `${header("0-1%1")}files=(in/*.dat)\nbash -c "$(printf %s '${wait}')"\n${print}`,
      ...{ "in/x.dat": "1", "in/y.dat": "2" },
    });
    const first = project.succeeds("sbatch", ...flags, "job.sh");
    await expect.poll(() => existsSync(project.path("waiting"))).toBe(true);
    project.write({ "in/a.dat": "3", "in/b.dat": "4", arrived: "" });
    await first;
    expect(await project.fails("sbatch", ...flags, "--array=0-3", "job.sh")).toContain(
      "in/a.dat is new",
    );
  },
);

test.each(firstInCi(1, modes))(
  "a script's own output folder does not block a repeat after a retry: %s",
  async (_, flags) => {
    const project = new Project({
      "job.sh": `${header("1-2%1")}${counted}mkdir -p trimmed\nsh trim.sh --output_dir trimmed\n`,
      "trim.sh": "[ ! -e broken$SLURM_ARRAY_TASK_ID ] && echo ok > $2/$SLURM_ARRAY_TASK_ID.fq\n",
      broken1: "",
    });
    await project.fails("sbatch", ...flags, "--ignore", "broken*", "job.sh");
    rmSync(project.path("broken1"));
    await project.succeeds("sbatch", ...flags, "job.sh");
    project.takeCalls();
    expect(await project.succeeds("sbatch", ...flags, "--array=1-3%1", "job.sh")).not.toContain(
      "WARNING",
    );
    expect(project.takeCalls()).toEqual(["3"]);
  },
);

itInSoak(
  "an input that is corrected while its only call runs is not treated as output",
  async () => {
    const script = "cat $1; touch waiting; until [ -e corrected ]; do sleep 0.05; done";
    const project = new Project({ "fit.sh": script, "a.dat": "1" });
    const first = project.succeeds("map", "-c", "sh fit.sh {0}", "-i", "a.dat", "-o", "out");
    await expect.poll(() => existsSync(project.path("waiting"))).toBe(true);
    project.write({ "a.dat": "10", corrected: "" });
    expect(await first).toContain("some results are outdated (a.dat changed");
  },
);

test("the plan reports what was not observed, and why", async () => {
  const project = new Project({ "1.dat": "1" });
  const map = ["map", "--shell", "-c", "env -i cat {0}.dat", "-i", "1", "-o", "out"];
  await project.succeeds(...map);
  expect((await project.plan(...map)).notWatched).toContain(
    "not all files of the calls are observed (cat was started with another environment)",
  );
});

itInSoak("a configuration key turns observation off", async () => {
  const project = new Project();
  project.variables = { ACME_MAP__OBSERVE: "false" };
  const map = ["map", "--shell", "-c", "echo {0} $LD_PRELOAD >> $CALLS", "-i", "1", "-o", "out"];
  await project.succeeds(...map);
  expect(project.takeCalls()).toEqual(["1"]);
  project.variables = {};
  expect((await project.plan(...map)).notWatched.join()).toContain("observation is turned off");
});
