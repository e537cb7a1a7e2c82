// The sections of docs/benchmarks.md on local maps and pools, made from the records of the suites
// `everyday`, `pools` and `storage`.
// Measures nothing, and reads no file.
import { alignedTable } from "#e2e/harness/summary.js";
import { measuredMedian, type OwnSuite, type Sections } from "./own-suite.js";
import { format } from "./table.js";

type Peer = readonly [label: string, system: string, figure: string];
type Comparison = readonly [what: string, workload: string, ours: string, peer: Peer];

const languages = ["JavaScript", "Python"];
const fromShell = "from the shell (s)";
const cpu = "CPU time (s)";
const acme: Peer = ["ACME", "dask", "returned (s)"];
const acmeOnDisk: Peer = ["ACME, until on disk", "dask", "on disk (s)"];
const floor: Peer = ["two synced copies", "floor", "on disk (s)"];
const joblib: Peer = ["joblib with `Memory`", "joblib", fromShell];
const small = { size: "400 × 557 kB", workload: "storage-557kb" };
const large = { size: "30 × 50 MB", workload: "storage-50mb" };

const inBothLanguages = (
  { size, workload }: typeof small,
  terms: string,
  peer: Peer,
): Comparison[] =>
  languages.map((name) => [`${size}, ${name}`, workload, `${name}${terms} (s)`, peer]);

const byDefault: readonly Comparison[] = [
  ...inBothLanguages(large, "", acme),
  ...inBothLanguages(large, "", acmeOnDisk),
  ...inBothLanguages(large, "", floor),
];

const onAcmesTerms = inBothLanguages(large, ", linked and not synced", acme);

const [first, later] = ["first map (s)", "later map (s)"];
const laterMap = "Python, a later map of 8 calls";
const laterFits = "8 scikit-learn fits in a loop";

const reading = (what: string, workload: string, figure: string): Comparison => [
  what,
  workload,
  figure,
  [joblib[0], "joblib", figure],
];

const everyday: readonly Comparison[] = [
  ["`acme --version`", "version", fromShell, ["`node -e 0`", "node", fromShell]],
  ["Python, one call from the shell", "one-call", fromShell, joblib],
  ["Python, 10,000 tiny results, `--pack`", "storage-packed", fromShell, joblib],
  ["the same by default", "storage-files", fromShell, joblib],
  reading("`list(results)` of 10,000", "read-files", "list (s)"),
  reading("the same, packed", "read-packed", "list (s)"),
  reading("`table()` of 10,000", "read-files", "table (s)"),
  reading("the same, packed", "read-packed", "table (s)"),
  ["Python, the first map of 8 calls", "small-maps", first, [joblib[0], "joblib", first]],
  ["the same with scikit-learn", "small-fits", first, [joblib[0], "joblib", first]],
  [laterMap, "small-maps", later, [joblib[0], "joblib", later]],
  [laterMap, "small-maps", later, ["ACME", "dask", later]],
  [laterFits, "small-fits", later, ["ACME", "dask", later]],
  [laterFits, "small-fits", later, [joblib[0], "joblib", later]],
  [
    "Python, 500 tiny results from the shell",
    "storage-tiny",
    fromShell,
    ["ACME", "dask", fromShell],
  ],
  ["Python, 400 × 557 kB on a running cluster", small.workload, "Python (s)", acme],
  ["the same in JavaScript", small.workload, "JavaScript (s)", acme],
  ...inBothLanguages(small, "", acmeOnDisk),
  ...inBothLanguages(small, "", floor),
  ["Python, a call prints 1 GB (CPU time)", "printing", cpu, ["into a file", "floor", cpu]],
];

const poolJobs: readonly Comparison[] = Object.entries({
  batch: "a batch of 8 calls",
  submits: "2,000 submits",
  map: "a map of 20,000",
  results: "40 results of 16 MB",
  arguments: "40 arguments of 16 MB",
}).flatMap(([job, what]) => [
  [what, "pool-jobs", `${job} (s)`, ["`ProcessPoolExecutor`", "floor", `${job} (s)`]],
  [what, "pool-jobs", `${job} (s)`, ["loky", "joblib", `${job} (s)`]],
]);

function rowsOf(sections: Sections, comparisons: readonly Comparison[]): string[][] {
  // A record may be older than a workload.
  const measured = comparisons.filter(([, workload]) => sections.has(workload));
  return measured.map(([what, workload, figure, [label, system, itsFigure]]) => {
    const ours = measuredMedian(sections, workload, figure);
    const theirs = measuredMedian(sections, workload, itsFigure, system);
    return [
      what,
      `${format(ours)} s`,
      label,
      `${format(theirs)} s`,
      `${(theirs / ours).toFixed(2)}×`,
    ];
  });
}

function tableOf(sections: Sections, comparisons: readonly Comparison[]): string {
  const rows = rowsOf(sections, comparisons);
  return alignedTable([["job", "acme", "beside", "its figure", "ratio"], ...rows]);
}

function paragraphs(sections: Sections): string[] {
  const [inJavaScript, inPython] = languages.map((name) => {
    const figure = `${name}, a worker's peak above idle (results per slot)`;
    return measuredMedian(sections, large.workload, figure).toFixed(2);
  });
  return [
    "With default options, acme syncs each result and copies it into a container that stands alone:",
    tableOf(sections, byDefault),
    'On ACME\'s terms, with `container: "linked"` and `fsync: false`, ' +
      "both write one copy and do not wait for the disk:",
    tableOf(sections, onAcmesTerms),
    `With results of 50 MB, a worker's memory peaks at ${inJavaScript} results per slot above idle ` +
      `for JavaScript, and at ${inPython} for Python, its Python process included.`,
  ];
}

export const storageSuite: OwnSuite = {
  name: "storage",
  workloads: [large.workload],
  paragraphs,
};

export const everydaySuite: OwnSuite = {
  name: "everyday",
  workloads: [...new Set(everyday.map(([, workload]) => workload))],
  paragraphs: (sections) => [tableOf(sections, everyday)],
};

export const poolsSuite: OwnSuite = {
  name: "pools",
  workloads: ["pool-jobs"],
  paragraphs: (sections) => [tableOf(sections, poolJobs)],
};
