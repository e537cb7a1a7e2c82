// The tables of docs/benchmarks.md: a figure of each kind of work, from the records of all commands
// that compare with others. All other figures are beside the records. Measures nothing.
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Measured } from "./python-overheads/figures.js";
import type { Entry as Program } from "./python-programs/page.js";
import type { BenchRecord, Entry } from "./record.js";
import { alignedTable } from "./table.js";
import { format } from "./verdict.js";
import type { SystemName } from "./workload.js";

const page = fileURLToPath(new URL("../../../docs/benchmarks.md", import.meta.url));
const opening = "<!-- headlines: made by e2e/bench/headlines.ts -->";
const closing = "<!-- end of headlines -->";

interface Circumstances {
  readonly date: string;
  readonly machine: Readonly<Record<string, string | number>>;
  readonly versions: Readonly<Record<string, string>>;
}

/** What is compared, with figures of which more is better in a rate, else less. */
interface Headline {
  readonly what: string;
  readonly unit: string;
  readonly isRate?: boolean;
}

interface OfWorkload extends Headline {
  readonly workload: string;
  readonly figure: string;
}

const perSecond = { figure: "tasksPerSecond", unit: "tasks/s", isRate: true };
const perTask = { figure: "microsPerTask", unit: "µs/task" };
const perProgram = { figure: "millisPerProgram", unit: "ms/program" };
const toWorker = { figure: "scatterDirect", unit: "MB/s", isRate: true };
const fromWorker = { figure: "gatherDirect", unit: "MB/s", isRate: true };

const ofWorkloads: readonly OfWorkload[] = [
  { workload: "map-10k", what: "10,000 tiny tasks", ...perSecond },
  { workload: "map-100k", what: "100,000 tiny tasks", ...perSecond },
  { workload: "submit-loop", what: "5,000 tiny tasks, a submit each", ...perSecond },
  {
    workload: "nested",
    what: "a task that waits for 4 others",
    figure: "millisPerParent",
    unit: "ms",
  },
  { workload: "latency", what: "one tiny task and its result", figure: "p50", unit: "ms" },
  { workload: "latency", what: "one tiny task after a pause", figure: "pausedP50", unit: "ms" },
  {
    workload: "latency-warm",
    what: "one tiny task after 10,000 others",
    figure: "p50",
    unit: "ms",
  },
  { workload: "chain", what: "a chain of tasks", ...perTask },
  { workload: "tree", what: "a tree of sums", ...perTask },
  { workload: "shuffle", what: "a shuffle of 100 by 100", ...perTask },
  { workload: "data-1", what: "1 MiB to a worker", ...toWorker },
  { workload: "data-1", what: "1 MiB from a worker", ...fromWorker },
  { workload: "data-10", what: "10 MiB to a worker", ...toWorker },
  { workload: "data-10", what: "10 MiB from a worker", ...fromWorker },
  { workload: "data-100", what: "100 MiB to a worker", ...toWorker },
  { workload: "data-100", what: "100 MiB from a worker", ...fromWorker },
  { workload: "quality-even", what: "200 tasks of 50 ms", figure: "seconds", unit: "s" },
  { workload: "worker-loss", what: "800 tasks, one worker killed", figure: "seconds", unit: "s" },
  {
    workload: "cold-start",
    what: "a new local cluster's first result",
    figure: "milliseconds",
    unit: "ms",
  },
  { workload: "import", what: "loading the library", figure: "milliseconds", unit: "ms" },
  { workload: "idle", what: "memory of an idle scheduler", figure: "schedulerMB", unit: "MB" },
  { workload: "idle", what: "memory of an idle worker", figure: "workerMB", unit: "MB" },
  {
    workload: "parallel-map",
    what: "a map with HDF5 files",
    figure: "millisPerCall",
    unit: "ms/call",
  },
];

/** Where others take part than Dask as it comes. */
const besideOthers: readonly OfWorkload[] = [
  ...ofWorkloads.filter(({ workload }) =>
    /^(map-10+k|submit-loop|latency|latency-warm|data-10|parallel-map)$/.test(workload),
  ),
  { workload: "programs", what: "2,000 programs", ...perProgram },
  { workload: "programs-logged", what: "2,000 programs, a log each", ...perProgram },
  { workload: "programs-single", what: "2,000 programs, a task each", ...perProgram },
];

const otherNames: Readonly<Partial<Record<SystemName, string>>> = {
  "dask-inf": "Dask at its best",
  ray: "Ray",
  hyperqueue: "HyperQueue",
  node: "bare Node",
};

/** Cases of the record of overheads. */
const ofOverheads = [
  "10,000 tiny tasks",
  "100,000 tiny tasks",
  "array graph of 50,000",
  "arguments of 40 MB",
];

type Row = readonly [program: string, ...cells: string[]];

function rowOf(program: string, headline: Headline, acme: number, other: number): Row {
  const times = headline.isRate ? acme / other : other / acme;
  const figures = [acme, other].map((value) => `${format(value)} ${headline.unit}`);
  return [program, headline.what, ...figures, `${times.toFixed(1)}×`];
}

