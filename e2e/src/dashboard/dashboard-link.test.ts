// The dashboard of automatically started clusters: how programs get its link, what a map prints in
// a terminal, and that the token is required.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Client, LocalCluster } from "@acme/client";
import { expect, it } from "vitest";
import { command } from "../cluster-processes/processes.js";
import { temporaryFolder } from "../map/fixtures/map-site.js";
import { itInSoak } from "../soak-mode.js";
import { inTerminal, needTerminal } from "../terminal.js";

const html = { accept: "text/html" };

itInSoak("a local cluster has a dashboard, and every client gets its link", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 1 });
  await using client = await Client.connect(cluster);
  const link = client.dashboardLink!;
  expect(link).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/status\?token=[\w-]{43}$/);
  expect(cluster.dashboardLink).toBe(link);
  const entered = await fetch(link, { headers: html, redirect: "manual" });
  const [location, cookie] = ["location", "set-cookie"].map((name) => entered.headers.get(name)!);
  expect([entered.status, location]).toEqual([303, "/status"]);
  const page = await fetch(new URL(location!, link), { headers: { ...html, cookie: cookie! } });
  expect([page.status, await page.text()]).toEqual([200, expect.stringContaining("<title>")]);
  expect((await fetch(new URL("/status.json", link))).status).toBe(401);
  const { schedulerAddress } = client;
  await expect
    .poll(async () => (await command("acme", ["status", schedulerAddress])).stdout)
    .toBe(link);
  await using byAddress = await Client.connect(schedulerAddress);
  expect(byAddress.dashboardLink).toBe(link);
});

it("a map prints the link on a terminal, if it lasts long enough", {
  timeout: 90_000,
}, async (context) => {
  await needTerminal(context);
  const cwd = temporaryFolder();
  const program = join(cwd, "program.mjs");
  const map = async (options: string, env = {}, ms = 0) => {
    writeFileSync(
      program,
      `import { ParallelMap } from ${JSON.stringify(import.meta.resolve("@acme/client"))};
const pmap = new ParallelMap((ms) => new Promise((done) => setTimeout(done, ms)), [${ms}]);
await pmap.compute({ output: "memory", nWorkers: 1, ${options} });`,
    );
    return inTerminal(`${process.execPath} ${program}`, { columns: 120, cwd, env });
  };
  const ssh = { SSH_CONNECTION: "10.0.0.1 50000 10.0.0.2 22" };
  const { text } = await map("", ssh, 11_000);
  const [, port] = /acme: dashboard: http:.*:(\d+)\/status\?token=[\w-]{43}\r\n/.exec(text) ?? [];
  expect(text).toContain(
    `\r\nacme: to open it on your own computer, run there: ssh -L ${port}:127.0.0.1:${port} `,
  );
  expect((await map("", ssh)).text).not.toMatch(/dashboard|ssh/);
  expect((await map("progress: false")).text).toBe("");
});
