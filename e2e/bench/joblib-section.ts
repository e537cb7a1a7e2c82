// The section of docs/benchmarks.md on the joblib backend, made from the record of the suite `joblib`.
// Measures nothing, and reads no file.
import { alignedTable } from "#e2e/harness/summary.js";
import { measuredMedian, type OwnSuite, type Sections } from "./own-suite.js";
import { format } from "./table.js";

export const gridSearchFigures = { search: "whole search (s)", fit: "one fit (s)" } as const;

const workload = "grid-search";

function tableOf(sections: Sections): string {
  const rows = Object.values(gridSearchFigures).map((figure) => {
    const ours = measuredMedian(sections, workload, figure);
    const theirs = measuredMedian(sections, workload, figure, "joblib");
    return [figure, format(ours), format(theirs), `${(theirs / ours).toFixed(2)}×`];
  });
  return alignedTable([["100 fits on two workers", "acme", "loky", "ratio"], ...rows]);
}

export const joblibSuite: OwnSuite = {
  name: "joblib",
  workloads: [workload],
  paragraphs: (sections) => [tableOf(sections)],
};
