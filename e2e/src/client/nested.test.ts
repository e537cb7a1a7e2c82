// Code inside a task connects to the cluster that runs it, and waits for subtasks without blocking
// them. The cluster has one slot and several parent tasks.
import type { Socket } from "node:net";
import {
  Client,
  clusterCleanup,
  compute,
  currentClient,
  delayed,
  Event,
  each,
  LocalCluster,
  localClusterSetup,
  ParallelMap,
  range,
  secede,
} from "@acme/client";
import { slurmClusterSetup } from "@acme/jobqueue";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";

const oneSlot = { nWorkers: 1, threadsPerWorker: 1, logLevel: "silent" } as const;

const byAddress = async (x: number, address: string): Promise<number> => {
  const client = await Client.connect(address, { onLog: () => {} });
  secede();
  try {
    return await client.submit((y: number) => 10 * y, [x]).result();
  } finally {
    await client.close();
  }
};

const connects = async (x: number) => {
  const client = await Client.connect();
  const value = await client.submit((y: number) => 10 * y, [x]).result();
  await client.close();
  return [client.schedulerAddress, value];
};

const maps = (x: number) => {
  const inner = new ParallelMap((y: number) => 10 * x + y, [1, 2]);
  return inner.compute({ output: "memory", progress: false });
};

const times = async (_x: number) => {
  const began = Date.now();
  const client = await Client.connect();
  const inside = await client.submit(() => Date.now(), [], { pure: false }).result();
  await client.close();
  return [began, inside] as const;
};

const setsUp = async (x: number) => {
  const client = await localClusterSetup({ nWorkers: 3 });
  const same = (await slurmClusterSetup(4, "8GBXS")) === client && currentClient() === client;
  const [value] = await compute(delayed((y: number) => 10 * y)(x));
  await clusterCleanup();
  return [client.schedulerAddress, same, value];
};

describe("in a task of a cluster of one slot", () => {
  let cluster: LocalCluster;
  let client: Client;
  beforeAll(async () => {
    cluster = await LocalCluster.start(oneSlot);
    client = await Client.connect(cluster);
  });
  afterAll(async () => {
    await client.close();
    await cluster.close();
  });

  // At once, when no other program can find it yet.
  it("runs subtasks of tasks that connect by address", async () => {
    const parents = client.map(byAddress, [[1, 2, 3]], { args: [cluster.schedulerAddress] });
    expect(await client.gather(parents, { timeoutMs: 60_000 })).toEqual([10, 20, 30]);
    secede();
  });

  it.each(["thread", "process"] as const)("connects to the cluster from a %s", async (executor) => {
    const address = cluster.schedulerAddress;
    const parents = client.map(connects, [[1, 2]], { executor });
    expect(await client.gather(parents, { timeoutMs: 60_000 })).toEqual([
      [address, 10],
      [address, 20],
    ]);
  });

  it("runs a nested map on that cluster", async () => {
    const outer = new ParallelMap(maps, each([1, 2, 3]));
    expect(await outer.compute({ client, output: "memory", progress: false })).toEqual([
      [11, 12],
      [21, 22],
      [31, 32],
    ]);
  });

  // Else a map of a thousand maps would have a thousand threads.
  it.each(
    firstInCi(1, [
      ["that are queued", () => client.map(times, [range(30)])],
      ["that are urgent", () => client.map(times, [range(30)], { priority: 5 })],
      ["with an input each", () => client.map(times, [client.map(Math.abs, [range(30)])])],
    ]),
  )("finishes started parents %s before starting many more", async (_, submit) => {
    const parents = submit();
    const reported = await client.gather(parents, { timeoutMs: 60_000 });
    const waiting = reported.map(
      ([at]) => reported.filter(([from, to]) => from <= at && at < to).length,
    );
    expect(Math.max(...waiting)).toBeLessThan(10);
  });

  it("reuses threads after nested maps and after tasks that close their client", async () => {
    const nests = async (x: number) => {
      await (x % 2 === 0 ? connects(x) : maps(x));
      return process.getBuiltinModule("node:worker_threads").threadId;
    };
    const threads = await client.gather(client.map(nests, [range(24)]), { timeoutMs: 60_000 });
    expect(new Set(threads).size).toBeLessThan(8);
  });

  it("terminates the thread of a task that left its client open, which closes the client", async () => {
    const leaves = async (_x: number) => {
      await (await Client.connect()).submit(() => 0, []).result();
      return process.getBuiltinModule("node:worker_threads").threadId;
    };
    const threads = [];
    for (const x of range(4)) threads.push(await client.submit(leaves, [x]).result());
    expect(new Set(threads).size).toBe(4);
  });

  itInSoak("stops the subtasks of a cancelled task", async () => {
    const began = new Event("child began", client);
    const child = async () => {
      await began.set();
      await new Promise((resolve) => setTimeout(resolve, 600_000));
    };
    const waits = async () => (await Client.connect()).submit(child, []).result();
    const parent = client.submit(waits, []);
    await began.wait();
    await parent.cancel();
    expect(await client.submit(() => 1, []).result({ timeoutMs: 15_000 })).toBe(1);
  });

  it("warns when a task starts a second cluster", async () => {
    const starts = async () => {
      const reported = new Promise<string>((resolve) => {
        process.once("warning", ({ message }) => resolve(message));
      });
      await LocalCluster.start({ nWorkers: 0 }).then((own) => own.close());
      return reported;
    };
    expect(await client.submit(starts, []).result()).toContain("write Client.connect()");
  });

  it("setup functions return a client of the enclosing cluster", async () => {
    const address = cluster.schedulerAddress;
    const parent = client.submit(setsUp, [4]);
    expect(await parent.result({ timeoutMs: 60_000 })).toEqual([address, true, 40]);
  });
});

