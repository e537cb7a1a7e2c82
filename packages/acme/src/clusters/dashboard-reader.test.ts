// A cluster's token is sent only to the address where its scheduler serves HTTP, never to another
// host with that port.
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { listen } from "@acme/comm";
import { type Contact, createClusterDirectory } from "@acme/credentials";
import { expect, it, onTestFinished } from "vitest";
import { DashboardReader } from "./dashboard-reader.js";

const away = "another-machine";
const contact: Contact = {
  ...{ id: "S", address: "tls://10.0.0.5:1", addresses: [], pid: 1, host: away, folder: null },
  ...{ jobId: null, restarts: 0, httpPort: 8787, httpHost: null },
};

async function cluster() {
  const home = mkdtempSync(join(tmpdir(), "acme-status-"));
  const directory = createClusterDirectory(join(home, "far"));
  const { security } = directory;
  const scheduler = await listen("tls://127.0.0.1:0", { security, onConnection: () => {} });
  const asked: (string | undefined)[] = [];
  const web = createServer(({ url, headers }, response) => {
    asked.push(headers.cookie ?? url);
    response.setHeader("set-cookie", "seat=7; Path=/").end("{}");
  });
  await new Promise<void>((resolve) => web.listen(0, "127.0.0.1", resolve));
  onTestFinished(async () => {
    web.close();
    await scheduler.close();
    rmSync(home, { recursive: true });
  });
  const { port: httpPort } = web.address() as AddressInfo;
  // Leads here as well, and is no loopback by its name.
  const address = scheduler.address.replace("127.0.0.1", "0.0.0.0");
  return { directory, asked, contact: { ...contact, address, httpPort } };
}

it("sends nothing to a dashboard that is only reachable on another machine", async () => {
  const { asked, ...far } = await cluster();
  await expect(DashboardReader.open(far)).rejects.toMatchObject({
    code: "STATUS_FAILED",
    message: expect.stringMatching(/on another-machine.* ssh -L (\d+):127\.0\.0\.1:\1 /),
  });
  expect(asked).toEqual([]);
});

it("contacts only the dashboard's own host, even if it does not respond", async () => {
  const { asked, directory, ...found } = await cluster();
  const here = { ...found.contact, host: hostname() };
  const reader = await DashboardReader.open({ directory, contact: here });
  expect(await reader.fetchPage("status.json")).toEqual({});
  const entrance = `/status?token=${directory.token}`;
  expect(reader.dashboard.link).toBe(`http://127.0.0.1:${here.httpPort}${entrance}`);
  // Whoever has the port later learns nothing that opens the next scheduler.
  expect(asked).toEqual([entrance, "seat=7"]);
  const other = { ...here, httpHost: "127.0.0.2" };
  await expect(DashboardReader.open({ directory, contact: other })).rejects.toThrow(
    /does not answer at/,
  );
  expect(asked).toHaveLength(2);
});
