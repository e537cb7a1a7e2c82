// The hard cases, run on the core in virtual time, against the table in scheduling-cases.md: no figure may
// be more than a tenth worse than its baseline there. UPDATE_SCENARIOS=1 records the current figures.
import { readFileSync, writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import { figuresOf, schedulingCases } from "../../fixtures/scheduling-cases.js";

const path = new URL("./scheduling-cases.md", import.meta.url);
const columns = [
  ["makespan", 2],
  ["peakMegabytes", 0],
  ["peakThreads", 1],
] as const;

/** For a moment it holds two blocks per thread, as Dask's workers do, and not 1.75. */
const allowed: Record<string, number> = {
  "blocks read from five open files | ours peakMegabytes": 1.15,
};

const rows = schedulingCases.flatMap((one) =>
  [false, true].map((isDask) => ({
    one,
    isDask,
    row: `${one.name} | ${isDask ? "Dask's" : "ours"}`,
  })),
);

it.each(rows)("stays within a tenth of its baseline: $row", ({ one, isDask, row }) => {
  const runs = [0, 2].flatMap((phase) => [
    figuresOf(one, { workers: 4, threads: 1, isDask }, phase),
    figuresOf(one, { workers: 12, threads: 2, isDask }, phase),
  ]);
  const table = readFileSync(path, "utf8");
  const squeeze = (line: string) => line.replace(/ +/g, " ");
  const recorded = table.split("\n").find((line) => squeeze(line).startsWith(`| ${row} |`)) ?? "";
  const baselines = recorded.split("|").slice(3).map(Number.parseFloat);
  const cells = columns.map(([name, digits], i) => {
    const mean = (runs.reduce((sum, run) => sum + run[name], 0) / runs.length).toFixed(digits);
    const baseline = baselines[i] || 0;
    expect(Number(mean), name).toBeLessThanOrEqual(baseline * (allowed[`${row} ${name}`] ?? 1.1));
    return baseline === 0 ? "" : `${baseline.toFixed(digits)} → ${mean}`;
  });
  const line = `| ${[row, ...cells].join(" | ")} |`;
  if (process.env.UPDATE_SCENARIOS === "1") writeFileSync(path, table.replace(recorded, line));
  else expect(squeeze(line)).toBe(squeeze(recorded));
});
