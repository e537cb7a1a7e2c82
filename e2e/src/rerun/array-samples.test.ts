// Updates array scripts after their samples have changed, and after an edit has been undone.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are lines for the shell.
import { expect, it, vi } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { Project } from "./fixtures/project.js";

vi.setConfig({ testTimeout: 240_000 });

const picks = [
  'all=(- reads/*.fq); S=$(basename "${all[$ID]}" .fq)',
  'S=$(sed -n "${ID}p" list)',
  "S=$(awk -v n=$ID 'NR == n' list)",
  "mapfile -t all < list; S=${all[$ID - 1]}",
  "S=$(head -n $ID < list | tail -n 1)",
  'S=$(ls reads | sed -n "${ID}s/.fq//p")',
  'S=$(basename $(find reads -name "*.fq" | sort | sed -n "${ID}p") .fq)',
  "S=$(python3 -c \"print(open('li' + 'st').read().split()[$ID - 1])\")",
];

it.for(firstInCi(1, picks))(
  "asks before it computes more than a new last sample: %s",
  async (pick) => {
    const project = new Project();
    const setSamples = (...names: string[]) => {
      const head = `#!/bin/bash\n#SBATCH --array=1-${names.length}%2\nset -e\nID=$SLURM_ARRAY_TASK_ID`;
      project.write({
        ...Object.fromEntries(names.map((name) => [`reads/${name}.fq`, name])),
        list: `${names.join("\n")}\n`,
        "job.sh": `${head}\n${pick}\necho $ID$(cat reads/$S.fq) >> "$CALLS"\n`,
      });
    };
    setSamples("b", "c");
    await project.succeeds("sbatch", "job.sh");
    expect(project.takeCalls()).toEqual(["1b", "2c"]);
    setSamples("b", "c", "d");
    expect(await project.fails("sbatch", "--update", "job.sh")).toMatch(
      /indices 1-2 may be outdated: .*has only grown.* accept /s,
    );
    await project.succeeds("sbatch", "--update", "--accept-changes", "job.sh");
    expect(project.takeCalls()).toEqual(["3d"]);
    setSamples("a", "b", "c", "d");
    await project.succeeds("sbatch", "--update", "--accept-changes", "job.sh");
    expect(project.takeCalls()).toEqual(["1a", "2b", "3c", "4d"]);
  },
);

const scriptWith = (factor: number) =>
  `#!/bin/bash\n#SBATCH --array=1-2\necho $((\${1:-$SLURM_ARRAY_TASK_ID} * ${factor})) | tee -a "$CALLS"\n`;

it("restores the results of a script whose edit is undone", async () => {
  const project = new Project();
  const submit = async (factor: number, ...words: string[]) => {
    project.write({ "job.sh": scriptWith(factor) });
    const said = await project.succeeds("sbatch", ...words, "job.sh");
    return { said, calls: project.takeCalls() };
  };
  await submit(1);
  expect((await submit(3, "--update")).calls).toEqual(["3", "6"]);
  expect(await submit(1, "--update")).toEqual({
    said: expect.stringContaining("nothing was submitted"),
    calls: [],
  });
  const { stdout } = await project.run("results", "job.sh", "--json");
  expect(JSON.parse(stdout)).toMatchObject({ calls: 2, done: 2 });
  expect((await submit(3)).calls).toEqual([]);
});

itInSoak("restores the values of a detached map whose edit is undone", async () => {
  const project = new Project();
  const update = async (factor: number) => {
    project.write({ "job.sh": scriptWith(factor) });
    const command = ["--command", "bash job.sh {0}", "--reads", "json", "--input", "1,2"];
    await project.succeeds("map", ...command, "-o", "out", "--detach", "--update");
    await project.succeeds("results", "out", "--wait");
    const { stdout } = await project.run("results", "out", "--table", "jsonl");
    const values = stdout.split("\n").map((line) => JSON.parse(line).result_0);
    return { values, calls: project.takeCalls() };
  };
  await update(1);
  expect(await update(3)).toEqual({ values: [3, 6], calls: ["3", "6"] });
  expect(await update(1)).toEqual({ values: [1, 2], calls: [] });
  expect(await update(3)).toEqual({ values: [3, 6], calls: [] });
});
