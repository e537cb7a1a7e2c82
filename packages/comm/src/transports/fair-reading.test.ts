// A peer that sends more than this end can read at once must not starve other connections.
import { expect, it } from "vitest";
import { makeSecurity } from "../fixtures/certificates.js";
import { connectedPair } from "../fixtures/pair.js";

const KiB = 2 ** 10;
const sent = 200;

it.each(["tcp", "tls"])("reads a mebibyte of documents in a turn over %s", async (scheme) => {
  const security = await makeSecurity();
  const { near, far } = await connectedPair(`${scheme}://127.0.0.1:0`, {
    near: { security },
    far: { security },
  });
  const turns = [0];
  const next = (): void => {
    turns.push(0);
    turning = setImmediate(next);
  };
  let turning = setImmediate(next);
  const all = new Promise<void>((resolve) => {
    let read = 0;
    far.onMessages((messages) => {
      read += messages.length;
      turns[turns.length - 1]! += messages.length;
      // Meanwhile more arrives than could be read at once.
      const endMs = performance.now() + 2;
      while (performance.now() < endMs);
      if (read === sent) resolve();
    });
  });
  for (let i = 0; i < sent; i++) near.send({ op: "list", keys: "k".repeat(100 * KiB) });
  await all;
  clearImmediate(turning);
  expect(Math.max(...turns)).toBeLessThanOrEqual(12);
  near.abort("done");
  far.abort("done");
});
