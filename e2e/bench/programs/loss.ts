// 400 tasks of 50 ms and as many no-ops that read their results. After two seconds it says "kill", and
// whoever measures kills a worker. The Python program of the same name does the same.
import { setTimeout as sleep } from "node:timers/promises";
import { check, secondsSince, serve } from "./serve.js";

const [tasks, taskMs, killSeconds] = [400, 50, 2];

const nap = (ms: number, x: number): number => {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  return x;
};

await serve(async (client, { workers }) => {
  const times = new Array<number>(tasks).fill(taskMs);
  const startMs = performance.now();
  const untilKill = sleep(killSeconds * 1_000);
  const first = client.map(nap, [times, [...times.keys()]], { pure: false });
  const second = client.map((x: number) => x, [first], { pure: false });
  await untilKill;
  process.stdout.write("kill\n");
  const values = await client.gather(second);
  const seconds = secondsSince(startMs);
  const isRight = values.every((value, i) => value === i);
  check(isRight, "worker loss");
  // What the killed worker had done is done once more.
  const workSeconds = (tasks * taskMs) / 1_000 + killSeconds;
  const idealSeconds = killSeconds + (workSeconds - killSeconds * workers) / (workers - 1);
  return { seconds, idealSeconds };
});
