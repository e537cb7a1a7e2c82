// `acme sbatch` on SLURM: the same files and logs as sbatch, and what it adds when calls fail.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { expectSameAsSbatch, scriptCases, scriptFolder } from "./beside-sbatch.js";
import { type SlurmFarm, slurmFarm } from "./farm.js";

vi.setConfig({ testTimeout: 420_000, maxConcurrency: 3 });

let starting: Promise<SlurmFarm> | undefined;
let farm: SlurmFarm;

beforeEach(async (context) => {
  vi.stubEnv("ACME_FARM_ENFORCE_MEMORY", "1");
  starting ??= slurmFarm(context);
  farm = await starting;
});

/** Each start of the script is recorded in the file `began`, with its index and job. */
function project(directives: string, body: string) {
  const record = 'echo "$SLURM_ARRAY_TASK_ID $(printenv SLURM_JOB"_ID")" >> began';
  const script = `#!/bin/bash\n#SBATCH ${directives}\n${record}\n${body}\n`;
  const acme = new AcmeCommand(scriptFolder(farm, { "job.sh": script }), farm.env);
  const column = (at: number) => acme.lines("began").map((line) => line.split(" ")[at] as string);
  const submit = (...words: string[]) => acme.run("sbatch", "--wait", ...words, "job.sh");
  return { acme, submit, indices: () => column(0), jobs: () => column(1) };
}

describe.concurrent("acme sbatch", () => {
  it("fails a call at its --time, although its job has more", async () => {
    const { acme, submit, indices } = project("--array=0 --time=1", "sleep 300");
    const { stdout } = await submit();
    expect((await acme.run("log", stdout, "0")).stdout).toContain("raise --time");
    expect(indices()).toEqual(["0"]);
  });

  it.for(scriptCases)("leaves what sbatch leaves: $name", (one) => expectSameAsSbatch(farm, one));

  it("repeats only the two calls that failed, in a shared job, and mails once each time", async () => {
    const body = "case $SLURM_ARRAY_TASK_ID in 2|5) test -e fixed;; esac";
    const { acme, submit, indices, jobs } = project(
      "-a 1-6%1 -t 5 -J twice --mail-type=END,FAIL",
      body,
    );
    expect((await submit()).exitCode).toBe(1);
    expect(new Set(jobs()).size).toBe(1);
    writeFileSync(join(acme.cwd, "fixed"), "");
    expect((await submit("--mem=700M", "--time=9")).exitCode).toBe(0);
    expect(indices().slice(6).sort()).toEqual(["2", "5"]);
    const listing = await farm.run("scontrol", ["--oneliner", "show", "jobs"]);
    const mails = [...listing.matchAll(/JobName=twice .*MailType=(\w+)/g)].map(([, type]) => type);
    expect(mails.sort()).toEqual(["END", "FAIL"]);
  });

  it.for([["--job-per-call"], ["--partition=16GBS", "--time=60"]])(
    "starts one call per job with %s",
    async (words) => {
      const { submit, jobs } = project("--array=1-3%1", "true");
      expect((await submit(...words)).exitCode).toBe(0);
      expect([jobs().length, new Set(jobs()).size]).toEqual([3, 3]);
    },
  );

  it("gives more memory to a step whose kill is hidden by a last echo", async () => {
    const hold = `srun python3 -c 'import time; x = b"x" * 1000_000_000; time.sleep(4); print("held")'`;
    const { acme, submit, indices } = project("--array=0 --mem=400M -o log", `${hold}\necho done`);
    expect((await submit("--max-mem", "3GB")).exitCode).toBe(0);
    expect(indices().length).toBeGreaterThan(1);
    expect(acme.lines("log")).toEqual(["held", "done"]);
  });

  it("does not repeat an interrupted call with --no-requeue", async () => {
    const { acme, submit, jobs } = project("--array=0 --no-requeue", "sleep 100");
    const waiting = submit();
    await vi.waitUntil(() => jobs()[0], { timeout: 300_000, interval: 500 });
    await farm.run("scancel", ["--full", "--signal=TERM", ...jobs()]);
    const { stdout } = await waiting;
    expect((await acme.run("log", stdout, "0")).stdout).toContain("--no-requeue");
    expect(jobs()).toHaveLength(1);
  });
});