/** Encrypted, as clusters are, where that was measured. */
function entryOf({ entries }: BenchRecord, workload: string): Entry | undefined {
  const own = entries.filter((entry) => entry.workload === workload);
  return own.find(({ scheme }) => scheme === "tls") ?? own[0];
}

function rowsOfWorkloads(record: BenchRecord): Row[] {
  return ofWorkloads.flatMap((headline) => {
    const { acme, dask } = entryOf(record, headline.workload)?.figures[headline.figure] ?? {};
    if (acme === undefined || dask === undefined) return [];
    return [rowOf("Node", headline, acme.median, dask.median)];
  });
}

function rowsOfOthers(record: BenchRecord, names = otherNames): Row[] {
  return besideOthers.flatMap((headline) => {
    const figures = entryOf(record, headline.workload)?.figures[headline.figure] ?? {};
    return Object.entries(names).flatMap(([system, name]) => {
      const [ours, theirs] = [figures.acme, figures[system as SystemName]];
      if (ours === undefined || theirs === undefined) return [];
      return [rowOf(name, headline, ours.median, theirs.median)];
    });
  });
}

function rowsOfPython(overheads: readonly Measured[], programs: readonly Program[]): Row[] {
  const tasks = ofOverheads.flatMap((name) => {
    const { acme, dask } = overheads.find((one) => one.name === name) ?? {};
    if (acme === undefined || dask === undefined) return [];
    return [rowOf("Python", { what: name, unit: "s" }, acme.seconds, dask.seconds)];
  });
  const sum = (parts: Readonly<Record<string, number>>) =>
    Object.values(parts).reduce((all, one) => all + one, 0);
  const whole = programs.map(({ program, seconds }) =>
    rowOf(
      "Python",
      { what: `program: ${program}`, unit: "s" },
      sum(seconds.acme),
      sum(seconds.dask),
    ),
  );
  return [...tasks, ...whole];
}

function originOf(program: string, all: readonly Circumstances[]): string {
  const days = all.map(({ date }) => date.slice(0, 10)).sort();
  const [first, last] = [days[0], days.at(-1)];
  const { machine, versions } = all.at(-1)!;
  const processors = [...new Set(all.map((each) => each.machine.cpu))].join(" or ");
  const dask = `distributed ${versions.distributed}, node ${versions.node}`;
  const when = first === last ? first : `${first} to ${last}`;
  return `- ${program}: ${when}, ${processors}, ${machine.cores} cores, ${dask}`;
}

type OfPython = Pick<Circumstances, "machine">;

/** What the commands have left. */
export interface Records {
  readonly bench: BenchRecord;
  readonly newest: BenchRecord;
  readonly overheads: OfPython & { readonly entries: readonly (Measured & Circumstances)[] };
  readonly programs: OfPython & { readonly programs: readonly (Program & Circumstances)[] };
}

/** The tables, and where and when its figures were measured. */
export function headlines({ bench, newest, overheads, programs }: Records): string {
  const ofPython = [...overheads.entries, ...programs.programs].map((one) => ({
    ...one,
    machine: programs.machine,
  }));
  const table = alignedTable([
    ["program", "what", "acme", "Dask", "ratio"],
    ...rowsOfWorkloads(bench),
    ...rowsOfPython(overheads.entries, programs.programs),
  ]);
  const others = alignedTable([
    ["beside", "what", "acme", "there", "ratio"],
    ...rowsOfOthers(bench),
  ]);
  const origins = [originOf("Node", bench.entries), originOf("Python", ofPython)].join("\n");
  return `${table}\n\n${others}\n\n${origins}\n\n${onNewest(newest)}\n`;
}

function onNewest(record: BenchRecord): string {
  const table = alignedTable([
    ["beside", "what", "acme", "there", "ratio"],
    ...rowsOfOthers(record, { dask: "Dask", ...otherNames }),
  ]);
  const { python } = record.entries.at(-1)!.versions;
  const origin = `${originOf("All", record.entries)}, Python ${python}`;
  return `With the newest Node for acme, and a recent Python for the others:\n\n${table}\n\n${origin}`;
}

/** Makes the tables of the page anew. @throws Error if the page has no place for it */
export function writeHeadlines(): void {
  const read = (name: string) =>
    JSON.parse(readFileSync(new URL(`../../results/${name}.json`, import.meta.url), "utf8"));
  const made = headlines({
    bench: read("bench"),
    newest: read("bench-newest"),
    overheads: read("python-overheads"),
    programs: read("python-programs"),
  });
  const text = readFileSync(page, "utf8");
  const [from, to] = [text.indexOf(opening), text.indexOf(closing)];
  if (from < 0 || to < from) throw new Error(`${page} has no place for the table of headlines`);
  writeFileSync(page, `${text.slice(0, from)}${opening}\n\n${made}\n${text.slice(to)}`);
}
