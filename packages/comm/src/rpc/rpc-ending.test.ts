// Calls that end early, over real sockets: what becomes of their replies and their connections.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { listen } from "../listen.js";
import type { CommLogEntry, Connection } from "../types.js";
import { RequestRefusedError } from "./parked-replies.js";
import { RpcPool, type RpcPoolOptions } from "./rpc-pool.js";
import { serve } from "./rpc-server.js";
import type { RpcHandlers } from "./rpc-types.js";

async function served(handlers: RpcHandlers, options: RpcPoolOptions = {}) {
  const connections: Connection[] = [];
  const log: CommLogEntry[] = [];
  const listener = await listen("tcp://127.0.0.1:0", {
    onConnection: (connection) => {
      connections.push(connection);
      void serve(
        connection,
        { ping: () => "pong", ...handlers },
        { onLog: (one) => log.push(one) },
      );
    },
  });
  const pool = new RpcPool(options);
  onTestFinished(async () => {
    await pool.close();
    await listener.close();
  });
  const call = (op: string, given = {}) => pool.call(listener.address, { op }, given);
  return { call, pool, connections, log };
}

it("a wait that is withdrawn ends without a warning, and keeps its connection", async () => {
  const { call, connections, log } = await served({
    wait: async (_, context) => {
      if (await context.withdrawn()) throw new RequestRefusedError("", "TimeoutError");
      return null;
    },
  });
  await call("ping");
  const signal = AbortSignal.timeout(20);
  await expect(call("wait", { signal, withdraw: true })).rejects.toMatchObject({
    code: "RPC_ABORTED",
  });
  expect([await call("ping"), connections.length, log]).toEqual(["pong", 1, []]);
});

it("a reply that crosses the withdrawal is returned, and the next request is not withdrawn", async () => {
  const stops = [new AbortController()];
  const heard: Promise<boolean>[] = [];
  const { call, connections } = await served({
    take: (_, context) => {
      heard.push(context.withdrawn());
      stops.pop()?.abort();
      return heard.length;
    },
  });
  expect(await call("take", { signal: stops[0]!.signal, withdraw: true })).toBe(1);
  expect([await call("take"), await call("ping")]).toEqual([2, "pong"]);
  expect([await Promise.all(heard), connections.length]).toEqual([[true, false], 1]);
});

it("disconnects from a server that does not answer a withdrawal", async () => {
  const limits = { withdrawTimeoutMs: 30 };
  const { call, connections } = await served({ never: () => new Promise(() => {}) }, { limits });
  await call("ping");
  await expect(call("never", { timeoutMs: 20, withdraw: true })).rejects.toMatchObject({
    code: "RPC_TIMEOUT",
  });
  await connections[0]!.closed;
});

it("a connection that outlives its call is used by the next call", async () => {
  const { call, pool, connections } = await served({});
  const stop = new AbortController();
  const first = call("ping", { signal: stop.signal });
  // It has begun to connect, and cannot have shaken hands.
  for (let i = 0; i < 20; i++) await Promise.resolve();
  stop.abort();
  await expect(first).rejects.toMatchObject({ code: "RPC_ABORTED" });
  await vi.waitFor(() => expect(connections).toHaveLength(1));
  await sleep(50);
  await expect(call("ping", { signal: stop.signal })).rejects.toMatchObject({
    code: "RPC_ABORTED",
  });
  expect([await call("ping"), connections.length, pool.connectionCount]).toEqual(["pong", 1, 1]);
});
