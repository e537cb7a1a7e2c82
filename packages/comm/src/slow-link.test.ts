// Large values over a slow link: a call with `stallMs` takes as long as it needs, and ends when nothing moves.
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { Serialized, type WireMap } from "@acme/protocol";
import { expect, it, onTestFinished } from "vitest";
import { makeSecurity } from "./fixtures/certificates.js";
import { listen } from "./listen.js";
import { RpcPool } from "./rpc/rpc-pool.js";
import { serve } from "./rpc/rpc-server.js";

const MiB = 2 ** 20;
const stallMs = 3_000;
// Well above the buffers of sockets; and ws copies it whole, which must not block the process for `stallMs`.
const value = new Serialized(new Map(), [new Uint8Array(48 * MiB)]);
const sizeIn = (message: unknown) =>
  ((message as WireMap).get("value") as Serialized).frames[0]?.byteLength;

async function* slowly(chunks: AsyncIterable<Buffer>) {
  let bytes = 0;
  for await (const chunk of chunks) {
    yield chunk;
    for (bytes += chunk.length; bytes >= MiB; bytes -= MiB) await sleep(135);
  }
}

async function slowWayTo(address: string) {
  const port = Number(address.split(":").at(-1));
  const relay = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    void Promise.allSettled([pipeline(near, slowly, far), pipeline(far, slowly, near)]);
  }).listen(0, "127.0.0.1");
  await once(relay, "listening");
  onTestFinished(() => void relay.close());
  return address.replace(/\d+$/, `${(relay.address() as AddressInfo).port}`);
}

it.each(["tcp", "tls", "ws"])(
  "%s: only a stalled call times out",
  { timeout: 60_000 },
  async (scheme) => {
    const security = await makeSecurity();
    const handlers = {
      get: () => ({ value }),
      put: (request: WireMap) => sizeIn(request) ?? 0,
      never: () => new Promise<null>(() => {}),
    };
    const listener = await listen(`${scheme}://127.0.0.1:0`, {
      security,
      onConnection: (connection) => void serve(connection, handlers),
    });
    const pool = new RpcPool({ security });
    onTestFinished(async () => {
      await pool.close();
      await listener.close();
    });
    const address = await slowWayTo(listener.address);
    const call = (op: string, more = {}) => pool.call(address, { op, ...more }, { stallMs });

    const startMs = performance.now();
    const ends = await Promise.all([
      call("get").then(sizeIn),
      call("put", { value }),
      call("never").catch((error) => error.code),
    ]);
    expect(ends).toEqual([48 * MiB, 48 * MiB, "RPC_TIMEOUT"]);
    expect(performance.now() - startMs).toBeGreaterThan(2 * stallMs);
  },
);
