// Lays out the overview of `acme top` for any terminal size. The most important sections come first, and
// the title of a truncated section shows how many entries it has.

import { formatDuration } from "@acme/config/units";
import {
  errorHeadline,
  errorKind,
  type Failures,
  type FunctionStatus,
  type JobStatus,
  type LongRun,
  type MapStatus,
  type Status,
  type WorkerStatus,
} from "@acme/protocol/dashboard";
import { barText, formatBytes, shortenMiddle } from "@acme/runtime/text";
import { commandLimits } from "../limits.js";
import { escapeControlChars, tableLines, truncateToWidth } from "../terminal-text.js";
import { timeText } from "./jobs.js";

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
  const allSections: Section[] = [
    mapsSection(status),
    longestSection(status, size),
    functionsSection(status),
    failuresSection(status, failures, size),
    jobsSection(status),
    workersSection(status),
  ];
  const head = headLines(overview).map((line) =>
    truncateToWidth(escapeControlChars(line), size.columns),
  );
  const sections = allSections.filter(({ rows }) => rows.length > 0);
  // Each section needs a blank line and a title line.
  const availableRows = size.rows - head.length - 2 * sections.length;
  const neededRows = sections.map(({ rows }) => Math.min(rows.length, commandLimits.topRows));
  const allocatedRows = allocateRows(neededRows, availableRows);
  const lines = sections.flatMap(({ titles, rows, count, weights = [] }, at) => {
    const visibleRows = rows.slice(0, allocatedRows[at]);
    const [heading = "", ...others] = titles;
    const listedCount = visibleRows.reduce((sum, _, row) => sum + (weights[row] ?? 1), 0);
    const title =
      listedCount < count
        ? `${heading} (${formatNumber(listedCount)} of ${formatNumber(count)})`
        : heading;
    return visibleRows.length === 0
      ? []
      : ["", ...tableLines([[title, ...others], ...visibleRows], size.columns)];
  });
  return [...head, ...lines].slice(0, size.rows);
}

/** Divides the available rows evenly among sections, giving none more than it needs. */
function allocateRows(neededRows: readonly number[], availableRows: number): number[] {
  const allocatedRows = neededRows.map(() => 0);
  let remainingRows = Math.min(
    availableRows,
    neededRows.reduce((sum, one) => sum + one, 0),
  );
  while (remainingRows > 0) {
    for (const [at, maxRows] of neededRows.entries()) {
      if (remainingRows <= 0 || (allocatedRows[at] as number) >= maxRows) continue;
      allocatedRows[at] = (allocatedRows[at] as number) + 1;
      remainingRows -= 1;
    }
  }
  return allocatedRows;
}

function headLines({ name, status }: Overview): string[] {
  const { workerCount, threads, busyThreads, memory, clients, timeLeftMs } = status;
  const limit = memory.limitBytes ? ` of ${formatBytes(memory.limitBytes)}` : "";
  const { done, failed, skipped, open } = status.totals;
  const overdueText = status.longest.some((run) => run.isOverdue) ? ", overdue" : "";
  const timeLeftText =
    timeLeftMs === null ? overdueText : `, about ${formatDuration(timeLeftMs)} left`;
  const skippedText = skipped === 0 ? "" : ` (${formatNumber(skipped)} due to failed dependencies)`;
  return [
    `${name}, up ${formatDuration(status.atMs - status.startedMs)}`,
    `${formatCount(workerCount, "worker")}, ${busyThreads} of ${formatCount(threads, "thread")} busy, ` +
      `${formatBytes(memory.usedBytes)}${limit} used, ${formatCount(clients, "client")}`,
    `tasks: ${formatNumber(done)} done, ${formatNumber(failed)} failed${skippedText}, ` +
      `${formatNumber(open)} remaining${open === 0 ? "" : timeLeftText}`,
  ];
}

const formatNumber = (value: number): string => value.toLocaleString("en");
const formatCount = (value: number, noun: string): string =>
  `${formatNumber(value)} ${noun}${value === 1 ? "" : "s"}`;

const barWidth = 10;

const bar = (done: number, total: number): string =>
  `[${barText(total === 0 ? 1 : done / total, barWidth, ".")}]`;

function mapsSection({ maps, atMs }: Status): Section {
  const row = (map: MapStatus): string[] => {
    const { name, calls, done, failed, state, startedMs, endedMs, folder } = map;
    const progress = calls === null ? "" : bar(done + failed, calls);
    const totalText = calls === null ? "" : `/${calls}`;
    const time = formatDuration(Math.max(0, (endedMs ?? atMs) - startedMs));
    return [name, progress, `${done}${totalText}`, `${failed}`, state, time, folder ?? "-"];
  };
  const titles = ["MAPS", "PROGRESS", "DONE", "FAILED", "STATE", "TIME", "RESULTS"];
  return { titles, rows: maps.map(row), count: maps.length };
}

function functionsSection({ functions, functionCount }: Status): Section {
  const row = ({ name, made, open, failed, states, durationMs }: FunctionStatus): string[] => {
    const done = Math.max(0, made - open - failed);
    const perTaskText = durationMs === null ? "-" : formatDuration(durationMs);
    const running = `${states.processing ?? 0}`;
    return [name, bar(done + failed, made), `${done}/${made}`, running, `${failed}`, perTaskText];
  };
  const titles = ["FUNCTIONS", "PROGRESS", "DONE", "RUNNING", "FAILED", "PER TASK"];
  return { titles, rows: functions.map(row), count: functionCount };
}

/** Shortens inputs to fit beside other text. Cuts the middle, so that the end of a path stays visible. */
const inputsText = (inputs: string, { columns }: Size, reservedWidth: number): string =>
  shortenMiddle(inputs, Math.max(commandLimits.topInputChars, columns - reservedWidth - 1));

function longestSection({ longest }: Status, size: Size): Section {
  const row = ({ key, function: name, call, inputs, runningMs, usualMs }: LongRun): string[] => {
    const label = call === null ? key : `${name} call ${call}`;
    const reservedWidth = `${label}:   00h 00m 00s  000.00 ms`.length;
    return [
      inputs === null ? label : `${label}: ${inputsText(inputs, size, reservedWidth)}`,
      formatDuration(runningMs),
      usualMs === null ? "-" : formatDuration(usualMs),
    ];
  };
  const titles = ["LONGEST RUNNING", "ELAPSED", "TYPICAL"];
  return { titles, rows: longest.map(row), count: longest.length };
}

/** Groups failures by function and error. For a map, the first failed calls are listed under each error. */
function failuresSection({ maps }: Status, failures: Failures, size: Size): Section {
  const lines: [text: string, countsByLine: number][] = [];
  const times = new Map<string, number>();
  for (const { function: name, error } of failures.failures) {
    times.set(failureLine(name, error), (times.get(failureLine(name, error)) ?? 0) + 1);
  }
  lines.push(...times);
  for (const { name, kinds, failures: failedCalls } of maps) {
    for (const { kind, count } of kinds) {
      const calls = failedCalls.filter(({ error }) => errorKind(error) === kind);
      lines.push([failureLine(name, count === 1 ? (calls[0]?.error ?? kind) : kind), count]);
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

const failureLine = (name: string, error: string): string => `${name}: ${errorHeadline(error)}`;

function jobsSection({ jobs, atMs }: Status): Section {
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

function workersSection({ workers, workerCount }: Status): Section {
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
