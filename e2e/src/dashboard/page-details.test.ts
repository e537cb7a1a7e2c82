// The dashboard's views of failures, tasks, workers, the graph, the profile and events, in a real
// browser. They match the program's state, and escape user-supplied text.
import { Client, type Future, ParallelMap } from "@acme/acme";
import type { Page } from "playwright-core";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { NamedCluster } from "../harness/named-cluster.js";
import { TestBrowser, textOf } from "./browser.js";

const noNumber = /NaN|undefined|\bnull\b|Infinity|\[object/;

/** The dashboard as the owner of the cluster opens it. */
async function dashboardOf(cluster: NamedCluster, browser: TestBrowser): Promise<Page> {
  const { stdout: link } = await cluster.acme("status", cluster.name);
  return browser.open(link);
}

const show = (page: Page, view: string): Promise<unknown> =>
  page.evaluate(`location.hash = ${JSON.stringify(`#/${view}`)}`);

it("finds the third failure, its task and its worker", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("failures").started();
  cluster.startWorkers(1);
  await using client = await Client.connect({ schedulerFile: cluster.contactFile });
  const parse = (row: number) => {
    if (row % 2 === 0)
      throw new RangeError(`row ${row} has <b>no</b> columns <img src=x onerror=x()>`);
    return row;
  };
  const report = (row: number) => row;
  const futures = client.map(parse, [[0, 1, 2, 3, 4, 5, 6, 7]]);
  const after = client.submit(report, [futures[4]!]);
  await Promise.allSettled([...futures, after].map((future) => future.result()));
  const page = await dashboardOf(cluster, browser);
  await show(page, "failures");
  await page.getByText("4 failures, 1 kind of error").waitFor();
  const kind = page.getByRole("row", { name: /parse/ });
  expect(await kind.innerText()).toMatch(
    /^4\s+parse\s+RangeError: row … has <b>no<\/b> columns <img/,
  );
  const third = page.locator(".incidents > li").nth(2);
  await third.locator("summary").click();
  expect(await third.innerText()).toContain("RangeError: row 4 has <b>no</b> columns <img src=x");
  expect(await third.innerText()).toContain("Arguments\n4");
  await third.getByRole("link", { name: futures[4]!.key }).click();
  const drawer = page.locator(".drawer");
  await drawer.getByText("It failed: RangeError: row 4 has <b>no</b>").waitFor();
  expect(await textOf(page, ".drawer")).toMatch(/Dependents 1 task report-\S+ failed/);
  expect(await page.locator("b:text-is('no'), img").count()).toBe(0);
  await drawer
    .getByRole("link", { name: /:\/\/127/ })
    .first()
    .click();
  await drawer.getByText("Idle.").waitFor();
  expect(await textOf(page, ".drawer")).toMatch(/parse 4 \d+ B/);
  expect(await textOf(page)).not.toMatch(noNumber);
  await page.keyboard.press("Escape");
  await drawer.waitFor({ state: "detached" });
  await page.getByPlaceholder("Search errors").fill("row 6");
  expect(await page.locator(".incidents > li").count()).toBe(1);
  expect(browser.complaints).toEqual([]);
});

it("counts a map's failed calls correctly, and shows their inputs and output", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("map-failures").started();
  cluster.startWorkers(2);
  await using client = await Client.connect({ schedulerFile: cluster.contactFile });
  const align = (sample: number, k: number) => {
    console.log(`reading <i>${sample}</i>`);
    if (sample % 3 === 1) throw new Error(`sample ${sample} has no reads`);
    return sample * k;
  };
  const map = new ParallelMap(
    align,
    Array.from({ length: 60 }, (_, i) => i),
    7,
  );
  const error = await map.compute({ client, output: "memory", verbose: false }).catch((e) => e);
  expect(error.failedIndexes).toHaveLength(20);
  const page = await dashboardOf(cluster, browser);
  await show(page, "failures");
  await page.getByText("20 failures, 1 kind of error").waitFor();
  const kind = page.getByRole("row", { name: /align/ });
  expect(await kind.innerText()).toMatch(/^20\s+align\s+Error: sample … has no reads/);
  const third = page.locator(".incidents > li").nth(2);
  await third.locator("summary").click();
  // The third that happened; the program has them in the order of its inputs.
  const index = Number(/call (\d+)/.exec(await third.innerText())?.[1]);
  expect(error.failedIndexes).toContain(index);
  expect(await third.innerText()).toContain(`Inputs\n${index}, 7`);
  expect(await third.innerText()).toContain(`Last output\nreading <i>${index}</i>`);
  const inputs = await page.locator(".incidents summary .inputs").allInnerTexts();
  expect(inputs.sort()).toEqual(error.failedIndexes.map((i: number) => `${i}, 7`).sort());
  await page.getByRole("link", { name: "Overview" }).click();
  await expect.poll(() => textOf(page, ".headline")).toMatch(/done 40 of 60 .* failed 20 see why/);
  await page.getByRole("row", { name: /^align .* 40 of 60 0 0 20/ }).waitFor();
  expect(await textOf(page)).not.toMatch(noNumber);
  expect(browser.complaints).toEqual([]);
});

