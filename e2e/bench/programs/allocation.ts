// Runs `sleep` once for each duration on SLURM: as a map that starts its own jobs, attached or not, or as an array job.
// The Python program of the same name does it with dask-jobqueue.
import { execFileSync } from "node:child_process";
import { mkdtempSync, writeFileSync } from "node:fs";
import { command, ParallelMap, waitForRun } from "@acme/client";
import "@acme/jobqueue";
import { parametersOf, report } from "./serve.js";

interface Parameters {
  readonly seconds: number[];
  readonly system: string;
  /** Path of the `acme` command. */
  readonly program: string;
  readonly kind: "allocation" | "detached" | "script";
}

const { workers, seconds, system, kind, program } = parametersOf<Parameters>();
const startMs = performance.now();
const input = `#!/bin/bash\nseconds=(${seconds.join(" ")})\nsleep \${seconds[$SLURM_ARRAY_TASK_ID]}\n`;
const flags = [`--array=0-${seconds.length - 1}%${workers}`, "--mem=100M"];
if (system === "sbatch") {
  execFileSync("sbatch", flags, { input });
  // Its --wait looks ever more seldom.
  execFileSync("sh", ["-c", 'while [ -n "$(squeue --noheader)" ]; do sleep 0.5; done']);
} else if (kind === "script") {
  const path = `${mkdtempSync("script-")}/job.sh`;
  writeFileSync(path, input);
  execFileSync(process.execPath, [program, "sbatch", "--wait", ...flags, path]);
} else {
  const map = new ParallelMap(command("sleep", ["{0}"]), seconds);
  const options = { nWorkers: workers, memPerCall: "100 MB", progress: false };
  if (kind === "detached" && system !== "attached") {
    const { folder } = await map.detach({ ...options, outputDir: mkdtempSync("run-") });
    const { done } = await waitForRun(folder);
    if (done !== seconds.length) throw new Error(`only ${done} calls are done`);
  } else await map.compute({ ...options, output: "memory" });
}
report({ elapsed: (performance.now() - startMs) / 1_000 });
