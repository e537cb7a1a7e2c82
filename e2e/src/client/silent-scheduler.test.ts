// Timeouts and signals work when the scheduler is unresponsive or gone. A real scheduler runs
// behind a relay that stops forwarding bytes, and then closes.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { Client, Event, LocalCluster, Lock, Queue, Variable } from "@acme/client";
import { expect, onTestFinished, test, vi } from "vitest";

async function relayTo(address: string) {
  const sockets: Socket[] = [];
  let isSilent = false;
  const server = createServer((near) => {
    const far = connect(Number(new URL(address).port), "127.0.0.1");
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.push(from.on("error", () => {}).on("data", (bytes) => isSilent || to.write(bytes)));
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const close = () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(close);
  const fallSilent = () => {
    isSilent = true;
  };
  return {
    address: `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`,
    fallSilent,
    refuseNew: () => server.close(),
    close,
  };
}

test("waits time out when the scheduler does not respond", async () => {
  await using cluster = await LocalCluster.start({
    nWorkers: 0,
    security: false,
    logLevel: "error",
  });
  const relay = await relayTo(cluster.schedulerAddress);
  const log: string[] = [];
  await using client = await Client.connect(relay.address, {
    onLog: ({ event }) => void log.push(event),
  });
  const soon = { timeoutMs: 50 };
  // This one keeps its stream, and gets no connection for a request.
  const narrow = await relayTo(cluster.schedulerAddress);
  await using shutOut = await Client.connect(narrow.address, { onLog: () => {} });
  narrow.refuseNew();
  const refused = new Event("e", shutOut).wait(soon);
  const ends = () =>
    Promise.all(
      [
        new Queue("q", client).get(soon),
        new Queue("q", client).get({ signal: AbortSignal.timeout(50) }),
        new Variable("v", client).get(soon),
        new Event("e", client).wait(soon),
        new Lock("l", client).acquire(soon),
      ].map((wait) => wait.catch(({ name }) => name)),
    );
  const late = ["WaitTimeoutError", "TimeoutError", "WaitTimeoutError", false, false];
  relay.fallSilent();
  const workers = client.waitForWorkers(1, soon).catch(({ code }) => code);
  expect(await Promise.all([ends(), workers, refused])).toEqual([late, "RPC_TIMEOUT", false]);
  relay.close();
  await vi.waitFor(() => expect(log).toContain("connection-lost"));
  expect(await ends()).toEqual(late);
}, 30_000);
