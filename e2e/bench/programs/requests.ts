// What a web service gets done that hands each request to a local cluster, or to a pool of threads in
// its own process (piscina), which is the floor: no network, no other process.
import { fileURLToPath } from "node:url";
import { Client, LocalCluster } from "@acme/client";
import { Piscina } from "piscina";
import { work } from "./request-handler.js";
import { check, parametersOf, percentiles, report } from "./serve.js";

const { system, crowd, seconds } = parametersOf<{ crowd: number; seconds: number }>();

interface Side {
  ask(x: number): Promise<number>;
  end(): Promise<unknown>;
}

function threads(): Side {
  const filename = fileURLToPath(new URL("request-handler.js", import.meta.url));
  const pool = new Piscina({ filename, minThreads: 2, maxThreads: 2 });
  return {
    ask: (x) => pool.run(x, { name: "work" }) as Promise<number>,
    end: () => pool.destroy(),
  };
}

async function cluster(): Promise<Side> {
  const started = await LocalCluster.start({ nWorkers: 2, threadsPerWorker: 1, logLevel: "error" });
  const connected = await Client.connect(started);
  await connected.waitForWorkers(2);
  const ask = async (x: number) => {
    // Said, since it has not always been the default.
    const future = connected.submit(work, [x], { pure: false });
    try {
      return await future.result();
    } finally {
      future.release();
    }
  };
  const end = async () => {
    await connected.close();
    await started.close();
  };
  return { ask, end };
}

const side = system === "piscina" ? threads() : await cluster();

async function requests(forMs: number): Promise<number[]> {
  const tookMs: number[] = [];
  const untilMs = performance.now() + forMs;
  const visit = async () => {
    while (performance.now() < untilMs) {
      const startMs = performance.now();
      check((await side.ask(startMs)) === startMs + 1, "request");
      tookMs.push(performance.now() - startMs);
    }
  };
  await Promise.all(Array.from({ length: crowd }, visit));
  return tookMs;
}

// Compiled and connected before anything counts.
await requests(2_000);
const tookMs = await requests(seconds * 1_000);
const { p50, p99 } = percentiles(tookMs);
report({
  [`${crowd} at once: rate (requests/s)`]: tookMs.length / seconds,
  [`${crowd} at once: p50 (ms)`]: p50,
  [`${crowd} at once: p99 (ms)`]: p99,
});
await side.end();
