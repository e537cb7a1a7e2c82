// A process full of fake workers. Its argument is JSON (see cluster.ts); it prints "ready" once all
// are registered, and ends with its standard input.
import { readSecurity } from "@acme/comm";
import { FakeWorker } from "./fake-worker.js";

/** Connections being made at once: a listener's queue is finite. */
const together = 256;

const { address, tls, plain, first, count } = JSON.parse(process.argv[2] as string);
const files = { tlsCaFile: tls?.ca, tlsCert: tls?.cert, tlsKey: tls?.key };
const security = readSecurity(files, console.warn);
for (let start = 0; start < count; start += together) {
  const starting = Array.from({ length: Math.min(together, count - start) }, (_, i) =>
    FakeWorker.start({ address, security, plain, index: first + start + i + 1 }),
  );
  await Promise.all(starting);
}
process.stdout.write("ready\n");
process.stdin.resume().on("end", () => process.exit());
