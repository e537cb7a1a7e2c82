// Many no-ops over two workers, in one map or one by one, with what each process spends on a task.
// How processes are started and measured is not known here.
import type { Repetition } from "../repetition.js";
import type { Sample, Workload } from "../workload.js";

const workers = 2;

const sized = ({ quick }: Repetition, tasks: number): number => (quick ? tasks / 10 : tasks);

async function run(repetition: Repetition, program: string, fullTasks: number): Promise<Sample> {
  const tasks = sized(repetition, fullTasks);
  const outcome = await repetition.runProgram(program, workers, { tasks });
  return {
    "rate (tasks/s)": tasks / outcome.figures.seconds!,
    "submitting (ms)": outcome.figures.submitSeconds! * 1000,
    ...repetition.cpuPerTask(outcome, tasks),
  };
}

export const maps: readonly Workload[] = [
  {
    name: "map-10k",
    measures: "10,000 no-ops on 2 workers, submit to gathered; warm: the tenth map of a cluster",
    others: ["dask", "dask-inf", "ray"],
    async run(repetition) {
      const cold = await run(repetition, "map", 10_000);
      if (!repetition.isOurs) return cold;
      await repetition.stop();
      const tasks = sized(repetition, 10_000);
      const { figures } = await repetition.runProgram("map", workers, { tasks, roundsBefore: 9 });
      return { ...cold, "warm rate (tasks/s)": tasks / figures.seconds! };
    },
  },
  {
    name: "map-100k",
    measures: "100,000 no-ops on 2 workers, submit to gathered",
    others: ["dask", "dask-inf"],
    slow: true,
    run: (repetition) => run(repetition, "map", 100_000),
  },
  {
    name: "submit-loop",
    measures: "5,000 calls of a function with a helper and a constant, a submit each, to gathered",
    others: ["dask", "dask-inf", "ray"],
    run: (repetition) => run(repetition, "submit-loop", 5_000),
  },
  {
    name: "nested",
    measures: "500 tasks that each send 4 tiny ones and wait for them",
    others: ["dask", "dask-inf"],
    async run(repetition) {
      const tasks = sized(repetition, 500);
      const { figures } = await repetition.runProgram("nested", workers, { tasks });
      return { "time per parent (ms)": (figures.seconds! * 1000) / tasks };
    },
  },
  {
    name: "map-loop",
    measures: "200 maps of 1,000 no-ops on 2 workers, one after the other; no future is released",
    others: ["dask-inf"],
    slow: true,
    async run(repetition) {
      const [tasks, maps] = [1_000, repetition.quick ? 3 : 200];
      const { figures } = await repetition.runProgram("map-loop", workers, { tasks, maps });
      return {
        "rate (tasks/s)": (tasks * maps) / figures.seconds!,
        "slowest map (ms)": figures.slowestSeconds! * 1000,
        "client's peak memory (MB)": (figures.peakKiB! * 1024) / 1e6,
      };
    },
  },
];
