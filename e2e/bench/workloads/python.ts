// Python clients and the same two Python workers on either scheduler: what the scheduler adds to tiny
// tasks, and whole programs, whose results must be the same everywhere.
import { deepStrictEqual } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { residentBytes } from "#e2e/harness/cpu-meter.js";
import { programNames, runPythonProgram, startPythonCluster } from "#e2e/python/programs.js";
import { type Repetition, workMs } from "../repetition.js";
import type { Workload } from "../workload.js";

/** For the scheduler to come to rest before its memory is read. */
const restMs = 2_000;

async function connect(repetition: Repetition) {
  const program = repetition.startProgram(repetition.command("overheads.py"));
  await program.line("ready", workMs);
  return program;
}

const order = (work: string, tasks = 0): string => JSON.stringify({ work, tasks });

/** @param work - a function of python/overheads.py */
const overhead = (name: string, measures: string, work: string, fullTasks: number): Workload => ({
  name: `python-${name}`,
  measures,
  others: ["dask"],
  environment: "python",
  ...(fullTasks > 10_000 && { slow: true }),
  async run(repetition) {
    const tasks = repetition.quick ? fullTasks / 10 : fullTasks;
    await startPythonCluster(repetition, repetition.implementation!);
    const program = await connect(repetition);
    // Imports of Python, compilation of JavaScript.
    await repetition.work(program, order("mapped", 1_000));
    await repetition.work(program, order("release"));
    await sleep(restMs);
    const bytesBefore = residentBytes(repetition.scheduler!.group);
    const bystander = work === "large" ? await connect(repetition) : undefined;
    bystander?.send(order("meanwhile", 1));
    const outcome = await repetition.work(program, order(work, tasks));
    const meanwhile = bystander && (await repetition.work(bystander, order("release")));
    await sleep(restMs);
    const grownBytes = residentBytes(repetition.scheduler!.group) - bytesBefore;
    const { seconds, p50 } = outcome.figures;
    return {
      "time (s)": seconds!,
      ...repetition.cpuPerTask(outcome, tasks),
      // Tasks that come one after another leave nothing behind.
      ...(p50 ? { "p50 (ms)": p50 } : { "scheduler memory (B/task)": grownBytes / tasks }),
      ...(meanwhile && { "another client's p99 (ms)": meanwhile.figures.p99! }),
    };
  },
});

export const pythonOverheads = [
  overhead("10k", "10,000 tiny Python tasks", "mapped", 10_000),
  overhead("100k", "100,000 tiny Python tasks", "mapped", 100_000),
  overhead("graph", "an array graph of 50,000 tasks", "array", 50_000),
  overhead("latency", "200 tiny Python tasks, one after another", "latency", 200),
  overhead("40mb", "30 arguments of 40 MB, while another client makes tiny calls", "large", 30),
];

export const pythonPrograms = programNames.map((name): Workload => {
  let firstValues: unknown;
  return {
    name: `python-${name}`,
    measures: `the Python program "${name}", with equal results on all systems`,
    others: ["dask"],
    environment: "python",
    async run(repetition) {
      await startPythonCluster(repetition, repetition.implementation!);
      const [{ values, seconds }, cpu] = await repetition.measure(() =>
        runPythonProgram(repetition, name, repetition.quick ? "small" : "full"),
      );
      firstValues ??= values;
      deepStrictEqual(values, firstValues);
      const { schedulerSeconds, workerSeconds } = repetition.secondsOfCluster(cpu);
      const parts = Object.entries(seconds);
      return {
        "time (s)": parts.reduce((sum, [, part]) => sum + part, 0),
        ...Object.fromEntries(parts.map(([part, time]) => [`part: ${part} (s)`, time])),
        "scheduler CPU (s)": schedulerSeconds,
        "worker CPU (s)": workerSeconds,
      };
    },
  };
});
