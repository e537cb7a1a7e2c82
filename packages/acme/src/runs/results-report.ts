// Implements `acme results`, which summarizes a run. If the run was killed, the command also updates its container
// (the HDF5 file with all results). On request, it consolidates, tidies or verifies the run, or writes a report.
// Start at `resultsCommand`. `runText` assembles the summary; the functions below it each format one part.

import { basename } from "node:path";
import { getTunnelHint } from "@acme/credentials/dashboard-link";
import {
  consolidate,
  describeRun,
  leftOutNote,
  previewRun,
  type RunDescription,
  type RunPreview,
  tidy,
  updateContainer,
  waitForRun,
  writeReport,
} from "@acme/map";
import { errorHeadline, errorKind, withCauses } from "@acme/protocol/dashboard";
import { pythonText, verify } from "@acme/runs";
import { commandText } from "@acme/runtime";
import {
  callName,
  formatBytes,
  formatClock,
  indicesName,
  pluralize,
  secondsText,
  shellQuote,
  shortenEnd,
} from "@acme/runtime/text";
import { groupBy } from "@acme/runtime/values";
import { commandLimits } from "../limits.js";
import type { MapOutcome } from "../map/map-command.js";
import type { ResultsFlags } from "../map/map-options.js";
import { escapeControlChars, formatTable } from "../terminal-text.js";
import { alignedRows } from "./results-rows.js";

/**
 * @param folderOrScript - the user's word for the folder, which may be a batch script
 * @throws NoRunError; RunInUseError, ArgumentError if it cannot be consolidated
 */
export async function resultsCommand(
  folder: string,
  {
    name,
    json,
    paths,
    verify: shouldVerify,
    consolidate: shouldConsolidate,
    tidy: shouldTidy,
    report,
  }: ResultsFlags,
  print: (text: string) => void,
  folderOrScript = folder,
): Promise<MapOutcome> {
  if (report !== undefined) {
    const file = report === true ? undefined : report;
    return { lines: [await writeReport(folder, { name, file })], exitCode: 0 };
  }
  await updateContainer(folder, { name });
  if (shouldConsolidate) print(`consolidated ${await consolidate(folder, { name })}\n`);
  const tidyResult = shouldTidy ? await tidy(folder, { name }) : undefined;
  const preview = json ? undefined : await previewRun(folder, { name });
  const run = preview?.run ?? (await describeRun(folder, { name }));
  if (tidyResult !== undefined) print(tidiedText(tidyResult.removed, run));
  const verification = shouldVerify ? await verify(folder, { name }) : undefined;
  const isIntact = verification?.ok ?? true;
  const exitCode = isIntact ? 0 : 1;
  if (preview === undefined) {
    const { paths: _paths, ...fields } = run;
    const summary = verification === undefined ? fields : { ...fields, verified: verification };
    return { lines: [JSON.stringify(summary, null, 2)], exitCode };
  }
  const runArgs = [folderOrScript, ...(name === undefined ? [] : ["--name", name])];
  print(runText(preview, runArgs.map(shellQuote).join(" ")));
  if (verification !== undefined) {
    const { problems } = verification;
    const problemLines = problems
      .slice(0, commandLimits.maxListedProblems)
      .map(({ text }) => `  ${text}\n`);
    const omittedCount = problems.length - problemLines.length;
    const line = `verified: ${verifiedText(verification.checked, run)}, ${pluralize(problems.length, "problem")}\n`;
    print(line + problemLines.join("") + (omittedCount > 0 ? `  and ${omittedCount} more\n` : ""));
  }
  return { lines: paths ? run.paths : [], exitCode };
}

const verifiedText = (files: number, { done }: RunDescription): string =>
  files === 0 && done > 0 ? "the container" : pluralize(files, "file");

function tidiedText(removed: number, { container, notHdf5, name }: RunDescription): string {
  const rest =
    notHdf5 === 0
      ? `all results are in ${container}`
      : `keep ${name}_payload: it holds ${pluralize(notHdf5, "result")} that HDF5 cannot store whole`;
  return `tidied: ${pluralize(removed, "file")} removed, ${rest}\n`;
}

/** Waits for a run to end, and returns the exit code that `acme map` would have had. */
export async function waitForExitCode(folder: string, { name }: ResultsFlags): Promise<number> {
  const { detached, failed, missing } = await waitForRun(folder, { name });
  if (detached?.state === "cancelled") return 130;
  return failed > 0 || missing || detached?.state === "died" ? 1 : 0;
}

/**
 * Formats the summary of a run, with its first results and failures.
 *
 * @param runArgs - the arguments that select the run in a command, as the user has typed them
 */
