// What an open dashboard shows after each way in which a map or its cluster can end.
import { expect, it } from "vitest";
import { startMs } from "../cluster-processes/processes.js";
import { NamedCluster } from "../harness/named-cluster.js";
import { TestBrowser, textOf } from "./browser.js";
import { WatchedMap } from "./watched-map.js";

const here = ["--local", "--workers", "1"];

it("updates more tabs than a browser has connections, and keeps the failures", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using map = new WatchedMap(...here);
  const link = await map.link();
  const first = await browser.open(link);
  const tabs = [first];
  while (tabs.length < 7) {
    const opened = first.context().waitForEvent("page");
    await first.evaluate("void window.open(location.href, '_blank', 'noopener')");
    tabs.push(await opened);
  }
  for (const tab of tabs) await tab.locator(".headline").waitFor();
  // The first one holds the request, which another has to take over.
  await first.goto("about:blank");
  map.goOn();
  await map.running;
  for (const tab of tabs.slice(1)) {
    await tab.getByText("The cluster shut down").waitFor();
    await expect.poll(() => tab.title()).toBe("finished with failures – acme");
    await tab.getByRole("link", { name: "1 failed" }).click();
    await expect.poll(() => textOf(tab, "main")).toContain("RangeError: diverged");
  }
});

it("counts the calls that Ctrl-C has left unfinished", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using map = new WatchedMap(...here);
  const page = await browser.open(await map.link());
  await page.locator(".headline").waitFor();
  map.running.kill("SIGINT");
  expect((await map.running).stderr).toContain("2 of 6 calls of fit are done");
  await page.getByText("The cluster shut down").waitFor();
  expect(await textOf(page, ".map-end")).toMatch(
    /interrupted .* 2 of 6 calls done, 4 not finished/,
  );
});

it.for(["ends", "is cancelled"])(
  "shows the end of a detached run that %s",
  async (how, context) => {
    await using browser = await TestBrowser.start(context);
    await using map = new WatchedMap(...here, "--detach");
    await map.running;
    await map.begun();
    const { stdout } = await map.acme("results", "out", "--json");
    const page = await browser.open(JSON.parse(String(stdout)).detached.dashboard.link);
    await page.locator(".headline").waitFor();
    if (how === "ends") map.goOn();
    else await map.acme("cancel", "out");
    await page.getByText("The cluster shut down").waitFor({ timeout: startMs });
    const counts =
      how === "ends" ? "5 of 6 calls done, 1 failed" : "2 of 6 calls done, 4 not finished";
    expect(await textOf(page, ".map-end")).toContain(counts);
    await map.acme("results", "out", "--wait");
  },
);

it("stays live on a cluster that outlasts the map, and turns red when that dies", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("lasting").started();
  cluster.startWorkers(1);
  const { stdout: link } = await cluster.acme("status", cluster.name);
  const page = await browser.open(link);
  await using map = new WatchedMap("--cluster", cluster.folder);
  await map.begun();
  expect(await page.locator(".map-end").count()).toBe(0);
  map.goOn();
  expect(await textOf(page, ".map-end")).toContain("5 of 6 calls done, 1 failed");
  expect(await textOf(page, ".contact")).toMatch(/^up /);
  cluster.scheduler.kill("SIGKILL");
  await expect.poll(() => textOf(page, ".contact.failed")).toMatch(/^No answer from the scheduler/);
});
