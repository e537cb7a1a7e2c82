// A client and a worker refuse a scheduler of another release, before they register with it.
import { createServer } from "node:net";
import { Client } from "@acme/acme";
import { encodeMessage, release } from "@acme/protocol";
import { execa } from "execa";
import { expect, it, onTestFinished } from "vitest";

/** Starts a server that sends only this handshake. */
async function schedulerWith(fields: object): Promise<string> {
  const hello = { compression: null, python: [3, 11, 2], "pickle-protocol": 5, acme: 1, ...fields };
  const frame = encodeMessage(hello)[0] as Uint8Array;
  const lengths = BigUint64Array.of(BigInt(16 + frame.length), 1n, BigInt(frame.length));
  const server = createServer((socket) => {
    socket.on("error", () => {}).resume();
    socket.write(Buffer.concat([new Uint8Array(lengths.buffer), frame]));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return `tcp://127.0.0.1:${(server.address() as { port: number }).port}`;
}

it.each([
  [{}, "0.5.0 or older"],
  [{ "acme-release": "9.0.0" }, "9.0.0"],
])("a scheduler that announces %j is refused", async (fields, version) => {
  const address = await schedulerWith(fields);
  const text = `runs acme ${release}, and the scheduler ${version}: install the same release`;
  await expect(Client.connect(address)).rejects.toThrow(`this client ${text}`);
  const worker = await execa("acme-worker", [address], {
    preferLocal: true,
    localDir: import.meta.dirname,
    reject: false,
  });
  expect([worker.failed, worker.stderr]).toEqual([
    true,
    expect.stringContaining(`this worker ${text}`),
  ]);
});
