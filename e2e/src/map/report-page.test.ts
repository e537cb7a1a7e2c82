// The report of a run in a real browser: its interactive features, and the escaping of
// user-supplied text.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { TestBrowser, textOf } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";

const markup = "</script><img src=x onerror=alert(1)>";
const formula = "=1+1";

const sweep = `export function train({ lr, name }) {
  console.log("log of", name);
  if (lr > 0.2) throw new RangeError("diverged: " + name);
  const size = name.length;
  const weights = { data: [size, 0, 1, -lr], shape: [2, 2] };
  return { loss: size + lr, ["<i>"]: -size, curve: [size, lr, 0], weights };
}`;

it("a detached run writes a report, which sorts, filters and plots", async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = mkdtempSync(join(tmpdir(), "acme-report-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, "sweep.mjs"), sweep);
  const acme = new AcmeCommand(cwd, { A_SECRET: "not-for-readers" });
  const inputs = ["-i", "lr=0.1,0.2,0.3", "-i", `name=${JSON.stringify([markup, formula])}`];
  const how = [
    "-o",
    "out",
    "--local",
    "-w",
    "1",
    "--detach",
    "--then",
    "cp out/report.html mailed.html",
  ];
  await acme.run("map", "./sweep.mjs#train", "--grid", ...inputs, ...how);
  await acme.run("results", "out", "--wait");
  expect(readFileSync(join(cwd, "mailed.html"), "utf8")).not.toMatch(/not-for-readers|token=/);
  const page = await browser.open(pathToFileURL(join(cwd, "mailed.html")).href);
  const calls = () => page.locator(".calls tbody td:first-child").allInnerTexts();
  const button = (name: string) => page.getByRole("button", { name, exact: true });

  expect(await textOf(page, ".summary")).toMatch(/finished, with failures.* Done 4 Failed 2 /);
  expect(await textOf(page, ".extremes")).toContain(
    `Lowest loss: 4.1 in call 1 (lr = 0.1, name = ${formula})`,
  );
  await expect.poll(() => page.locator('.plots [aria-label="cell"] rect').count()).toBe(4);
  expect(await page.locator(".arrays canvas").count()).toBe(4);
  expect(await textOf(page, ".causes")).toMatch(
    /2 × RangeError: diverged.* In common: lr = 0.3. Every such/,
  );

  await button("loss").click();
  await expect.poll(calls).toEqual(["1", "3", "0", "2", "4", "5"]);
  await button("loss").click();
  await expect.poll(calls).toEqual(["2", "0", "3", "1", "4", "5"]);
  await page.getByLabel("Search calls").fill("loss < 10");
  await expect.poll(calls).toEqual(["3", "1"]);
  await expect.poll(() => page.locator('.plots [aria-label="cell"] rect').count()).toBe(2);
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    button("Download CSV").click(),
  ]);
  expect(readFileSync(await download.path(), "utf8")).toMatch(
    /^call,lr,.*\n3,0.2,'=1\+1,4.2,-4,done,.*\n1,.*\n$/,
  );
  await page.getByLabel("Search calls").fill('"no such word"');
  await page.getByText("No call matches").waitFor();
  await page.getByLabel("Search calls").fill("IMG");
  await page.getByLabel("Status", { exact: true }).first().selectOption("failed");
  await expect.poll(calls).toEqual(["4"]);

  await page.locator(".calls tbody tr").click();
  const details = await textOf(page, "dialog");
  for (const start of ["name", "RangeError: diverged:", "log of"])
    expect(details).toContain(`${start} ${markup}`);
  expect(details).toMatch(/sweep\.mjs.* acme debug \S+out 4/);
  expect(await page.locator("img, i:not(.meter i)").count()).toBe(0);
  await page.keyboard.press("Escape");

  await page.getByLabel("Status", { exact: true }).first().selectOption("");
  await page.getByText(/^Columns/).click();
  await page.getByRole("checkbox", { name: "loss" }).uncheck();
  await page.getByRole("checkbox", { name: "host" }).check();
  expect(await textOf(page, ".calls thead")).toMatch(/^call lr name <i> status seconds host error/);
  await page.getByLabel("Plot", { exact: true }).selectOption({ label: "<i>" });
  await page.getByLabel("against", { exact: true }).selectOption({ label: "lr" });
  const point = page.locator('svg[aria-label="<i> against lr"] circle').first();
  await point.hover({ force: true });
  await page.locator('.plots [aria-label="tip"] text').waitFor();
  await point.click({ force: true });
  expect(await textOf(page, "dialog h1")).toBe("Call 0: done");
  expect(browser.complaints).toEqual([]);
});

