// Computes one graph of tiny tasks, given as a whole, and fetches what stands at its end.
// The Python program of the same name does the same.
import type { Future } from "@acme/client";
import { chain, type GraphMaker, shuffle, tree } from "./graph-shapes.js";
import { check, secondsSince, serve } from "./serve.js";

const shapes: Readonly<Record<string, GraphMaker>> = { chain, tree, shuffle };

await serve<{ shape: string; size: number }>(async (client, { shape, size }) => {
  const { tasks, last, value } = shapes[shape]!(size);
  const startMs = performance.now();
  const futures = client.compute(tasks, { keys: [last] }) as Record<string, Future>;
  const found = await futures[last]!.result();
  const seconds = secondsSince(startMs);
  check(found === value, shape);
  return { tasks: Object.keys(tasks).length, seconds };
});
