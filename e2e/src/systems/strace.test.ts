// The files that acme observes in array scripts and real tools, compared with those that strace finds.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from "vitest";
import { skipWithReason } from "../skip-with-reason.js";
import { scriptCases } from "../slurm/beside-sbatch.js";
import type { LoginShell } from "../slurm/login-shell.js";
import { expectSameAsStrace, TracedProject, toolCases } from "./beside-strace.js";

vi.setConfig({ testTimeout: 600_000, hookTimeout: 900_000, maxConcurrency: 3 });

const folder = mkdtempSync(join(tmpdir(), "acme-strace-"));
const shell: LoginShell = (script) =>
  execa("bash", ["-c", script], { cwd: folder, reject: false, stdin: "ignore" });
const succeeds = (file: string, ...args: string[]) => spawnSync(file, args).status === 0;
let missing: string | undefined;

beforeAll(() => {
  const definition = new URL("../../systems/strace-here.json", import.meta.url);
  const packages: string[] = JSON.parse(readFileSync(definition, "utf8")).packages;
  const install = ["install", "--yes", "--no-install-recommends", ...packages];
  if (!succeeds("dpkg", "--status", ...packages) && !succeeds("apt-get", ...install)) {
    missing = `not all of ${packages.join(", ")} are installed`;
  } else if (!succeeds("micromamba", "--version")) missing = "micromamba is not installed";
});
beforeEach((context) => {
  if (missing !== undefined) skipWithReason(context, missing);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** These need SLURM's commands, resources or signals, or fail on purpose. */
const leftOut =
  /^(?:list|chain and step before|gpu|mpi|srun.*|sbatch variables|requeue|signal|failure)$/;

describe.concurrent("acme sbatch finds the files that strace finds", () => {
  it.for(toolCases)("of the tool $name", (one) => expectSameAsStrace(shell, one, "--local"));

  it.for(scriptCases.filter(({ name }) => !leftOut.test(name)))("of the script $name", (one) =>
    expectSameAsStrace(shell, one, "--local"),
  );

  it.for([
    ["a list", 'input=data/$(sed -n "$((SLURM_ARRAY_TASK_ID + 1))p" subjects.txt).dat.gz'],
    ["a glob", "files=(data/*.gz); input=$" + "{files[$SLURM_ARRAY_TASK_ID]}"],
  ])("and repeats only the call whose damaged input from %s was replaced", async ([, choice]) => {
    const files = {
      "job.sh": `#!/bin/bash\n#SBATCH -a 0-2\n${choice}\nzcat "$input" > out/$SLURM_ARRAY_TASK_ID\n`,
      "../prepare": "gzip data/*; truncate --size 15 data/b.dat.gz",
    };
    const project = await TracedProject.create(shell, { name: "", words: "job.sh", files });
    expect(await project.submit("--local")).toMatchObject({ exitCode: 1, indices: [0, 1, 2] });
    await project.run("echo whole | gzip > data/b.dat.gz");
    const { exitCode, stderr, indices } = await project.submit("--local");
    expect({ exitCode, indices }, stderr).toEqual({ exitCode: 0, indices: [1] });
    expect(stderr).not.toMatch(/warning/i);
    expect(await project.run("cat out/*")).toEqual(["x", "whole", "zzz"]);
  });
});
