// A map whose calls run on teams, with each family of MPI, and starts that overlap. All else about teams
// is tested in roots of Debian (`pnpm test:all systems/mpi`).
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { Client, command, getTaskContext, LocalCluster, MPICluster, ParallelMap } from "@acme/acme";
import { expect, it, vi } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { families, leaveRoot, needLauncher } from "./launchers.js";

leaveRoot();

const sumOfTeam = (x: number) => {
  const { comm, seed } = getTaskContext();
  const seeds = new Set(comm.allgather(seed));
  return [comm.size, seeds.size, comm.allreduce(x * 10 + comm.rank)];
};

const [openMpi] = families;

itInSoak("starts OpenMPI while other launchers delete their shared folder", async (context) => {
  needLauncher(context, openMpi);
  const folder = mkdtempSync(join(tmpdir(), "mpi-"));
  vi.stubEnv("TMPDIR", folder);
  vi.stubEnv("ACME_MPI_LAUNCHER", openMpi.launcher);
  // OpenMPI 5 shares none.
  const ask = ["-n", "1", "sh", "-c", 'printf %s "$OMPI_MCA_orte_top_session_dir"'];
  const workerData = execFileSync(openMpi.launcher, ask, { encoding: "utf8" });
  // What a launcher does once as it starts, done all the time so as to meet the moment.
  const clear = `Error.stackTraceLimit = 0;
    const { workerData } = require("node:worker_threads");
    for (;;) try { require("node:fs").rmdirSync(workerData) } catch {}`;
  const others = [0, 1].map(() => new Worker(clear, { eval: true, workerData }));
  context.onTestFinished(async () => {
    await Promise.all(others.map((other) => other.terminate()));
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  await Promise.all(others.map((other) => once(other, "online")));
  const echo = command("echo", ["{0}"], { ranks: 1, output: "json" });
  for (let start = 0; start < 10; start += 1) expect(await echo(start)).toBe(start);
});

it.for(firstInCi(1, families))(
  "handles overlapping calls of scale(), with $name",
  async (family, context) => {
    needLauncher(context, family);
    await using cluster = await MPICluster.start({ teams: 0, ranks: 1, launcher: family.launcher });
    const reports: unknown[] = [];
    cluster.on("team", (report) => reports.push(report));
    await Promise.all([cluster.scale(1), cluster.scale(0)]);
    expect(reports).toEqual([]);
    await Promise.all([cluster.scale(1), cluster.scale(1)]);
    await cluster.scale(0);
    expect(reports).toEqual([
      { name: "mpi-0", state: "starting" },
      { name: "mpi-0", state: "ended", reason: "it was no longer wanted before it was ready" },
    ]);
  },
);

it.for(families)("maps on teams of $name", async (family, context) => {
  needLauncher(context, family);
  await using cluster = await MPICluster.start({ teams: 2, ranks: 2, launcher: family.launcher });
  await using client = await Client.connect(cluster);
  const map = new ParallelMap(sumOfTeam, [1, 2, 3, 4, 5]);
  const values = await map.compute({ client, ranks: 2, output: "memory", progress: false });
  expect(values).toEqual([1, 2, 3, 4, 5].map((x) => [2, 1, x * 20 + 1]));
  // A future may be released while the function is still packed for the team.
  const input = client.submit(() => 6, [], { ranks: 2 });
  const sum = client.submit(sumOfTeam, [input], { ranks: 2 });
  input.release();
  expect((await sum.result())[2]).toBe(121);
});

it.for(firstInCi(1, families))(
  "min and max reductions match Math on every rank, with $name",
  async (family, context) => {
    needLauncher(context, family);
    await using cluster = await MPICluster.start({ teams: 1, ranks: 2, launcher: family.launcher });
    await using client = await Client.connect(cluster);
    const values = [
      Number.NaN,
      -Infinity,
      -2.5,
      -1.1,
      -(1.1 + 2 ** -40),
      -0,
      0,
      5e-324,
      1.1,
      Infinity,
    ];
    const pairs = values.flatMap((left) => values.map((right) => [left, right]));
    const extremes = (how: "min" | "max") => {
      const { comm } = getTaskContext();
      const mine = pairs.map((pair) => pair[comm.rank]!);
      const arrays = [
        comm.allreduce(Float64Array.from(mine), how),
        comm.reduce(Float32Array.from(mine), how),
      ];
      return [Float64Array.from(mine, (one) => comm.allreduce(one, how)), ...arrays];
    };
    for (const how of ["min", "max"] as const) {
      const right = Float64Array.from(pairs, (pair) => Math[how](...pair));
      const found = await client.submit(extremes, [how], { ranks: 2 }).result();
      expect(found.map((array) => [...array!])).toEqual([
        [...right],
        [...right],
        [...Float32Array.from(right)],
      ]);
    }
  },
);

itInSoak("a function can keep using an array that it has returned", async (context) => {
  needLauncher(context, openMpi);
  await using cluster = await MPICluster.start({ teams: 1, ranks: 2, launcher: openMpi.launcher });
  await using client = await Client.connect(cluster);
  const count = (length: number) => {
    const kept = globalThis as unknown as Record<number, Float64Array>;
    kept[length] ??= new Float64Array(length);
    kept[length][0]! += 1;
    return kept[length];
  };
  for (const length of [100_000, 9_000_000]) {
    for (const calls of [1, 2]) {
      const array = await client.submit(count, [length], { ranks: 2, pure: false }).result();
      expect([array.length, array[0]]).toEqual([length, calls]);
    }
  }
});

it("warns when a task requests ranks and the cluster has no team", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
  const reported: string[] = [];
  const onLog = ({ message }: { message: string }) => void reported.push(message);
  await using client = await Client.connect(cluster, { onLog });
  await client.waitForWorkers(1);
  const stop = new AbortController();
  const future = client.submit(sumOfTeam, [1], { ranks: 2, signal: stop.signal });
  await expect.poll(() => reported.join()).toMatch(/there is none: start an MPICluster/);
  stop.abort();
  await expect(future.result()).rejects.toThrow();
});
