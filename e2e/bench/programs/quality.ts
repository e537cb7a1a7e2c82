// How well slots are used by tasks of known length, which block their thread without using a
// processor; one kind per run. The Python program of the same name does the same.
import { check, secondsSince, serve } from "./serve.js";

const nap = (ms: number, x: number, datum?: Uint8Array): number => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  return x + (datum?.[0] ?? 0);
};

/** 180 x 20 ms and 20 x 400 ms, shuffled: nothing tells the long ones from the short. */
function skewedTimes(): number[] {
  const times = [...new Array(180).fill(20), ...new Array(20).fill(400)] as number[];
  let random = 1;
  for (let i = times.length - 1; i > 0; i--) {
    random = (Math.imul(random, 1_103_515_245) + 12_345) & 0x7fff_ffff;
    const j = Math.floor((random / 2 ** 31) * (i + 1));
    [times[i], times[j]] = [times[j] as number, times[i] as number];
  }
  return times;
}

await serve<{ kind: "even" | "skew" | "locality" }>(async (client, { kind, workers }) => {
  const times = kind === "skew" ? skewedTimes() : new Array<number>(200).fill(50);
  const [holder] = (await client.ncores()).keys();
  const data = [new Uint8Array(1e6).fill(1)];
  const args = kind === "locality" ? await client.scatter(data, { workers: [holder!] }) : [];
  const startMs = performance.now();
  const futures = client.map(nap, [times, [...times.keys()]], { args: args as [], pure: false });
  const values = await client.gather(futures);
  const seconds = secondsSince(startMs);
  const isRight = values.every((value, i) => value === i + args.length);
  check(isRight, kind);
  const idealSeconds = times.reduce((a, b) => a + b, 0) / 1_000 / workers;
  return { seconds, efficiency: idealSeconds / seconds };
});
