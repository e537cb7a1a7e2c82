// A function of scikit-learn over 20 inputs, in one command, with an environment that has nothing else: on
// this machine and in jobs.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { readResults } from "@acme/client";
import { execa } from "execa";
import * as h5wasm from "h5wasm/node";
import { expect, it } from "vitest";
import { install } from "../harness/python-environments.js";
import { slurmFarm } from "./farm.js";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));

const analysis = `
import json, os
import numpy as np
from sklearn.covariance import GraphicalLassoCV

def compute_connectome(subject):
    series = np.random.default_rng(subject).normal(size=(80, 6)).cumsum(axis=1)
    return GraphicalLassoCV(alphas=3, n_refinements=2).fit(series).precision_, os.environ.get("SLURM_JOB_ID", "")

if __name__ == "__main__":
    print(json.dumps(np.ravel([compute_connectome(i)[0] for i in range(20)]).tolist()))
`;

it.for([
  ["this machine", ["--local"], /^$/],
  ["SLURM", ["-p", "8GBXS"], /^\d+$/],
] as const)(
  "on %s the stacked array equals that of a plain loop",
  { timeout: 600_000 },
  async ([, place, jobId], context) => {
    const farm = await slurmFarm(context);
    const { python } = install("scikit-learn", ["scikit-learn"]);
    const cwd = mkdtempSync(join(farm.shared, "connectomes-"));
    context.onTestFinished(() => rmSync(cwd, { recursive: true }));
    writeFileSync(join(cwd, "analysis.py"), analysis);
    const env = { ...farm.env, VIRTUAL_ENV: dirname(dirname(python)), OMP_NUM_THREADS: "1" };
    const words = ["-i", "0:20", "--result-shape", "_,6,6", "-w", "2", "-o", "out", ...place];
    const map = [program, "map", "analysis.py#compute_connectome", ...words];
    const { stdout: container } = await execa(process.execPath, map, { cwd, env });
    const loop = await execa(python, ["analysis.py"], { cwd, env });
    await h5wasm.ready;
    const file = new h5wasm.File(container, "r");
    const stacked = [...((file.get("result_0") as h5wasm.Dataset).value as Float64Array)];
    file.close();
    expect(stacked).toEqual(JSON.parse(loop.stdout));
    for await (const row of await readResults(join(cwd, "out")))
      expect(row.result_1).toMatch(jobId);
  },
);
