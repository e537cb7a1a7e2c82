// Trivial programs as tasks, beside HyperQueue, which runs nothing else.
// How processes are started and measured is not known here.
import type { Workload } from "../workload.js";

/** @param keeps - what programs write is returned, and goes into a file for each */
const runs = (
  name: string,
  what: string,
  { keeps = false, isMap = true, isStored = false } = {},
): Workload => ({
  name,
  measures: `2,000 times ${what}, on 2 workers`,
  others: ["hyperqueue"],
  async run(repetition) {
    const tasks = repetition.quick ? 500 : 2_000;
    const { figures, ...cpu } = await repetition.runProgram("programs", 2, {
      tasks,
      keeps,
      isMap,
      isStored,
    });
    const cpuSeconds = cpu.clientSeconds + cpu.schedulerSeconds + cpu.workerSeconds;
    return {
      "time (ms/program)": (figures.seconds! * 1000) / tasks,
      "CPU (ms/program)": (cpuSeconds * 1000) / tasks,
    };
  },
});

export const programs = [
  runs("programs", "/bin/true as a map"),
  runs("programs-observed", "/bin/true as a map with a packed run folder, observed", {
    isStored: true,
  }),
  runs("programs-logged", "/bin/echo as a map, with a log for each", { keeps: true }),
  runs("programs-single", "/bin/true, each a task of its own", { isMap: false }),
];
