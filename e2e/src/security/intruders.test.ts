// A peer without credentials reaches no op on any port. On a real cluster over tls and wss, every
// approach is tried with all ops at each port of scheduler, workers and nannies. The same request
// with credentials must be answered.
import { nannyRequest, schedulerRequest, type WireMap, workerRequest } from "@acme/protocol";
import { afterAll, beforeAll, expect, it } from "vitest";
import { expectFasterInSoak } from "../soak-mode.js";
import { ClusterSite, type Port } from "./cluster-site.js";
import { approaches, intrude } from "./intruder.js";

const ops = [...schedulerRequest.ops, ...workerRequest.ops, ...nannyRequest.ops];
/** With which TLS answers what is no TLS. */
const alert = Buffer.of(0x15, 0x03, 0x01, 0, 2, 2, 70);
let site: ClusterSite;
let ports: Port[];

beforeAll(async () => {
  site = await ClusterSite.start("fortress", "--protocol", "tls,wss", "--port", "0,0");
  await site.startWorkers(1);
  await site.startWorkers(1, "--protocol", "wss");
  ports = await site.ports();
});
afterAll(() => site?.[Symbol.asyncDispose]());

it("every kind of port answers peers with valid credentials", async () => {
  expect(ports.map(({ what, address }) => `${what} ${address.slice(0, 3)}`).sort()).toEqual([
    "nanny tls",
    "nanny wss",
    "scheduler tls",
    "scheduler wss",
    "worker tls",
    "worker wss",
  ]);
  for (const { what, address } of ports) {
    const identity = await site.ask<WireMap>(address);
    expect(String(identity.get("type")).toLowerCase()).toBe(what);
  }
});

it.each(Object.entries(approaches))("refuses connections %s", async (_, tls) => {
  for (const { address } of ports) {
    const { received, tookMs } = await intrude(address, tls, ops);
    expect(received, address).toEqual(tls === undefined ? alert : Buffer.alloc(0));
    expectFasterInSoak(tookMs, 5_000);
  }
});

it("keeps its members, admits no intruder, and logs each refusal with its reason", async () => {
  expect(await site.ports()).toEqual(ports);
  const { clients } = Object.fromEntries(
    await site.ask<Map<string, unknown>>(ports[0]!.address, { op: "identity" }),
  );
  expect(JSON.stringify(clients ?? [])).not.toContain("intruder");
  expect(site.output.match(/it speaks no TLS; it must connect with tls:\/\//g)).toHaveLength(3);
  expect(site.output.match(/it speaks no TLS; it must connect with wss:\/\//g)).toHaveLength(3);
  expect(site.output.match(/it has no certificate/g)).toHaveLength(6);
  expect(site.output.match(/its certificate belongs to another cluster/g)).toHaveLength(6);
  expect(site.output.match(/its certificate has expired/g)).toHaveLength(6);
});
