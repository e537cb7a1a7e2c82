// The figures that people read first. The tables at the top of docs/benchmarks.md are from
// one run in e2e/results/bench.md, and the page's other sections have runs of their own. The README's
// table repeats the rows of that page that concern most users. Measures nothing.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fieldIn, repository } from "#e2e/harness/circumstances.js";
import { alignedTable, readSections, summaryPath } from "#e2e/harness/summary.js";
import { type Bar, ratioChart } from "./chart.js";
import { gridSearchFigures, joblibSuite } from "./joblib-section.js";
import { notebookSuite } from "./notebook-section.js";
import { originOf } from "./origin.js";
import { type Sections, sectionOf } from "./own-suite.js";
import { sbatchSuite } from "./sbatch-section.js";
import { everydaySuite, poolsSuite, storageSuite } from "./storage-section.js";
import { format, medianIn, timesBetter, unitOf } from "./table.js";

/** `itsFigure` is given if the peer's figure has another name than acme's. */
type Peer = readonly [system: string, label: string, itsFigure?: string];
type Headline = readonly [what: string, workload: string, figure: string, peer: Peer];

const acme: Peer = ["dask", "ACME"];
const dask: Peer = ["dask", "Dask"];
const array: Peer = ["sbatch", "sbatch --array"];
const jobqueue: Peer = ["dask-jobqueue", "dask-jobqueue"];
const [time, completion] = ["time (s)", "time to completion (s)"];
const allocated = "allocated over useful (core-seconds per core-second)";

const jobs: readonly Headline[] = [
  ["SLURM: 200 calls of 2 s", "allocation-short", completion, array],
  ["SLURM: 200 calls of 2 s", "allocation-short", completion, jobqueue],
  ["SLURM: 30 calls of 5 to 60 s", "allocation-tail", completion, array],
  ["SLURM: 30 calls of 5 to 60 s", "allocation-tail", completion, jobqueue],
  ["2,000 short programs", "programs", "time (ms/program)", ["hyperqueue", "HyperQueue"]],
  ["Dask program: a pipeline", "python-pipeline", time, dask],
  ["Dask program: the client's own data", "python-inputs", time, dask],
];

const costs: readonly Headline[] = [
  ["200 calls of 2 s", "allocation-short", allocated, array],
  ["200 calls of 2 s", "allocation-short", allocated, jobqueue],
  ["30 calls of 5 to 60 s", "allocation-tail", allocated, array],
  ["30 calls of 5 to 60 s", "allocation-tail", allocated, jobqueue],
];

const overheads: readonly Headline[] = [
  ["10,000 empty tasks", "map-10k", "rate (tasks/s)", dask],
  ["10,000 empty tasks", "map-10k", "rate (tasks/s)", ["dask-inf", "Dask without queuing"]],
  ["10,000 empty tasks", "map-10k", "rate (tasks/s)", ["ray", "Ray"]],
  ["one empty task, round trip", "latency", "p50 (ms)", dask],
  ["one empty task, round trip", "latency", "p50 (ms)", ["ray", "Ray"]],
  ["10 MiB to a worker", "data-10", "scatter (MB/s)", dask],
  ["10 MiB from a worker", "data-10", "gather (MB/s)", dask],
  ["first result of a new local cluster", "cold-start", "first result (ms)", dask],
  ["memory of an idle scheduler", "idle", "scheduler (MB)", dask],
  ["memory of an idle worker", "idle", "worker (MB)", dask],
];

const largeResults: Headline = [
  "Python: 30 results of 50 MB",
  "storage-50mb",
  "Python (s)",
  ["dask", "ACME", "returned (s)"],
];

const withMemory: Peer = ["joblib", "joblib with `Memory`"];
const fromShell = "from the shell (s)";

/** The jobs that most users run, each beside what they would otherwise use. */
const kindsOfUse: readonly Headline[] = [
  [
    "scikit-learn: a search of 100 fits",
    "grid-search",
    gridSearchFigures.search,
    ["joblib", "joblib"],
  ],
  ["SLURM: an array script, 200 tasks of 2 s", "script-short", completion, array],
  [
    "Python: a pool's map of 20,000 calls",
    "pool-jobs",
    "map (s)",
    ["floor", "`ProcessPoolExecutor`"],
  ],
  ["Python: a later map of 8 trivial calls", "small-maps", "later map (s)", withMemory],
  ["Python: 500 tiny results, from the shell", "storage-tiny", fromShell, acme],
  ["Python: 10,000 tiny results, from the shell", "storage-files", fromShell, withMemory],
  largeResults,
];

