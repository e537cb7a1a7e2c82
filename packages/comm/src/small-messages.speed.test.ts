// Small messages are sent at once: Nagle's algorithm would hold each until the last is acknowledged.
import { expect, it, onTestFinished } from "vitest";
import { connect } from "./connect.js";
import { makeSecurity } from "./fixtures/certificates.js";
import { listen } from "./listen.js";
import type { Connection } from "./types.js";

it.each(["tls", "wss"])("sends one small message right after another over %s", async (scheme) => {
  const security = await makeSecurity();
  const accepted: Connection[] = [];
  const listener = await listen(`${scheme}://127.0.0.1:0`, {
    security,
    onConnection: (connection) => accepted.push(connection),
  });
  const connection = await connect(listener.address, { security });
  onTestFinished(async () => {
    for (const one of [connection, ...accepted]) one.abort();
    await listener.close();
  });
  await expect.poll(() => accepted.length).toBe(1);
  const took: number[] = [];
  for (let i = 0; i < 61; i++) {
    const startMs = performance.now();
    connection.send("OK");
    await new Promise(setImmediate);
    connection.send({ op: "next" });
    for (let n = 0; n < 2; n++) await accepted[0]!.read();
    accepted[0]!.send("OK");
    await connection.read();
    took.push(performance.now() - startMs);
  }
  // Waiting for an acknowledgement takes at least 40 ms.
  expect(took.sort((a, b) => a - b)[30]).toBeLessThan(35);
});
