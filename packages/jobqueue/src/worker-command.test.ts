// The worker's line of a script: what each option of a job becomes, and that a shell reads it as it
// was meant.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadConfig } from "@acme/config";
import { describe, expect, it, onTestFinished } from "vitest";
import { drivers } from "./drivers/drivers.js";
import type { JobOptions } from "./options/job-options.js";
import { resolveJob } from "./options/resolve-job.js";
import { pythonCommand, workerCommand } from "./worker-command.js";

function commandOf(options: JobOptions, slotExpression = "$SLOT"): string {
  const config = loadConfig({ env: {}, homeDir: "/nowhere" });
  const context = {
    system: "slurm",
    config,
    nodePath: "/opt/node",
    logDirectory: "/logs",
    homeDir: "/home/ada",
  } as const;
  const place = {
    entry: "/my code/cli.js",
    clusterFolder: "/home/ada/c",
    address: null,
    slotExpression,
  };
  return workerCommand(resolveJob({ cores: 4, memory: "8 GiB", ...options }, context), place);
}

/** The words that the program would get. */
function wordsOf(command: string, env: Record<string, string>): string[] {
  const script = `printf '%s\\n' ${command}`;
  return execFileSync("bash", ["--norc", "-c", script], { env, encoding: "utf8" })
    .trimEnd()
    .split("\n");
}

describe("the worker's command", () => {
  it("names everything by absolute paths", () => {
    expect(wordsOf(commandOf({}), { SLOT: "12_3" })).toEqual([
      ...["/opt/node", "/my code/cli.js", "--cluster", "/home/ada/c", "--name", "12_3"],
      ...["--nthreads", "4", "--memory-limit", String(8 * 2 ** 30)],
      ...["--death-timeout", "60000ms", "--host", "auto"],
    ]);
  });

  it("expands paths in the user's home", () => {
    const words = wordsOf(commandOf({ nodePath: "~/bin/node", localDirectory: "~" }), {});
    expect(words[0]).toBe("/home/ada/bin/node");
    expect(words[words.indexOf("--local-directory") + 1]).toBe("/home/ada");
  });

  it("shares a job among processes", () => {
    const words = wordsOf(commandOf({ processes: 2 }), { SLOT: "1_0" }).join(" ");
    expect(words).toContain(`--nthreads 2 --memory-limit ${4 * 2 ** 30} --nworkers 2`);
  });

  it("passes on worker options, leaving variables for the node to expand", () => {
    const words = wordsOf(
      commandOf({
        memory: false,
        interface: "ib0",
        localDirectory: "$SCRATCH/a b",
        nanny: false,
        deathTimeout: "2 min",
        resources: { MEM: 1 },
        gpus: 2,
        workerExtraArgs: ["--lifetime", "1h"],
      }),
      { SLOT: "1_0", SCRATCH: "/scratch" },
    ).join("|");
    for (const part of [
      "--memory-limit|0",
      "--no-nanny",
      "--death-timeout|120000ms",
      "--interface|ib0",
      "--local-directory|/scratch/a b",
      "--resources|MEM=1",
      "--gpus|2",
      "--lifetime|1h",
    ]) {
      expect(words).toContain(part);
    }
    expect(words).not.toContain("--host");
  });

  it.each([
    ["slurm", { SLURM_ARRAY_JOB_ID: "12", SLURM_ARRAY_TASK_ID: "3" }],
    ["pbs", { PBS_JOBID: "12[3].head.example", PBS_ARRAY_INDEX: "3" }],
    ["pbs", { SLURM_ARRAY_JOB_ID: "12", SLURM_JOB_ID: "15", SLURM_ARRAY_TASK_ID: "3" }],
    ["sge", { JOB_ID: "12", SGE_TASK_ID: "3" }],
  ] as const)("finds its slot on a node of %s: %j", (system, env) => {
    const command = commandOf({}, drivers[system].slotExpression);
    const words = wordsOf(command, { PATH: process.env.PATH as string, ...env });
    expect(words[words.indexOf("--name") + 1]).toBe("12_3");
  });

  it("uses index 0 for a non-array PBS job", () => {
    const command = commandOf({}, drivers.pbs.slotExpression);
    const env = { PATH: process.env.PATH as string, PBS_JOBID: "12.head" };
    expect(wordsOf(command, env)).toContain("12_0");
  });
});

describe("the command of Python workers", () => {
  const place = {
    clusterFolder: "/home/ada/my c",
    address: null,
    slotExpression: "$SLOT",
    system: "slurm",
  } as const;
  const config = loadConfig({ env: {}, homeDir: "/nowhere" });
  const paths = { nodePath: "/opt/node", logDirectory: "logs", homeDir: "/home/ada" };
  const context = { system: "slurm", config, ...paths } as const;
  const jobOf = (options: JobOptions) =>
    resolveJob({ cores: 4, memory: "8 GiB", ...options }, context);

  it("finds scheduler and certificates by paths, runs once for each scheduler, and ends with the job", () => {
    const clusterFolder = mkdtempSync(join(tmpdir(), "acme my c-"));
    onTestFinished(() => rmSync(clusterFolder, { recursive: true }));
    const executable = join(clusterFolder, "python");
    const printsAndFails = `#!/bin/sh
      printf '%s\\n' "$DASK_DISTRIBUTED__COMM__TLS__WORKER__KEY$SLURM_ARRAY_TASK_ID" "$@"; touch ran; exit 1`;
    writeFileSync(executable, printsAndFails, { mode: 0o755 });
    const job = jobOf({
      python: { workers: 2, executable },
      resources: { GPU: 1 },
      localDirectory: "/scratch/$SLOT",
    });
    const script = `set -eu
      serve() { echo $1 > scheduler.json; }
      ran() { until rm ran 2>/dev/null; do sleep 0.05; done; }
      serve first
      ${pythonCommand(job, { ...place, clusterFolder })}
      ran; serve second; ran; sleep 1.5`;
    const env = { PATH: process.env.PATH, SLOT: "7_1", SLURM_ARRAY_TASK_ID: "1" };
    const printed = execFileSync("sh", ["-c", script], {
      cwd: clusterFolder,
      env,
      timeout: 20_000,
    });
    const words = [
      ...[join(clusterFolder, "key.pem"), "-m", "distributed.cli.dask_worker"],
      ...["--scheduler-file", join(clusterFolder, "scheduler.json"), "--name", "python-7_1"],
      ...["--nworkers", "2", "--nthreads", "1", "--no-dashboard"],
      ...["--dashboard-address", "127.0.0.1:0", "--death-timeout", "60"],
      ...["--local-directory", "/scratch/7_1", "--resources", "GPU=1"],
    ];
    expect(String(printed).trimEnd().split("\n")).toEqual([...words, ...words]);
  });

  it("exists only if a number of Python workers is given", () => {
    expect(pythonCommand(jobOf({}), place)).toBeUndefined();
    expect(() => jobOf({ python: {} as never })).toThrow(/python.workers/);
  });
});