function runText(preview: RunPreview, runArgs: string): string {
  const { run } = preview;
  const { calls, done, failed, missing, bytes, container } = run;
  const rows: [string, string][] = [
    ["function", run.function],
    ...ownerRows(run),
    ...detachedRows(run),
    ...attachedRows(run),
    ["started", timeText(run.created)],
    [run.fromScript ? "indices" : "calls", calls === null ? "not known in advance" : String(calls)],
    ...(run.fromScript ? indexRows(run) : inputRows(run)),
    ["done", calls === null ? String(done) : `${done}${percent(done, calls)}`],
    ...earlierCodeRows(run),
    ...changeRows(run),
    ["failed", String(failed)],
    ["missing", missing === null ? "?" : String(missing)],
    ...timeRows(run),
    ...startRows(run),
    ["size", formatBytes(bytes, "short")],
    ...earlierVersionRows(run),
    ["container", container ?? "none"],
    ...resultRows(run),
  ];
  const hints = warningsText(run) + adviceText(run, runArgs) + inspectHint(run, runArgs);
  return [formatTable(rows), firstRowsText(preview), failuresText(run), hints]
    .filter(Boolean)
    .join("\n");
}

function firstRowsText(preview: RunPreview): string {
  const { run, rows, resultColumns } = preview;
  if (rows.length === 0 || resultColumns.length === 0) return "";
  const width = process.stderr.columns || commandLimits.summaryColumns;
  const { lines, hidden } = alignedRows(preview, rows, { width, isFromPython: run.fromPython });
  const omittedTexts = [
    ...(run.done > rows.length ? [pluralize(run.done - rows.length, "more result")] : []),
    ...(hidden.length > 0 ? [pluralize(hidden.length, "more column")] : []),
  ];
  if (omittedTexts.length > 0) lines.push(`… and ${omittedTexts.join(", ")}: --table prints all`);
  return `${lines.join("\n")}\n`;
}

const warningsText = ({ warnings, changes, detached }: RunDescription): string =>
  [...changes, ...warnings]
    .filter((text) => text !== detached?.cause)
    .map((text) => `warning: ${escapeControlChars(text)}\n`)
    .join("");

const ownerRows = ({ owner }: RunDescription): [string, string][] =>
  owner === null ? [] : [["owner", owner]];

const changeRows = ({ outdated, doubtful }: RunDescription): [string, string][] =>
  Object.entries({ outdated, doubtful }).flatMap(([name, count]) =>
    count ? [[name, String(count)]] : [],
  );

const earlierCodeRows = ({ ofEarlierCode }: RunDescription): [string, string][] =>
  ofEarlierCode === 0 ? [] : [["", `${ofEarlierCode} by an earlier version of the code`]];

function earlierVersionRows({ earlierVersions }: RunDescription): [string, string][] {
  const { results, bytes } = earlierVersions;
  const text = `${formatBytes(bytes, "short")} more in ${pluralize(results, "earlier version")} of results`;
  return results === 0 ? [] : [["", `${text}, which --tidy deletes`]];
}

/** Returns the "state" row of an attached run, which explains why calls are missing. */
const attachedRows = ({ detached, computedBy, missing }: RunDescription): [string, string][] =>
  detached !== null || missing === 0
    ? []
    : [["state", computedBy === null ? "interrupted" : "running"]];

function detachedRows({ detached }: RunDescription): [string, string][] {
  if (detached === null) return [];
  const { state, waitingFor, coordinator, jobs = [], secondsLeft, dashboard, log } = detached;
  const jobCounts = [...groupBy(jobs, (text) => text)].map(
    ([text, all]) => `${all.length} ${text}`,
  );
  const rows = [
    ["state", state],
    [
      "",
      detached.leftOut &&
        `for the last submission, which left out ${detached.leftOut} without a result`,
    ],
    ["waiting for", waitingFor && escapeControlChars(waitingFor.text)],
    ["since", waitingFor?.since && sinceText(waitingFor.since)],
    ["what helps", waitingFor?.advice],
    ["time left", secondsLeft !== undefined && `about ${formatClock(secondsLeft)}`],
    ["coordinator", coordinator],
    ["worker jobs", jobCounts.join(", ")],
    ["queued", detached.queued?.join(", ")],
    ["dashboard", dashboard?.link],
    ["", dashboard && getTunnelHint(dashboard)],
    ["log", log],
  ];
  return rows.filter((row): row is [string, string] => Boolean(row[1]));
}

const timeText = (iso: string): string => iso.replace("T", " ").replace(/\.\d+Z$/, " UTC");

function sinceText(iso: string): string {
  const seconds = Math.max(0, Math.round((Date.now() - Date.parse(iso)) / 1_000));
  return `${timeText(iso)} (${formatClock(seconds)} ago)`;
}

