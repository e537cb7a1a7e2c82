// The section of docs/benchmarks.md on Python scripts, made from the record of the suite `notebook`.
// Measures nothing, and reads no file.
import { alignedTable } from "#e2e/harness/summary.js";
import { measuredMedian, type OwnSuite, type Sections } from "./own-suite.js";
import { format, unitOf } from "./table.js";

export const notebookFigures = {
  time: "from start to exit (s)",
  anonymous: "peak of anonymous memory (GB)",
  proportional: "peak of PSS (GB)",
} as const;

const rows = [
  ["500 tiny results", "notebook-tiny", notebookFigures.time],
  ["400 × 557 kB", "notebook-557kb", notebookFigures.time],
  ["1 GB shared: anonymous memory", "notebook-shared", notebookFigures.anonymous],
  ["1 GB shared: PSS", "notebook-shared", notebookFigures.proportional],
] as const;

function tableOf(sections: Sections): string {
  const cells = rows.map(([what, workload, figure]) => {
    const ours = measuredMedian(sections, workload, figure);
    const theirs = measuredMedian(sections, workload, figure, "dask");
    const both = [ours, theirs].map((value) => `${format(value)} ${unitOf(figure)}`);
    return [what, ...both, `${(theirs / ours).toFixed(2)}×`];
  });
  return alignedTable([["job", "acme", "ACME", "ratio"], ...cells]);
}

export const notebookSuite: OwnSuite = {
  name: "notebook",
  workloads: [...new Set(rows.map(([, workload]) => workload))],
  paragraphs: (sections) => [tableOf(sections)],
};
