// Keys and tokens stay in their files. Runs a real cluster with the most verbose logging and with
// failures, then searches all command lines and environments, whatever tasks and their programs can
// see, and all output.
import { inspect } from "node:util";
import { Client, LocalCluster } from "@acme/client";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { processesWith } from "../cluster-processes/processes.js";
import { needsProc } from "../skip-with-reason.js";
import { ClusterSite } from "./cluster-site.js";
import { approaches, intrude } from "./intruder.js";

beforeEach(needsProc);

let site: ClusterSite;
let client: Client;
/** Pieces of the secrets, as they would be found in any quotation. */
let secrets: string[];

beforeAll(async () => {
  site = await ClusterSite.start("discreet", "--port", "0", "--log-level", "debug");
  await site.startWorkers(2, "--log-level", "debug");
  const { security, token } = site.directory;
  const keyLines = security.key.split("\n").filter((line) => /^[\w+/=]{20,}$/.test(line));
  expect(keyLines.length).toBeGreaterThan(1);
  secrets = [...keyLines, token];
  client = await Client.connect("discreet");
});
afterAll(async () => {
  await client?.close();
  await site?.[Symbol.asyncDispose]();
});

/** What code in a job sees of its process, and what a program that it starts inherits. */
async function inspectProcess(executor: string): Promise<string> {
  const { execFileSync } = await import("node:child_process");
  const environment = execFileSync("env", { encoding: "utf8" });
  return JSON.stringify([executor, process.argv, process.execArgv, process.env, environment]);
}

it.each(["thread", "process"] as const)("a task in a %s sees no secret", async (executor) => {
  const seen = await client.submit(inspectProcess, [executor], { executor }).result();
  expect(seen).toContain("PATH");
  for (const secret of secrets) expect(seen).not.toContain(secret);
});

it("no process has a secret in its command line or environment", () => {
  for (const secret of secrets) expect(processesWith(secret)).toEqual([]);
});

it("no log contains a secret, even after failures", async () => {
  for (const tls of Object.values(approaches)) {
    for (const { address } of await site.ports()) await intrude(address, tls, ["identity"]);
  }
  const failing = client.submit(() => {
    throw new Error("on purpose");
  }, []);
  await expect(failing.result()).rejects.toThrow("on purpose");
  const worker = site.run("worker", "--cluster", "discreet", "--nthreads", "nonsense");
  await worker;
  expect(site.output).toContain("refused");
  for (const secret of secrets) expect(site.output).not.toContain(secret);
});

it("printing a cluster or a client reveals no secret", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 0 });
  await using own = await Client.connect(cluster);
  expect(String(cluster.security?.key)).toContain("PRIVATE KEY");
  const printed = [cluster, own].map((one) => inspect(one, { depth: 9 }) + JSON.stringify(one));
  expect(printed.join()).toContain(cluster.schedulerAddress);
  expect(printed.join()).not.toContain("PRIVATE KEY");
});
