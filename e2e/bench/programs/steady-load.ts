// Keeps a scheduler at work with short tasks at a steady pace, until it is killed. Steady, so that
// what open pages cost shows in the scheduler's time.
import { setTimeout as sleep } from "node:timers/promises";
import { wait } from "@acme/client";
import { serve } from "./serve.js";

const everyMs = 100;

await serve<{ tasksPerSecond: number }>(async (client, { tasksPerSecond }) => {
  const numbers = Array.from({ length: (tasksPerSecond * everyMs) / 1_000 }, (_, i) => i);
  for (;;) {
    const pause = sleep(everyMs);
    const futures = client.map((x: number) => Math.sqrt(x), [numbers], { pure: false });
    await wait(futures);
    for (const future of futures) future.release();
    await pause;
  }
});
