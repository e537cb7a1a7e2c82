// `acme sbatch` on SLURM: the same files and logs as sbatch, and what it adds when calls fail.
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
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
  const firstJob = () => vi.waitUntil(() => column(1)[0], { timeout: 300_000, interval: 200 });
  return { acme, submit, firstJob, indices: () => column(0), jobs: () => column(1) };
}

describe.concurrent("acme sbatch", () => {
  it("fails a call at its --time, although its job has more", async () => {
    const { acme, submit, indices } = project("--array=0 --time=1 -o log", "sleep 300");
    const { stdout } = await submit();
    expect((await acme.run("log", stdout, "0")).stdout).toContain("raise --time");
    expect(indices()).toEqual(["0"]);
    expect(acme.lines("log")).toContainEqual(expect.stringContaining("DUE TO TIME LIMIT"));
  });

  it.for([
    ["time", "--time=1 --job-per-call", "sleep 300", "DUE TO TIME LIMIT"],
    [
      "memory",
      "--mem=200M",
      `python3 -c 'import time; x = b"x" * 1200_000_000; time.sleep(30)'`,
      "OOM",
    ],
  ] as const)("notes in the log that the job was killed for %s", async ([, words, body, note]) => {
    const { acme, submit } = project("--array=4 -o logs/%j.out", body);
    expect((await submit(...words.split(" "))).exitCode).toBe(1);
    const lines = readdirSync(join(acme.cwd, "logs")).flatMap((name) => acme.lines(`logs/${name}`));
    expect(lines.filter((line) => line.includes(note))).toHaveLength(1);
  });

  it.for(["suspended", "extended"])("lets a call outlast --time if its job is %s", async (how) => {
    const seconds = how === "suspended" ? 10 : 100;
    const body = `for i in $(seq ${seconds}); do sleep 1; done`;
    const { submit, firstJob, indices } = project("--array=0 --time=1", body);
    const waiting = submit();
    const job = await firstJob();
    if (how === "suspended") {
      await farm.run("scontrol", ["suspend", job]);
      await sleep(95_000);
      await farm.run("scontrol", ["resume", job]);
    } else await farm.run("scontrol", ["update", `JobId=${job}`, "TimeLimit=+2"]);
    expect((await waiting).exitCode).toBe(0);
    expect(indices()).toEqual(["0"]);
  });

  it("times the signal of --signal by the job's actual time limit", async () => {
    // The backfill scheduler lowers the limit in this way for --time-min.
    const lower = 'scontrol update JobId="$SLURM_JOB_ID" TimeLimit=2';
    const body = `trap 'kill $!; exit 0' USR1\n${lower}\nsleep 200 & wait\nexit 1`;
    const { submit } = project("--array=0 --time=30 --signal=B:USR1@90", body);
    expect((await submit()).exitCode).toBe(0);
  });

  it.for(scriptCases)("leaves the same files as sbatch: $name", (one) =>
    expectSameAsSbatch(farm, one),
  );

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

describe("acme sbatch at a site with other settings", () => {
  it("follows JobFileAppend, OverTimeLimit and a TaskProlog", async () => {
    const conf = farm.env.SLURM_CONF as string;
    const before = readFileSync(conf);
    const prolog = join(farm.shared, "task-prolog");
    writeFileSync(prolog, "#!/bin/sh\necho export OMP_NUM_THREADS=7\n", { mode: 0o755 });
    appendFileSync(conf, `JobFileAppend=1\nOverTimeLimit=2\nTaskProlog=${prolog}\n`);
    onTestFinished(async () => {
      writeFileSync(conf, before);
      await farm.run("scontrol", ["reconfigure"]);
    });
    await farm.run("scontrol", ["reconfigure"]);
    const body = "sleep 100; echo $OMP_NUM_THREADS,$MKL_NUM_THREADS";
    const { acme, submit } = project("--array=0 --time=1 -o log", body);
    writeFileSync(join(acme.cwd, "log"), "earlier\n");
    expect((await submit()).exitCode).toBe(0);
    expect(acme.lines("log")).toEqual(["earlier", "7,"]);
  });
});
