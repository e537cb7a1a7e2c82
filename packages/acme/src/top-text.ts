// Lays out the overview of `acme top` for any terminal size. The most important sections come first, and
// the title of a truncated section shows how many entries it has.

import { formatDuration } from "@acme/config/units";
import {
  errorKind,
  type Failures,
  type FunctionStatus,
  type JobStatus,
  type LongRun,
  type MapStatus,
  type Status,
  totalsOf,
  type WorkerStatus,
} from "@acme/protocol/dashboard";
import { barText, formatBytes, shortenMiddle } from "@acme/runtime/text";
import { timeText } from "./jobs.js";
import { commandLimits } from "./limits.js";
import { cut, tableLines, visible } from "./terminal-text.js";

/** The data fetched from the scheduler. */
export interface Overview {
  /** The cluster name. */
  readonly name: string;
  readonly status: Status;
  readonly failures: Failures;
}

interface Size {
  readonly columns: number;
  readonly rows: number;
}

/** One table of the overview. Its first column title is also its heading. */
interface Section {
  readonly titles: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The total number of entries, including any that are not in `rows`. */
  readonly count: number;
  /** How many entries each row represents; 1 by default. */
  readonly weights?: readonly number[];
}

const unbounded: Size = { columns: Number.POSITIVE_INFINITY, rows: Number.POSITIVE_INFINITY };

/** Formats the overview. Without `size`, only the row limit of each table applies. */
export function overviewLines(overview: Overview, size: Size = unbounded): string[] {
  const { status, failures } = overview;
  const all: Section[] = [
    mapsOf(status),
    longestOf(status, size),
    functionsOf(status),
    failuresOf(status, failures, size),
    jobsOf(status),
    workersOf(status),
  ];
  const head = headLines(overview).map((line) => cut(visible(line), size.columns));
  const sections = all.filter(({ rows }) => rows.length > 0);
  // Each section needs a blank line and a title line.
  const room = size.rows - head.length - 2 * sections.length;
  const wanted = sections.map(({ rows }) => Math.min(rows.length, commandLimits.topRows));
  const given = shares(wanted, room);
  const lines = sections.flatMap(({ titles, rows, count, weights = [] }, at) => {
    const shown = rows.slice(0, given[at]);
    const [what = "", ...others] = titles;
    const listed = shown.reduce((sum, _, row) => sum + (weights[row] ?? 1), 0);
    const title = listed < count ? `${what} (${number(listed)} of ${number(count)})` : what;
    return shown.length === 0
      ? []
      : ["", ...tableLines([[title, ...others], ...shown], size.columns)];
  });
  return [...head, ...lines].slice(0, size.rows);
}

/** Divides the available rows evenly among sections, giving none more than it needs. */
function shares(wanted: readonly number[], room: number): number[] {
  const given = wanted.map(() => 0);
  let left = Math.min(
    room,
    wanted.reduce((sum, one) => sum + one, 0),
  );
  while (left > 0) {
    for (const [at, most] of wanted.entries()) {
      if (left <= 0 || (given[at] as number) >= most) continue;
      given[at] = (given[at] as number) + 1;
      left -= 1;
    }
  }
  return given;
}

function headLines({ name, status }: Overview): string[] {
  const { workerCount, threads, busyThreads, memory, clients, timeLeftMs } = status;
  const limit = memory.limitBytes ? ` of ${formatBytes(memory.limitBytes)}` : "";
  const { done, failed, skipped, open } = totalsOf(status);
  const unknown = status.longest?.some((run) => run.isOverdue) ? ", overdue" : "";
  const left = timeLeftMs === null ? unknown : `, about ${formatDuration(timeLeftMs)} left`;
  const ofInputs = skipped === 0 ? "" : ` (${number(skipped)} due to failed dependencies)`;
  return [
    `${name}, up ${formatDuration(status.atMs - status.startedMs)}`,
    `${count(workerCount, "worker")}, ${busyThreads} of ${count(threads, "thread")} busy, ` +
      `${formatBytes(memory.usedBytes)}${limit} used, ${count(clients, "client")}`,
    `tasks: ${number(done)} done, ${number(failed)} failed${ofInputs}, ` +
      `${number(open)} remaining${open === 0 ? "" : left}`,
  ];
}

const number = (value: number): string => value.toLocaleString("en");
const count = (value: number, what: string): string =>
  `${number(value)} ${what}${value === 1 ? "" : "s"}`;

const barWidth = 10;

const bar = (done: number, all: number): string =>
  `[${barText(all === 0 ? 1 : done / all, barWidth, ".")}]`;

