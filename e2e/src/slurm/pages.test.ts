// The dashboard and the report of a run on several nodes of a real SLURM, in a real browser.
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Page } from "playwright-core";
import { expect, it, onTestFinished } from "vitest";
import { TestBrowser, textOf, unreadableLabels } from "../dashboard/browser.js";
import { AcmeCommand } from "../harness/acme-command.js";
import { skipWithReason } from "../skip-with-reason.js";
import { slurmFarm } from "./farm.js";

// Calls wait for the file `go`, so that every job gets one, and the last waits for `end`. One node is broken.
const source = `import os, socket, time

def fit(size, seed):
    while not os.path.exists("end" if (size, seed) == (120, 7) else "go"):
        time.sleep(0.2)
    data = b"x" * (size * 1_000_000)
    time.sleep(0.3)
    if socket.gethostname() == "node2":
        raise OSError("no scratch disk on node2")
    return {"loss": 1 / len(data) + seed}
`;

const slowly = { timeout: 120_000, interval: 1_000 };

/** A map keeps the dashboard's link out of its log, which has the command that prints it. */
async function dashboardLink(acme: AcmeCommand): Promise<string> {
  const log = () =>
    readdirSync(join(acme.cwd, "out"))
      .filter((name) => name.endsWith(".log"))
      .flatMap((name) => acme.lines(`out/${name}`));
  const address = () => / status (tls:\S+)/.exec(log().join("\n"))?.[1];
  await expect.poll(address, slowly).toBeDefined();
  return (await acme.run("status", address() as string)).stdout;
}

async function checkWorkers(page: Page): Promise<void> {
  await expect.poll(() => textOf(page, ".headline"), slowly).toContain("6 of 6 threads busy");
  const workers = await page.locator(".workers tbody td:first-child").allInnerTexts();
  expect(new Set(workers.map((text) => text.split(/\son /)[1])).size).toBeGreaterThan(2);
  await expect.poll(async () => (await textOf(page)).match(/fit RUNNING/g)).toHaveLength(6);
  // Charts are drawn on canvases, so their labels can only be read as they are drawn.
  await page.evaluate(`{
    window.drawn = new Set();
    const { fillText } = CanvasRenderingContext2D.prototype;
    CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) {
      drawn.add(text);
      fillText.call(this, text, ...rest);
    };
  }`);
}

async function checkAfterFailures(page: Page): Promise<void> {
  await expect.poll(() => textOf(page, ".advice"), slowly).toContain("no scratch disk on node2");
  await expect.poll(() => page.locator(".workers tbody tr").count(), slowly).toBe(1);
  await page.evaluate("drawn.clear()");
  await page.setViewportSize({ width: 1200, height: 1000 });
  const drawn = () => page.evaluate<string[]>("[...drawn]");
  // The workers that have left keep their names in the task stream.
  await expect
    .poll(async () => (await drawn()).filter((text) => /^\d+_\d$/.test(text)))
    .toHaveLength(6);
  await expect.poll(drawn).toEqual(expect.arrayContaining(["5", "512 MiB"]));
  expect(await drawn(), "the label of a tick at 2.5 threads").not.toContain("3");
  await page.getByText("+", { exact: true }).click({ clickCount: 4 });
  // Seconds alone would look like a duration.
  await expect.poll(drawn).toContainEqual(expect.stringMatching(/^\d\d:\d\d:\d\d\.\d{3}$/));
  await page.setViewportSize({ width: 400, height: 900 });
  const lastTab = await page.getByRole("link", { name: "Events", exact: true }).boundingBox();
  expect(lastTab!.x + lastTab!.width).toBeLessThan(400);
}

async function checkReport(page: Page): Promise<void> {
  expect(await textOf(page, ".summary")).toMatch(/requested 1 GB; next time --mem-per-call \d+MB/);
  expect(await textOf(page, ".causes")).toContain("In common: host = node2. Every such call");
  expect(await textOf(page, ".calls thead")).toContain(" host ");
  await expect.poll(() => textOf(page, ".usage.seconds")).toContain("walltime of a job: 10 min");
  await expect
    .poll(() => textOf(page, ".usage.peak_bytes"))
    .toMatch(
      /requested: 1 GB Largest calls 1\d\d MB call \d+ \(size = 120, seed = \d\) on node[134]/,
    );
  await page.getByLabel("against", { exact: true }).selectOption({ label: "host" });
  const hosts = page.locator('.plots [aria-label="x-axis tick label"] text');
  await expect
    .poll(() => hosts.allTextContents())
    .toEqual(expect.arrayContaining(["node1", "node2", "node3"]));
  expect(await unreadableLabels(page)).toEqual([]);
  await page.getByLabel("Search calls").fill("host != node2");
  await expect.poll(() => textOf(page, ".causes")).toContain("No failed call passes the filter.");
}

it("shows the hosts, and usage against requests", { timeout: 400_000 }, async (context) => {
  await using browser = await TestBrowser.start(context);
  const farm = await slurmFarm(context);
  if (!farm.hasOwnNetworks) skipWithReason(context, "the nodes have no names of their own");
  const acme = new AcmeCommand(mkdtempSync(join(farm.shared, "pages-")), farm.env);
  const put = (name: string, text = "") => writeFileSync(join(acme.cwd, name), text);
  put("fit.py", source);
  const inputs = "--grid -i size=20,60,120 -i seed=0:8 -o out --on-error continue";
  const requests = "-w 6 -p 8GBXS --mem-per-call 1GB --walltime 0:10:00";
  const running = acme.run("map", "fit.py#fit", ...`${inputs} ${requests}`.split(" "));
  onTestFinished(async () => {
    acme.endSession(running);
    await farm.reset();
    rmSync(acme.cwd, { recursive: true, force: true });
  });
  const dashboard = await browser.open(await dashboardLink(acme));
  await checkWorkers(dashboard);
  put("go");
  await checkAfterFailures(dashboard);
  put("end");
  expect((await running).stderr).not.toContain("warn:");

  const { stdout } = await acme.run("results", "out", "--report");
  const report = await browser.open(pathToFileURL(stdout).href);
  await report.setViewportSize({ width: 400, height: 900 });
  await checkReport(report);
  expect(browser.complaints).toEqual([]);
});