it("draws tasks, then functions, and shows why a task waits", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("graph").started();
  await using client = await Client.connect({ schedulerFile: cluster.contactFile });
  const load = (i: number) => i;
  const sum = (a: number, b: number) => a + b;
  const loaded = client.map(load, [[0, 1, 2, 3]]);
  const sums = [client.submit(sum, [loaded[0]!, loaded[1]!]), client.submit(sum, [loaded[2]!, 5])];
  const page = await dashboardOf(cluster, browser);
  await show(page, "graph");
  const nodes = page.locator(".graph .node");
  await expect.poll(() => nodes.count()).toBe(6);
  const lines = await page.locator(".graph path").first().getAttribute("d");
  expect(lines?.match(/M/g)).toHaveLength(3);
  await page.locator(`.node[title^="${sums[0]!.key}"]`).click();
  const drawer = page.locator(".drawer");
  await drawer.getByText("waiting for dependencies").waitFor();
  expect(await textOf(page, ".drawer")).toMatch(
    /Waiting for 2 input\(s\).* Dependencies 2 tasks load/,
  );
  await drawer.getByRole("link", { name: loaded[1]!.key }).click();
  await drawer.getByText("Dependents 1 task").waitFor();
  cluster.startWorkers(1);
  expect(await Promise.all(sums.map((future) => future.result()))).toEqual([1, 7]);
  await drawer.getByText("Finished; the result").waitFor();
  await page.keyboard.press("Escape");
  await page.getByLabel("Function").selectOption("sum");
  await expect.poll(() => nodes.count()).toBe(5);
  const more = client.map(load, [Array.from({ length: 5000 }, (_, i) => i)]);
  await Promise.all(more.map((future) => future.result()));
  await show(page, "graph");
  await page.getByText("2 functions of 5,006 tasks").waitFor();
  const texts = ["load\n5,004 of 5,004 done", "sum\n2 of 2 done"];
  await expect.poll(() => nodes.allInnerTexts(), { timeout: 10_000 }).toEqual(texts);
  await nodes.first().focus();
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("Enter");
  await page.getByText("dependents of sum").waitFor();
  await show(page, "events");
  await page.getByPlaceholder("Search this log").fill("WORKER");
  expect(await page.locator(".log > li").allInnerTexts()).toEqual([
    expect.stringMatching(/^\d\d:\d\d:\d\d\s+worker \S+ \(.*\) with 1 thread$/),
  ]);
  expect(await textOf(page)).not.toMatch(noNumber);
  expect(browser.complaints).toEqual([]);
});

