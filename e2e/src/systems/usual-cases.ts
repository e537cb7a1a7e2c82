// What has to be so on every batch system that is tried as a whole, as tests of the file that calls this.
// Must not know what is special about any of them.
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { Client } from "@acme/client";
import { attachCluster, type JobQueueCluster, type JobQueueOptions } from "@acme/jobqueue";
import { execa } from "execa";
import { expect, it, vi } from "vitest";
import {
  awaitImpossible,
  keptTasks,
  liveOnQueue,
  type QueueUnderTest,
  resizeOnQueue,
  rightLife,
} from "../batch-systems/scenario.js";

const program = fileURLToPath(new URL("./fixtures/leaves-cluster.mjs", import.meta.url));

export interface Particulars {
  /** The class of its clusters. */
  readonly className: string;
  /** Ids that four jobs have among them: one where the elements of an array share theirs. */
  readonly arrays: number;
  /** What is said of a job with more cores than any node has. */
  readonly impossible: string;
}

/** Of jobs, as clusters and their workers call them. */
type Names = readonly (string | null)[];

/** Starts a cluster of two, has something happen to it, and gives its jobs before and after. */
export async function jobsAround(
  queue: QueueUnderTest,
  options: JobQueueOptions,
  happens: (names: Names, cluster: JobQueueCluster) => Promise<unknown>,
): Promise<{ before: Names; after: Names }> {
  const small = { cores: 1, memory: "400 MB", logLevel: "silent", nWorkers: 2 } as const;
  await using cluster = await queue.start({ ...small, ...options });
  const live = () => cluster.jobs().filter(({ phase }) => phase === "up");
  await cluster.waitForWorkers(2, { timeoutMs: 60_000 });
  const before = live().map(({ name }) => name);
  await happens(before, cluster);
  await vi.waitFor(() => expect(live()).toHaveLength(2), { timeout: 90_000 });
  return { before, after: live().map(({ name }) => name) };
}

export async function areOver(cluster: JobQueueCluster, names: Names): Promise<void> {
  const over = () => cluster.jobs().filter(({ phase }) => phase === "over");
  const left = () => names.filter((name) => !over().some((job) => job.name === name));
  await vi.waitFor(() => expect(left()).toEqual([]), { timeout: 100_000, interval: 250 });
}

export function itHasUsualLife(queue: QueueUnderTest, particulars: Particulars): void {
  const { className, arrays, impossible } = particulars;
  const queueIsEmpty = () =>
    vi.waitFor(async () => expect(await queue.queued()).toEqual([]), { timeout: 60_000 });

  it("refuses, starts, maps, replaces a killed job, shrinks and closes", async () => {
    const figures = await liveOnQueue(queue, 4);
    expect(figures.refusedWith).toMatch(queue.refusal);
    expect(figures).toMatchObject({ ...rightLife, arrays });
  });

  it("shrinks and grows again without computing anything twice", async () => {
    const kept = { right: keptTasks, runs: keptTasks, leftInQueue: [] };
    expect(await resizeOnQueue(queue, 4)).toEqual(kept);
  });

  it("explains a request that no node can satisfy", async () => {
    const { message, ms } = await awaitImpossible(queue, { cores: 99 });
    expect(message).toContain(impossible);
    expect(ms).toBeLessThan(15_000);
  });

  it("gives up when every job fails, and shows the jobs' output", async () => {
    const nodePath = "/no/such/node";
    const cluster = await queue.start({ cores: 1, nodePath, logLevel: "silent", nWorkers: 2 });
    try {
      const waiting = cluster.waitForWorkers(2, { timeoutMs: 90_000 });
      await expect(waiting).rejects.toThrow(
        /no more jobs are submitted: .*\n.*no\/such\/node\W+No such/,
      );
    } finally {
      await cluster.close();
    }
  });

  it("leaves no jobs when its program is killed", async () => {
    const child = execa("node", [program, className], { reject: false });
    await once(createInterface(child.stdout), "line");
    expect(await queue.queued()).toHaveLength(2);
    child.kill("SIGKILL");
    await queueIsEmpty();
  });

  it("outlives its program, and is scaled and closed by another", async () => {
    const { stdout } = await execa("node", [program, className, "detached"]);
    await using cluster = await attachCluster(JSON.parse(stdout));
    await cluster.waitForWorkers(2, { timeoutMs: 10_000 });
    expect(await queue.queued()).toHaveLength(3);
    await cluster.scale(3);
    await cluster.waitForWorkers(3, { timeoutMs: 60_000 });
    const client = await Client.connect(cluster);
    expect(await client.submit((x: number) => x + 1, [1]).result()).toBe(2);
    await client.close();
    await cluster.close();
    expect(await queue.queued()).toEqual([]);
  });

  it("replaces jobs before their walltime ends", { timeout: 240_000 }, async () => {
    const { before, after } = await jobsAround(
      queue,
      { walltime: "60 s" },
      async (names, cluster) => {
        await areOver(cluster, names);
        const outcomes = cluster.jobs().map(({ outcome }) => outcome);
        expect(outcomes).not.toContain("timeout");
      },
    );
    expect(after.filter((name) => before.includes(name))).toEqual([]);
  });
}
