// Repeats `acme sbatch --local` after edits of the range, the script, its list and the files that it globs.
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { itInSoak } from "../soak-mode.js";

vi.setConfig({ testTimeout: 240_000 });

function project(body: string) {
  const cwd = mkdtempSync(join(tmpdir(), "acme-sbatch-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const env: Record<string, string> = {};
  const acme = new AcmeCommand(cwd, env);
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text);
  const script = (directives: string) =>
    write("job.sh", `#!/bin/bash\n#SBATCH ${directives}\n${body} >> made\n`);
  /** Returns what the calls have appended, or the message of a refusal. */
  const submit = async (...words: string[]) => {
    const before = acme.lines("made").length;
    const { stdout, stderr } = await acme.run("sbatch", "--local", "--wait", ...words, "job.sh");
    return stdout === "" ? stderr : acme.lines("made").slice(before).sort().join();
  };
  script("--array=1-2 --mem=900G -c 64 --gres=gpu:8");
  return { acme, env, write, script, submit };
}

it("adds indices, and refuses a repeat after its list has changed", async () => {
  const { acme, write, script, submit } = project('sed -n "$SLURM_ARRAY_TASK_ID"p list');
  write("list", "a\nb\nc\n");
  expect(await submit()).toBe("a,b");
  script("--array=2-3 --time=5");
  expect(await submit()).toBe("c");
  expect(await acme.describe(".acme-sbatch/job.sh")).toMatchObject({ calls: 3, done: 3 });
  write("list", "new\na\nb\nc\n");
  expect(await submit("--array=4")).toMatch(
    /indices 1-3 are outdated: list changed.*--update.*inserted line/,
  );
});

it("drops an index when the script's own range is shortened, until it is extended again", async () => {
  const { acme, script, submit } = project("echo $SLURM_ARRAY_TASK_ID");
  expect(await submit()).toBe("1,2");
  script("--array=1%4");
  const { stderr } = await acme.run("sbatch", "--local", "--wait", "job.sh");
  expect(stderr).toContain("index 2 is removed from the run");
  expect(await acme.describe(".acme-sbatch/job.sh")).toMatchObject({ calls: 1, done: 1 });
  script("--array=1-3");
  expect(await submit()).toBe("3");
});

itInSoak("watches a glob, except for the files that the run writes", async () => {
  const body = `all=(- data/*.txt); f=\${all[$SLURM_ARRAY_TASK_ID]}; cp $f data/z$SLURM_ARRAY_TASK_ID.txt; echo $f`;
  const { acme, write, submit } = project(body);
  mkdirSync(join(acme.cwd, "data"));
  for (const name of ["b", "c"]) write(`data/${name}.txt`, name);
  expect(await submit()).toBe("data/b.txt,data/c.txt");
  write("data/notes.md", "");
  expect(await submit()).toBe("");
  write("data/a.txt", "a");
  expect(await submit()).toContain("data/a.txt is new");
  expect(await submit("--update")).toBe("data/a.txt,data/b.txt");
});

itInSoak("is outdated by a range or a variable that the script reads", async () => {
  const { acme, env, submit } = project("echo $RATE:$SLURM_ARRAY_TASK_ID/$SLURM_ARRAY_TASK_COUNT");
  env.RATE = "5";
  expect(await submit()).toBe("5:1/2,5:2/2");
  expect(await submit("-a1")).toContain("are outdated: the range changed");
  expect(await submit("-a1", "--update")).toBe("5:1/1");
  env.RATE = "6";
  expect(await submit("-a1")).toContain("are outdated");
  expect((await acme.run("resume", ".acme-sbatch/job.sh")).stderr).toContain("reads $RATE");
});

itInSoak(
  "notices a file that joins its glob during the run, but not its own earlier output",
  async () => {
    const wait = "until [ -e a.dat ]; do sleep 0.1; done";
    const { acme, write, submit } = project(
      `ls *.dat *.res > r$SLURM_ARRAY_TASK_ID.res; ${wait}; echo x`,
    );
    for (const name of ["b.dat", "c.dat", "r1.res"]) write(name, "old");
    const first = submit();
    await vi.waitUntil(() => acme.lines("r1.res").length > 1, { timeout: 120_000 });
    write("a.dat", "");
    expect(await first).toBe("x,x");
    expect(await submit()).toContain("are outdated: a.dat is new.");
    expect(await submit("--ignore", "a.dat")).toBe("");
  },
);

itInSoak("is outdated by a range or a variable that only a helper script reads", async () => {
  const { env, write, submit } = project("python3 fit.py");
  write("fit.py", 'import os\nprint(os.environ["RATE"], os.environ["SLURM_ARRAY_TASK_COUNT"])\n');
  env.RATE = "5";
  expect(await submit()).toBe("5 2,5 2");
  expect(await submit("-a1-3")).toContain("are outdated");
  env.RATE = "6";
  expect(await submit()).toContain("are outdated");
});

itInSoak("watches the file that --input names for each index", async () => {
  const { write, script, submit } = project("cat");
  script("--array=1-2 --input=in_%a.txt");
  write("in_1.txt", "a\n");
  write("in_2.txt", "b\n");
  expect(await submit()).toBe("a,b");
  write("in_2.txt", "new\n");
  expect(await submit()).toContain("in_2.txt changed");
  expect(await submit("--update")).toBe("new");
});

it("gives each call an empty scratch folder, and creates the folder of --makes", async () => {
  const { acme, env, submit } = project(
    'cd "$SLURM_TMPDIR"; echo $SLURM_ARRAY_TASK_ID >> part; cd "$SLURM_SUBMIT_DIR"\n' +
      'tee out/$SLURM_ARRAY_TASK_ID < "$SLURM_TMPDIR/part"',
  );
  env.SLURM_TMPDIR = acme.cwd;
  expect(await submit("--makes", "out/{index}")).toBe("1,2");
  expect(acme.lines("out/2")).toEqual(["2"]);
});

itInSoak("lists only real paths in a dry run", async () => {
  const { write, submit } = project(
    'sed -n "$SLURM_ARRAY_TASK_ID"p list; cat in$SLURM_ARRAY_TASK_ID; echo unit',
  );
  for (const name of ["list", "in2", "unit"]) write(name, "");
  expect(await submit("--dry-run")).toContain("paths in the script: list, unit, in{index}\n");
});

itInSoak("keeps the logs of failed attempts, and does not treat them as new inputs", async () => {
  const { acme, script, submit } = project(
    "ls logs > /dev/null; echo tried >> tries; wc -l < tries\n[ $(wc -l < tries) -gt 3 ] && echo ok",
  );
  mkdirSync(join(acme.cwd, "logs"));
  script("--array=1-2%1 -o logs/%A_%a.out");
  const made = [await submit("-a1"), await submit("-a1"), await submit("-a1"), await submit()];
  expect([...made, await submit()]).toEqual(["", "", "", "ok,ok", ""]);
  const names = readdirSync(join(acme.cwd, "logs")).sort();
  expect(names.map((name) => name.replace(/^\d+/, "A"))).toEqual([
    ...["A.1_1.out.old", "A.2_1.out.old", "A.3_1.out.old"],
    ...["A_1.out", "A_2.out"],
  ]);
  expect(acme.lines(`logs/${names[1]}`)).toEqual(["2"]);
});
