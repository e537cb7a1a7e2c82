// Maps a function that sends tasks of its own to the cluster that runs it, and waits for them.
// The Python program of the same name does the same.
import { Client } from "@acme/client";
import { check, secondsSince, serve } from "./serve.js";

async function parent(x: number): Promise<number> {
  await using client = await Client.connect();
  const parts = await client.gather(client.map((y: number) => 10 * x + y, [[1, 2, 3, 4]]));
  return parts.reduce((sum, part) => sum + part);
}

await serve<{ tasks: number }>(async (client, { tasks }) => {
  const numbers = Array.from({ length: tasks }, (_, i) => i);
  const startMs = performance.now();
  const values = await client.gather(client.map(parent, [numbers]));
  const seconds = secondsSince(startMs);
  check(values.length === tasks && values.every((value, i) => value === 40 * i + 10), "nested");
  return { seconds };
});
