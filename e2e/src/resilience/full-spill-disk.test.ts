// A full spill disk is reported and loses no finished result, and work continues once there is
// space. Real workers spill to a disk of 64 MB, which is then enlarged.
import { Client, type Future, LocalCluster, wait } from "@acme/client";
import { expect, test } from "vitest";
import { SmallDisk } from "./small-disk.js";

const MB = 1_000_000;
const [values, valueBytes, memoryLimit, diskBytes] = [40, 8 * MB, 256 * MB, 64 * MB];

const make = (seed: number, length: number): Float64Array => {
  const made = new Float64Array(length);
  for (let i = 0; i < length; i++) made[i] = seed * 1_000 + (i % 977);
  return made;
};

const isRight = (value: Float64Array, seed: number) =>
  value.length === valueBytes / 8 && value.every((one, i) => one === seed * 1_000 + (i % 977));

/** The seeds of those that are finished now. */
const finished = (futures: readonly Future<unknown>[]) =>
  futures.flatMap((future, seed) => (future.status === "finished" ? [seed] : []));

async function expectRight(futures: readonly Future<Float64Array>[], seeds: readonly number[]) {
  for (const seed of seeds) expect(isRight(await futures[seed]!.result(), seed)).toBe(true);
}

test("a full spill disk loses nothing, and work continues once there is space", async (context) => {
  await using disk = await SmallDisk.make(context, "64m");
  await using cluster = await LocalCluster.start({
    nWorkers: 1,
    threadsPerWorker: 1,
    memoryLimit,
    localDirectory: disk.path,
    logLevel: "silent",
  });
  await using client = await Client.connect(cluster);
  await client.waitForWorkers(1);
  const { workerPids } = cluster;
  const seeds = Array.from({ length: values }, (_, i) => i);
  const futures = client.map(make, [seeds], { args: [valueBytes / 8] });
  // There is no final standstill: whenever garbage is collected, there may be room for one more.
  const why = () => client.explain(futures.at(-1)!);
  await expect.poll(why, { timeout: 60_000 }).toMatch(/ENOSPC.*--local-directory/);
  await expect.poll(why).toContain(disk.path);
  const held = finished(futures);
  expect(held.length).toBeGreaterThan(diskBytes / valueBytes);
  await expectRight(futures, held);
  expect(finished(futures).length).toBeLessThan(values);

  await cluster.scale(2);
  const holders = async () =>
    [...(await client.hasWhat()).values()].filter((keys) => keys.length > 0);
  await expect.poll(holders).toHaveLength(2);

  await disk.grow("1g");
  await wait(futures);
  await expectRight(futures, seeds);
  expect(cluster.workerPids.slice(0, 1)).toEqual(workerPids);
});
