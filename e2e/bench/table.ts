// The result of a workload as a Markdown table, for the terminal and for the page of results, and
// the medians of such a table read back.
import type { Spread } from "#e2e/harness/statistics.js";
import { alignedTable } from "#e2e/harness/summary.js";
import type { Result } from "./run-workload.js";

export const unitOf = (figure: string): string => /\(([^()]*)\)$/.exec(figure)?.[1] ?? "";

/** How many times better ours is. */
export const timesBetter = (figure: string, ours: number, theirs: number): number =>
  unitOf(figure).endsWith("/s") ? ours / theirs : theirs / ours;

/** A row per figure; a column per system, and one with the ratio for each but acme. */
export function tableOf({ systems, figures }: Pick<Result, "systems" | "figures">): string {
  const others = systems.filter((system) => system !== "acme");
  const rows = Object.entries(figures).map(([figure, spreads]) => {
    const ratios = others.map((system) => {
      const [ours, theirs] = [spreads.acme, spreads[system]];
      const times = ours && theirs ? timesBetter(figure, ours.median, theirs.median) : Number.NaN;
      return Number.isFinite(times) ? format(times) : "";
    });
    return [figure, ...systems.map((system) => spreadText(spreads[system])), ...ratios];
  });
  return alignedTable([["figure", ...systems, ...others.map((name) => `× ${name}`)], ...rows]);
}

function spreadText(spread: Spread | undefined): string {
  if (spread === undefined) return "";
  const { median, min, max, count } = spread;
  if (count === 1) return `${format(median)} (1)`;
  return `${format(median)} [${format(min)}..${format(max)}] (${count})`;
}

/** From a text with such a table; undefined if that was not measured. */
export function medianIn(text: string, figure: string, system: string): number | undefined {
  const rows = text.split("\n").map((line) => line.split("|").map((cell) => cell.trim()));
  const rowOf = (name: string) => rows.find((row) => row[1] === name);
  const cell = rowOf(figure)?.[rowOf("figure")?.indexOf(system) ?? -1];
  return cell ? Number.parseFloat(cell.replaceAll(",", "")) : undefined;
}

/** Three digits that matter, thousands with commas. */
export function format(value: number): string {
  if (value === 0) return "0";
  const size = Math.abs(value);
  const decimals = size >= 100 ? 0 : Math.max(0, 2 - Math.floor(Math.log10(size)));
  const rounded = Number(value.toFixed(Math.min(decimals, 6)));
  return rounded.toLocaleString("en-US", { maximumFractionDigits: 6 });
}
