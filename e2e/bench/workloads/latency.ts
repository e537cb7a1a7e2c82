// One tiny task at a time: how long until its result is back.
// How processes are started and measured is not known here.
import type { Outcome } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";

const percentiles = ({ figures }: Outcome, when = ""): Sample =>
  Object.fromEntries(Object.entries(figures).map(([name, ms]) => [`${name}${when} (ms)`, ms]));

export const latency: readonly Workload[] = [
  {
    name: "latency",
    measures: "one tiny task, submit to result: back to back, and after pauses of 20 ms",
    others: ["dask", "dask-inf", "ray", "node"],
    async run(repetition) {
      const [tasks, pausedTasks] = repetition.quick ? [200, 50] : [1_000, 300];
      await repetition.startCluster(2);
      const first = await repetition.connect("latency", { tasks, pauseMs: 0 });
      const busy = await repetition.work(first);
      await first.end();
      const second = await repetition.connect("latency", { tasks: pausedTasks, pauseMs: 20 });
      return {
        ...percentiles(busy),
        ...percentiles(await repetition.work(second), " after a pause"),
        ...repetition.cpuPerTask(busy, tasks),
      };
    },
  },
  {
    name: "latency-warm",
    measures: "one tiny task, submit to result, back to back, after 10,000 others",
    others: ["dask", "ray", "node"],
    slow: true,
    async run(repetition) {
      const parameters = { tasks: repetition.quick ? 50 : 1_000, pauseMs: 0, roundsBefore: 10 };
      return percentiles(await repetition.runProgram("latency", 2, parameters));
    },
  },
];
