// The dashboard of a map in a real browser. It speaks of calls, their inputs and their own tracebacks, and its
// layout stays as it is while one watches.
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Page } from "playwright-core";
import { expect, it } from "vitest";
import { command, startMs, TestFolder } from "../cluster-processes/processes.js";
import { NamedCluster } from "../harness/named-cluster.js";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { TestBrowser, textOf } from "./browser.js";

const sources = {
  "fit.py": `import time
def fit(x):
    time.sleep(0.3)
    if x == 71: raise ValueError("diverged")
    return x`,
  "fit.mjs": `export async function fit(x) {
  await new Promise((resolve) => setTimeout(resolve, 300));
  if (x === 71) throw new RangeError("diverged");
  return x;
}`,
  "fit.sh": 'sleep 0.3; if [ "$1" = 71 ]; then echo diverged >&2; exit 3; fi',
};

/** A cluster with its dashboard open, and a folder for maps. */
async function watch(browser: TestBrowser, cluster: NamedCluster, folder: TestFolder) {
  const { stdout: link } = await cluster.acme("status", cluster.name);
  const page = await browser.open(link);
  const map = (...words: string[]) =>
    command("acme", ["map", "-o", "out", "--cluster", cluster.folder, ...words], [], {
      cwd: folder.path,
    });
  return { link, page, map };
}

/** Clicks the first row of the task stream at a share of its length, and returns the text of the details. */
async function openBar(page: Page, share: number): Promise<string> {
  await page.keyboard.press("Escape");
  const canvas = page.locator(".plot canvas");
  const { width = 0 } = (await canvas.boundingBox()) ?? {};
  const gutter = 120;
  await canvas.click({ position: { x: gutter + share * (width - gutter), y: 10 } });
  await page.waitForURL(/key=/);
  await page.locator(".drawer pre").first().waitFor();
  return textOf(page, ".drawer");
}

it.for(
  firstInCi(1, [
    [
      "Python",
      ["fit.py#fit"],
      /Traceback \(most recent call last\).*fit\.py", line 4.*ValueError: diverged/,
    ],
    [
      "JavaScript",
      ["fit.mjs#fit"],
      /RangeError: diverged at fit \(\S+fit\.mjs:3:\d+\) All failures/,
    ],
    ["a program", ["--command", "sh fit.sh {0}"], /Traceback .*3.*diverged/],
  ] as const),
)(
  "a bar gives its call, inputs and traceback in %s",
  async ([language, target, traceback], context) => {
    await using browser = await TestBrowser.start(context);
    await using cluster = await new NamedCluster("bars").started();
    using folder = new TestFolder();
    for (const [name, text] of Object.entries(sources)) writeFileSync(folder.file(name), text);
    cluster.startWorkers(1);
    const { page, map } = await watch(browser, cluster, folder);
    expect((await map("-i", "70,71", ...target)).stderr).toContain("1 of 2 calls");
    await expect.poll(async () => (await cluster.status()).functions).toEqual([]);
    await page.reload();
    await page.getByRole("button", { name: "Whole run" }).click();
    expect(await openBar(page, 0.05)).toMatch(
      /Call 0 done .* Duration [\d.]+ m?s Inputs \D*70\D*$/,
    );
    const failed = await openBar(page, 0.93);
    expect(failed).toMatch(/Call 1 failed .* Inputs \D*71\D* Traceback/);
    expect(failed).toMatch(traceback);
    expect(failed).not.toMatch(
      /forgotten|-map[0-9a-f]{32}|transitions|Dependen|\/packages\/|CallsFailed/,
    );
    await page.keyboard.press("Escape");
    const profileLinks = page.locator('main a[href*="profile"]');
    expect(await profileLinks.count()).toBe(language === "JavaScript" ? 1 : 0);
    await page.getByRole("link", { name: "Failures", exact: true }).click();
    expect(await textOf(page, ".kinds tbody")).toMatch(/ \d\d:\d\d:\d\d \d\d:\d\d:\d\d 1$/);
    expect(browser.complaints).toEqual([]);
  },
);

/** The boxes of all panels, and of the columns of their tables. */
const layoutOf = (page: Page): Promise<string> =>
  page.evaluate(`JSON.stringify([...document.querySelectorAll(".panel:not(.advice), .plot, th")]
    .map((one) => one.getBoundingClientRect())
    .map(({ x, y, width, height }) => [x, y, width, height].map(Math.round)))`);

itInSoak(
  "times the calls that a resumed map makes, and stays steady meanwhile",
  async (context) => {
    await using browser = await TestBrowser.start(context);
    using folder = new TestFolder();
    const source = `import time
def fit(x):
    time.sleep(0 if x < 52 else 2)`;
    writeFileSync(folder.file("fit.py"), source);
    const earlier = "map fit.py#fit -i 0:52 -o out --local -w 1".split(" ");
    await command("acme", earlier, [], { cwd: folder.path });
    await using cluster = await new NamedCluster("steady").started();
    cluster.startWorkers(2);
    const { link, page, map } = await watch(browser, cluster, folder);
    const narrow = await browser.open(link);
    await narrow.setViewportSize({ width: 400, height: 800 });
    const running = map("fit.py#fit", "-i", "0:68", "--update");
    const row = () => textOf(page, ".functions tbody");
    await expect.poll(row, { timeout: startMs }).toMatch(/^fit 5[4-9] of 68 /);
    await page.getByText("All threads are busy with fit").waitFor();
    for (const one of [page, narrow]) await one.locator(".time-chart").first().waitFor();
    expect(await textOf(page, ".advice")).not.toContain("profile");
    const layouts = [new Set<string>(), new Set<string>()];
    const longest = new Set<string>();
    for (let turn = 0; turn < 40; turn++, await sleep(100)) {
      for (const [at, one] of [page, narrow].entries()) layouts[at]?.add(await layoutOf(one));
      longest.add(await textOf(page, ".longest"));
    }
    expect(layouts.map((seen) => [...seen].slice(1))).toEqual([[], []]);
    expect([...longest].join()).toMatch(/fit call (\d+) \1 /);
    expect((await running).exitCode).toBe(0);
    await expect.poll(row).toMatch(/^fit 68 of 68 0 0 0 2\.\d s$/);
    expect(await textOf(page, ".functions thead")).toContain("per call");
    await page.reload();
    await expect.poll(row).toMatch(/ 2\.\d s$/);
    expect(await textOf(page, ".headline")).toMatch(/done 68 of 68 calls .* calls per second/);
    expect(browser.complaints).toEqual([]);
  },
);
