// The page of all figures beside the record, made of that alone, so that it never says what was not
// measured. What people read first is made by headlines.ts.
import { writeFileSync } from "node:fs";
import { writeHeadlines } from "./headlines.js";
import type { BenchRecord, Entry, RecordName } from "./record.js";
import { markdownTable, notesOf, rowsOf } from "./table.js";
import type { Workload } from "./workload.js";

const usualOpening = `# All figures of the benchmark

Made by \`npx -y pnpm@10 bench\`, which rewrites this page; do not edit it. The main ones are in
[benchmarks](../../docs/benchmarks.md).

Every figure is the median [least..most] (number of repetitions). The systems take turns within one
run, each time with fresh processes: acme, dask as it comes, and dask with
\`worker-saturation: inf\` ("dask inf"), which keeps no tasks back on its scheduler. Workers have
one thread and no nanny, nobody serves a dashboard, both sides check every result, and repetitions
in which other programs used more than a fifth of the machine are dropped. Some tables have Ray or
HyperQueue too, each started by its program with two workers. Ray encrypts nothing, HyperQueue always.

\`x dask\` and \`x best\` say how many times better acme is than dask's defaults, and than the best of
all others. "must" and "moonshot" are the bars we set ourselves. On a busy machine processor time per
task is the figure to trust. Started with \`chrt -r 1\`, the processes of all systems run at
real-time priority: others get the machine only while these wait, which still counts as disturbed.

Our scheduler warms up by itself as soon as it listens, which takes about 1.5 s of processor time
and counts only where a program begins before its end;
dask's has nothing like it. Tasks of dask's programs are functions of a
module, which travel by name; those of a script or notebook are pickled with every task and cost
dask more.

Overhead and latency are measured here. Programs whose tasks run for 50 ms gain about a percent, and
less if they run for longer, because their time goes into the tasks.
`;

const openings: Readonly<Record<RecordName, string>> = {
  bench: usualOpening,
  "bench-newest": `# Figures on the newest Node and Python

Made by \`node e2e/dist/bench/main.js --newest <python>\`, which rewrites this page; do not edit it.
The method and the columns are those of [all figures](bench.md).
`,
};

/** Writes this page and the headlines. @param workloads - all there are, in the order of the page */
export function writePage(
  name: RecordName,
  record: BenchRecord,
  workloads: readonly Workload[],
): void {
  const path = new URL(`../../results/${name}.md`, import.meta.url);
  writeFileSync(path, pageOf(name, record, workloads));
  writeHeadlines();
}

export function pageOf(
  name: RecordName,
  { entries }: BenchRecord,
  workloads: readonly Workload[],
): string {
  const sections = workloads.flatMap((workload) => {
    const own = entries.filter((entry) => entry.workload === workload.name);
    return own.length === 0 ? [] : [sectionOf(workload, own)];
  });
  return [openings[name], ...sections].join("\n");
}

function sectionOf(workload: Workload, entries: readonly Entry[]): string {
  const tables = entries.flatMap((entry) => [
    `${originOf(entry)}\n`,
    `${markdownTable(rowsOf(workload, entry))}\n`,
    ...notesOf(entry).map((note) => `Note: ${note}.\n`),
  ]);
  const forecast = `Bound now by ${workload.bound}. Next step: ${workload.next}.\n`;
  return [`## ${workload.name}\n`, `${workload.measures}.\n`, ...tables, forecast].join("\n");
}

function originOf(entry: Entry): string {
  const commit = `\`${entry.commit.slice(0, 9)}\`${entry.modified ? " (modified)" : ""}`;
  const date = entry.date.slice(0, 10);
  const priority = entry.realTime ? ", at real-time priority" : "";
  const place = machineText(entry);
  return `\`${entry.scheme}://\` at ${commit}, ${date}, ${place}, ${versionText(entry)}${priority}`;
}

function machineText({ machine }: Entry): string {
  const { cpu, cores, memoryBytes, platform } = machine;
  return `${cpu}, ${cores} cores, ${Math.round(Number(memoryBytes) / 2 ** 30)} GiB, ${platform}`;
}

function versionText({ versions }: Entry): string {
  return Object.entries(versions)
    .map(([name, version]) => `${name} ${version}`)
    .join(", ");
}
