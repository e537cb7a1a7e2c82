// Maps and a broadcast on our backend, under the launcher that has started this program.
// The Python program of the same name does the same with ABCpy.
import { openBackend } from "@acme/acme";

const backend = await openBackend();
const times: Record<string, number> = {};
async function timed(name: string, work: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now();
  await work();
  times[`${name} (ms)`] = performance.now() - startMs;
}
const compute = (f: (x: number) => unknown, count: number) =>
  backend.collect(backend.map(f, backend.parallelize([...Array(count).keys()])));
const pause = () => new Promise((resolve) => setTimeout(resolve, 20));

await compute((x) => x, 10);
await timed("10,000 trivial items", () => compute((x) => x + 1, 10_000));
await timed("200 items of 20 ms", () => compute(pause, 200));
const bytes = new Uint8Array(50_000_000).fill(1);
await timed("broadcast of 50 MB", async () => {
  const table = await backend.broadcast(bytes);
  const read = async (x: number) => {
    await pause();
    return x + table.value()[49_999_999]!;
  };
  await compute(read, backend.size);
});
console.log(`done ${JSON.stringify(times)}`);
await backend.close();
