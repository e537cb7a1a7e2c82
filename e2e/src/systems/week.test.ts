// A two-stage EEG study with MNE goes through forty everyday steps. No value may differ from the plain loop, and only
// the edits of its table of participants may cost more than they need, since acme cannot see which row a call uses.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, test } from "vitest";
import { installShared } from "../harness/python-environments.js";
import { pythonProject } from "../python/installed.js";
import { acmeProgram, Project } from "../rerun/fixtures/project.js";

interface Step {
  readonly step: string;
  readonly ran: readonly number[];
  readonly needed: readonly number[];
  readonly stops: number;
  readonly isWrong: boolean;
}

test("a week with a study of two stages", { timeout: 3_600_000 }, async () => {
  const { python } = installShared("analyses");
  const project = new Project({
    "bin/acme": `#!/bin/sh\nexec "${process.execPath}" "${acmeProgram}" "$@"\n`,
  });
  await execa("chmod", ["+x", project.path("bin/acme")]);
  const env = {
    PATH: `${project.path("bin")}:${process.env.PATH}`,
    PYTHONPATH: join(pythonProject, "src"),
    ACME_HOME: project.path("home"),
  };
  const script = fileURLToPath(new URL("./fixtures/week.py", import.meta.url));
  const { stdout } = await execa(python, [script], { cwd: project.cwd, env, lines: true });
  console.log(stdout.join("\n"));
  const steps = stdout.map((line) => JSON.parse(line) as Step);
  expect(steps).toHaveLength(40);
  expect(steps.filter(({ isWrong }) => isWrong)).toEqual([]);
  const wasteful = steps.filter(({ ran, needed, stops }) => stops > 0 || `${ran}` !== `${needed}`);
  expect(wasteful.map(({ step }) => step)).toEqual(["its bad channels", "an age", "a deleted row"]);
});
