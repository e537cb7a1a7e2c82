// Sends a graph to a scheduler whose workers compute nothing, and waits until all is finished. No
// result is fetched. The Python program of the same name does the same.
import { type Client, type Future, wait } from "@acme/client";
import { shuffle, tree } from "./graph-shapes.js";
import { check, secondsSince, serve } from "./serve.js";

interface Submitted {
  readonly tasks: number;
  readonly startMs: number;
  readonly futures: readonly Future<unknown>[];
}

const held: Future<unknown>[] = [];

await serve<{ shape: string; size: number }>(async (client, { shape, size }) => {
  const { tasks, startMs, futures } =
    shape === "map" ? map(client, size) : graph(client, shape, size);
  await wait(futures);
  const seconds = secondsSince(startMs);
  check(
    futures.every(({ status }) => status === "finished"),
    shape,
  );
  // They are held until this process ends, so that the scheduler's memory shows them.
  held.push(...futures);
  return { tasks, seconds };
});

function map(client: Client, size: number): Submitted {
  const numbers = Array.from({ length: size }, (_, i) => i);
  const startMs = performance.now();
  return { tasks: size, startMs, futures: client.map((x: number) => x, [numbers]) };
}

function graph(client: Client, shape: string, size: number): Submitted {
  const { tasks, keys } = shape === "tree" ? wholeTree(size) : withoutSum(size);
  const startMs = performance.now();
  const futures = Object.values(client.compute(tasks, { keys }) as Record<string, Future>);
  return { tasks: Object.keys(tasks).length, startMs, futures };
}

function wholeTree(size: number) {
  const { tasks, last } = tree(size);
  return { tasks, keys: [last] };
}

function withoutSum(size: number) {
  const { tasks, last, sinks } = shuffle(size);
  delete tasks[last];
  return { tasks, keys: [...sinks] };
}
