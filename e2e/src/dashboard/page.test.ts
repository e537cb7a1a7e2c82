// The dashboard's shell and overview in a real browser. Its numbers match the program's, and
// user-supplied text is escaped.

import { Client } from "@acme/acme";
import { expect, it } from "vitest";
import { startMs } from "../cluster-processes/processes.js";
import { NamedCluster } from "../harness/named-cluster.js";
import { itInSoak } from "../soak-mode.js";
import { TestBrowser, textOf } from "./browser.js";
import { WatchedMap } from "./watched-map.js";

const count = (text = "") => Number(text.replaceAll(",", ""));
const markup = "<img src=x onerror=alert(1)>";
const noNumber = /NaN|undefined|null|Infinity|\[object/;

it("shows the progress of a running map", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("page").started();
  cluster.startWorkers(2);
  await using client = await Client.connect({ schedulerFile: cluster.contactFile });
  const tasks = 4000;
  const nap = (_: number) => new Promise((resolve) => setTimeout(resolve, 20, null));
  const futures = client.map(nap, [Array.from({ length: tasks }, (_, i) => i)]);
  const finished = async () => (await cluster.status()).ended.finished;
  await expect.poll(finished, { timeout: startMs }).toBeGreaterThan(0);
  const { stdout: link } = await cluster.acme("status", cluster.name);
  const before = await finished();
  const page = await browser.open(link);
  await page.getByText("of 2 threads busy").waitFor();
  const text = await textOf(page, ".headline");
  const after = await finished();
  /** What stands after a word. */
  const numberAfter = (word: string) =>
    count(new RegExp(`${word} ([\\d,]+)`).exec(text.slice(text.indexOf("done")))?.[1]);
  const done = numberAfter("done");
  expect(numberAfter("of")).toBe(tasks);
  expect(done).toBeGreaterThanOrEqual(before);
  expect(done).toBeLessThanOrEqual(after);
  const others = ["running", "waiting", "failed"].map(numberAfter);
  expect(others.reduce((sum, one) => sum + one, done)).toBe(tasks);
  await page.locator(".plot canvas").waitFor();
  expect(await page.title()).toMatch(/^(< 1|\d+) % – acme$/);
  expect(await textOf(page)).not.toMatch(noNumber);
  expect(browser.complaints).toEqual([]);
  expect(futures).toHaveLength(tasks);
});

it("escapes markup in user-supplied text", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await new NamedCluster("names").started();
  cluster.startWorkers(1);
  await using client = await Client.connect({ schedulerFile: cluster.contactFile });
  // Of one that begins with it, dask takes only "img" for the name.
  const name = `f${markup}`;
  const fail = () => {
    throw new Error("<b onmouseover=alert(2)>bold</b>");
  };
  const future = client.submit(fail, [], { key: `${name}-0123456789abcdef0123456789abcdef` });
  await expect(future.result()).rejects.toThrow("bold");
  const { stdout: link } = await cluster.acme("status", cluster.name);
  const page = await browser.open(link);
  let dialogs = 0;
  page.on("dialog", (dialog) => {
    dialogs += 1;
    void dialog.dismiss();
  });
  await expect.poll(() => textOf(page, ".advice")).toContain(`${name}: Error: <b onmouseover=`);
  await page.getByRole("row", { name }).waitFor();
  expect(await page.locator("img, b[onmouseover]").count()).toBe(0);
  expect(dialogs).toBe(0);
  expect(browser.complaints).toEqual([]);
});

itInSoak(
  "ends with the final counts and the results, also in a background tab",
  async (context) => {
    await using browser = await TestBrowser.start(context);
    await using map = new WatchedMap("--local", "--workers", "1");
    const page = await browser.open(await map.link());
    await page.locator(".headline").waitFor();
    // A browser may hold back the timers of a hidden tab for a minute.
    await page.evaluate("window.setTimeout = () => 0");
    map.goOn();
    expect((await map.running).exitCode).toBe(1);
    const out = map.folder.file("out");
    const text = await textOf(page, ".map-end");
    expect(text).toMatch(
      /^fit: finished with failures at .* 5 of 6 calls done, 1 failed Results: /,
    );
    expect(text).toContain(`${out}/fit.h5`);
    expect(text).toContain(`acme.js results ${out} --report`);
    expect(await textOf(page, ".contact")).toMatch(/^The cluster shut down at \d\d:\d\d:\d\d$/);
    expect(await textOf(page)).not.toMatch(noNumber);
  },
);
