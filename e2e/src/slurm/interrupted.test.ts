// Calls whose job SLURM ends by signalling all its processes. Their simulation answers with exit code 0
// and a part of its work, which must never become the result.
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Client, command, ParallelMap, python } from "@acme/client";
import { SLURMCluster } from "@acme/jobqueue";
import { expect, it, vi } from "vitest";
import { pythonFor } from "../python/site.js";
import { slurmFarm } from "./farm.js";
import { small } from "./survival.js";

/** Only its first run waits to be stopped. */
const simulation = `[ -e "$0.job" ] && { echo whole; exit; }
trap 'echo half; exit 0' TERM; echo $SLURM_JOB_ID > "$0.job"; sleep 300 & wait`;

const functions = {
  program: command("sh", ["{0}"]),
  JavaScript: (path: string) => execFileSync("sh", [path], { encoding: "utf8" }),
  Python: python.source<(path: string) => string>(
    "import subprocess\ndef run(path): return subprocess.check_output(['sh', path], text=True)",
    "run",
  ),
};

const endings = {
  cancelled: (id: string) => ["scancel", id],
  preempted: () => [
    "sbatch",
    "-p",
    "urgent",
    "--exclusive",
    "-N",
    "4",
    "-o",
    "/dev/null",
    "--wrap=true",
  ],
  "at its time limit": (id: string) => ["scontrol", "update", `JobId=${id}`, "EndTime=now+2"],
};

it.for([
  ["program", "cancelled"],
  ["program", "preempted"],
  ["program", "at its time limit"],
  ["JavaScript", "cancelled"],
  ["JavaScript", "preempted"],
  ["Python", "cancelled"],
] as const)("reruns a %s call: job %s", { timeout: 240_000 }, async ([kind, ending], context) => {
  const farm = await slurmFarm(context);
  for (const [name, value] of Object.entries(farm.env)) vi.stubEnv(name, value);
  const folder = mkdtempSync(join(farm.shared, "interrupted-"));
  context.onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true, force: true });
  });
  await using cluster = await SLURMCluster.start({
    ...{ ...small, nWorkers: 1, walltime: "00:10:00", queue: "preempt" },
    ...(kind === "Python" && { python: { workers: 1, executable: pythonFor(context) } }),
  });
  const output: string[] = [];
  cluster.on("log", ({ text }) => output.push(text));
  await using client = await Client.connect(cluster);
  const path = join(folder, "simulation");
  writeFileSync(path, simulation);
  const pmap = new ParallelMap(functions[kind] as (path: string) => unknown, [path]);
  const outputDir = join(folder, "out");
  const computing = pmap.compute({ client, progress: false, outputDir, output: "serialized" });
  const jobId = () => (existsSync(`${path}.job`) ? readFileSync(`${path}.job`, "utf8").trim() : "");
  await expect.poll(jobId, { timeout: 90_000 }).not.toBe("");
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  const [program = "", ...words] = endings[ending](jobId());
  execFileSync(program, words);
  const [result = ""] = await computing;
  expect(readFileSync(result, "latin1")).toContain("whole");
  if (ending !== "at its time limit") return;
  await expect
    .poll(() => output.join(), { timeout: 30_000 })
    .toMatch(/time limit.*longer walltime/);
});
