// Writes the report of a run as one HTML file, using only the run folder. The page template comes from the
// dashboard package. `writeReport` is the entry point, and `buildResultsPage` collects the page's data from the
// other files in this folder.

import { open, readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, resolve } from "node:path";
import { firstOf, statOf } from "@acme/changes";
import { ReportError } from "@acme/futures";
import { publishBytes } from "@acme/hdf5";
import { checkOptions, expectKind } from "@acme/protocol";
import { type Cell, fillPageTemplate, pageJson, type ResultsPage } from "@acme/protocol/dashboard";
import {
  findRun,
  folderOf,
  holdsSeveral,
  openTable,
  RunState,
  type RunTarget,
  type StoredRun,
  type WhichRun,
} from "@acme/runs";
import { callName, formatClock, shellQuote } from "@acme/runtime/text";
import { describeCalls, type RunDescription, warnedLine } from "../status/describe-run.js";
import type { RunEnd } from "../status/records.js";
import { readOutputs } from "./call-outputs.js";
import { describeCauses, rowsByCause } from "./failure-groups.js";
import { reportLimits } from "./limits.js";
import { readPageResults } from "./page-results.js";
import type { PageTable } from "./page-table.js";
import { readPageCalls } from "./read-calls.js";
import { summarizeRepetitions } from "./repetitions.js";
import { rowsByPriority, rowsThatFit } from "./row-priority.js";
import { readRequestedLimits, readRunOrigin } from "./run-origin.js";

const require = createRequire(import.meta.url);

/** Options of {@link writeReport}. */
export interface WriteReportOptions extends WhichRun {
  /** The file to write. Default: `report.html` in the run folder. */
  readonly file?: string | undefined;
}

/**
 * Writes one self-contained HTML file with the table, plots, failures, time and memory of a run. Also works during
 * the run, after a crash and after `tidy`. Replaces an earlier report, but no other file.
 *
 * @param target - the run folder, or the map
 * @returns the absolute path of the file
 * @throws NoRunError if there is no run; ReportError if the file cannot be written
 * @example
 * ```ts
 * console.log(await writeReport("results"));
 * ```
 */
export async function writeReport(
  target: RunTarget,
  options: WriteReportOptions = {},
): Promise<string> {
  checkOptions(["name", "file"], options);
  const { name, file } = options;
  if (file !== undefined) expectKind(["the file of writeReport()", file], "text", '"run.html"');
  const storedRun = await findRun(folderOf(target), { name });
  return writeRunReport(storedRun, { path: file === undefined ? undefined : resolve(file) });
}

/** Writes the report of a stored run. `end` is the outcome of a detached run, if it has not been recorded yet. */
export async function writeRunReport(
  storedRun: StoredRun,
  { path = storedRun.paths.report, end }: { path?: string | undefined; end?: RunEnd },
): Promise<string> {
  await assertOverwritable(path);
  const page = await buildResultsPage(storedRun, end);
  const template = require.resolve("@acme/dashboard/page/results.html");
  // Hide the dashboard token, which may appear in logs or in a coordinator's output.
  const data = pageJson(page).replace(/([?&]token=)[\w.~%-]+/g, "$1…");
  const html = fillPageTemplate(await readFile(template, "utf8"), `${page.function} – acme`, data);
  await publishBytes(path, [Buffer.from(html)], { replace: true }).catch((error: Error) => {
    throw new ReportError(path, `${error.message}. Name a file in another folder`, error);
  });
  return path;
}

/** Identifies a file as a report. The build puts this tag near the top of the page. */
const generatorTag = '<meta name="generator" content="acme results">';

async function assertOverwritable(path: string): Promise<void> {
  const [folder, existing] = [dirname(path), path].map(statOf);
  if (!folder?.isDirectory()) throw new ReportError(path, `there is no folder ${dirname(path)}`);
  if (existing === undefined || (existing.isFile() && existing.size === 0)) return;
  if (!existing.isFile())
    throw new ReportError(path, "that is not a file; name one, as report.html");
  const file = await open(path).catch((error: Error) => {
    throw new ReportError(path, `${error.message}. Name another file`, error);
  });
  const { buffer } = await file.read().finally(() => file.close());
  if (buffer.includes(generatorTag)) return;
  throw new ReportError(path, "the file exists and is not a report; delete it or name another");
}

