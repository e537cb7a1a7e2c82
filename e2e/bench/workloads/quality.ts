// How well four slots are used by tasks whose lengths are known, also when a worker is killed.
// How processes are started and measured is not known here.
import { workMs } from "../repetition.js";
import type { Workload } from "../workload.js";

const workers = 4;

const ofKind = (kind: string, what: string): Workload => ({
  name: `quality-${kind}`,
  measures: `${what}, on 4 workers`,
  others: ["dask", "dask-inf"],
  async run(repetition) {
    const { figures } = await repetition.runProgram("quality", workers, { kind });
    return { "time (s)": figures.seconds!, "time over ideal (×)": 1 / figures.efficiency! };
  },
});

const loss: Workload = {
  name: "worker-loss",
  measures:
    "400 tasks of 50 ms and 400 that read them on 4 workers, one of which is killed after 2 s; " +
    "in the ideal run its 40 lost results are computed again",
  others: ["dask", "dask-inf"],
  async run(repetition) {
    await repetition.startCluster(workers);
    const program = await repetition.connect("loss");
    const [line] = await repetition.measure(async () => {
      program.send("go");
      await program.line("kill", workMs);
      await repetition.workers[0]!.kill();
      return program.line("done", workMs);
    });
    const { seconds, idealSeconds } = JSON.parse(line);
    return { "time (s)": seconds, "time above ideal (s)": seconds - idealSeconds };
  },
};

export const quality = [
  ofKind("even", "200 tasks of 50 ms"),
  ofKind("skew", "180 tasks of 20 ms and 20 of 400 ms, shuffled"),
  ofKind("locality", "200 tasks of 50 ms that all need one megabyte, which one worker holds"),
  loss,
];
