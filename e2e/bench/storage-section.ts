// The section of docs/benchmarks.md on storing results, made from the record of the suite `storage`.
// Measures nothing, and reads no file.
import { alignedTable } from "#e2e/harness/summary.js";
import { originOf } from "./origin.js";
import { format, medianIn } from "./table.js";

type Sections = ReadonlyMap<string, string>;
type Peer = readonly [label: string, system: string, figure: string];
/** `aim` is the least ratio that the project wants. */
type Comparison = readonly [
  what: string,
  workload: string,
  ours: string,
  peer: Peer,
  aim?: number | undefined,
];

const languages = ["JavaScript", "Python"];
const fromShell = "from the shell (s)";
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
  aim?: number,
): Comparison[] =>
  languages.map((name) => [`${size}, ${name}`, workload, `${name}${terms} (s)`, peer, aim]);

const byDefault: readonly Comparison[] = [
  ...inBothLanguages(small, "", acme, 1.3),
  ...inBothLanguages(small, "", acmeOnDisk),
  ...inBothLanguages(large, "", acme),
  ...inBothLanguages(large, "", acmeOnDisk),
  // At most 1.15 times its time.
  ...inBothLanguages(large, "", floor, 1 / 1.15),
];

const onAcmesTerms = inBothLanguages(large, ", linked and not synced", acme, 1.5);

const tiny: readonly Comparison[] = [
  ["500 results", "storage-tiny", fromShell, ["ACME", "dask", fromShell], 2.5],
  ["10,000 results, `--pack`", "storage-packed", fromShell, joblib, 1],
];

/** The workloads of the suite `storage`. */
export const storageWorkloads: readonly string[] = [
  ...new Set([...byDefault, ...onAcmesTerms, ...tiny].map(([, workload]) => workload)),
];

/** @throws Error if the record lacks the figure */
function median(sections: Sections, workload: string, figure: string, system = "acme"): number {
  const value = medianIn(sections.get(workload) ?? "", figure, system);
  if (value === undefined) throw new Error(`${workload} has no figure "${figure}" of ${system}`);
  return value;
}

function tableOf(sections: Sections, comparisons: readonly Comparison[]): string {
  const times = (ratio: number) => `${ratio.toFixed(2)}×`;
  const rows = comparisons.map(([what, workload, figure, [label, system, itsFigure], aim]) => {
    const ours = median(sections, workload, figure);
    const theirs = median(sections, workload, itsFigure, system);
    const ratios = [times(theirs / ours), aim === undefined ? "" : times(aim)];
    return [what, `${format(ours)} s`, label, `${format(theirs)} s`, ...ratios];
  });
  return alignedTable([["job", "acme", "beside", "its figure", "ratio", "aim"], ...rows]);
}

/** The paragraphs of the section. @throws Error if the record lacks a figure, or mixes runs */
export function storageSection(sections: Sections): string[] {
  if (!storageWorkloads.some((name) => sections.has(name))) {
    return ["`pnpm bench storage` measures these figures and enters them here."];
  }
  const { machine, date, versions } = originOf(sections, "storage", storageWorkloads);
  const [inJavaScript, inPython] = languages.map((name) => {
    const figure = `${name}, a worker's peak above idle (results per slot)`;
    return median(sections, large.workload, figure).toFixed(2);
  });
  return [
    `Measured on ${date} on ${machine}, with ${versions}.`,
    "With default options, acme syncs each result and copies it into a container that stands alone:",
    tableOf(sections, byDefault),
    'On ACME\'s terms, with `container: "linked"` and `fsync: false`, ' +
      "both write one copy and do not wait for the disk:",
    tableOf(sections, onAcmesTerms),
    "Tiny results of a Python function, from the shell command to its exit. Only acme syncs them:",
    tableOf(sections, tiny),
    `With results of 50 MB, a worker's memory peaks at ${inJavaScript} results per slot above idle ` +
      `for JavaScript, and at ${inPython} for Python, its Python process included. The aim is less than 1.5.`,
  ];
}