function resultRows({ shape, fields, notHdf5, done }: RunDescription): [string, string][] {
  const rows: [string, string][] = [];
  if (shape !== null) rows.push(["result_0", shape.join(" x ")]);
  else if (notHdf5 === 0 || notHdf5 < done) rows.push(["result_0", "one per call"]);
  if (fields?.stored.length) rows.push(["results", namesText(fields.stored)]);
  return rows;
}

const namesText = (names: readonly string[]): string =>
  shortenEnd(names.join(", "), commandLimits.errorChars);

const indexRows = ({ inputs }: RunDescription): [string, string][] =>
  inputs?.index ? [["inputs", indicesName(inputs.index as number[])]] : [];

/** Lists the distinct values of each input. Only `--json` lists the inputs call by call. */
function inputRows({ inputs, fromPython }: RunDescription): [string, string][] {
  const { maxListedInputs } = commandLimits;
  const inputSummaries = Object.entries(inputs ?? {}).map(([name, values]) => ({
    name,
    values: [...groupBy(values, valueKey).values()].map(([first]) => first),
    keys: values.map(valueKey),
  }));
  const lines = inputSummaries.map(({ name, values }) => {
    const valuesText = values
      .slice(0, maxListedInputs)
      .map((value) => shortText(value, fromPython))
      .join(", ");
    return `${name}: ${valuesText}${values.length > maxListedInputs ? `, … (${values.length} values)` : ""}`;
  });
  const axes = inputSummaries.filter(({ values }) => values.length > 1);
  const sizes = axes.map(({ values }) => values.length);
  const combinations = new Set(
    axes[0]?.keys.map((_, at) => axes.map(({ keys }) => keys[at]).join("\n")),
  );
  const isGrid = axes.length > 1 && combinations.size === sizes.reduce((a, b) => a * b);
  const title = isGrid
    ? [`a grid of ${axes.map(({ name }) => name).join(" × ")} (${sizes.join(" × ")})`]
    : [];
  return [...title, ...lines].map((line, at) => [at === 0 ? "inputs" : "", line]);
}

const valueKey = (value: unknown): string => JSON.stringify(value) ?? "";

function timeRows(run: RunDescription): [string, string][] {
  const { totalSeconds, meanSeconds, slowest } = run;
  if (slowest === null || meanSeconds === null) return [];
  const { index, seconds } = slowest;
  const mean = secondsText(meanSeconds);
  return [
    ["time", `${secondsText(totalSeconds)} in all calls, ${mean} on average`],
    [
      "slowest",
      `${callName(slowest, run.fromPython)}${inputsText(run, index)}: ${secondsText(seconds)}`,
    ],
  ];
}

/** Lists the calls that continued from checkpoints, those with the most starts first. */
function startRows({ continued, fromPython }: RunDescription): [string, string][] {
  const { maxListedInputs } = commandLimits;
  const lines = continued
    .toSorted((a, b) => b.starts - a.starts)
    .slice(0, maxListedInputs)
    .map(
      (one) =>
        `${callName(one, fromPython)}: ${one.starts} starts, ${secondsText(one.seconds)} in all`,
    );
  if (continued.length > lines.length) lines.push(`… and ${continued.length - lines.length} more`);
  return lines.map((line, at) => [at === 0 ? "continued" : "", line]);
}

function shortText(value: unknown, fromPython = false): string {
  const stringify = fromPython ? pythonText : JSON.stringify;
  const { inputChars } = commandLimits;
  // Quote strings that contain a comma, because commas separate the listed values.
  const text = typeof value === "string" && !value.includes(",") ? value : stringify(value);
  return shortenEnd(text, inputChars);
}

/** Formats the inputs that distinguish a call from the others, such as `" (subject: s03)"`. */
function inputsText({ inputs, fromPython, fromScript }: RunDescription, index: number): string {
  if (fromScript) return "";
  const varying = Object.entries(inputs ?? {}).filter(([, values]) =>
    values.some((value) => value !== values[0]),
  );
  const text = varying
    .map(([name, values]) => `${name}: ${shortText(values[index], fromPython)}`)
    .join(", ");
  return text === "" || text.length > commandLimits.errorChars ? "" : ` (${text})`;
}

