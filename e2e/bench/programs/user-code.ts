// What a worker costs the code that it runs: one kind of work, in this process or as the calls of a map
// on a fresh worker. Only time within the calls counts.
import { execFileSync } from "node:child_process";

// Not through serve.ts: a plain process has not loaded the client.
const { system, kind: index, calls } = JSON.parse(process.argv[2] as string);

const model = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`rate${i}`, i + 0.5]));

const work = {
  "a loop that reads from 40 parameters": () => {
    const rates = model;
    let sum = 0;
    for (let i = 0; i < 30_000_000; i++) sum += rates.rate3! * rates.rate30! + rates.rate7!;
    return sum;
  },
  "a product of matrices": () => {
    const n = 300;
    const a = new Float64Array(n * n).fill(1.5);
    const product = new Float64Array(n * n);
    for (let i = 0; i < n; i++) {
      for (let k = 0; k < n; k++) {
        for (let j = 0; j < n; j++) product[i * n + j]! += a[i * n + k]! * a[k * n + j]!;
      }
    }
    return product;
  },
  "a new array of 800 kB for each step": () => {
    let state = new Float64Array(100_000);
    for (let step = 0; step < 600; step++) {
      const next = new Float64Array(state.length);
      for (let i = 1; i < state.length; i++) next[i] = (state[i]! + state[i - 1]!) / 2 + 1;
      state = next;
    }
    return state;
  },
  "a Python program that copies 1 MB again and again": () => {
    execFileSync("python3", ["-c", "a = bytes(10**6)\nfor _ in range(1000): b = a + b'x'"]);
  },
  "writing and reading JSON": () => {
    let rows = Array.from({ length: 20_000 }, (_, i) => ({ i, name: `row ${i}` }));
    for (let i = 0; i < 10; i++) rows = JSON.parse(JSON.stringify(rows));
    return rows.length;
  },
  "nothing but await": async () => {
    for (let i = 0; i < 500_000; i++) await i;
  },
};

type Kind = keyof typeof work;

/** The value goes back too, since sending it may slow the next call. */
async function timed(kind: Kind): Promise<{ ms: number; value: unknown }> {
  const startMs = performance.now();
  const value = await work[kind]();
  return { ms: performance.now() - startMs, value };
}

async function here(kind: Kind): Promise<number> {
  let ms = 0;
  for (let call = 0; call < calls; call++) ms += (await timed(kind)).ms;
  return ms;
}

async function onWorker(kind: Kind): Promise<number> {
  const { Client, LocalCluster, ParallelMap } = await import("@acme/client");
  await using cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  await using client = await Client.connect(cluster);
  const map = ParallelMap.times(calls, () => timed(kind));
  const results = await map.compute({ client, output: "memory", progress: false, verbose: false });
  return results.reduce((sum, { ms }) => sum + ms, 0);
}

const kind = Object.keys(work)[index] as Kind;
const ms = system === "node" ? await here(kind) : await onWorker(kind);
console.log(`done ${JSON.stringify({ [`${kind} (ms)`]: ms })}`);
