// An interrupted benchmark stops its processes, whichever command started them.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, it, onTestFinished } from "vitest";

const compiled = new URL("../../dist/harness/process.js", import.meta.url).href;

it.each([
  ["SIGINT", 130],
  ["SIGTERM", 143],
  ["SIGHUP", 129],
] as const)("stops its child processes on %s", async (signal, exitCode) => {
  // The process lives as long as its connection, and the other way round.
  const server = createServer();
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const holds = `net.connect(${(server.address() as AddressInfo).port}, "127.0.0.1").resume()`;
  const program = `const { ManagedProcess } = await import(${JSON.stringify(compiled)});
    new ManagedProcess({ file: process.execPath, args: ["-e", ${JSON.stringify(holds)}] });`;
  const benchmark = spawn(process.execPath, ["--input-type=module", "-e", program]);
  const [connection] = await once(server, "connection");
  onTestFinished(() => connection.destroy());

  const ends = [once(benchmark, "exit"), once(connection.resume(), "close")];
  benchmark.kill(signal);
  expect(await Promise.all(ends)).toEqual([[exitCode, null], [false]]);
});

it("reports a failed process's output without colour codes", async () => {
  const { ManagedProcess } = await import(compiled);
  const script = String.raw`console.error("\x1b[38;5;196mit fell\x1b[0m")`;
  const failing = new ManagedProcess({ file: process.execPath, args: ["-e", script] });
  await expect(failing.line("done", 20_000)).rejects.toThrow(/:\nit fell$/);
});