function mapsOf({ maps, atMs }: Status): Section {
  const row = (map: MapStatus): string[] => {
    const { name, calls, done, failed, state, startedMs, endedMs, folder } = map;
    const progress = calls === null ? "" : bar(done + failed, calls);
    const of = calls === null ? "" : `/${calls}`;
    const time = formatDuration(Math.max(0, (endedMs ?? atMs) - startedMs));
    return [name, progress, `${done}${of}`, `${failed}`, state, time, folder ?? "-"];
  };
  const titles = ["MAPS", "PROGRESS", "DONE", "FAILED", "STATE", "TIME", "RESULTS"];
  return { titles, rows: maps.map(row), count: maps.length };
}

function functionsOf({ functions, functionCount }: Status): Section {
  const row = ({ name, made, open, failed, states, durationMs }: FunctionStatus): string[] => {
    const done = Math.max(0, made - open - failed);
    const each = durationMs === null ? "-" : formatDuration(durationMs);
    const running = `${states.processing ?? 0}`;
    return [name, bar(done + failed, made), `${done}/${made}`, running, `${failed}`, each];
  };
  const titles = ["FUNCTIONS", "PROGRESS", "DONE", "RUNNING", "FAILED", "PER TASK"];
  return { titles, rows: functions.map(row), count: functionCount };
}

/** Shortens inputs to fit beside other text. Cuts the middle, so that the end of a path stays visible. */
const inputsText = (inputs: string, { columns }: Size, besides: number): string =>
  shortenMiddle(inputs, Math.max(commandLimits.topInputChars, columns - besides - 1));

function longestOf({ longest = [] }: Status, size: Size): Section {
  const row = ({ key, function: name, call, inputs, runningMs, usualMs }: LongRun): string[] => {
    const what = call === null ? key : `${name} call ${call}`;
    const besides = `${what}:   00h 00m 00s  000.00 ms`.length;
    return [
      inputs === null ? what : `${what}: ${inputsText(inputs, size, besides)}`,
      formatDuration(runningMs),
      usualMs === null ? "-" : formatDuration(usualMs),
    ];
  };
  const titles = ["LONGEST RUNNING", "ELAPSED", "TYPICAL"];
  return { titles, rows: longest.map(row), count: longest.length };
}

/** Groups failures by function and error. For a map, the first failed calls are listed under each error. */
function failuresOf({ maps }: Status, failures: Failures, size: Size): Section {
  const lines: [text: string, times: number][] = [];
  const times = new Map<string, number>();
  for (const { function: name, error } of failures.failures) {
    times.set(lineOf(name, error), (times.get(lineOf(name, error)) ?? 0) + 1);
  }
  lines.push(...times);
  for (const { name, kinds, failures: first } of maps) {
    for (const { kind, count } of kinds) {
      const calls = first.filter(({ error }) => errorKind(error) === kind);
      lines.push([lineOf(name, count === 1 ? (calls[0]?.error ?? kind) : kind), count]);
      for (const { index, inputs } of calls.slice(0, commandLimits.topFailedCalls)) {
        const call = `  call ${index}: `;
        lines.push([call + inputsText(inputs, size, call.length), 0]);
      }
    }
  }
  const calls = failures.callCount ?? maps.reduce((sum, { failed }) => sum + failed, 0);
  return {
    titles: ["FAILURES"],
    rows: lines.map(([line, n]) => [n > 1 ? `${n} x ${line}` : line]),
    weights: lines.map(([, n]) => n),
    count: failures.count + calls,
  };
}

const lineOf = (name: string, error: string): string =>
  `${name}: ${error.trim().split("\n", 1)[0]}`;

function jobsOf({ jobs, atMs }: Status): Section {
  const row = ({ id, state, reason, expectedStartMs, workers, name }: JobStatus): string[] => [
    id,
    reason === null ? state : `${state} (${reason})`,
    expectedStartMs === null ? "-" : timeText(expectedStartMs, atMs),
    `${workers}`,
    name,
  ];
  const titles = ["JOBS", "STATE", "EXPECTED START", "WORKERS", "NAME"];
  return { titles, rows: jobs.map(row), count: jobs.length };
}

function workersOf({ workers, workerCount }: Status): Section {
  const row = (worker: WorkerStatus): string[] => {
    const { name, address, cpuPercent, memoryBytes, memoryLimitBytes, executing } = worker;
    const limit = memoryLimitBytes ? ` of ${formatBytes(memoryLimitBytes)}` : "";
    return [
      name || address,
      cpuPercent === null ? "-" : `${Math.round(cpuPercent)} %`,
      memoryBytes === null ? "-" : `${formatBytes(memoryBytes)}${limit}`,
      `${executing}`,
      `${Math.max(0, worker.processing - executing)}`,
      worker.status,
    ];
  };
  const titles = ["WORKERS", "CPU", "MEMORY", "RUNNING", "WAITING", "STATE"];
  return { titles, rows: workers.map(row), count: workerCount };
}
