// Runs the command `acme` inside allocations of the farm, in a folder of the test's own.
// What is asked of it is not known here.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { readResults } from "@acme/client";
import { execa } from "execa";
import type { TestContext } from "vitest";
import { printFailureEvidence } from "./failure-evidence.js";
import { slurmFarm } from "./farm.js";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));

export async function allocationPlace(context: TestContext) {
  const farm = await slurmFarm(context);
  const cwd = mkdtempSync(join(farm.shared, "allocation-"));
  context.onTestFinished(async () => {
    await printFailureEvidence(context, farm, cwd);
    await farm.reset();
    rmSync(cwd, { recursive: true, force: true });
  });
  const env = { ...farm.env, ACME_HOME: join(cwd, "home") };
  const options = { cwd, env, reject: false, stdin: "ignore" } as const;
  const acme = (words: readonly string[], more: Record<string, string> = {}) =>
    execa(process.execPath, [program, ...words], { ...options, env: { ...env, ...more } });
  return {
    farm,
    cwd,
    acme,
    /** Runs a shell script, in which `acme` is the command, through salloc or sbatch. */
    inside(command: readonly string[], script: string) {
      const path = join(cwd, "job.sh");
      const define = `acme() { ${process.execPath} ${program} "$@"; }`;
      writeFileSync(path, `#!/bin/bash\n${define}\n${script}\n`, { mode: 0o755 });
      return execa(command[0] as string, [...command.slice(1), path], options);
    },
    /** Makes an allocation that outlives its maps. @returns its id */
    async allocate(...request: string[]): Promise<string> {
      // Without a limit, a job that an earlier test has left would show only as a timeout of the test.
      const words = ["--no-shell", "--immediate=90", ...request];
      const { stderr } = await execa("salloc", words, { ...options, reject: true });
      return /Granted job allocation (\d+)/.exec(stderr)?.[1] as string;
    },
    /** Writes `call.sh`, and gives the words that map it. */
    mapOf(script: string, inputs: string, folder = "out"): string[] {
      writeFileSync(join(cwd, "call.sh"), `#!/bin/bash\n${script}\n`, { mode: 0o755 });
      return ["map", "--command", "./call.sh {0}", "--input", inputs, "-o", folder];
    },
    async results(folder = "out"): Promise<unknown[]> {
      const values: unknown[] = [];
      for await (const row of await readResults(join(cwd, folder))) values.push(row.result_0);
      return values;
    },
    steps: (jobId: string) => farm.run("squeue", ["--steps", "--noheader", `--jobs=${jobId}`]),
  };
}
