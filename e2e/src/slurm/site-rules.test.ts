// Maps on a SLURM with the rules of large sites: whole nodes, and a filter that refuses memory options and
// job arrays. The filter is a script in front of the real sbatch.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { type SlurmFarm, slurmFarm } from "./farm.js";
import { queued } from "./user-program.js";

let farm: SlurmFarm;
let folder: string;

beforeEach(async (context) => {
  farm = await slurmFarm(context);
  folder = mkdtempSync(join(farm.shared, "rules-"));
  // No call ends before `together` have begun, so the map ends only if that many run at once.
  const source = `import { appendFileSync, readFileSync } from "node:fs";
    import { setTimeout as sleep } from "node:timers/promises";
    export async function meet(_, together) {
      appendFileSync("began", ".");
      while (readFileSync("began").length < together) await sleep(100);
      const { SLURM_JOB_NAME, SLURM_JOB_ID, SLURM_MEM_PER_CPU } = process.env;
      return [SLURM_JOB_NAME, SLURM_JOB_ID, SLURM_MEM_PER_CPU].join(" ");
    }`;
  writeFileSync(join(folder, "meet.mjs"), source);
});
afterEach(async () => {
  await farm.reset();
  rmSync(folder, { recursive: true, force: true });
});

const timeout = 180_000;

/** @returns the job's name, id and memory per CPU for each call */
async function meet(calls: number, words: readonly string[], env: Record<string, string> = {}) {
  const acme = new AcmeCommand(folder, { ...farm.env, ...env });
  const inputs = ["-i", Array.from({ length: calls }, (_, i) => i).join(), "-s", `${calls}`];
  const { exitCode, stderr } = await acme.run(
    "map",
    "meet.mjs#meet",
    ...inputs,
    "-o",
    "out",
    ...words,
  );
  expect(exitCode, stderr).toBe(0);
  if (words.includes("--detach")) await acme.run("results", "out", "--wait");
  const jobs = (await acme.table("out")).map((row) => String(row.result_0).split(" "));
  await expect.poll(() => queued(farm), { timeout: 30_000 }).toEqual([]);
  return { stderr, jobs, count: new Set(jobs.map(([, id]) => id)).size };
}

it.for([[[]], [["--detach"]]])("fills whole nodes %j", { timeout }, async ([words = []], test) => {
  const partition = ["PartitionName=whole", "Nodes=ALL", "OverSubscribe=EXCLUSIVE"];
  await farm.run("scontrol", ["create", ...partition]);
  test.onTestFinished(
    async () => void (await farm.run("scontrol", ["delete", "PartitionName=whole"])),
  );
  const cores = Number(await farm.run("sinfo", ["--noheader", "-p", "whole", "--format=%c"]));
  const { stderr, jobs, count } = await meet(2 * cores, ["-p", "whole", ...words]);
  const reported = `2 whole nodes in whole, with ${cores} workers per node`;
  if (words.length === 0) expect(stderr).toContain(reported);
  expect([count, jobs[0]?.[0]]).toEqual([2, "meet"]);
});

it.for([[[]], [["--detach"]]])(
  "obeys a filter that refuses --mem and arrays, with a pattern in its home's name %j",
  { timeout },
  async ([words = []]) => {
    const sbatch = await farm.run("sh", ["-c", "command -v sbatch"]);
    const filter = `#!/bin/bash
      refuse() { echo "sbatch: error: $1" >&2; exit 1; }
      script=$(cat)
      [[ "$*" != *--array* ]] || refuse "lua: --array may not be used here"
      [[ "$script" != *"#SBATCH --mem="* ]] || refuse "lua: Requesting memory by node is not supported"
      exec ${sbatch} "$@" <<<"$script"`;
    mkdirSync(join(folder, "bin"));
    writeFileSync(join(folder, "bin", "sbatch"), filter, { mode: 0o755 });
    const env = { PATH: `${folder}/bin:${process.env.PATH}`, ACME_HOME: `${folder}/it's 100%j $x` };
    const { jobs, count } = await meet(3, ["--mem-per-call", "300MiB", ...words], env);
    expect(count).toBe(3);
    for (const [, , mib] of jobs) expect(Number(mib)).toBeGreaterThanOrEqual(500);
  },
);
