// A local cluster beside doing without one: the same code in a plain Node process, and the requests
// of a service on a pool of threads. The programs start what they need and name their own figures.
import type { Workload } from "../workload.js";

/** As many as programs/user-code.ts has. */
const kindsOfWork = 6;

export const userCode: Workload = {
  name: "user-code",
  measures: "time within ten calls of a map on a fresh worker, and in a fresh Node process",
  others: ["node"],
  async run(repetition) {
    const sample = {};
    for (let kind = 0; kind < kindsOfWork; kind++) {
      const calls = repetition.quick ? 1 : 10;
      const command = repetition.command("user-code.js", { kind, calls });
      Object.assign(sample, await repetition.figuresOf(command));
    }
    return sample;
  },
};

export const requests: Workload = {
  name: "requests",
  measures: "requests with next to nothing to do, on two local workers and on two piscina threads",
  others: ["piscina"],
  async run(repetition) {
    const seconds = repetition.quick ? 0.2 : 2;
    const atOnce = (crowd: number) =>
      repetition.figuresOf(repetition.command("requests.js", { crowd, seconds }));
    return { ...(await atOnce(1)), ...(await atOnce(50)) };
  },
};
