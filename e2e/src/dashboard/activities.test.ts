// Maps and job clusters report their state to the dashboard, with the same numbers as the program
// has.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Client, LocalCluster, ParallelMap, range } from "@acme/client";
import { LocalJobCluster } from "@acme/jobqueue";
import type { Failures, Status, Timeline } from "@acme/protocol/dashboard";
import { expect, it } from "vitest";
import { temporaryFolder } from "../map/fixtures/map-site.js";
import { itInSoak } from "../soak-mode.js";

/** As a page asks. */
async function ask<T>({ dashboardLink }: Client, path: string): Promise<T> {
  const url = new URL(dashboardLink as string);
  const authorization = `Bearer ${url.searchParams.get("token")}`;
  const answer = await fetch(new URL(path, url), { headers: { authorization } });
  return (await answer.json()) as T;
}

const statusOf = (client: Client) => ask<Status>(client, "/status.json");

const picky = (x: number) => {
  console.log("looking at", x);
  if (x === 3) throw new RangeError("no threes");
  return x;
};

it("a map reports its progress, its failures and the location of its results", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 1 });
  await using client = await Client.connect(cluster);
  const outputDir = join(temporaryFolder(), "out");
  const options = { client, outputDir, onError: "continue", progress: false } as const;
  await new ParallelMap(picky, [1, 2, 3, 4]).compute(options);
  await expect.poll(async () => (await statusOf(client)).maps).toHaveLength(1);
  const [map] = (await statusOf(client)).maps;
  expect(map).toMatchObject({ name: "picky", state: "failed", calls: 4, done: 3, failed: 1 });
  expect(map).toMatchObject({ folder: outputDir, container: join(outputDir, "picky.h5") });
  expect(map?.endedMs).toBeGreaterThan(map?.startedMs as number);
  const [failure] = map?.failures ?? [];
  expect(failure).toMatchObject({ index: 2, error: "RangeError: no threes", inputs: "3" });
  expect(failure).toMatchObject({
    output: "looking at 3\n",
    worker: expect.stringMatching(/^tls:/),
  });
  expect(failure?.traceback).toMatch(/^RangeError: no threes\n +at picky /);
  expect(readFileSync(failure?.log as string, "utf8")).toBe("looking at 3\n");
});

it("a map is visible while it runs, and so is its end", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  await using client = await Client.connect(cluster);
  const door = join(temporaryFolder(), "open");
  const waiting = async (x: number, path: string) => {
    const { existsSync } = await import("node:fs");
    while (x > 1 && !existsSync(path)) await new Promise((resolve) => setTimeout(resolve, 50));
  };
  const stop = new AbortController();
  const options = { client, output: "none", progress: false, signal: stop.signal } as const;
  const computing = new ParallelMap(waiting, [1, 2, 3], door).compute(options);
  const known = async () => (await statusOf(client)).maps[0];
  await expect.poll(known, { timeout: 10_000 }).toMatchObject({ state: "running", done: 1 });
  expect(await known()).toMatchObject({ calls: 3, endedMs: null, folder: null, container: null });
  stop.abort(new Error("enough"));
  await expect(computing).rejects.toThrow("enough");
  await expect.poll(known).toMatchObject({ state: "cancelled" });
  expect(existsSync(door)).toBe(false);
});

itInSoak(
  "counts a map by its calls, lists each failure with its whole path, and hides internal tasks",
  async () => {
    await using cluster = await LocalCluster.start({ nWorkers: 1 });
    await using client = await Client.connect(cluster);
    const study = `/projects/${"a-long-name-of-a-study/".repeat(12)}`;
    const paths = Array.from({ length: 2400 }, (_, i) => `${study}sub-${i}.nii`);
    const load = (path: string) => {
      if (/[02468]\.nii$/.test(path)) throw new Error("too few volumes");
    };
    const outputDir = join(temporaryFolder(), "out");
    const options = { client, outputDir, output: "serialized", progress: false } as const;
    await expect(new ParallelMap(load, paths).compute(options)).rejects.toThrow(/….*sub-0\.nii'\)/);
    const inFile = JSON.parse(readFileSync(join(outputDir, "failures.json"), "utf8"));
    expect(inFile.failures).toContainEqual(expect.objectContaining({ arguments: `'${paths[2]}'` }));

    const totals = { done: 1200, failed: 1200, skipped: 0, open: 0 };
    await expect.poll(() => statusOf(client), { timeout: 20_000 }).toMatchObject({ totals });
    expect((await statusOf(client)).outcomes).toMatchObject([
      { name: "load", done: 1200, failed: 1200 },
    ]);
    const failures = () => ask<Failures>(client, "/failures.json?calls=all");
    const listed = async () => (await failures()).calls?.[0]?.failures ?? [];
    await expect.poll(listed, { timeout: 20_000 }).toHaveLength(1200);
    expect(await failures()).toMatchObject({ count: 0, failures: [], callCount: 1200 });
    for (const { index, inputs } of await listed()) expect(inputs).toContain(`/sub-${index}.nii'`);
    expect((await ask<Timeline>(client, "/timeline.json")).functions).toEqual(["load"]);
  },
);

it("names the one blocking call among many quick ones, and shows no time estimate", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  await using client = await Client.connect(cluster);
  const door = join(temporaryFolder(), "open");
  const register = (subject: string) => {
    while (subject === "sub-2777" && !existsSync(door)) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    }
  };
  const subjects = range(3000).map((i) => `sub-${i}`);
  const options = { client, output: "none", progress: false } as const;
  const computing = new ParallelMap(register, subjects).compute(options);
  const hung = { function: "register", call: 2777, inputs: "'sub-2777'", isOverdue: true };
  await expect
    .poll(() => statusOf(client), { timeout: 30_000 })
    .toMatchObject({ longest: [hung], timeLeftMs: null });
  writeFileSync(door, "");
  await computing;
  await expect.poll(() => statusOf(client), { timeout: 10_000 }).toMatchObject({ longest: [] });
});

it("a job cluster reports each of its jobs, including ended ones", async () => {
  const options = { cores: 1, memory: "400 MB", logLevel: "silent", jobName: "crunch" } as const;
  const cluster = await LocalJobCluster.start(options);
  const client = await Client.connect(cluster);
  try {
    await cluster.scale(2);
    await cluster.waitForWorkers(2);
    const { name } = cluster;
    const running = cluster.jobs().map(({ name: id }) => id);
    const one = { cluster: name, name: "crunch", state: "RUNNING", reason: null, workers: 1 };
    const jobs = async () => (await statusOf(client)).jobs;
    const expected = running.map((id) => ({ ...one, id, expectedStartMs: null }));
    await expect.poll(jobs, { timeout: 10_000 }).toEqual(expected);
    await cluster.scale(1);
    await expect.poll(jobs, { timeout: 10_000 }).toHaveLength(2);
    const over = async () => (await jobs()).filter(({ state }) => state !== "RUNNING");
    await expect.poll(over, { timeout: 10_000 }).toMatchObject([{ name: "crunch" }]);
  } finally {
    await client.close();
    await cluster.close();
  }
});
