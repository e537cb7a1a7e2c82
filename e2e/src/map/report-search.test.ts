// The reports of scikit-learn's searches in a real browser, compared with `cv_results_` and `best_index_`.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { ResultsPage } from "@acme/protocol/dashboard";
import { execa } from "execa";
import { expect, onTestFinished } from "vitest";
import { TestBrowser, textOf } from "../dashboard/browser.js";
import { installShared } from "../harness/python-environments.js";
import { pythonProject } from "../python/installed.js";
import { itInSoak } from "../soak-mode.js";

type Expected = Record<string, { best: number; means: string[]; stds: string[] }>;

const numbers = (cells: readonly unknown[] = []) => cells.map(Number);

itInSoak("shows a search as scikit-learn ranks it", { timeout: 300_000 }, async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = mkdtempSync(join(tmpdir(), "acme-report-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const { stdout } = await execa(
    installShared("scikit-learn").python,
    [join(pythonProject, "tests/joblib_backend/searches.py")],
    { cwd, env: { PYTHONPATH: join(pythonProject, "src") } },
  );
  const open = (name: string) => browser.open(pathToFileURL(join(cwd, `${name}.html`)).href);
  for (const [name, { best, means, stds }] of Object.entries(JSON.parse(stdout) as Expected)) {
    const html = readFileSync(join(cwd, `${name}.html`), "utf8");
    const { search }: ResultsPage = JSON.parse(/id="results"[^>]*>([^<]*)/.exec(html)?.[1] ?? "");
    const scores = search?.candidates.map((one) => one.scores[0]);
    expect(search?.best, name).toBe(best);
    expect(numbers(scores?.map((one) => one?.mean)), name).toEqual(numbers(means));
    expect(numbers(scores?.map((one) => one?.std)), name).toEqual(numbers(stds));
  }

  const page = await open("failing");
  expect(await textOf(page, ".summary")).toMatch(/with failures.* Failed 6 .* 6 of 18 fits failed/);
  expect(await textOf(page, ".best")).toMatch(
    /^Best candidate: C = 10, gamma = \S+ Mean score 0.9/,
  );
  expect(await textOf(page, ".causes")).toMatch(/6 × InvalidParameterError: The 'C'.* C = -1\./);
  expect(await textOf(page, ".calls thead")).toMatch(/ C gamma fold test_scores /);
  expect(await textOf(page)).not.toMatch(/ndarray|Highest/);
  await page.locator(".candidates").getByRole("button", { name: "failed" }).first().click();
  expect(await textOf(page, "dialog")).toMatch(/Traceback .*validate_parameter_constraints/);
  await page.keyboard.press("Escape");
  await page.getByLabel("Search calls").fill("C = 0.1");
  await expect.poll(() => page.locator(".candidates tbody tr").count()).toBe(2);
  expect(await textOf(page, ".best")).toContain("C = 10");

  expect(await textOf(await open("ties"), ".best")).toContain("scikit-learn takes the first");
  expect(await textOf(await open("scored"), ".best")).toMatch(/C = -1 .*3 of 3 fits failed/);
  expect(await textOf(await open("function"), ".best")).toMatch(/^No best.* function of yours/);
  expect(await textOf(await open("halving"), ".best")).toMatch(/^No best.* one round/);
  expect(await textOf(await open("plain"), ".extremes")).toMatch(/^Mean test_scores: .*3 calls/);
  expect(await textOf(await open("curve"), ".extremes")).toMatch(/with train = 60 \(2 calls/);
  expect(browser.complaints).toEqual([]);
});
