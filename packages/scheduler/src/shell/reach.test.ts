// Probing a machine that answers although nothing accepts the connection, and one where nothing
// listens.
import { createServer } from "node:net";
import { expect, it } from "vitest";
import { unreachableReason } from "./links.js";

it("reaches a port with an unresponsive listener, but not a closed port", async () => {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  expect(await unreachableReason(`tls://127.0.0.1:${port}`)).toBeNull();
  await new Promise((resolve) => server.close(resolve));
  expect(await unreachableReason(`tls://127.0.0.1:${port}`)).toMatch(/ECONNREFUSED/);
});

it("does not probe in-process workers", async () => {
  expect(await unreachableReason("inproc://1/2")).toBeNull();
});
