// Runs `sleep` once for each duration on SLURM: as a map that starts its own jobs, or as an array job.
// The Python program of the same name does it with dask-jobqueue.
import { execFileSync } from "node:child_process";
import { command, ParallelMap } from "@acme/client";
import "@acme/jobqueue";
import { parametersOf, report } from "./serve.js";

const { workers, seconds, system } = parametersOf<{ seconds: number[]; system: string }>();
const startMs = performance.now();
if (system === "sbatch") {
  const input = `#!/bin/bash\nseconds=(${seconds.join(" ")})\nsleep \${seconds[$SLURM_ARRAY_TASK_ID]}\n`;
  execFileSync("sbatch", [`--array=0-${seconds.length - 1}%${workers}`, "--mem=100M"], { input });
  // Its --wait looks ever more seldom.
  execFileSync("sh", ["-c", 'while [ -n "$(squeue --noheader)" ]; do sleep 0.5; done']);
} else {
  const map = new ParallelMap(command("sleep", ["{0}"]), seconds);
  await map.compute({ output: "memory", nWorkers: workers, memPerCall: "100 MB", progress: false });
}
report({ elapsed: (performance.now() - startMs) / 1_000 });
