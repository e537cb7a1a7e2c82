// The dashboard in a real browser when things are hard: failures, a scheduler that does not answer, a
// thousand workers, and no mouse.
import { writeFileSync } from "node:fs";
import { Client } from "@acme/acme";
import type { Recording } from "@acme/protocol/dashboard";
import { renderReport } from "@acme/scheduler/report";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { NamedCluster } from "../harness/named-cluster.js";
import { TestBrowser, textOf } from "./browser.js";
import { largeRecording } from "./large-recording.js";

const markup = "<img src=x onerror=alert(1)>";
const noNumber = /NaN|undefined|null|Infinity|\[object/;

it("shows failures consistently in all views, and no invalid number", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("numbers").started();
  const { stdout: link } = await cluster.acme("status", cluster.name);
  const page = await browser.open(link);
  await page.getByText("No tasks yet").first().waitFor();
  expect(await textOf(page)).toContain("No workers are connected");
  expect(await textOf(page)).not.toMatch(noNumber);
  const client = await Client.connect({ schedulerFile: cluster.contactFile });
  const root = (x: number) => {
    if (x < 0) throw new RangeError("negative");
    return Math.sqrt(x);
  };
  const futures = client.map(root, [[4, -1, 9, -2, 16, -3]]);
  await page.getByText("6 tasks wait: there are no workers.").waitFor();
  cluster.startWorkers(1);
  await Promise.allSettled(futures.map((future) => future.result()));
  await page.getByText("3 tasks failed.").waitFor();
  const row = page.getByRole("row", { name: "root" });
  await expect.poll(() => row.innerText()).toMatch(/root\s+3 of 6\s+0\s+0\s+3\s/);
  expect(await textOf(page, ".headline")).toMatch(/done 3 of 6 tasks .* failed 3 see why/);
  await client.close();
  // The map is over, and forgotten; what happened is not.
  await expect.poll(async () => (await cluster.status()).functions).toEqual([]);
  await page.reload();
  await expect.poll(() => row.innerText()).toMatch(/root\s+3 of 6\s+0\s+0\s+3\s/);
  expect(await textOf(page, ".headline")).toMatch(/100 % done 3 of 6 tasks .* failed 3 see why/);
  expect(await textOf(page)).toContain("(3×) root: RangeError: negative");
  expect(await textOf(page)).not.toMatch(noNumber);
  expect(browser.complaints).toEqual([]);
});

it("shows when the scheduler does not respond, and recovers automatically", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("silent").started();
  const { stdout: link } = await cluster.acme("status", cluster.name);
  const page = await browser.open(link);
  const contact = page.locator(".contact");
  await expect.poll(() => contact.innerText()).toMatch(/^up /);
  await page.context().setOffline(true);
  await expect
    .poll(() => contact.innerText())
    .toMatch(/^No answer from the scheduler since \d\d:\d\d:\d\d: it cannot be reached/);
  await page.context().setOffline(false);
  await expect.poll(() => contact.innerText()).toMatch(/^up /);
});

it("stays responsive with a thousand workers", async (context) => {
  await using browser = await TestBrowser.start(context);
  using folder = new TestFolder();
  const recording = await largeRecording({ workers: 1000, tasks: 100_000 });
  writeFileSync(folder.file("report.html"), await renderReport(recording));
  const page = await browser.open(`file://${folder.file("report.html")}`);
  await expect.poll(() => textOf(page, ".stream .tools")).toContain("Each row is 20 workers");
  const devtools = await page.context().newCDPSession(page);
  // Time that the page's thread had a processor: others may be busy here.
  await devtools.send("Performance.enable", { timeDomain: "threadTicks" });
  const scriptMs = async () => {
    const { metrics } = await devtools.send("Performance.getMetrics");
    return 1000 * (metrics.find(({ name }) => name === "ScriptDuration")?.value ?? Number.NaN);
  };
  let before = await scriptMs();
  const nextFrame = async (script = "") => {
    await page.evaluate(
      `new Promise((seen) => requestAnimationFrame(() => { ${script}; setTimeout(seen); }))`,
    );
    const earlier = before;
    before = await scriptMs();
    return before - earlier;
  };
  const median = (all: number[]) => all.sort((a, b) => a - b)[all.length / 2] as number;
  const frames: number[] = [];
  for (let i = 0; i < 60; i++) {
    await page.keyboard.press(["+", "+", "ArrowLeft", "-", "-"][i % 5] as string);
    frames.push(await nextFrame());
  }
  await page.evaluate(`globalThis.numbers = new Float32Array(2e6);
    globalThis.plainLoop = (all) => { for (let i = 0; i < all.length; i++) all[i] += i; }; 0`);
  const loops: number[] = [];
  for (let i = 0; i < 20; i++) loops.push(await nextFrame("plainLoop(numbers)"));
  const [frameMs, loopMs] = [median(frames), median(loops)];
  console.info(
    `a frame's script takes ${frameMs.toFixed(1)} ms, a plain loop ${loopMs.toFixed(1)} ms`,
  );
  // Sixty frames a second, but for machines that are slow at everything.
  expect(frameMs).toBeLessThan(Math.max(16, 5 * loopMs));
});

it("works as a report without a scheduler, and by keyboard alone", async (context) => {
  await using browser = await TestBrowser.start(context);
  using folder = new TestFolder();
  const made = await largeRecording({ workers: 100, tasks: 20_000 });
  const recording: Recording = JSON.parse(JSON.stringify(made).replaceAll("simulate", markup));
  writeFileSync(folder.file("report.html"), await renderReport(recording));
  const page = await browser.open(`file://${folder.file("report.html")}`);
  const done = recording.status.ended.finished.toLocaleString("en");
  await expect.poll(() => textOf(page, ".headline")).toContain(`done ${done} of`);
  await page.getByRole("row", { name: markup }).waitFor();
  const explanation = page.locator(".stream .tools .soft");
  await expect.poll(() => explanation.innerText()).toContain("Each row is");
  await page.keyboard.press("3");
  await expect.poll(() => page.url()).toContain("#/workers");
  await page
    .getByRole("link", { name: recording.allWorkers.workers[0]?.name ?? "" })
    .first()
    .click();
  await page.locator(".drawer h1").waitFor();
  await page.keyboard.press("Escape");
  await expect.poll(() => page.locator(".drawer").count()).toBe(0);
  await page.keyboard.press("?");
  await page.getByRole("heading", { name: "Keyboard shortcuts" }).waitFor();
  expect(await textOf(page)).not.toMatch(noNumber);
  expect(browser.complaints).toEqual([]);
});
