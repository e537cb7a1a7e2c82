// One small map after another, as an optimiser makes them; no future is released.
// The Python program of the same name does the same.
import { check, secondsSince, serve } from "./serve.js";

await serve<{ tasks: number; maps: number }>(async (client, { tasks, maps }) => {
  const identity = (x: number) => x;
  const startMs = performance.now();
  let slowestSeconds = 0;
  for (let round = 0; round < maps; round++) {
    const roundMs = performance.now();
    const numbers = Array.from({ length: tasks }, (_, i) => round * tasks + i);
    const values = await client.gather(client.map(identity, [numbers]));
    check(
      numbers.every((number, i) => number === values[i]),
      "map-loop",
    );
    slowestSeconds = Math.max(slowestSeconds, secondsSince(roundMs));
  }
  return {
    seconds: secondsSince(startMs),
    slowestSeconds,
    peakKiB: process.resourceUsage().maxRSS,
  };
});
