// What it costs to have something to work with: loading the library, the first result of a new local
// cluster, and the memory of an idle one. How processes are started is not known here.
import { setTimeout as sleep } from "node:timers/promises";
import { residentBytes } from "#e2e/harness/cpu-meter.js";
import { type Repetition, workMs } from "../repetition.js";
import type { Workload } from "../workload.js";

/** Runs a program by itself until it says a word; also measures from the start of its process. */
async function timeUntilOutput(
  repetition: Repetition,
  name: string,
  word: string,
  flags: string[] = [],
) {
  const command = repetition.commandFor(name);
  const program = repetition.startProgram({ ...command, args: [...flags, ...command.args] });
  const [figures] = await repetition.measure(async () => ({
    ...JSON.parse(await program.line(word, workMs)),
    sinceStartMs: performance.now() - program.startedMs,
  }));
  await program.end();
  return figures;
}

export const start: readonly Workload[] = [
  {
    name: "cold-start",
    measures:
      "a new local cluster of 2 workers, from the call that starts it; for the first result ours " +
      "needs one worker and Dask waits for both",
    others: ["dask"],
    async run(repetition) {
      const plain = await timeUntilOutput(repetition, "cold-start", "first");
      const tsx = ["--import", import.meta.resolve("tsx")];
      // Python has one way to start, with which both of ours are compared.
      const withTsx =
        repetition.isOurs && (await timeUntilOutput(repetition, "cold-start", "first", tsx));
      return {
        "first result (ms)": plain.milliseconds,
        "all workers (ms)": plain.allWorkersMilliseconds,
        "from the start of the process (ms)": plain.sinceStartMs,
        "the same with tsx (ms)": (withTsx || plain).sinceStartMs,
      };
    },
  },
  {
    name: "import",
    measures: "loading the library",
    others: ["dask"],
    insecure: true,
    async run(repetition) {
      const { milliseconds, sinceStartMs } = await timeUntilOutput(repetition, "import", "loaded");
      return { "import (ms)": milliseconds, "from the start of the process (ms)": sinceStartMs };
    },
  },
  {
    name: "idle",
    measures: "resident memory of a scheduler and of a worker that have had nothing to do for 20 s",
    others: ["dask"],
    insecure: true,
    async run(repetition) {
      await repetition.startCluster(1);
      await (await repetition.connect("latency", { tasks: 0, pauseMs: 0 })).kill();
      await sleep(repetition.quick ? 1_000 : 20_000);
      return {
        "scheduler (MB)": residentBytes(repetition.scheduler!.group) / 1e6,
        "worker (MB)": residentBytes(repetition.workers[0]!.group) / 1e6,
      };
    },
  },
];
