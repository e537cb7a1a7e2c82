// Submits calls one by one without waiting, of a function that has a helper and a constant, and gathers them.
// The Python program of the same name does the same.
import { check, secondsSince, serve } from "./serve.js";

const settings = { factor: 3 };

const scaled = (x: number): number => settings.factor * x;

const model = (x: number): number => scaled(x) + 1;

await serve<{ tasks: number }>(async (client, { tasks }) => {
  const startMs = performance.now();
  const futures = Array.from({ length: tasks }, (_, i) => client.submit(model, [i]));
  const submitSeconds = secondsSince(startMs);
  const values = await client.gather(futures);
  const seconds = secondsSince(startMs);
  check(values.length === tasks && values.every((value, i) => value === model(i)), "submit-loop");
  return { seconds, submitSeconds };
});
