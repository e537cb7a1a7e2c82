// Goal: a handshake that a stalled process has delayed is tried again, and certificates are not blamed.
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { parseAddress } from "./address.js";
import { connect } from "./connect.js";
import { makeSecurity } from "./fixtures/certificates.js";
import { listen } from "./listen.js";

const security = await makeSecurity();
const limits = { handshakeTimeoutMs: 1_500 };

/** A listener behind a relay, which drops the first connections as one does whose time limit has passed. */
async function listenerThatGivesUp(times: number): Promise<string> {
  const listener = await listen("tls://127.0.0.1:0", {
    security,
    onConnection: (connection) => onEnd.push(() => connection.abort()),
  });
  const onEnd: (() => void)[] = [];
  let seen = 0;
  const relay = createServer((socket: Socket) => {
    socket.on("error", () => {});
    onEnd.push(() => socket.destroy());
    if (seen++ < times) return void setTimeout(() => socket.destroy(), 800);
    const onward = connectTcp(Number(parseAddress(listener.address).port), "127.0.0.1");
    socket.pipe(onward.on("error", () => {})).pipe(socket);
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  onTestFinished(async () => {
    for (const end of onEnd) end();
    relay.close();
    await listener.close();
  });
  return `tls://127.0.0.1:${(relay.address() as AddressInfo).port}`;
}

it("connects again after a listener has given up", async () => {
  const connection = await connect(await listenerThatGivesUp(1), { security, limits });
  expect(connection.isAcmePeer).toBe(true);
  connection.abort();
});

it("suggests overload if handshakes keep timing out", async () => {
  const address = await listenerThatGivesUp(Number.POSITIVE_INFINITY);
  await expect(connect(address, { security, limits, timeoutMs: 2_500 })).rejects.toThrow(
    "timed out after 2500 ms (the handshake timed out; is this machine or the other one overloaded?)",
  );
});

it("connects although this process stalls between the hellos", async () => {
  let stalls = 1;
  const listener = await listen("tls://127.0.0.1:0", {
    security,
    onConnection: (connection) => {
      connection.send({ op: "welcome" });
      void connection.read().catch(() => {});
      if (stalls-- > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_600);
    },
  });
  onTestFinished(() => listener.close());
  const connection = await connect(listener.address, { security, limits });
  expect(await connection.read()).toEqual(new Map([["op", "welcome"]]));
  connection.abort();
});
