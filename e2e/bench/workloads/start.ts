// How long until there is something to work with: loading the library, and the first result of a
// new local cluster. How processes are started is not known here.
import { measureCpu } from "../cpu-meter.js";
import type { Repetition } from "../repetition.js";
import { type Figure, type Sample, times, type Workload } from "../workload.js";

const withinMs = 120_000;
const bars = { must: [times(2, "dask")], moonshot: [times(5, "dask")] };
const ms = (name: string, more: Pick<Figure, "must" | "moonshot"> = {}): Figure => ({
  name,
  unit: "ms",
  better: "less",
  ...more,
});

/** Runs a program by itself until it says a word; also measures from the start of its process. */
async function untilSaid(
  repetition: Repetition,
  name: string,
  word: string,
  options: readonly string[] = [],
): Promise<Sample> {
  const end = measureCpu([]);
  const command = repetition.commands.program(name, {});
  const program = repetition.start({ ...command, args: [...options, ...command.args] });
  const figures = JSON.parse(await program.line(word, withinMs)) as Sample;
  const sinceStartMs = performance.now() - program.startedMs;
  repetition.disturbedBy(end());
  await program.end();
  return { ...figures, processMilliseconds: sinceStartMs };
}

export const coldStart: Workload = {
  name: "cold-start",
  measures:
    "a new local cluster of 2 workers, from the call that starts it: until the first result, for " +
    "which ours needs one worker and dask waits for both, and until both are there; and from the " +
    "start of the process until then, also if that is started with tsx, as programs in TypeScript are",
  figures: [
    ms("milliseconds", bars),
    ms("allWorkersMilliseconds"),
    ms("processMilliseconds"),
    ms("tsxProcessMilliseconds"),
  ],
  systems: ["acme", "dask"],
  bound:
    "node itself: 70 ms of processor time for each process and 30 for each thread, on the cores " +
    "that the client needs too",
  next: "read less of the program that a first function stands in",
  async run(repetition) {
    const plain = await untilSaid(repetition, "cold-start", "first");
    const tsx = ["--import", import.meta.resolve("tsx")];
    // Python has one way to start, with which both of ours are compared.
    const withTsx =
      repetition.system === "acme"
        ? await untilSaid(repetition, "cold-start", "first", tsx)
        : plain;
    return { ...plain, tsxProcessMilliseconds: withTsx.processMilliseconds! };
  },
};

export const importTime: Workload = {
  name: "import",
  measures: "loading the library: within the process, and from its start",
  figures: [ms("milliseconds"), ms("processMilliseconds")],
  systems: ["acme", "dask"],
  schemes: ["tcp"],
  bound: "compiling the client's code, and the modules of node that it needs",
  next: "load what only maps with files need when one is started",
  run: (repetition) => untilSaid(repetition, "import", "loaded"),
};
