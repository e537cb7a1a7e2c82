// Makes the section of docs/benchmarks.md on array scripts from the record of the suite `sbatch`.
import { alignedTable } from "#e2e/harness/summary.js";
import { measuredMedian, type OwnSuite, type Sections } from "./own-suite.js";
import { format } from "./table.js";

const workload = "script-short";
const figures = ["time to completion (s)", "allocated over useful (core-seconds per core-second)"];

function tableOf(sections: Sections): string {
  const rows = figures.map((figure) => {
    const ours = measuredMedian(sections, workload, figure);
    const theirs = measuredMedian(sections, workload, figure, "sbatch");
    return [figure, format(ours), format(theirs), `${(theirs / ours).toFixed(2)}×`];
  });
  return alignedTable([
    ["200 tasks of 2 s, 8 at a time", "acme sbatch", "sbatch", "ratio"],
    ...rows,
  ]);
}

export const sbatchSuite: OwnSuite = {
  name: "sbatch",
  workloads: [workload],
  paragraphs: (sections) => [tableOf(sections)],
};
