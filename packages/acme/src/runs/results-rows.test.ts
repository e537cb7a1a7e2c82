// The best rows and the report of a run, from a real folder.
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { grid, ParallelMap, tidy, writeReport } from "@acme/map";
import type { ResultsPage } from "@acme/protocol/dashboard";
import { readResults } from "@acme/runs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { displayWidth } from "../terminal-text.js";
import { resultsCommand } from "./results-report.js";
import { alignedRows } from "./results-rows.js";

const folder = mkdtempSync(join(tmpdir(), "acme-rows-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeAll(async () => {
  function train({ size, path }: { size: string; path: string }) {
    if (size === "9" && path.endsWith("2"))
      throw new RangeError("diverged, see http://h/?token=abc");
    return { loss: size === "-1" ? Number.NaN : Number(size) / 3, curve: [1, Number(size)] };
  }
  const path = ["/a/very/long/path/to/数据/sub-10", "/a/very/long/path/to/数据/sub-2"];
  const options = {
    local: true,
    nWorkers: 1,
    progress: false,
    logfile: false,
    onError: "continue",
  } as const;
  await new ParallelMap(train, grid({ size: ["10", "9", "-1"], path })).compute({
    ...options,
    outputDir: folder,
  });
});

test("rows sort by number, then NaN, with failed calls last in both directions", async () => {
  const results = await readResults(folder);
  const calls = async (sort: string, head?: number) =>
    (await results.rows({ sort, head })).map(({ call }) => call);
  expect(await calls("loss")).toEqual([2, 0, 1, 4, 5, 3]);
  expect(await calls("-loss")).toEqual([0, 1, 2, 4, 5, 3]);
  expect(await calls("size")).toEqual([4, 5, 2, 0, 1, 3]);
  expect(await calls("path", 2)).toEqual([1, 5]);
  let csv = "";
  for await (const text of results.text("csv", { sort: "loss", head: 1 })) csv += text;
  expect(csv).toMatch(/^call,size,path,loss,.*\n2,"9",.*,3,done.*\n$/);
  await expect(calls("lost")).rejects.toThrow(/no column "lost".*call, size, path, loss/);
});

test("the aligned table fits the terminal, and keeps the sorted column and the ends of paths", async () => {
  const results = await readResults(folder);
  const rows = await results.rows({ sort: "-loss" });
  const { lines, hidden } = alignedRows(results, rows, { sort: "-loss", width: 44 });
  expect(Math.max(...lines.map(displayWidth))).toBeLessThanOrEqual(44);
  expect(lines[0]).toMatch(/^call +size +path +loss +status$/);
  expect(lines[1]).toMatch(/^ {3}0 {4}10 .*….*sub-10 +3\.33333 {2}done$/);
  expect(hidden).toEqual(["seconds", "error"]);
});

test("the summary shows a grid by its axes, the time and the slowest call", async () => {
  let text = "";
  await resultsCommand(folder, {}, (more) => {
    text += more;
  });
  expect(text).toMatch(/a grid of size × path \(3 × 2\)\n +size: 10, 9, -1\n/);
  expect(text).toMatch(/\ntime .* s in all calls.*\nslowest +call \d \(size: /);
  expect(text).toMatch(/ log \S+ 3, or .* debug \S+ 3\n/);
});

const pageIn = (path: string): ResultsPage =>
  JSON.parse(/id="results">(.*?)<\/script>/s.exec(readFileSync(path, "utf8"))![1]!);

test("a report still shows all values after tidy", async () => {
  const outputDir = join(folder, "tidied");
  const map = new ParallelMap((x: number) => [Float32Array.of(x, 2), x / 2], [1, 3]);
  await map.compute({ debug: true, progress: false, logfile: false, outputDir });
  await tidy(map);
  const { columns, previews } = pageIn(await writeReport(map));
  expect(columns[2]).toEqual({ name: "result_1", role: "result", values: [0.5, 1.5] });
  expect(previews.map(({ values }) => values)).toEqual([
    [1, 2],
    [3, 2],
  ]);
});

test("warns about results of an earlier version of the code", async () => {
  const options = {
    debug: true,
    progress: false,
    logfile: false,
    outputDir: join(folder, "mixed"),
  } as const;
  await new ParallelMap(
    function f(x: number) {
      return x + 1;
    },
    [1, 2],
  ).compute(options);
  const edited = new ParallelMap(
    function f(x: number) {
      return x * 100;
    },
    [1, 2],
  );
  await edited.compute({ ...options, resume: { acceptNewCode: true, redo: [1] } });
  expect(pageIn(await writeReport(edited)).warnings.join()).toContain(
    "earlier version of the code made 1 of the 2",
  );
});

test("a report has no token or linked file, and replaces only a report", async () => {
  const other = join(folder, "notes.html");
  writeFileSync(other, "private");
  await mkdir(join(folder, ".acme/logs"), { recursive: true });
  symlinkSync(other, join(folder, ".acme/logs/train_0.log"));
  const page = pageIn(await writeReport(folder));
  expect(page).toMatchObject({ state: "failed", counts: { done: 5, failed: 1, missing: 0 } });
  expect(page.columns[3]?.values).toEqual([10 / 3, 10 / 3, 3, null, "NaN", "NaN"]);
  expect(page.previews.find(({ call }) => call === 2)).toMatchObject({
    name: "curve",
    values: [1, 9],
  });
  expect(JSON.stringify(page)).not.toMatch(/token=abc|"private/);
  expect(await writeReport(folder)).toBe(join(folder, "report.html"));
  await expect(writeReport(folder, { file: other })).rejects.toThrow(/is not a report/);
  expect(readFileSync(other, "utf8")).toBe("private");
});
