// Maps on workers in Spark's executors, and the time until the first result.
// The Python program of the same name does the same with PySpark's RDDs.
import { openBackend, SparkCluster } from "@acme/acme";
import { check, parametersOf, report } from "./serve.js";

const { master, startedMs } = parametersOf<{ master: string; startedMs: number }>();
const spark = await SparkCluster.start({ master, cores: 1, memory: "512 MiB", nWorkers: 2 });
const backend = await openBackend({ spark });
const compute = (f: (x: number) => unknown, count: number) =>
  backend.collect(backend.map(f, backend.parallelize(Array(count).keys())));
const add = (x: number) => x + 1;
const pause = () => new Promise((resolve) => setTimeout(resolve, 20));

await compute(add, 2);
const times: Record<string, number> = { "first result (ms)": Date.now() - startedMs };
await spark.waitForWorkers(2);
await compute(add, 100);
for (const [name, f, count] of [
  ["1,000 trivial items", add, 1_000],
  ["10,000 trivial items", add, 10_000],
  ["200 items of 20 ms", pause, 200],
] as const) {
  const startMs = performance.now();
  const results = await compute(f, count);
  times[`${name} (ms)`] = performance.now() - startMs;
  check(results.length === count, name);
}
report(times);
await backend.close();
await spark.close();
