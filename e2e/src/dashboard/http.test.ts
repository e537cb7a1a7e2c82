// The HTTP server of a real `acme-scheduler`. Without the token only the health check is available,
// and the token appears only in its file.
import { execa } from "execa";
import { beforeEach, expect, it } from "vitest";
import { processesWith } from "../cluster-processes/processes.js";
import { NamedCluster } from "../harness/named-cluster.js";
import { needsProc } from "../skip-with-reason.js";

beforeEach(needsProc);

it("refuses requests without a token, and never reveals the token", async () => {
  await using cluster = await new NamedCluster("guarded").started();
  const { pageUrl, token, httpPort } = cluster;
  const ask = async (path: string, headers: Record<string, string> = {}) =>
    (await fetch(pageUrl + path, { headers })).status;
  expect(await ask("/health")).toBe(200);
  for (const path of [
    "/",
    "/status",
    "/dashboard.js",
    "/dashboard.css",
    "/status.json",
    "/metrics",
  ]) {
    expect([path, await ask(path)]).toEqual([path, 401]);
    expect([path, await ask(path, { authorization: "Bearer x" })]).toEqual([path, 401]);
    expect([path, await ask(path, { authorization: `Bearer ${token}` })]).toEqual([path, 200]);
  }
  expect(await ask(`/status?token=${token}`)).toBe(200);
  expect(processesWith(token)).toEqual([]);
  cluster.scheduler.kill("SIGTERM");
  const { all } = await cluster.scheduler;
  expect(all).toMatch(
    new RegExp(`Status page at: http://127.0.0.1:${httpPort}/status \\(.*acme.js status`),
  );
  expect(all).toMatch(new RegExp(`ssh -L ${httpPort}:127\\.0\\.0\\.1:${httpPort} \\S+@\\S+`));
  expect(all).not.toContain(token);
});

it("the HTTP server is not loaded before the first connection", async () => {
  const program = `
    import { startScheduler } from "@acme/scheduler";
    const isLoaded = () => process.moduleLoadList.includes("NativeModule _http_server");
    const scheduler = await startScheduler({ httpAddress: "127.0.0.1:0", logLevel: "silent" });
    const before = isLoaded();
    const answer = await fetch("http://127.0.0.1:" + scheduler.httpPort + "/health");
    console.log(before, answer.status, isLoaded());
    await scheduler.close();
  `;
  const args = ["--input-type=module", "--eval", program];
  const { stdout } = await execa(process.execPath, args, { cwd: import.meta.dirname });
  expect(stdout).toBe("false 200 true");
});