function failuresText(run: RunDescription): string {
  const { failures, failuresFile } = run;
  if (failures.length === 0) return "";
  const { maxListedFailures, errorChars } = commandLimits;
  const failuresByError = groupBy(
    failures,
    ({ error, cause }) => errorHeadline(error) + errorKind(withCauses("", cause)),
  );
  const listedGroups = [...failuresByError].slice(0, maxListedFailures);
  const lines = listedGroups.map(([, group]) => {
    const [first] = group;
    const error = errorHeadline(first.error);
    const causes = withCauses("", first.cause).split("\n").slice(1).map(detailLine).join("");
    const others = run.fromScript
      ? indicesName(group.slice(1).flatMap(({ arrayIndex }) => arrayIndex ?? []))
      : pluralize(group.length - 1, "more call");
    const othersNote = group.length === 1 ? "" : ` (and ${others})`;
    const call = callName(first, run.fromPython) + inputsText(run, first.index);
    return `  ${call}: ${shortenEnd(error, errorChars)}${othersNote}\n${causes}${lastOutputText(first.error)}`;
  });
  const omittedCount = failures.length - listedGroups.flatMap(([, group]) => group).length;
  const location = failuresFile === null ? "--json" : basename(failuresFile);
  const rest = omittedCount > 0 ? `  and ${omittedCount} more, see ${location}\n` : "";
  return `failures:\n${lines.join("")}${rest}`;
}

/** Returns the last line that a failed program printed, which usually names the cause. */
function lastOutputText(error: string): string {
  const [heading, ...output] = error.trimEnd().split("\n");
  const line = output.at(-1);
  if (line === undefined || !heading?.endsWith("last output:")) return "";
  return detailLine(line);
}

const detailLine = (line: string): string =>
  `    ${shortenEnd(escapeControlChars(line), commandLimits.errorChars)}\n`;

const adviceText = (run: RunDescription, runArgs: string): string =>
  (run.advice === null ? "" : `${run.advice}\n`) +
  (run.detached?.cause === undefined ? "" : `${run.detached.state}: ${run.detached.cause}\n`) +
  (isInProgress(run)
    ? ""
    : separateFilesText(run, runArgs) + linksText(run, runArgs) + resumeHint(run, runArgs));

const isInProgress = ({ detached }: RunDescription): boolean =>
  detached?.state === "waiting" || detached?.state === "running";

function linksText(run: RunDescription, runArgs: string): string {
  const { holdsResults, lost, output, done, computedBy } = run;
  if (output === "packed" && holdsResults === null && done > 0 && computedBy === null) {
    return `the container is missing, perhaps for lack of room: ${commandText("acme")} resume ${runArgs} writes it\n`;
  }
  if (holdsResults !== false) return "";
  if (lost > 0) {
    return (
      `warning: the container links to result files that are missing (${lost}): it shows NaN or extreme integers in ` +
      "their place, until they are restored or the run is resumed\n"
    );
  }
  return (
    "the container links to the per-call files, which must stay next to it; to copy them into one " +
    `file: ${commandText("acme")} results ${runArgs} --consolidate\n`
  );
}

function separateFilesText(
  { notHdf5, fields, computedBy }: RunDescription,
  runArgs: string,
): string {
  if (fields?.leftOut.length) {
    const missingFields = fields.leftOutText ?? `${namesText(fields.leftOut)} of the results`;
    return `${leftOutNote("readResults()", missingFields)}\n`;
  }
  if (notHdf5 === 0 || fields !== null) return "";
  const hint =
    computedBy === null ? `: ${commandText("acme")} results ${runArgs} --consolidate` : "";
  return `${notHdf5} results are objects, which --table shows; they are not in the container yet${hint}\n`;
}

function resumeHint(run: RunDescription, runArgs: string): string {
  const { failed, missing, computedBy, detached, owner } = run;
  // Ignore `computedBy` for detached runs: a dead coordinator on another machine appears alive for a while.
  if (computedBy !== null && detached === null) {
    return `being computed by process ${computedBy.pid} on ${computedBy.host}\n`;
  }
  if (owner !== null) return `this run belongs to ${owner}\n`;
  if (failed === 0 && (missing ?? 0) === 0) return "";
  if (run.fromScript) return resubmitHint(run);
  return `to resume: ${commandText("acme")} resume ${runArgs}\n`;
}

function resubmitHint({ detached }: RunDescription): string {
  const hint = detached?.leftOut ? " without --only" : "";
  return `to compute the rest: repeat your ${commandText("acme")} sbatch command${hint}\n`;
}

function inspectHint(run: RunDescription, runArgs: string): string {
  const acme = commandText("acme");
  const [first] = run.failures;
  const id = run.fromScript ? `--index ${first?.arrayIndex}` : (first?.taskId ?? first?.index);
  const callLabel = first && callName(first, run.fromPython);
  const hint = `to see why ${callLabel} failed: ${acme} log ${runArgs} ${id}, or ${acme} debug ${runArgs} ${id}\n`;
  const resultsHint = `for plots and a table: ${acme} results ${runArgs} --report (or --sort COLUMN --head 5)\n`;
  return (first === undefined ? "" : hint) + (run.done + run.failed === 0 ? "" : resultsHint);
}

function percent(part: number, total: number): string {
  if (total === 0) return "";
  // Never round an incomplete run up to 100 %.
  return ` (${Math.min(Math.round((100 * part) / total), part < total ? 99 : 100)} %)`;
}
