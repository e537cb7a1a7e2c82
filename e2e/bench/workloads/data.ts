// Values from the client to a worker and back: directly, and through the scheduler.
// How processes are started and measured is not known here.
import type { Workload } from "../workload.js";

const rounds = 5;

export const data = [1, 10, 100].map(
  (size): Workload => ({
    name: `data-${size}`,
    measures: `scatter to a worker and gather from one, ${size} MiB at a time`,
    others: ["dask", "node"],
    async run(repetition) {
      const bytes = size * 2 ** 20;
      const { figures, ...cpu } = await repetition.runProgram("data", 2, { bytes, rounds });
      const cpuSeconds = cpu.clientSeconds + cpu.schedulerSeconds + cpu.workerSeconds;
      return {
        "scatter (MB/s)": figures.scatterDirect!,
        "gather (MB/s)": figures.gatherDirect!,
        ...(repetition.implementation && {
          "scatter through the scheduler (MB/s)": figures.scatter!,
          "gather through the scheduler (MB/s)": figures.gather!,
          "CPU (ms/MB)": (cpuSeconds * 1000) / (4 * rounds * (bytes / 1e6)),
        }),
      };
    },
  }),
);
