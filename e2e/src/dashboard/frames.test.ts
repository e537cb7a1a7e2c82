// A plot of the dashboard in the page of another site, as JupyterLab's Dask extension shows it. Browsers give
// such a frame no cookies, so that all it needs has to be in its address.
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Client, LocalCluster } from "@acme/client";
import { expect, it } from "vitest";
import { TestBrowser } from "./browser.js";

it("an embedded frame shows one view with correct numbers", async (context) => {
  await using browser = await TestBrowser.start(context);
  await using cluster = await LocalCluster.start({ nWorkers: 1 });
  await using client = await Client.connect(cluster);
  const futures = client.map((x: number) => x * x, [[1, 2, 3]], { key: "square" });
  await client.gather(futures);
  const link = new URL("/individual-task-stream", client.dashboardLink as string);
  link.search = new URL(client.dashboardLink as string).search;
  const site = createServer((_, response) => {
    response.setHeader("content-type", "text/html");
    response.end(`<iframe src="${link}" sandbox="allow-scripts allow-same-origin"></iframe>`);
  });
  await new Promise<void>((resolve) => site.listen(0, "127.0.0.1", resolve));
  try {
    // To a browser `localhost` is another site than 127.0.0.1.
    const page = await browser.open(`http://localhost:${(site.address() as AddressInfo).port}`);
    const frame = page.frameLocator("iframe");
    await frame.getByText("3 of 3").waitFor();
    expect(await frame.locator("nav").isVisible()).toBe(false);
    expect(browser.complaints.filter((text) => !/favicon|404/.test(text))).toEqual([]);
    expect(futures).toHaveLength(3);
  } finally {
    site.closeAllConnections();
    site.close();
  }
});
