// The tables of docs/benchmarks.md: one figure of each kind of work, taken from the pages of all
// figures in e2e/results. Measures nothing.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { factIn, repository } from "#e2e/harness/circumstances.js";
import { alignedTable, readSections, summaryPath } from "#e2e/harness/summary.js";
import { programNames } from "#e2e/python/programs.js";
import { format, medianIn, timesBetter, unitOf } from "./table.js";

const page = join(repository, "docs/benchmarks.md");
const opening = "<!-- headlines: made by e2e/bench/headlines.ts -->";
const closing = "<!-- end of headlines -->";

type Headline = readonly [what: string, workload: string, figure: string];
type Sections = ReadonlyMap<string, string>;

const ofNode: readonly Headline[] = [
  ["10,000 tiny tasks", "map-10k", "rate (tasks/s)"],
  ["100,000 tiny tasks", "map-100k", "rate (tasks/s)"],
  ["5,000 tiny tasks, a submit each", "submit-loop", "rate (tasks/s)"],
  ["a task that waits for 4 others", "nested", "time per parent (ms)"],
  ["one tiny task and its result", "latency", "p50 (ms)"],
  ["one tiny task after a pause", "latency", "p50 after a pause (ms)"],
  ["one tiny task after 10,000 others", "latency-warm", "p50 (ms)"],
  ["a chain of tasks", "chain", "time (µs/task)"],
  ["a tree of sums", "tree", "time (µs/task)"],
  ["a shuffle of 100 by 100", "shuffle", "time (µs/task)"],
  ...[1, 10, 100].flatMap((size): Headline[] => [
    [`${size} MiB to a worker`, `data-${size}`, "scatter (MB/s)"],
    [`${size} MiB from a worker`, `data-${size}`, "gather (MB/s)"],
  ]),
  ["200 tasks of 50 ms", "quality-even", "time (s)"],
  ["800 tasks, one worker killed", "worker-loss", "time (s)"],
  ["a new local cluster's first result", "cold-start", "first result (ms)"],
  ["loading the library", "import", "import (ms)"],
  ["memory of an idle scheduler", "idle", "scheduler (MB)"],
  ["memory of an idle worker", "idle", "worker (MB)"],
  ["a map with HDF5 files", "parallel-map", "time (ms/call)"],
];

const ofPython: readonly Headline[] = [
  ["10,000 tiny tasks", "python-10k", "time (s)"],
  ["100,000 tiny tasks", "python-100k", "time (s)"],
  ["array graph of 50,000", "python-graph", "time (s)"],
  ["arguments of 40 MB", "python-40mb", "time (s)"],
  ...programNames.map((name): Headline => [`program: ${name}`, `python-${name}`, "time (s)"]),
];

/** Where others take part than Dask as it comes. */
const besideOthers: readonly Headline[] = [
  ...ofNode.filter(([, workload]) =>
    /^(map-10+k|submit-loop|latency|latency-warm|data-10|parallel-map)$/.test(workload),
  ),
  ["2,000 programs", "programs", "time (ms/program)"],
  ["2,000 programs, a log each", "programs-logged", "time (ms/program)"],
  ["2,000 programs, a task each", "programs-single", "time (ms/program)"],
];

const ofResults: readonly Headline[] = [
  ["400 results of 557 kB", "results-557kb", "time (s)"],
  ["the same, linked and not synced", "results-557kb", "linked, unsynced (s)"],
  ["30 results of 50 MB", "results-50mb", "time (s)"],
  ["the same, linked and not synced", "results-50mb", "linked, unsynced (s)"],
  ["Python, 500 tiny results", "function-tiny", "time (s)"],
  ["the same, from the shell", "function-tiny", "with start-up (s)"],
  ["Python, 400 results of 557 kB", "function-557kb", "time (s)"],
  ["the same, from the shell", "function-557kb", "with start-up (s)"],
  ["Python, 30 results of 50 MB", "function-50mb", "time (s)"],
  ["the same, from the shell", "function-50mb", "with start-up (s)"],
];

const otherNames = {
  "dask-inf": "Dask at its best",
  ray: "Ray",
  hyperqueue: "HyperQueue",
  node: "bare Node",
};

/** A row for each headline and each of these systems that took part in it. */
function rowsOf(
  sections: Sections,
  headlines: readonly Headline[],
  labels: Readonly<Record<string, string>>,
): string[][] {
  return headlines.flatMap(([what, workload, figure]) =>
    Object.entries(labels).flatMap(([system, label]) => {
      const text = sections.get(workload) ?? "";
      const [ours, theirs] = [medianIn(text, figure, "acme"), medianIn(text, figure, system)];
      if (ours === undefined || theirs === undefined) return [];
      const values = [ours, theirs].map((value) => `${format(value)} ${unitOf(figure)}`);
      return [[label, what, ...values, `${timesBetter(figure, ours, theirs).toFixed(1)}×`]];
    }),
  );
}

/** When and where the figures of some headlines were measured, and with which versions. */
function originOf(label: string, sections: Sections, headlines: readonly Headline[]): string {
  const texts = headlines.flatMap(([, workload]) => sections.get(workload) ?? []);
  const distinct = (values: readonly string[]) => [...new Set(values)].sort();
  const days = distinct(texts.map((text) => factIn(text, "date")));
  const machines = distinct(texts.map((text) => factIn(text, "machine"))).join(" or ");
  const versions = distinct(texts.flatMap((text) => factIn(text, "versions").split(", ")));
  const named = versions.filter((version) => /^(distributed|node|python) [v\d]/.test(version));
  const when = distinct([days[0]!, days.at(-1)!]).join(" to ");
  return `- ${label}: ${when}; ${machines}; ${named.join(", ")}`;
}

/** The tables, and where and when their figures were measured. */
export function headlines(): string {
  const usual = readSections(summaryPath("bench"));
  const newest = readSections(summaryPath("bench-newest"));
  const beside = ["beside", "what", "acme", "there", "ratio"];
  return [
    alignedTable([
      ["program", "what", "acme", "Dask", "ratio"],
      ...rowsOf(usual, ofNode, { dask: "Node" }),
      ...rowsOf(usual, ofPython, { dask: "Python" }),
    ]),
    alignedTable([beside, ...rowsOf(usual, besideOthers, otherNames)]),
    alignedTable([beside, ...rowsOf(usual, ofResults, { dask: "ACME", node: "bare Node" })]),
    `${originOf("Node", usual, [...ofNode, ...besideOthers, ...ofResults])}\n${originOf("Python", usual, ofPython)}`,
    "With the newest Node for acme, and a recent Python for the others:",
    alignedTable([beside, ...rowsOf(newest, besideOthers, { dask: "Dask", ...otherNames })]),
    originOf("All", newest, besideOthers),
  ].join("\n\n");
}

/** Makes the tables of the page anew. @throws Error if the page has no place for them */
export function writeHeadlines(): void {
  const text = readFileSync(page, "utf8");
  const [from, to] = [text.indexOf(opening), text.indexOf(closing)];
  if (from < 0 || to < from) throw new Error(`${page} has no place for the table of headlines`);
  writeFileSync(page, `${text.slice(0, from)}${opening}\n\n${headlines()}\n\n${text.slice(to)}`);
}