it("profiles functions while the profile view is open", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("profile").started();
  cluster.startWorkers(1);
  await using client = await Client.connect({ schedulerFile: cluster.contactFile });
  expect(await client.submit((x: number) => x, [1]).result()).toBe(1);
  const page = await dashboardOf(cluster, browser);
  await show(page, "profile");
  await page.getByText("No tasks are running.").waitFor();
  const spin = (ms: number) => {
    const until = performance.now() + ms;
    function sumOfRoots() {
      let sum = 0;
      for (let i = 0; i < 1e5; i++) sum += Math.sqrt(i);
      return sum;
    }
    let sum = 0;
    while (performance.now() < until) sum += sumOfRoots();
    return sum;
  };
  const futures = client.map(spin, [new Array(1000).fill(100)]);
  const frame = page.locator(".frame", { hasText: "sumOfRoots" });
  await frame.first().waitFor();
  const samples = async () =>
    Number(/([\d,]+) samples? of 1 worker/.exec(await textOf(page))?.[1]?.replaceAll(",", ""));
  const before = await samples();
  expect(await frame.first().locator("title").textContent()).toMatch(
    /^sumOfRoots\n\S+page-details\.test\.ts:\d+\n\d+ %, \d+ samples?$/,
  );
  await frame.first().focus();
  await page.keyboard.press("Enter");
  await expect.poll(samples, { timeout: 10_000 }).toBeGreaterThan(before);
  // What was enlarged has stayed so.
  const widths = await page
    .locator(".frame rect")
    .evaluateAll((all) => all.map((one) => Math.round(one.getBoundingClientRect().width)));
  expect(new Set(widths.slice(0, 3)).size).toBe(1);
  await page.getByRole("button", { name: "sumOfRoots" }).click();
  await page.getByText(/call.* found, with \d+ % of the time/).waitFor();
  expect(await textOf(page)).not.toMatch(noNumber);
  expect(browser.complaints).toEqual([]);
  await client.cancel(futures);
});

it("shows the same details in a report, without a scheduler", async (context) => {
  await using browser = await TestBrowser.start(context);
  using folder = new TestFolder();
  const file = folder.file("report.html");
  {
    await using cluster = await new NamedCluster("report").started();
    await using client = await Client.connect({ schedulerFile: cluster.contactFile });
    cluster.startWorkers(1);
    await client.waitForWorkers(1);
    const check = (i: number) => {
      for (const until = Date.now() + 300; Date.now() < until; );
      if (i === 2) throw new Error("</script><b>two</b>");
      return i;
    };
    const sum = (a: number, b: number) => a + b;
    // Still wanted when the report is made: nothing else is in its graph.
    const futures: Future<unknown>[] = [];
    await client.report(file, async () => {
      cluster.startWorkers(1);
      const checked = client.map(check, [[0, 1, 2, 3]]);
      const last = client.submit(sum, [checked[0]!, checked[1]!], { key: "last" });
      futures.push(...checked, last);
      await Promise.allSettled(futures.map((future) => future.result()));
      await client.waitForWorkers(2);
    });
    expect(futures).toHaveLength(5);
  }
  const page = await browser.open(`file://${file}`);
  await show(page, "failures");
  await page.getByText("1 failure, 1 kind of error").waitFor();
  await page
    .locator(".incident")
    .getByRole("link", { name: /^check-/ })
    .click();
  await page.locator(".drawer").getByText("It failed: Error: </script><b>two</b>").waitFor();
  await show(page, "graph");
  await page.locator('.node[title="last: done"]').click();
  await expect
    .poll(() => textOf(page, ".drawer"))
    .toMatch(/last done .* Dependencies 2 tasks check-/);
  await show(page, "events");
  await page.locator(".log").getByRole("link").first().click();
  await page.locator(".drawer").getByText("Idle.").waitFor();
  await show(page, "profile");
  await page.locator(".frame", { hasText: "check" }).first().waitFor();
  expect(await textOf(page)).not.toMatch(noNumber);
  expect(browser.complaints).toEqual([]);
});
