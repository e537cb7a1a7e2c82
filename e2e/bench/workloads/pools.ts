// Jobs of a Python pool that stores nothing, beside the pools of the standard library and of joblib.
import { join } from "node:path";
import type { Workload } from "../workload.js";

export const pools: Workload = {
  name: "pool-jobs",
  measures:
    'five jobs on a running Executor of 2 processes. "floor" is ProcessPoolExecutor, and "joblib" is loky',
  others: ["floor", "joblib"],
  environment: "esi-acme",
  insecure: true,
  async run(repetition) {
    const { checkout, folder } = repetition;
    const env = { PYTHONPATH: join(checkout, "python/src"), ACME_NODE: process.execPath };
    const command = { ...repetition.command("pool-jobs.py"), env, cwd: folder };
    const figures = Object.entries(await repetition.figuresOf(command));
    return Object.fromEntries(figures.map(([job, seconds]) => [`${job} (s)`, seconds]));
  },
};
