// Results as rows of text: one table per workload and scheme, for a terminal or as Markdown.
// Judges nothing itself.
import { stripVTControlCharacters } from "node:util";
import type { Result } from "./run-workload.js";
import type { Spread } from "./statistics.js";
import { bestOf, format, judge, timesBetter, type Verdict } from "./verdict.js";
import { type Figure, type SystemName, systemNames, type Workload } from "./workload.js";

/** The head, with a column per system that took part, and a row per figure of a workload. */
export function rowsOf(workload: Workload, result: Result): string[][] {
  const systems = systemNames.filter((name) => result.counts[name] !== undefined);
  const names = systems.map((name) => name.replace("-", " "));
  const head = ["", ...names, `x ${names[1] ?? "none"}`, "x best", "must", "moonshot"];
  const rows = workload.figures
    .filter(({ name }) => result.figures[name] !== undefined)
    .map((figure) => rowOf(figure, result, systems));
  return [head, ...rows];
}

function rowOf(figure: Figure, result: Result, systems: readonly SystemName[]): string[] {
  const spreads = result.figures[figure.name] ?? {};
  const ratio = (theirs: Spread | undefined) => {
    const times = timesBetter(figure, spreads.acme, theirs);
    return times === undefined || !Number.isFinite(times) ? "" : format(times);
  };
  const [, first, ...more] = systems;
  return [
    `${figure.name} (${figure.unit})`,
    ...systems.map((name) => spreadText(spreads[name])),
    first === undefined ? "" : ratio(spreads[first]),
    more.length === 0 ? "" : ratio(bestOf(figure, spreads)),
    verdictText(judge(figure, figure.must, result)),
    verdictText(judge(figure, figure.moonshot, result)),
  ];
}

function spreadText(spread: Spread | undefined): string {
  if (spread === undefined) return "";
  const { median, min, max, count } = spread;
  if (count === 1) return `${format(median)} (1)`;
  return `${format(median)} [${format(min)}..${format(max)}] (${count})`;
}

function verdictText(verdict: Verdict | undefined): string {
  if (verdict === undefined) return "";
  return `${verdict.met ? "yes" : "NO"}: ${verdict.text}`;
}

/** Columns aligned with spaces. */
export function plainTable(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]!.map((_, at) => Math.max(...rows.map((row) => row[at]!.length)));
  return rows
    .map((row) =>
      row
        .map((cell, at) => cell.padEnd(widths[at]!))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

export function markdownTable([head, ...rows]: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  return [line(head!), line(head!.map(() => "---")), ...rows.map(line)].join("\n");
}

/** Markdown as the formatter leaves it, the first row being the head. */
export function alignedTable(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]!.map((_, at) => Math.max(...rows.map((row) => row[at]!.length)));
  const line = (row: readonly string[]) =>
    `| ${row.map((cell, at) => cell.padEnd(widths[at]!)).join(" | ")} |`;
  const rule = `| ${widths.map((width) => "-".repeat(width)).join(" | ")} |`;
  return [line(rows[0]!), rule, ...rows.slice(1).map(line)].join("\n");
}

/** What a reader must know about how a result came about; empty when all went well. */
export function notesOf(result: Result): string[] {
  const notes = result.failures.map((failure) => `a repetition failed: ${firstLine(failure)}`);
  for (const [system, { clean, disturbed, usesDisturbed }] of Object.entries(result.counts)) {
    if (usesDisturbed && disturbed > 0) {
      const all = clean + disturbed;
      notes.push(`${system}: other programs disturbed ${disturbed} of ${all} repetitions`);
    }
  }
  return notes;
}

/** Some systems colour what they say. */
const firstLine = (text: string) => stripVTControlCharacters(text).split("\n")[0];
