// Renders the record of the suite `notebook` as its section of the benchmark page.
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { circumstances } from "#e2e/harness/circumstances.js";
import { readSections, renewSection, summaryPath } from "#e2e/harness/summary.js";
import { recordedSuiteOf } from "./headlines.js";
import { notebookFigures, notebookSuite } from "./notebook-section.js";
import { sectionOf } from "./own-suite.js";
import { tableOf } from "./table.js";
import { suites } from "./workloads/index.js";

const spread = (median: number) => ({ median, min: median / 2, max: median * 2, count: 3 });

const figures = {
  [notebookFigures.time]: { acme: spread(4), dask: spread(6) },
  [notebookFigures.anonymous]: { acme: spread(1.5), dask: spread(6) },
  [notebookFigures.proportional]: { acme: spread(2.5), dask: spread(7) },
};

it("shows the recorded time and memory next to ACME's", () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-record-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const record = join(folder, "record.md");
  copyFileSync(summaryPath("bench-notebook"), record);
  const origin = circumstances({ "esi-acme": "1.2" });
  for (const { name } of suites.notebook!) {
    expect(recordedSuiteOf(name)?.record).toBe("bench-notebook");
    renewSection(record, name, [origin, tableOf({ systems: ["acme", "dask"], figures })]);
  }
  const text = sectionOf(notebookSuite, readSections(record)).join("\n").replace(/ +/g, " ");
  expect(text).toMatch(/^Measured on .* with esi-acme 1\.2/);
  expect(text).toContain("| 400 × 557 kB | 4 s | 6 s | 1.50× |");
  expect(text).toContain("| 1 GB shared: anonymous memory | 1.5 GB | 6 GB | 4.00× |");
  expect(text).toContain("| 1 GB shared: PSS | 2.5 GB | 7 GB | 2.80× |");
});