/** The workloads of the suite `headlines`. */
export const headlineWorkloads: readonly string[] = [
  ...new Set([...jobs, ...costs, ...overheads].map(([, workload]) => workload)),
];

const ownSuites = [
  everydaySuite,
  poolsSuite,
  storageSuite,
  notebookSuite,
  joblibSuite,
  sbatchSuite,
];

const recordedSuites = [
  { record: "bench", workloads: headlineWorkloads } as const,
  ...ownSuites.map(({ name, workloads }) => ({ record: `bench-${name}`, workloads }) as const),
];

/** The suite whose figures a page shows, all from one run; undefined for other workloads. */
export const recordedSuiteOf = (workload: string) =>
  recordedSuites.find(({ workloads }) => workloads.includes(workload));

interface Row extends Bar {
  readonly cells: readonly string[];
}

/** @throws Error if the record lacks a figure */
function rowsOf(sections: Sections, headlines: readonly Headline[]): Row[] {
  return headlines.map(([what, workload, figure, [system, peer, itsFigure = figure]]) => {
    const text = sections.get(workload) ?? "";
    const [ours, theirs] = [medianIn(text, figure, "acme"), medianIn(text, itsFigure, system)];
    if (!ours || !theirs) throw new Error(`${workload} has no figure "${itsFigure}" of ${system}`);
    const unit = figure === allocated ? "" : ` ${unitOf(figure)}`;
    const ratio = timesBetter(figure, ours, theirs);
    const cells = [what, format(ours) + unit, peer, format(theirs) + unit, `${ratio.toFixed(2)}×`];
    return { label: `${what}, beside ${peer}`, ratio, cells };
  });
}

const tableOf = (rows: readonly Row[]): string =>
  alignedTable([
    ["job", "acme", "beside", "its figure", "ratio"],
    ...rows.map(({ cells }) => cells),
  ]);

/** The sections of all suites' records. */
const allSections = (): Sections =>
  new Map(
    recordedSuites.flatMap(({ record, workloads }) =>
      [...readSections(summaryPath(record))].filter(([workload]) => workloads.includes(workload)),
    ),
  );

function readmeParagraphs(): string[] {
  const sections = allSections();
  const machines = new Set(
    kindsOfUse.flatMap(([, workload]) => fieldIn(sections.get(workload) ?? "", "machine")),
  );
  return [tableOf(rowsOf(sections, kindsOfUse)), `Measured on ${[...machines].join(" and on ")}.`];
}

/** Each file that has such figures, by its path in the repository, as it should be. */
export function headlineFiles(): Map<string, string> {
  const sections = readSections(summaryPath("bench"));
  const { machine, date, versions } = originOf(sections, "headlines", headlineWorkloads);
  const ofJobs = rowsOf(sections, jobs);
  const page = [
    `Measured on ${date} on ${machine}, with ${versions}.`,
    "## Whole jobs",
    "![How many times faster acme is than its peers on whole jobs](images/benchmarks.svg)",
    tableOf(ofJobs),
    "## What a map costs on SLURM",
    "Core-seconds that its jobs were allocated, divided by those that its calls needed:",
    tableOf(rowsOf(sections, costs)),
    "## Scheduler overhead",
    tableOf(rowsOf(sections, overheads)),
  ];
  const parts: Record<string, string[]> = { headlines: page };
  for (const suite of ownSuites) {
    parts[suite.name] = sectionOf(suite, readSections(summaryPath(`bench-${suite.name}`)));
  }
  return new Map([
    ["docs/benchmarks.md", withParts("docs/benchmarks.md", parts)],
    ["README.md", withParts("README.md", { headlines: readmeParagraphs() })],
    [
      "docs/images/benchmarks.svg",
      ratioChart([...ofJobs, ...rowsOf(allSections(), [largeResults])]),
    ],
  ]);
}

/** @param parts - paragraphs by the name of their place @throws Error if the page lacks a place */
function withParts(path: string, parts: Readonly<Record<string, readonly string[]>>): string {
  let text = readFileSync(join(repository, path), "utf8");
  for (const [name, paragraphs] of Object.entries(parts)) {
    const opening = `<!-- ${name}: made by e2e/bench/headlines.ts -->`;
    const [from, to] = [text.indexOf(opening), text.indexOf(`<!-- end of ${name} -->`)];
    if (from < 0 || to < from) throw new Error(`${path} has no place for the ${name}`);
    text = [text.slice(0, from) + opening, ...paragraphs, text.slice(to)].join("\n\n");
  }
  return text;
}

export function writeHeadlines(): void {
  for (const [path, text] of headlineFiles()) writeFileSync(join(repository, path), text);
}