it("averages over seeds, and draws spectra against their frequencies", async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = mkdtempSync(join(tmpdir(), "acme-report-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const source = `const losses = { open: [1, 8, 9], closed: [3, 5, NaN] };
    export const fit = ({ eyes, seed }) => ({ loss: losses[eyes][seed], power: [seed, 5, 9], freqs: [8, 10, 12] });`;
  writeFileSync(join(cwd, "fit.mjs"), source);
  const acme = new AcmeCommand(cwd, {});
  await acme.run(
    ..."map ./fit.mjs#fit --grid -i eyes=open,closed -i seed=0:3 -o out --local -w 1".split(" "),
  );
  const { stdout } = await acme.run("results", "out", "--report");
  const page = await browser.open(pathToFileURL(stdout).href);
  expect(await textOf(page, ".extremes")).toContain(
    "Not counted: 4 ± 13 with eyes = closed, since 1 of 3 calls gave NaN.",
  );
  const labels = (panel: string) =>
    page.locator(`${panel} [aria-label="x-axis tick label"] text`).allTextContents();
  await expect.poll(() => labels(".plots")).toEqual(["open", "closed"]);
  await page.getByLabel("Axis of power").selectOption("freqs");
  await expect
    .poll(() => labels('[aria-label="power of each call"]'))
    .toEqual(["8", "9", "10", "11", "12"]);
  const extremes = () => textOf(page, ".extremes");
  await page.getByLabel("Search calls").fill("eyes = open");
  await expect.poll(extremes).toContain("Lowest mean loss: 6 ± 11 with eyes = open (3 calls)");
  await page.getByLabel("Search calls").fill("seed > 0");
  await expect.poll(extremes).toContain("Lowest loss: 5 in call 4");
  expect(await textOf(page, ".plots")).toContain("These are single calls.");
  await page.getByLabel("Search calls").fill("");
  await page.getByRole("button", { name: "Show single calls" }).click();
  expect(await textOf(page, ".extremes")).toContain("Lowest loss: 1 in call 0");
  expect(browser.complaints).toEqual([]);
});

it("gives long names a row each, in the given order, and rounds a mean like its interval", async (context) => {
  await using browser = await TestBrowser.start(context);
  const cwd = mkdtempSync(join(tmpdir(), "acme-report-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(
    join(cwd, "fit.mjs"),
    "export default ({ model, fold }) => model.length / 7 + fold / 100",
  );
  const names = ["raw", "pca50", "pca100", "whitened"].map(
    (end) => `gradient_boosting_with_features_${end}`,
  );
  const acme = new AcmeCommand(cwd, {});
  await acme.run(
    ...`map ./fit.mjs --grid -i model=${names} -i fold=0:3 -o out --local -w 1`.split(" "),
  );
  const { stdout } = await acme.run("results", "out", "--report");
  const page = await browser.open(pathToFileURL(stdout).href);
  expect(await textOf(page, ".extremes")).toContain("Highest mean result_0: 5.724 ± 0.025");
  const labels = page.locator('.plots [aria-label="y-axis tick label"] text');
  await expect.poll(() => labels.allTextContents()).toEqual(names);
});
