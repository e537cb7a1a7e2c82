// The pure parts of a report: causes of failures, the sample of rows, previews, and the command line.
import type { Cell } from "@acme/protocol/dashboard";
import { expect, test } from "vitest";
import { createArrayPreview } from "./array-preview.js";
import { describeCauses, rowsByCause } from "./failure-groups.js";
import { reportLimits } from "./limits.js";
import { PageTable } from "./page-table.js";
import { rowsByPriority, rowsThatFit } from "./row-priority.js";
import { commandLine } from "./run-origin.js";

function tableOf<T extends Record<string, Cell>>(
  inputs: readonly T[],
  errorOf: (input: T) => string | false,
  lossOf: (at: number) => number = (at) => at,
): PageTable {
  const errors = inputs.map((one) => errorOf(one) || null);
  return new PageTable([
    { name: "call", role: "fixed", values: [...inputs.keys()] },
    ...Object.keys(inputs[0]!).map((name) => ({
      name,
      role: "input" as const,
      values: inputs.map((one) => one[name]!),
    })),
    {
      name: "loss",
      role: "result",
      values: errors.map((error, at) => (error ? null : lossOf(at))),
    },
    { name: "status", role: "fixed", values: errors.map((error) => (error ? "failed" : "done")) },
    { name: "error", role: "fixed", values: errors },
  ]);
}

const grid = ["adam", "sgd", "lion"].flatMap((opt) =>
  [0.01, 0.1, 0.2, 0.4].flatMap((lr) => [2, 4, 8].map((depth) => ({ opt, lr, depth }))),
);

const causesOf = (table: PageTable) =>
  describeCauses(table, rowsByCause(table), new Set()).map(({ count, common, matching }) => [
    count,
    common.join(", "),
    matching,
  ]);

test("errors that differ only in numbers and inputs are one cause, with the inputs that they share", () => {
  const table = tableOf(grid, ({ opt, lr, depth }) => {
    if (lr > 0.1) return `RangeError: ${opt} diverged at step ${depth / lr}`;
    return opt === "sgd" && depth === 8 && "MemoryError: 3.5 GB";
  });
  expect(causesOf(table)).toEqual([
    [18, "lr ≥ 0.2", 18],
    [2, "opt = sgd, depth = 8, lr ≤ 0.1", 2],
  ]);
});

test("groups program failures by exit code and last line, and ignores chance patterns", () => {
  const inputs = Array.from({ length: 60 }, (_, at) => ({
    subject: `sub-${at}`,
    age: (at * 37) % 60,
  }));
  const table = tableOf(inputs, ({ subject, age }) => {
    const start = `Error: fit ${subject} ended with exit code ${age % 20 === 0 ? 12 : 13}; last output:\n`;
    return (
      age % 10 < 2 && `${start}${age % 10 ? "no such file" : "singular"}\nfull log: ${subject}.log`
    );
  });
  expect(causesOf(table)).toEqual([
    [6, "", 60],
    [3, "", 60],
    [3, "", 60],
  ]);
});

test("a missing input is named, and one with a line break splits no cause", () => {
  const inputs = [null, 0.5].flatMap((reg) => ["a", "b\nc", "d"].map((name) => ({ reg, name })));
  const table = tableOf(inputs, ({ reg, name }) => reg === null && `ValueError: bad ${name}`);
  expect(describeCauses(table, rowsByCause(table), new Set())).toMatchObject([
    { count: 3, common: ["reg = null"], isVerbatim: false },
  ]);
});

test("a sample keeps failures and extremes, and has every value of a grid's last input", () => {
  const count = reportLimits.rows + 50_000;
  const inputs = Array.from({ length: count }, (_, at) => ({ at, last: at % 3 }));
  const table = tableOf(
    inputs,
    ({ at }) => at % 1_000 === 7 && "Error: no",
    (at) => ({ 5: -1, 123456: 9 })[at] ?? at % 2,
  );
  const kept = rowsThatFit(table, rowsByPriority(table, rowsByCause(table)));
  expect(new Set(kept).size).toBe(reportLimits.rows);
  expect(kept.slice(0, 3)).toEqual([7, 5, 123_456]);
  expect(kept.filter((at) => at % 1_000 === 7)).toHaveLength(150);
  expect(kept.filter((at) => at % 3 === 0).length / kept.length).toBeCloseTo(1 / 3, 2);
});

test("a sample of long rows is bounded in bytes, also if they are markup", () => {
  const table = tableOf(
    Array.from({ length: 20_000 }, () => ({ text: "<".repeat(300) })),
    () => false,
  );
  const kept = rowsThatFit(table, rowsByPriority(table, []));
  expect(kept.length * 1_800).toBeLessThan(reportLimits.tableBytes);
  expect(kept.length).toBeGreaterThan(6_000);
});

test("a curve keeps its spikes, and an image is the means of its blocks", () => {
  const data = new Float64Array(10_000).fill(1);
  data.set([Number.NaN, 1, -7, 50], 4_320);
  const { indexes = [], values } = createArrayPreview(0, { name: "a", shape: [1, 10_000], data });
  expect([indexes[values.indexOf(-7)], indexes[values.indexOf(50)]]).toEqual([4_322, 4_323]);
  expect(values.length).toBeLessThanOrEqual(reportLimits.curvePoints);
  const rows = Float64Array.from({ length: 3 * 2 * 128 }, (_, at) => at);
  const image = createArrayPreview(0, { name: "b", shape: [3, 2, 128], data: rows });
  expect([image.image?.width, image.values.length, image.values[0], image.values[64]]).toEqual([
    64, 128, 0.5, 128.5,
  ]);
});

test("the command line has no values of environment variables", () => {
  const words = [
    "map",
    "-i",
    "N=1,2",
    "--env",
    "A=secret",
    "--env=B=secret",
    "--prologue",
    "export c=secret",
  ];
  const line = commandLine([
    "/bin/node",
    "/x/acme.js",
    ...words,
    "--then=curl secret",
    "-c",
    "env KEY=secret fit {N}",
  ]);
  expect(line).not.toContain("secret");
  expect(line).toMatch(/^acme map -i N=1,2 --env 'A=…' .* 'env KEY=… fit \{N\}'$/);
});
