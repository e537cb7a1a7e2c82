// Many no-ops over two workers, in one map or one by one, with what each process spends on a task.
// How processes are started and measured is not known here.
import type { Repetition } from "../repetition.js";
import { type Figure, type Sample, times, type Workload } from "../workload.js";

const workers = 2;

const cpuFigures: readonly Figure[] = [
  {
    name: "schedulerMicros",
    unit: "µs CPU/task",
    better: "less",
    must: [times(4, "dask")],
    moonshot: [times(12, "dask")],
  },
  { name: "workerMicros", unit: "µs CPU/task", better: "less" },
  { name: "clientMicros", unit: "µs CPU/task", better: "less" },
];

async function run(repetition: Repetition, tasks: number, program = "map"): Promise<Sample> {
  const outcome = await repetition.runProgram(program, workers, { tasks });
  const micros = (seconds: number) => (seconds * 1e6) / tasks;
  const speed = {
    tasksPerSecond: tasks / outcome.figures.seconds!,
    submitMs: outcome.figures.submitSeconds! * 1000,
  };
  // What the processes of the others do is not divided as ours and dask's.
  if (repetition.commands.programStartsCluster) return speed;
  return {
    ...speed,
    schedulerMicros: micros(outcome.schedulerSeconds),
    workerMicros: micros(outcome.workerSeconds),
    clientMicros: micros(outcome.clientSeconds),
  };
}

/** Once V8 has compiled the way of a task: what a first map could be at best. */
async function runWarm(repetition: Repetition, tasks: number): Promise<Sample> {
  if (repetition.system !== "acme") return {};
  await repetition.endAll();
  const { figures } = await repetition.runProgram("map", workers, { tasks, roundsBefore: 9 });
  return { warmTasksPerSecond: tasks / figures.seconds! };
}

const bars = {
  must: [times(10, "dask"), times(4, "best")],
  moonshot: [times(40, "dask"), times(10, "best")],
} as const;

export const map10k: Workload = {
  name: "map-10k",
  measures:
    "10,000 no-ops on 2 workers, submit to gathered, all processes fresh; warm: their tenth map",
  figures: [
    { name: "tasksPerSecond", unit: "tasks/s", better: "more", ...bars },
    ...cpuFigures,
    { name: "submitMs", unit: "ms", better: "less" },
    { name: "warmTasksPerSecond", unit: "tasks/s", better: "more" },
  ],
  systems: ["acme", "dask", "dask-inf", "ray"],
  bound: "V8, whose threads take two fifths of the processor time, mostly to compile, on two cores",
  next: "one state for many calls of a map, so that less code runs for each",
  run: async (repetition) => ({
    ...(await run(repetition, 10_000)),
    ...(await runWarm(repetition, 10_000)),
  }),
};

export const submitLoop: Workload = {
  name: "submit-loop",
  measures:
    "5,000 calls of a function with a helper and a constant, a submit each, to gathered, all processes fresh",
  figures: [
    { name: "tasksPerSecond", unit: "tasks/s", better: "more", must: [times(1, "best")] },
    ...cpuFigures,
    { name: "submitMs", unit: "ms", better: "less" },
  ],
  systems: ["acme", "dask", "dask-inf", "ray"],
  bound:
    "the function is written anew for each call, since what its constant holds may have changed",
  next: "nothing planned: a map writes it once",
  run: (repetition) => run(repetition, 5_000, "submit-loop"),
};

export const nested: Workload = {
  name: "nested",
  measures: "500 tasks that each send 4 tiny ones and wait for them, all processes fresh",
  figures: [{ name: "millisPerParent", unit: "ms", better: "less", moonshot: [times(1, "best")] }],
  bound: "a client for each parent, which examines the function that it sends",
  next: "nothing planned: the rest of the profile is flat",
  run: async (repetition) => {
    const tasks = 500;
    const { figures } = await repetition.runProgram("nested", workers, { tasks });
    return { millisPerParent: (figures.seconds! * 1000) / tasks };
  },
};

export const map100k: Workload = {
  name: "map-100k",
  measures: "100,000 no-ops on 2 workers, submit to gathered, all processes fresh",
  figures: [
    { name: "tasksPerSecond", unit: "tasks/s", better: "more", ...bars },
    ...cpuFigures,
    { name: "submitMs", unit: "ms", better: "less" },
  ],
  slow: true,
  bound: "the tables that client, scheduler and worker keep of each task, and their garbage",
  next: "one state for many calls of a map",
  run: (repetition) => run(repetition, 100_000),
};

export const mapLoop: Workload = {
  name: "map-loop",
  measures: "200 maps of 1,000 no-ops on 2 workers, one after the other; no future is released",
  figures: [
    { name: "tasksPerSecond", unit: "tasks/s", better: "more", must: [times(4, "best")] },
    { name: "slowestMapMs", unit: "ms", better: "less" },
    { name: "clientPeakMB", unit: "MB", better: "less" },
  ],
  systems: ["acme", "dask-inf"],
  slow: true,
  bound: "the same as one large map, and the collections that find the futures of earlier ones",
  next: "nothing planned: a program that releases its futures needs no collections",
  async run(repetition) {
    const [tasks, maps] = [1_000, 200];
    const { figures } = await repetition.runProgram("map-loop", workers, { tasks, maps });
    return {
      tasksPerSecond: (tasks * maps) / figures.seconds!,
      slowestMapMs: figures.slowestSeconds! * 1000,
      clientPeakMB: (figures.peakKiB! * 1024) / 1e6,
    };
  },
};
