// Requests and replies over real sockets: serving, the pool, its bounds and its failures.
import { getEventListeners, once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { encodeMessage, Serialized, type WireMap } from "@acme/protocol";
import { describe, expect, it, onTestFinished } from "vitest";
import { connect } from "../connect.js";
import type { RpcError } from "../errors.js";
import { listen } from "../listen.js";
import type { CommLogEntry, Connection } from "../types.js";
import { RpcPool, type RpcPoolOptions } from "./rpc-pool.js";
import { type ServeEnd, serve } from "./rpc-server.js";
import type { RpcHandlers, ServeOptions } from "./rpc-types.js";

interface Served {
  address: string;
  connections: Connection[];
  ends: Promise<ServeEnd>[];
  log: CommLogEntry[];
  stop(): Promise<void>;
}

async function served(handlers: RpcHandlers, options: ServeOptions = {}): Promise<Served> {
  const connections: Connection[] = [];
  const ends: Promise<ServeEnd>[] = [];
  const log: CommLogEntry[] = [];
  const listener = await listen("tcp://127.0.0.1:0", {
    onConnection: (connection) => {
      connections.push(connection);
      ends.push(serve(connection, handlers, { onLog: (entry) => log.push(entry), ...options }));
    },
  });
  const stop = async (): Promise<void> => {
    for (const connection of connections) connection.abort();
    await listener.close();
  };
  onTestFinished(stop);
  return { address: listener.address, connections, ends, log, stop };
}

function pooled(options: RpcPoolOptions = {}): RpcPool {
  const pool = new RpcPool(options);
  onTestFinished(() => pool.close());
  return pool;
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

describe("serve", () => {
  it("answers by op, from a Map as from a record, async as sync", async () => {
    const echo = (request: WireMap) => request.get("data");
    const later = async () => {
      await sleep(5);
      return { status: "OK" };
    };
    for (const handlers of [{ echo, later }, new Map<string, typeof echo>([["echo", echo]])]) {
      const { address } = await served(handlers as RpcHandlers);
      const pool = pooled();
      expect(await pool.call(address, { op: "echo", data: [1, "x"] } as { op: string })).toEqual([
        1,
        "x",
      ]);
      if (handlers instanceof Map) continue;
      expect(await pool.call(address, { op: "later" })).toEqual(new Map([["status", "OK"]]));
    }
  });

  it("answers nil for a handler without result", async () => {
    const { address } = await served({ nothing: () => undefined });
    expect(await pooled().call(address, { op: "nothing" })).toBe(null);
  });

  it("reports a handler's exception to the caller", async () => {
    const { address, log } = await served({
      bad: () => {
        throw new TypeError("no such thing");
      },
    });
    const error = (await pooled()
      .call(address, { op: "bad" })
      .catch((caught: unknown) => caught)) as RpcError;
    expect(error).toMatchObject({ code: "RPC_FAILED", op: "bad", address });
    expect(error.remoteText).toBe("TypeError: no such thing");
    expect(error.remoteTraceback).toContain("rpc.test.ts");
    expect((error.exception as Serialized).header.get("serializer")).toBe("acme-error");
    expect(log.map((entry) => entry.event)).toEqual(["request-failed"]);
  });

  it("lets the owner encode errors", async () => {
    const { address } = await served(
      { bad: () => Promise.reject(new Error("x")) },
      {
        encodeError: (error) => Serialized.acme(encodeMessage(`own: ${(error as Error).message}`)),
      },
    );
    const error = await pooled()
      .call(address, { op: "bad" })
      .catch((caught: unknown) => caught);
    expect(((error as RpcError).exception as Serialized).isAcme).toBe(true);
  });

  it("reports an unknown op, even one named like an Object property", async () => {
    const { address } = await served({});
    for (const op of ["fly", "toString", "__proto__"]) {
      await expect(pooled().call(address, { op })).rejects.toMatchObject({
        code: "RPC_FAILED",
        remoteText: expect.stringContaining(JSON.stringify(op)),
      });
    }
  });

  it("reports a reply that cannot be encoded, and keeps serving", async () => {
    const { address } = await served({ bad: () => ({ at: new Date() }), good: () => 1 });
    const pool = pooled();
    await expect(pool.call(address, { op: "bad" })).rejects.toMatchObject({ code: "RPC_FAILED" });
    expect(await pool.call(address, { op: "good" })).toBe(1);
    expect(pool.connectionCount).toBe(1);
  });

  it("handles requests with reply: false in order, without replying", async () => {
    const seen: unknown[] = [];
    const { address } = await served({
      note: async (request) => {
        await sleep(2);
        seen.push(request.get("n"));
        return "not sent";
      },
      seen: () => seen as number[],
    });
    const connection = await connect(address);
    for (let n = 0; n < 10; n++) connection.send({ op: "note", n, reply: false });
    connection.send({ op: "seen" });
    expect(await connection.read()).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    connection.abort();
  });

  it("closes when asked, with the request or by the op close", async () => {
    const { address, ends } = await served({ ping: () => "pong" });
    const first = await connect(address);
    first.send({ op: "ping", close: true });
    expect(await first.read()).toBe("pong");
    expect((await first.closed).by).toBe("peer");
    const second = await connect(address);
    second.send({ op: "close" });
    expect(await second.read()).toBe("OK");
    expect((await second.closed).by).toBe("peer");
    expect(await Promise.all(ends)).toEqual(["closed", "closed"]);
  });

  it.each([[["a", "list"]], [{ no: "op" }], [{ op: 7 }], [null]])(
    "closes a connection that sends an invalid request: %j",
    async (message) => {
      const { address, log, ends } = await served({});
      const connection = await connect(address);
      connection.send(message as object);
      await connection.closed;
      expect(log.map((entry) => entry.event)).toEqual(["bad-request"]);
      expect(await ends[0]).toBe("closed");
    },
  );

  it("hands over a connection along with its unread messages", async () => {
    const taken: unknown[] = [];
    const { address, ends } = await served({
      register: async (_request, context) => {
        await sleep(20);
        const connection = context.takeOver();
        connection.send([{ op: "stream-start" }]);
        connection.onMessages((messages) => taken.push(...messages));
        return "not sent";
      },
    });
    const connection = await connect(address);
    connection.send({ op: "register" });
    connection.send("first");
    connection.send("second");
    expect(await connection.read()).toEqual([new Map([["op", "stream-start"]])]);
    connection.send("third");
    await expect.poll(() => taken).toEqual(["first", "second", "third"]);
    expect(await ends[0]).toBe("taken-over");
    connection.abort();
  });

  it("ends a connection whose handler failed after taking it over", async () => {
    const { address, ends, log } = await served({
      register: (_request, context) => {
        context.takeOver();
        throw new Error("registration failed");
      },
    });
    const connection = await connect(address);
    connection.send({ op: "register" });
    await connection.closed;
    expect(await ends[0]).toBe("closed");
    expect(log.map((entry) => entry.event)).toEqual(["request-failed"]);
  });

  it("aborts the handler's signal when the caller is gone", async () => {
    const gone = new Promise<string>((resolve) => {
      void served({
        wait: (_request, { signal }) =>
          new Promise<null>((done) => {
            signal.addEventListener("abort", () => {
              resolve(signal.reason.message);
              done(null);
            });
          }),
      }).then(async ({ address }) => {
        const connection = await connect(address);
        connection.send({ op: "wait" });
        await sleep(20);
        await connection.close();
      });
    });
    expect(await gone).toBe("closed by the peer");
  });
});

describe("confirmation of a reply", () => {
  const data = (acks: boolean[]): RpcHandlers => ({
    get_data: (request, context) => {
      if (request.get("busy")) return { status: "busy" };
      void context.expectAck().then((confirmed) => acks.push(confirmed));
      return { status: "OK", data: new Map() };
    },
    ping: () => "pong",
  });

  it("is sent after an OK, and only then", async () => {
    const acks: boolean[] = [];
    const { address } = await served(data(acks));
    const pool = pooled();
    await pool.call(address, { op: "get_data" }, { acknowledge: true });
    const busy = { op: "get_data", busy: true };
    expect(await pool.call(address, busy, { acknowledge: true })).toEqual(
      new Map([["status", "busy"]]),
    );
    expect(await pool.call(address, { op: "ping" })).toBe("pong");
    expect(acks).toEqual([true]);
    expect(pool.connectionCount).toBe(1);
  });

  it("is reported missing if the caller disconnects or sends something else", async () => {
    const acks: boolean[] = [];
    const { address, log } = await served(data(acks));
    const goes = await connect(address);
    goes.send({ op: "get_data" });
    await goes.read();
    await goes.close();
    await expect.poll(() => acks).toEqual([false]);
    const errs = await connect(address);
    errs.send({ op: "get_data" });
    await errs.read();
    errs.send({ op: "ping" });
    await errs.closed;
    expect(acks).toEqual([false, false]);
    expect(log.at(-1)?.message).toContain('bare "OK"');
  });

  it("is ignored if the handler does not expect it", async () => {
    const { address } = await served({ ping: () => ({ status: "OK" }), pong: () => 1 });
    const pool = pooled();
    await pool.call(address, { op: "ping" }, { acknowledge: true });
    expect(await pool.call(address, { op: "pong" })).toBe(1);
  });
});

describe("RpcPool", () => {
  it("keeps connections and uses one per call at a time", async () => {
    const { address, connections } = await served({
      nap: async () => {
        await sleep(20);
        return 1;
      },
    });
    const pool = pooled();
    for (let i = 0; i < 5; i++) await pool.call(address, { op: "nap" });
    expect(connections.length).toBe(1);
    const endless = { timeoutMs: Number.POSITIVE_INFINITY };
    await Promise.all(Array.from({ length: 4 }, () => pool.call(address, { op: "nap" }, endless)));
    expect(connections.length).toBe(4);
    expect(pool.connectionCount).toBe(4);
  });

  it("makes few connections for a burst of short calls, and one listener for their signal", async () => {
    const { address, connections } = await served({ echo: (request) => request.get("i") });
    const [pool, { signal }] = [pooled(), new AbortController()];
    const sent = Array.from({ length: 1_000 }, (_, i) => ({ op: "echo", i }));
    const calls = sent.map((request) => pool.call(address, request, { signal }));
    expect(getEventListeners(signal, "abort")).toHaveLength(1);
    expect(await Promise.all(calls)).toEqual(sent.map(({ i }) => i));
    expect(connections.length).toBeLessThan(200);
    expect(getEventListeners(signal, "abort")).toEqual([]);
    await expect.poll(() => pool.connectionCount).toBe(connections.length);
  });

  it("still gives each call a connection when they wait for each other", async () => {
    const arrived: (() => void)[] = [];
    const meet = () =>
      new Promise<void>((resolve) => {
        if (arrived.push(resolve) === 50) for (const goOn of arrived) goOn();
      });
    const { address, connections } = await served({ meet });
    const pool = pooled();
    await Promise.all(Array.from({ length: 50 }, () => pool.call(address, { op: "meet" })));
    expect(connections.length).toBe(50);
  });

  it("fails waiting calls when connecting fails, but not when another call ends", async () => {
    const sockets: Socket[] = [];
    const silent = createServer((socket) => sockets.push(socket.on("error", () => {})));
    await once(silent.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
      silent.close();
    });
    const address = `tcp://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const limits = { poolConnecting: 1, poolLeftOverMs: 50 };
    const pool = pooled({ connectTimeoutMs: 500, limits });
    const codes = [{ timeoutMs: 100 }, {}, {}, {}].map((options) =>
      pool.call(address, { op: "x" }, options).catch(({ code }) => code),
    );
    const failed = "CONNECT_FAILED";
    expect(await Promise.all(codes)).toEqual(["RPC_TIMEOUT", failed, failed, failed]);
    expect([sockets.length, pool.connectionCount]).toEqual([2, 0]);
  });

  it("never opens more than its limit, and serves the waiting in order", async () => {
    let open = 0;
    let most = 0;
    const order: number[] = [];
    const handlers: RpcHandlers = {
      nap: async (request) => {
        most = Math.max(most, ++open);
        order.push(request.get("i") as number);
        await sleep(3);
        open -= 1;
        return null;
      },
    };
    const servers = [await served(handlers), await served(handlers)];
    const pool = pooled({ limits: { poolConnections: 2 } });
    const calls = Array.from({ length: 20 }, (_, i) =>
      pool.call(servers[i % 2]!.address, { op: "nap", i } as { op: string }),
    );
    await Promise.all(calls);
    expect(most).toBe(2);
    expect(pool.connectionCount).toBeLessThanOrEqual(2);
    const displaced = order.map((i, place) => Math.abs(i - place));
    expect(Math.max(...displaced)).toBeLessThanOrEqual(2);
  });

  it("closes an idle connection to make room for another address", async () => {
    const servers = [await served({ a: () => 1 }), await served({ a: () => 2 })];
    const pool = pooled({ limits: { poolConnections: 1 } });
    expect(await pool.call(servers[0]!.address, { op: "a" })).toBe(1);
    expect(await pool.call(servers[1]!.address, { op: "a" })).toBe(2);
    expect(await pool.call(servers[0]!.address, { op: "a" })).toBe(1);
    expect(pool.connectionCount).toBe(1);
  });

  it("bounds how many calls wait", async () => {
    const { address } = await served({ never: () => new Promise<null>(() => {}) });
    const pool = pooled({ limits: { poolConnections: 1, poolWaiting: 1 } });
    const calls = [1, 2, 3].map(() => pool.call(address, { op: "never" }));
    await expect(calls[2]).rejects.toMatchObject({ code: "LIMIT_EXCEEDED", limit: "poolWaiting" });
    const rest = Promise.allSettled(calls.slice(0, 2));
    await pool.close();
    expect((await rest).map((one) => one.status)).toEqual(["rejected", "rejected"]);
  });

  it("drops the connection of a call that times out, and stays usable", async () => {
    const { address, connections } = await served({
      never: () => new Promise<null>(() => {}),
      ping: () => "pong",
    });
    const pool = pooled();
    expect(await pool.call(address, { op: "ping" })).toBe("pong");
    await expect(pool.call(address, { op: "never" }, { timeoutMs: 30 })).rejects.toMatchObject({
      code: "RPC_TIMEOUT",
      timeoutMs: 30,
      message: expect.stringContaining("did not answer never within 30 ms"),
    });
    expect((await connections[0]!.closed).by).not.toBe("us");
    expect(pool.connectionCount).toBe(0);
    expect(await pool.call(address, { op: "ping" }, { timeoutMs: 1000 })).toBe("pong");
  });

  it("aborts by signal: before, while waiting for a place, while waiting for a reply", async () => {
    let arrived = 0;
    const { address } = await served({ never: () => new Promise<null>(() => arrived++) });
    const pool = pooled({ limits: { poolConnections: 1 } });
    const before = AbortSignal.abort();
    await expect(pool.call(address, { op: "never" }, { signal: before })).rejects.toMatchObject({
      code: "RPC_ABORTED",
    });
    const [one, two] = [new AbortController(), new AbortController()];
    const replying = pool.call(address, { op: "never" }, { signal: one.signal });
    const waiting = pool.call(address, { op: "never" }, { signal: two.signal });
    // A connection that is still being made would be kept for the next call.
    await expect.poll(() => arrived).toBe(1);
    two.abort();
    await expect(waiting).rejects.toMatchObject({ code: "RPC_ABORTED" });
    one.abort();
    await expect(replying).rejects.toMatchObject({ code: "RPC_ABORTED", op: "never" });
    expect(pool.connectionCount).toBe(0);
  });

  it("fails calls in flight when the server dies, and drops idle connections", async () => {
    const server = await served({ never: () => new Promise<null>(() => {}), ping: () => 1 });
    const pool = pooled();
    await Promise.all([1, 2].map(() => pool.call(server.address, { op: "ping" })));
    const call = pool.call(server.address, { op: "never" });
    await sleep(10);
    const failed = expect(call).rejects.toMatchObject({ code: "CONNECTION_CLOSED" });
    await server.stop();
    await failed;
    await expect.poll(() => pool.connectionCount).toBe(0);
    await expect(pool.call(server.address, { op: "ping" })).rejects.toMatchObject({
      code: "CONNECT_FAILED",
    });
  });

  it("forgetting a peer fails its calls at once, and other calls continue", async () => {
    let arrived = () => {};
    const hasArrived = new Promise<void>((resolve) => {
      arrived = resolve;
    });
    const never = () => {
      arrived();
      return new Promise<null>(() => {});
    };
    const gone = await served({ never });
    const other = await served({ ping: () => 1 });
    const pool = pooled();
    const call = pool.call(gone.address, { op: "never" });
    await hasArrived;
    pool.forget(gone.address);
    await expect(call).rejects.toMatchObject({ reason: "the peer is known to be gone" });
    expect(await pool.call(other.address, { op: "ping" })).toBe(1);
    expect(pool.connectionCount).toBe(1);
  });

  it("does not mistake an unsolicited message for a reply", async () => {
    const server = await served({ ping: () => "pong" });
    const pool = pooled();
    await pool.call(server.address, { op: "ping" });
    server.connections[0]!.send("surprise");
    await sleep(30);
    expect(await pool.call(server.address, { op: "ping" })).toBe("pong");
    expect(server.connections.length).toBe(2);
  });

  it("rejects a request that cannot be encoded before taking a connection", async () => {
    const pool = pooled();
    const request = { op: "x", f: () => 1 };
    await expect(pool.call("tcp://127.0.0.1:1", request)).rejects.toMatchObject({
      code: "WIRE_FORMAT",
    });
    expect(pool.connectionCount).toBe(0);
  });

  it("frees its slot when connecting fails", async () => {
    const pool = pooled({ limits: { poolConnections: 1 } });
    for (let i = 0; i < 3; i++) {
      await expect(pool.call("inproc://nobody", { op: "x" })).rejects.toMatchObject({
        code: "CONNECT_FAILED",
      });
    }
    expect(pool.connectionCount).toBe(0);
  });

  it("refuses calls once closed", async () => {
    const pool = new RpcPool();
    await pool.close();
    await expect(pool.call("tcp://127.0.0.1:1", { op: "x" })).rejects.toMatchObject({
      code: "CONNECTION_CLOSED",
    });
  });
});
