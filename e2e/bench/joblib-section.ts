// The section of docs/benchmarks.md on the joblib backend, made from the record of the suite `joblib`.
// Measures nothing, and reads no file.
import { alignedTable } from "#e2e/harness/summary.js";
import { measuredMedian, type OwnSuite, type Sections } from "./own-suite.js";
import { format } from "./table.js";

export const gridSearchFigures = { search: "whole search (s)", fit: "one fit (s)" } as const;

const workload = "grid-search";
/** At most 1.03 times loky's time. */
const aim = 1 / 1.03;

function tableOf(sections: Sections): string {
  const rows = Object.values(gridSearchFigures).map((figure) => {
    const ours = measuredMedian(sections, workload, figure);
    const theirs = measuredMedian(sections, workload, figure, "joblib");
    const ratios = [theirs / ours, ...(figure === gridSearchFigures.search ? [aim] : [])];
    const [ratio = "", wanted = ""] = ratios.map((one) => `${one.toFixed(2)}×`);
    return [figure, format(ours), format(theirs), ratio, wanted];
  });
  return alignedTable([["100 fits on two workers", "acme", "loky", "ratio", "aim"], ...rows]);
}

export const joblibSuite: OwnSuite = {
  name: "joblib",
  workloads: [workload],
  paragraphs: (sections) => [tableOf(sections)],
};
