// A hundred rounds of data that together are twice the memory limit of a real worker, which must give
// right results and stay the same process. How the data gets there is for the tests to say.
import { deepStrictEqual } from "node:assert";
import { Client, LocalCluster } from "@acme/client";

export const MB = 1_000_000;
export const one = {
  nWorkers: 1,
  threadsPerWorker: 1,
  memoryLimit: 300 * MB,
  logLevel: "silent",
} as const;
export const quietly = { output: "memory", verbose: false, progress: false } as const;
export const upTo = (length: number) => Array.from({ length }, (_, i) => i);
export const rounds = upTo(100);
export const dataOf = (round: number) => new Uint8Array(6 * MB).fill(round);

export async function expectRounds(
  program: (client: Client) => Promise<unknown[]>,
  directToWorkers = true,
): Promise<void> {
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster, { directToWorkers });
  await client.waitForWorkers(1);
  const { workerPids } = cluster;
  deepStrictEqual(await program(client), rounds);
  deepStrictEqual(cluster.workerPids, workerPids);
}
