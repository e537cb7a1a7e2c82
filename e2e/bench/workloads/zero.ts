// What a scheduler costs by itself: workers that finish every task at once, over the real protocol.
// The same fake workers stand behind every scheduler. How figures are compared is not known here.
import { setTimeout as sleep } from "node:timers/promises";
import { residentBytes } from "../path/cpu-time.js";
import type { Repetition } from "../repetition.js";
import { type Bar, type Figure, type Sample, times, value, type Workload } from "../workload.js";

interface Load {
  readonly shape: "map" | "tree" | "shuffle";
  readonly size: number;
  readonly workers: number;
  /** Before the program works. */
  readonly restMs?: number;
}

async function run(repetition: Repetition, load: Load): Promise<Sample> {
  const { shape, size, workers } = load;
  const cluster = await repetition.startZeroCluster(workers);
  const program = await repetition.connect("zero", cluster, { shape, size, workers });
  if (load.restMs !== undefined) await sleep(load.restMs);
  const pid = cluster.scheduler.group;
  const before = residentBytes(pid);
  const { figures, schedulerSeconds } = await repetition.work(program, cluster);
  const { tasks, seconds } = figures as { tasks: number; seconds: number };
  return {
    tasksPerSecond: tasks / seconds,
    schedulerMicros: (schedulerSeconds * 1e6) / tasks,
    bytesPerTask: (residentBytes(pid) - before) / tasks,
  };
}

interface Bars {
  readonly speed: Pick<Figure, "must" | "moonshot">;
  readonly memory?: Pick<Figure, "must" | "moonshot">;
}

const figuresOf = ({ speed, memory }: Bars): readonly Figure[] => [
  { name: "tasksPerSecond", unit: "tasks/s", better: "more", ...speed },
  {
    name: "schedulerMicros",
    unit: "µs CPU/task",
    better: "less",
    must: [times(4, "dask")],
    moonshot: [times(12, "dask")],
  },
  { name: "bytesPerTask", unit: "B RSS/task", better: "less", ...memory },
];

const both = (must: Bar[], moonshot: Bar[]) => ({ must, moonshot });
const workers = 64;
/** These programs begin as soon as their workers are there. */
const bound = "V8, which still compiles what the scheduler has warmed up with; then messages";

const map10k: Workload = {
  name: "zero-map-10k",
  measures: "a scheduler by itself: 10,000 no-ops on 64 workers that compute nothing",
  figures: figuresOf({ speed: both([times(2.5, "dask")], [times(5, "dask")]) }),
  bound,
  next: "less code on the way of a message: read it into its object without a Map in between",
  run: (repetition) => run(repetition, { shape: "map", size: 10_000, workers }),
};

const map100k: Workload = {
  name: "zero-map-100k",
  measures: "a scheduler by itself: 100,000 no-ops on 64 workers that compute nothing",
  figures: figuresOf({
    speed: both([times(5, "dask"), times(2.5, "best")], [times(12, "dask"), times(8, "best")]),
    memory: both([times(2, "dask")], [times(5, "dask")]),
  }),
  slow: true,
  bound: "the tables that it keeps of each task, and their garbage",
  next: "one state for many calls of a map",
  run: (repetition) => run(repetition, { shape: "map", size: 100_000, workers }),
};

const dependent = both([times(2.5, "dask")], [times(6, "dask")]);

const tree: Workload = {
  name: "zero-tree",
  measures: "a scheduler by itself: pairwise sums over 5,000 leaves, 64 workers",
  figures: figuresOf({ speed: dependent }),
  bound,
  next: "less code on the way of a message: read it into its object without a Map in between",
  run: (repetition) => run(repetition, { shape: "tree", size: 5_000, workers }),
};

const shuffle: Workload = {
  name: "zero-shuffle",
  measures: "a scheduler by itself: a shuffle of 100 by 100, 64 workers",
  figures: figuresOf({ speed: dependent }),
  bound,
  next: "less code on the way of a message: read it into its object without a Map in between",
  run: (repetition) => run(repetition, { shape: "shuffle", size: 100, workers }),
};

/** One message to each worker and one back, in code that is compiled. */
async function bareMillis(repetition: Repetition, crowd: number): Promise<number> {
  const { figures } = await repetition.runProgram("zero", 0, { crowd, roundsBefore: 20 });
  await repetition.endAll();
  return figures.cpuMillis!;
}

const scaling = (name: string, size: number): Workload => ({
  name,
  measures:
    `a scheduler by itself: ${size.toLocaleString("en")} no-ops on 64 and on 1,000 workers, 3 s after they ` +
    'have come; "node" does nothing but send each worker one byte and get it back',
  figures: [
    {
      name: "growth",
      unit: "times the CPU",
      better: "less",
      must: [value(1.3)],
      moonshot: [value(1.15)],
    },
    { name: "tasksPerSecond", unit: "tasks/s", better: "more" },
    { name: "schedulerMicros", unit: "µs CPU/task", better: "less" },
    { name: "fewMillis", unit: "ms CPU with 64", better: "less" },
    { name: "moreMillis", unit: "ms CPU more with 1,000", better: "less" },
  ],
  systems: ["acme", "dask", "dask-inf", "node"],
  bound: "the messages to each worker and their answers, and compiling what writes and reads them",
  next: "none while nobody knows how long a task takes, since then each worker gets one",
  async run(repetition): Promise<Sample> {
    if (repetition.system === "node") {
      const fewMillis = await bareMillis(repetition, workers);
      return { fewMillis, moreMillis: (await bareMillis(repetition, 1_000)) - fewMillis };
    }
    // Both after the scheduler's warm-up, for which a thousand workers would leave more time.
    const load = { shape: "map", size, restMs: 3_000 } as const;
    const few = await run(repetition, { ...load, workers });
    await repetition.endAll();
    const many = await run(repetition, { ...load, workers: 1_000 });
    return {
      growth: many.schedulerMicros! / few.schedulerMicros!,
      tasksPerSecond: many.tasksPerSecond!,
      schedulerMicros: many.schedulerMicros!,
      fewMillis: (few.schedulerMicros! * size) / 1000,
      moreMillis: ((many.schedulerMicros! - few.schedulerMicros!) * size) / 1000,
    };
  },
});

export const zero: readonly Workload[] = [
  map10k,
  tree,
  shuffle,
  scaling("zero-1000", 10_000),
  map100k,
  { ...scaling("zero-1000-100k", 100_000), slow: true, systems: ["acme", "dask"] },
];