async function buildResultsPage(
  storedRun: StoredRun,
  end: RunEnd | undefined,
): Promise<ResultsPage> {
  const { folder } = storedRun.paths;
  const { name } = storedRun.run;
  const state = await RunState.load(storedRun);
  const calls = await state.calls();
  const openedTable = await openTable(state, calls);
  const { isFromPython, columns } = openedTable.table;
  const reader = isFromPython ? "python" : "shell";
  const run = await describeCalls(state, calls, reader);
  const { table, innerErrors, tracebacks, search } = await readPageCalls(openedTable, calls);
  const causes = rowsByCause(table, innerErrors);
  const keptRows = rowsThatFit(table, rowsByPriority(table, causes));
  const rows = keptRows.toSorted((a, b) => a - b);
  const status = table.standardColumn("status");
  const counts = countByStatus(status);
  const logRows = keptRows.map((at) => ({ at, hasFailed: status[at] === "failed" }));
  const cause = end?.cause ?? run.detached?.cause;
  const repetitions = search ? undefined : summarizeRepetitions(table);
  const repetitionsFit = pageJson(repetitions ?? null).length <= reportLimits.repetitionsBytes;
  const hasMoved = table.standardColumn("call").some((call, at) => call !== at);
  // In Python's data frame, `call` is the position, and `task_id` the number.
  const numberName = hasMoved && isFromPython && !columns.includes("task_id") ? "task_id" : "call";
  const { origin, hasJavaScript } = await readRunOrigin(storedRun);
  const pageRows = { table, calls, keptRows, numberName, hasJavaScript };
  const { results, notes } = await readPageResults(openedTable, pageRows);
  const nameWords = holdsSeveral(folder) ? ["--name", name] : [];
  return {
    function: run.function,
    folder,
    madeMs: Date.now(),
    state: end?.state ?? getRunState(run, counts),
    counts,
    totalSeconds: run.totalSeconds,
    warnings: [
      ...new Set(
        [
          cause ?? [],
          run.changes,
          openedTable.runWarnings,
          lostText(run),
          earlierCodeText(run, isFromPython),
        ].flat(),
      ),
    ],
    warnedCalls: warnedLine(run, () => "their logs have the messages"),
    advice: [run.advice, end ? undefined : waitingText(run)].flatMap((text) => text ?? []),
    notes: [
      ...sampleNotes(table, keptRows, isFromPython),
      ...table.notes,
      ...continuedNotes(run),
      ...causeNotes(causes.length),
      ...notes,
      ...(repetitionsFit ? [] : ["There are too many settings to average their repetitions."]),
    ],
    columns: table.columns.map((one) => ({
      ...one,
      name: one.name === "call" ? numberName : one.name,
      values: rows.map((at) => one.values[at] ?? null),
    })),
    repetitions: repetitionsFit ? repetitions : undefined,
    search,
    failedFits: tracebacks.size,
    outputs: await readOutputs(state, logRows, tracebacks),
    ...results,
    failures: describeCauses(table, causes, new Set(rows), innerErrors),
    requests: await readRequestedLimits(storedRun, rows),
    origin,
    isScript: run.fromScript,
    runWords: [folder, ...nameWords].map(shellQuote).join(" "),
  };
}

function countByStatus(status: readonly Cell[]): ResultsPage["counts"] {
  const count = (wanted: string) => status.filter((one) => one === wanted).length;
  return { done: count("done"), failed: count("failed"), missing: count("missing") };
}

function getRunState(run: RunDescription, { failed, missing }: ResultsPage["counts"]): string {
  const verdict = run.outdated ? "outdated" : run.doubtful ? "doubtful" : undefined;
  if (verdict !== undefined && failed + missing === 0) return verdict;
  if (run.detached !== null) return run.detached.state;
  if (run.computedBy !== null) return "running";
  if (missing > 0 || run.calls === null) return "interrupted";
  return failed > 0 ? "failed" : "done";
}

const lostText = ({ lost }: RunDescription): string[] =>
  lost === 0 ? [] : [`the container links to result files that are missing (${lost})`];

function earlierCodeText({ ofEarlierCode, done }: RunDescription, isFromPython: boolean): string[] {
  if (ofEarlierCode === 0) return [];
  const update = isFromPython ? "update=True" : "--update";
  return [
    `an earlier version of the code made ${ofEarlierCode} of the ${done} results; ${update} computes them again`,
  ];
}

function waitingText({ detached }: RunDescription): string | undefined {
  const { text, advice } = detached?.waitingFor ?? {};
  return text && [`waiting for ${text}`, advice ?? []].flat().join("; ");
}

function sampleNotes(
  table: PageTable,
  keptRows: readonly number[],
  isFromPython: boolean,
): string[] {
  if (keptRows.length === table.count) return [];
  const status = table.standardColumn("status");
  const failedCount = status.filter((one) => one === "failed").length;
  const shownFailedCount = keptRows.filter((row) => status[row] === "failed").length;
  const formatCount = (count: number) => count.toLocaleString("en");
  const failedText =
    shownFailedCount === failedCount
      ? "all"
      : `${formatCount(shownFailedCount)} of ${formatCount(failedCount)}`;
  return [
    `The table, the plots and the download have a sample of ${formatCount(keptRows.length)} of ` +
      `${formatCount(table.count)} calls. It includes ${failedCount === 0 ? "" : `${failedText} failed calls and `}` +
      "the lowest and highest values of each result, of time and of memory. " +
      (isFromPython ? "table() returns all rows." : "acme results --table prints all rows."),
  ];
}

function continuedNotes({ continued, fromPython }: RunDescription): string[] {
  const calls = continued.map(
    (one) =>
      `${callName(one, fromPython)} (${one.starts} starts, ${formatClock(Math.round(one.seconds))} in all)`,
  );
  const listed = firstOf(calls, ", ", reportLimits.causes);
  return calls.length === 0 ? [] : [`Continued from checkpoints: ${listed}.`];
}

const causeNotes = (count: number): string[] =>
  count > reportLimits.causes
    ? [`Only the ${reportLimits.causes} most frequent of ${count} causes of failure are listed.`]
    : [];
