// A machine that answers, even while nobody there accepts, and one where nobody listens.
import { createServer } from "node:net";
import { expect, it } from "vitest";
import { whyUnreachable } from "./links.js";

it("reaches a port with an unresponsive listener, but not a closed port", async () => {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  expect(await whyUnreachable(`tls://127.0.0.1:${port}`)).toBeNull();
  await new Promise((resolve) => server.close(resolve));
  expect(await whyUnreachable(`tls://127.0.0.1:${port}`)).toMatch(/ECONNREFUSED/);
});

it("does not probe in-process workers", async () => {
  expect(await whyUnreachable("inproc://1/2")).toBeNull();
});
