// Runs `sleep` once for each duration on SLURM: as a map that starts its own jobs, attached or not, or as an array job.
// The Python program of the same name does it with dask-jobqueue.
import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { command, ParallelMap, waitForRun } from "@acme/client";
import "@acme/jobqueue";
import { parametersOf, report } from "./serve.js";

interface Parameters {
  readonly seconds: number[];
  readonly system: string;
  readonly detaches: boolean;
}

const { workers, seconds, system, detaches } = parametersOf<Parameters>();
const startMs = performance.now();
if (system === "sbatch") {
  const input = `#!/bin/bash\nseconds=(${seconds.join(" ")})\nsleep \${seconds[$SLURM_ARRAY_TASK_ID]}\n`;
  execFileSync("sbatch", [`--array=0-${seconds.length - 1}%${workers}`, "--mem=100M"], { input });
  // Its --wait looks ever more seldom.
  execFileSync("sh", ["-c", 'while [ -n "$(squeue --noheader)" ]; do sleep 0.5; done']);
} else {
  const map = new ParallelMap(command("sleep", ["{0}"]), seconds);
  const options = { nWorkers: workers, memPerCall: "100 MB", progress: false };
  if (detaches && system !== "attached") {
    const { folder } = await map.detach({ ...options, outputDir: mkdtempSync("run-") });
    const { done } = await waitForRun(folder);
    if (done !== seconds.length) throw new Error(`only ${done} calls are done`);
  } else await map.compute({ ...options, output: "memory" });
}
report({ elapsed: (performance.now() - startMs) / 1_000 });
