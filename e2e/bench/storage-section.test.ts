// The section on storing results compares each figure of acme with the peer's figure on the same terms.
import { expect, it } from "vitest";
import { sectionOf } from "./own-suite.js";
import type { Result } from "./run-workload.js";
import { everydaySuite, storageSuite } from "./storage-section.js";
import { tableOf } from "./table.js";

const spread = (median: number) => ({ median, min: median, max: median, count: 1 });

const figures: Result["figures"] = {
  "JavaScript (s)": { acme: spread(8) },
  "Python (s)": { acme: spread(10) },
  "JavaScript, linked and not synced (s)": { acme: spread(1) },
  "Python, linked and not synced (s)": { acme: spread(4) },
  "JavaScript, a worker's peak above idle (results per slot)": { acme: spread(1.2) },
  "Python, a worker's peak above idle (results per slot)": { acme: spread(1.1) },
  "returned (s)": { dask: spread(2), floor: spread(7) },
  "on disk (s)": { dask: spread(5), floor: spread(7) },
  "from the shell (s)": { acme: spread(2), dask: spread(6), joblib: spread(3), node: spread(1) },
  "list (s)": { acme: spread(0.1), joblib: spread(1) },
  "table (s)": { acme: spread(0.2), joblib: spread(1) },
  "CPU time (s)": { acme: spread(6), floor: spread(4) },
  "first map (s)": { acme: spread(2), joblib: spread(1) },
  "later map (s)": { acme: spread(0.2), dask: spread(0.3), joblib: spread(0.01) },
};

const table = tableOf({ systems: ["acme", "dask", "floor", "joblib", "node"], figures });
const recordOf = (commit: string) => `- commit: ${commit}\n- machine: any\n\n${table}`;
const workloads = [...storageSuite.workloads, ...everydaySuite.workloads];
const record = new Map(workloads.map((name) => [name, recordOf("a")]));

it("computes each ratio against the matching figure of the peer", () => {
  const text = sectionOf(storageSuite, record).join("\n").replace(/ +/g, " ");
  expect(text).toContain("| 30 × 50 MB, Python | 10 s | ACME, until on disk | 5 s | 0.50× |");
  expect(text).toContain("| 30 × 50 MB, Python | 10 s | two synced copies | 7 s | 0.70× |");
  expect(text).toContain("| 30 × 50 MB, JavaScript | 1 s | ACME | 2 s | 2.00× |");
  expect(text).toMatch(/1\.20 results per slot .* JavaScript, and at 1\.10 for Python/);
});

it("shows each everyday map with its ratio", () => {
  const text = sectionOf(everydaySuite, record).join("\n").replace(/ +/g, " ");
  expect(text).toContain("a later map of 8 calls | 0.2 s | ACME | 0.3 s | 1.50× |");
  expect(text).toContain("`table()` of 10,000 | 0.2 s | joblib with `Memory` | 1 s | 5.00× |");
  expect(text).toContain("from the shell | 2 s | ACME | 6 s | 3.00× |");
  expect(text).toContain("1 GB (CPU time) | 6 s | into a file | 4 s | 0.67× |");
});

it("refuses figures of different runs", () => {
  const mixed = new Map(record).set("storage-tiny", recordOf("b"));
  expect(() => sectionOf(everydaySuite, mixed)).toThrow("pnpm bench everyday renews them");
});
