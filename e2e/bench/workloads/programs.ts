// Trivial programs as tasks, beside HyperQueue, which runs nothing else.
// How processes are started and measured is not known here.
import type { Repetition } from "../repetition.js";
import { type Sample, times, type Workload } from "../workload.js";

const workers = 2;

interface Case {
  readonly name: string;
  readonly measures: string;
  /** What programs write is returned, and goes into a file for each. */
  readonly keeps: boolean;
  readonly isMap: boolean;
  readonly bound: string;
  readonly next: string;
}

const kernel = {
  bound: "the kernel, which takes more than half of the time to start and to end programs",
  next: "tell the guard of a program in fewer writes",
};

const cases: readonly Case[] = [
  {
    name: "programs",
    measures: "2,000 times /bin/true (500 in a quick run) on 2 workers, as a map",
    keeps: false,
    isMap: true,
    ...kernel,
  },
  {
    name: "programs-logged",
    measures:
      "2,000 times /bin/echo (500 in a quick run) on 2 workers, as a map, with a log for each; ours also " +
      "returns what was written",
    keeps: true,
    isMap: true,
    ...kernel,
  },
  {
    name: "programs-single",
    measures: "2,000 times /bin/true (500 in a quick run) on 2 workers, each a task of its own",
    keeps: false,
    isMap: false,
    bound: "the messages of each task between four threads, on the cores that programs need too",
    next: kernel.next,
  },
];

async function run(repetition: Repetition, { keeps, isMap }: Case): Promise<Sample> {
  const tasks = repetition.quick ? 500 : 2_000;
  const { folder } = repetition;
  const outcome = await repetition.runProgram("programs", workers, { tasks, folder, keeps, isMap });
  const millis = (seconds: number) => (seconds * 1000) / tasks;
  const { clientSeconds, schedulerSeconds, workerSeconds } = outcome;
  return {
    millisPerProgram: millis(outcome.figures.seconds!),
    cpuMillis: millis(clientSeconds + schedulerSeconds + workerSeconds),
  };
}

export const programs: readonly Workload[] = cases.map((each) => ({
  name: each.name,
  measures: each.measures,
  figures: [
    { name: "millisPerProgram", unit: "ms/program", better: "less", must: [times(1, "best")] },
    { name: "cpuMillis", unit: "ms CPU/program", better: "less" },
  ],
  systems: ["acme", "hyperqueue"],
  bound: each.bound,
  next: each.next,
  run: (repetition) => run(repetition, each),
}));
