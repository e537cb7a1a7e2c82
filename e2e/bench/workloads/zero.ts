// What a scheduler costs by itself: workers that finish every task at once, over the real protocol.
// The same fake workers stand behind every scheduler. How figures are compared is not known here.
import { residentBytes } from "#e2e/harness/cpu-meter.js";
import type { Workload } from "../workload.js";

interface Load {
  readonly shape: "map" | "tree" | "shuffle";
  readonly size: number;
  readonly workers?: number;
}

const alone = (name: string, what: string, { shape, size, workers = 64 }: Load): Workload => ({
  name,
  measures: `a scheduler by itself: ${what} on ${workers} workers that compute nothing`,
  others: ["dask", "dask-inf"],
  ...(size > 10_000 && { slow: true }),
  async run(repetition) {
    const { group } = await repetition.startScheduler(repetition.implementation!);
    await repetition.startFakeWorkers(repetition.implementation!, workers);
    const given = { shape, size: repetition.quick ? size / 10 : size, workers };
    const program = await repetition.connect("zero", given);
    const before = residentBytes(group);
    const { figures, schedulerSeconds } = await repetition.work(program);
    const tasks = figures.tasks!;
    return {
      "rate (tasks/s)": tasks / figures.seconds!,
      "scheduler CPU (µs/task)": (schedulerSeconds * 1e6) / tasks,
      "scheduler memory (B/task)": (residentBytes(group) - before) / tasks,
    };
  },
});

export const zero = [
  alone("zero-map-10k", "10,000 no-ops", { shape: "map", size: 10_000 }),
  alone("zero-map-100k", "100,000 no-ops", { shape: "map", size: 100_000 }),
  alone("zero-tree", "pairwise sums over 5,000 leaves", { shape: "tree", size: 5_000 }),
  alone("zero-shuffle", "a shuffle of 100 by 100", { shape: "shuffle", size: 100 }),
  alone("zero-1000", "10,000 no-ops", { shape: "map", size: 10_000, workers: 1_000 }),
  alone("zero-1000-100k", "100,000 no-ops", { shape: "map", size: 100_000, workers: 1_000 }),
];