it("connects to an unencrypted cluster too", async () => {
  await using cluster = await LocalCluster.start({ ...oneSlot, security: false });
  await using client = await Client.connect(cluster, { onLog: () => {} });
  const parent = client.submit(connects, [3]);
  expect(await parent.result({ timeoutMs: 60_000 })).toEqual([cluster.schedulerAddress, 30]);
});

describe("the clients of tasks in one thread", () => {
  const unencrypted = { ...oneSlot, security: false } as const;

  it("reuse one connection in sequence, and inherit no state", async () => {
    const inTurn = async () => {
      let connections = 0;
      const channels = process.getBuiltinModule("node:diagnostics_channel");
      channels.subscribe("net.client.socket", () => connections++);
      const ids = [];
      const values = [];
      for (const x of [1, 2, 3]) {
        await using client = await Client.connect();
        ids.push(client.id);
        // Under a key that the one before had, which would give its value.
        values.push(await client.submit((y: number) => y, [x], { key: "same" }).result());
      }
      return { connections, ids: new Set(ids).size, values };
    };
    await using cluster = await LocalCluster.start(unencrypted);
    await using client = await Client.connect(cluster, { onLog: () => {} });
    const reported = await client.submit(inTurn, []).result({ timeoutMs: 60_000 });
    expect(reported).toEqual({ connections: 1, ids: 3, values: [1, 2, 3] });
  });

  it("have separate connections while open together, and replace a broken one", async () => {
    const together = async () => {
      const sockets: Socket[] = [];
      const channels = process.getBuiltinModule("node:diagnostics_channel");
      channels.subscribe("net.client.socket", (reported) => {
        sockets.push((reported as { socket: Socket }).socket);
      });
      const round = (xs: number[]) =>
        Promise.all(
          xs.map(async (x) => {
            await using client = await Client.connect();
            return await client.submit((y: number) => 10 * y, [x]).result();
          }),
        );
      const values = [await round([1, 2]), await round([3, 4])];
      for (const socket of sockets) socket.destroy();
      values.push(await round([5]));
      return { connections: sockets.length, values };
    };
    await using cluster = await LocalCluster.start(unencrypted);
    await using client = await Client.connect(cluster, { onLog: () => {} });
    expect(await client.submit(together, []).result({ timeoutMs: 60_000 })).toEqual({
      connections: 4,
      values: [[10, 20], [30, 40], [50]],
    });
  });
});
