// Graphs of tiny tasks that need each other, on two workers: a chain, a tree, a shuffle.
// How processes are started and measured is not known here.
import type { Workload } from "../workload.js";

const graph = (shape: string, what: string, fullSize: number, quickSize: number): Workload => ({
  name: shape,
  measures: `${what}, on 2 workers`,
  others: ["dask", "dask-inf"],
  async run(repetition) {
    const size = repetition.quick ? quickSize : fullSize;
    const outcome = await repetition.runProgram("graph", 2, { shape, size });
    const { tasks, seconds } = outcome.figures;
    return {
      "time (µs/task)": (seconds! * 1e6) / tasks!,
      ...repetition.cpuPerTask(outcome, tasks!),
    };
  },
});

export const graphs = [
  graph("chain", "a chain of 2,000 tasks, each of which needs the one before", 2_000, 500),
  graph("tree", "pairwise sums over 5,000 leaves", 5_000, 1_000),
  graph("shuffle", "100 sources cut into 100 parts each for 100 sinks", 100, 40),
];
