// `localClusterSetup`: maps use its client, and closing the client stops the workers.
import {
  Client,
  clusterCleanup,
  currentClient,
  grid,
  LocalCluster,
  type LogRecord,
  localClusterSetup,
  ParallelMap,
  tuple,
} from "@acme/client";
import { SLURMCluster, slurmClusterSetup } from "@acme/jobqueue";
import { expect, test, vi } from "vitest";
import { itInSoak } from "../soak-mode.js";

test("a map uses the current client until that is cleaned up", async () => {
  const client = await localClusterSetup({ nWorkers: 2, memPerWorker: "1 GB" });
  try {
    expect(currentClient()).toBe(client);
    const { workers } = await client.schedulerInfo();
    expect(Object.values(workers).map(({ memory_limit }) => memory_limit)).toEqual([1e9, 1e9]);
    const area = ({ a, b }: { a: number; b: number }) => tuple(a * b, a + b);
    const values = await new ParallelMap(area, grid({ a: [1, 2], b: [3, 5] })).compute({
      output: "memory",
      progress: false,
    });
    expect(values).toEqual([
      [3, 4],
      [5, 6],
      [6, 5],
      [10, 7],
    ]);
  } finally {
    await clusterCleanup();
  }
  expect(client.isOpen).toBe(false);
  expect(currentClient()).toBeUndefined();
});

test("cleanup without a client prints a message and does not fail", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  await clusterCleanup();
  expect(write.mock.calls.join("")).toContain("nothing was cleaned up");
  write.mockRestore();
  await expect(clusterCleanup({} as never)).rejects.toThrow("give a Client");
});

itInSoak("the code that the missing-SLURM error suggests runs unchanged", async () => {
  vi.stubEnv("PATH", "/no-commands");
  const job = { cores: 1, memory: "1 GB", nWorkers: 1, logLevel: "silent" } as const;
  const messages = await Promise.all(
    [slurmClusterSetup(), SLURMCluster.start(job)].map((start) =>
      start.then(String, ({ message }: Error) => message),
    ),
  );
  vi.unstubAllEnvs();
  const advice = "const client = await localClusterSetup()";
  for (const message of messages) expect(message).toContain(`on this machine instead: ${advice}`);
  const follow = `return (async () => { ${advice}; return client; })()`;
  const client = await new Function("localClusterSetup", follow)(localClusterSetup);
  expect(await client.submit(() => 3, []).result()).toBe(3);
  await client.close();
});

test("scheduler and worker logs reach the program as objects", async () => {
  const records: LogRecord[] = [];
  const onLog = (record: LogRecord) => void records.push(record);
  await using cluster = await LocalCluster.start({ nWorkers: 1, logLevel: "info", onLog });
  await using client = await Client.connect(cluster);
  const ends = client.submit(() => process.exit(3), []);
  await expect(ends.result()).rejects.toThrow("exit code 3");
  const from = (name: string) => records.filter((record) => record.name === name);
  await expect
    .poll(() => from("scheduler").map(({ message }) => message))
    .toContain("scheduler listens");
  await expect
    .poll(() => from("local-0"))
    .toContainEqual({
      level: "warn",
      name: "local-0",
      message: "An executor exited and is being replaced",
      slot: expect.any(Number),
      who: "the thread",
      what: "ended with exit code 3",
    });
});
