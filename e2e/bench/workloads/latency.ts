// One tiny task at a time: how long until its result is back.
// How processes are started and measured is not known here.
import type { Repetition } from "../repetition.js";
import { type Bar, type Figure, type Sample, times, type Workload } from "../workload.js";

const workers = 2;
const pauseMs = 20;

/** Overhead is compared with what dask needs when its own batching window is not in the way. */
const thanPaused = (factor: number): Bar => ({
  type: "times-figure",
  factor,
  figure: "pausedP50",
});

const ms = (name: string, bars: Pick<Figure, "must" | "moonshot"> = {}): Figure => ({
  name,
  unit: "ms",
  better: "less",
  ...bars,
});

async function run(repetition: Repetition): Promise<Sample> {
  const [tasks, pausedTasks] = repetition.quick ? [500, 100] : [1000, 300];
  const cluster = await repetition.startCluster(workers);
  const program = await repetition.connect("latency", cluster, { tasks, pauseMs: 0 });
  const busy = await repetition.work(program, cluster);
  await program.kill();
  const second = await repetition.connect("latency", cluster, { tasks: pausedTasks, pauseMs });
  const paused = await repetition.work(second, cluster);
  return {
    p50: busy.figures.p50!,
    p95: busy.figures.p95!,
    p99: busy.figures.p99!,
    pausedP50: paused.figures.p50!,
    pausedP95: paused.figures.p95!,
    pausedP99: paused.figures.p99!,
    // What the processes of the others do is not divided as ours and dask's.
    ...(!repetition.commands.programStartsCluster && {
      schedulerMicros: (busy.schedulerSeconds * 1e6) / tasks,
    }),
  };
}

/** What a program meets that has run for a while, such as a service. */
async function runWarm(repetition: Repetition): Promise<Sample> {
  const parameters = { tasks: 1_000, pauseMs: 0, roundsBefore: 10 };
  return (await repetition.runProgram("latency", workers, parameters)).figures;
}

export const latency: Workload = {
  name: "latency",
  measures: "one tiny task, submit to result: back to back, and after pauses of 20 ms",
  figures: [
    ms("p50", { must: [thanPaused(5)], moonshot: [thanPaused(10), times(17, "dask")] }),
    ms("p95"),
    ms("p99", { must: [times(2, "dask")], moonshot: [times(4, "dask")] }),
    ms("pausedP50", { must: [times(5, "dask")], moonshot: [times(10, "dask")] }),
    ms("pausedP95"),
    ms("pausedP99", { must: [times(2, "dask")], moonshot: [times(4, "dask")] }),
    { name: "schedulerMicros", unit: "µs CPU/task", better: "less" },
  ],
  systems: ["acme", "dask", "dask-inf", "ray", "node"],
  bound:
    "code of three processes that runs too seldom to be compiled well or to find its caches warm; " +
    "after a pause, bare Node takes about a tenth of the time of dask by itself",
  next: "wake the control thread of a worker once for a call instead of twice",
  run,
};

export const latencyWarm: Workload = {
  name: "latency-warm",
  measures: "one tiny task, submit to result, back to back, after 10,000 others",
  figures: [
    ms("p50", { must: [times(1, "best")], moonshot: [times(10, "dask")] }),
    ms("p95"),
    ms("p99"),
  ],
  systems: ["acme", "dask", "ray", "node"],
  slow: true,
  bound: "six times that one thread wakes another, and caches that each finds cold",
  next: "a shorter message for a graph of one task",
  run: runWarm,
};
