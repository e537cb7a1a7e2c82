// Teams of MPI processes with both families of libraries: communication between members, calls
// whose members fail, and cleanup.
import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Client, command, getTaskContext, MPICluster, type TeamReport } from "@acme/acme";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { families, leaveRoot } from "../mpi/launchers.js";

leaveRoot();

const folder = mkdtempSync(join(tmpdir(), "mpi-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Processes whose command line or environment tells that they belong to a team. */
const ofTeams = () =>
  readdirSync("/proc").filter((pid) => {
    if (!/^\d+$/.test(pid)) return false;
    try {
      return /member-main|mpirun|orted|prted|hydra_pmi/.test(
        readFileSync(`/proc/${pid}/cmdline`, "utf8"),
      );
    } catch {
      return false;
    }
  });

describe.each(families)("$name", ({ launcher, compiler }) => {
  let cluster: MPICluster;
  let client: Client;
  const reports: TeamReport[] = [];
  beforeAll(async () => {
    cluster = await MPICluster.start({ teams: 2, ranks: 2, launcher });
    cluster.on("team", (report) => reports.push(report));
    client = await Client.connect(cluster);
    await client.waitForWorkers(2);
  });
  afterAll(async () => {
    await client.close();
    await cluster.close();
    expect(ofTeams()).toEqual([]);
  });
  const onTeam = <A extends unknown[], R>(fn: (...args: A) => R, ...args: A) =>
    client.submit(fn, args as never, { ranks: 2 }).result() as Promise<Awaited<R>>;

  it("exchanges typed arrays and plain values by every operation", async () => {
    expect(await onTeam(everyOperation)).toEqual({
      typed: [
        [Float64Array.of(0, 0.5), Float64Array.of(1, 1.5)],
        BigInt64Array.of(1n, 4n),
        Uint8Array.of(7),
        Float32Array.of(1, 10),
      ],
      plain: [["rank 0", "rank 1"], new Map([["x", [1, null]]]), { to: 0 }, "01", 3],
      messages: [{ value: { large: 5_000_000 }, source: 1, tag: 9 }],
      parts: [1, [1, 0]],
    });
  });

  it("reports a misuse to all members", async () => {
    const texts = await onTeam(wrongUses);
    expect(texts).toEqual([
      expect.stringContaining("no member 2 in this team: there are those from 0 to 1"),
      expect.stringContaining("1 values for 2 members"),
      expect.stringContaining("arrays of different lengths"),
      expect.stringContaining("could not be cloned"),
      expect.stringContaining("sends to itself"),
      expect.stringContaining("tag -1"),
    ]);
  });

  it("does not mistake a function's own message for the end of its call", async () => {
    const posts = async () => {
      (await import("node:worker_threads")).parentPort?.postMessage({ loaded: "a module" });
      return getTaskContext().comm.allreduce(1);
    };
    expect(await onTeam(posts)).toBe(2);
  });

  it("continues after an error that all members recover from", async () => {
    const before = reports.length;
    const bad = (x: number) => {
      throw new RangeError(`bad ${x}`);
    };
    await expect(onTeam(bad, 3)).rejects.toThrow(/bad 3/);
    await expect(onTeam(failsOnOne)).rejects.toThrow(/only member 1/);
    expect(await onTeam(() => getTaskContext().comm.allreduce(1))).toBe(2);
    expect(reports).toHaveLength(before);
  });

  it("aborts deadlocked calls, and completes others meanwhile", async () => {
    const others = client.map((x: number) => getTaskContext().comm.allreduce(x), [[1, 2, 3, 4]], {
      ranks: 2,
    });
    const startedMs = performance.now();
    await expect(onTeam(failsWhileOtherWaits)).rejects.toThrow(/only member 1/);
    expect(performance.now() - startedMs).toBeLessThan(10_000);
    await expect(onTeam(bothReceive)).rejects.toThrow(/member 0 in recv, member 1 in recv/);
    expect(await client.gather(others)).toEqual([2, 4, 6, 8]);
  });

  it.each(["exit", "kill", "stop"])("retries a call whose member ends by %s", async (how) => {
    await client.waitForWorkers(2);
    const startedMs = performance.now();
    const sum = await onTeam(endsOnce, how, join(folder, `${launcher}-${how}`));
    expect(sum).toBe(2);
    expect(performance.now() - startedMs).toBeLessThan(10_000);
  });

  it("does not deliver one call's leftover messages to the next", async () => {
    const { length } = await Promise.all(Array.from({ length: 10 }, () => onTeam(leavesMessage)));
    expect(length).toBe(10);
    const fresh = await Promise.all(Array.from({ length: 10 }, (_, at) => onTeam(passes, at)));
    expect(fresh).toEqual(Array.from({ length: 10 }, (_, at) => at));
  });

  it("runs a compiled MPI program, also inside a team", async () => {
    writeFileSync(join(folder, "ring.c"), ringProgram);
    const program = join(folder, `ring-${launcher}`);
    execFileSync(compiler, ["-o", program, join(folder, "ring.c")]);
    const ring = command(program, ["{0}"], { ranks: 3, output: "json" });
    expect(await client.submit(ring, [5]).result()).toEqual({ size: 3, sum: 18 });
    const wrong = client.submit(ring, [5], { ranks: 2 }).result();
    await expect(wrong).rejects.toThrow(/give ranks to command/);
  });

  it("uses almost no CPU while idle", async () => {
    const pids = await onTeam(() => getTaskContext().comm.gather(process.pid) as number[]);
    const forMs = 4_000;
    const most = async () => {
      const before = pids.map(cpuMs);
      await sleep(forMs);
      return Math.max(...pids.map((pid, at) => (cpuMs(pid) - (before[at] as number)) / forMs));
    };
    // At first node still tidies up after the calls before this one.
    await expect.poll(most, { timeout: 30_000 }).toBeLessThan(0.01);
    console.info(`${launcher}: idle members use up to ${(await most()).toFixed(4)} cores`);
  });

  it("scales the number of teams down and up", async () => {
    await cluster.scale(1);
    await expect.poll(async () => (await client.ncores()).size).toBe(1);
    await cluster.scale(2);
    await client.waitForWorkers(2);
    expect(await onTeam(() => getTaskContext().comm.allreduce(1))).toBe(2);
  });
});

it.each(families)("leaves nothing of $name when its program is killed", async ({ launcher }) => {
  const program = `
    import { MPICluster } from "@acme/acme";
    await MPICluster.start({ ranks: 2, launcher: "${launcher}" });
    console.log("started");
  `;
  const args = ["--input-type=module", "-e", program];
  const here = fileURLToPath(new URL(".", import.meta.url));
  const child = spawn(process.execPath, args, { cwd: here, stdio: ["ignore", "pipe", "inherit"] });
  await new Promise((resolve) => child.stdout.once("data", resolve));
  expect(ofTeams().length).toBeGreaterThan(1);
  child.kill("SIGKILL");
  await expect.poll(ofTeams).toEqual([]);
});

it("reports a missing launcher", async () => {
  const starting = MPICluster.start({ launcher: "mpirun.nobody" });
  await expect(starting).rejects.toThrow(/There is no mpirun.nobody on the PATH/);
});

function cpuMs(pid: number): number {
  const threads = readdirSync(`/proc/${pid}/task`);
  const ofThread = (thread: string) =>
    Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]);
  return threads.reduce((sum, thread) => sum + ofThread(thread), 0) / 1e6;
}

function everyOperation() {
  const { comm } = getTaskContext();
  const { rank } = comm;
  const other = 1 - rank;
  if (rank === 1) comm.send({ large: new Float64Array(5_000_000).length }, 0, 9);
  const messages = rank === 0 ? [comm.recv()] : [];
  const part = comm.split(rank);
  const turned = comm.split(0, -rank);
  comm.barrier();
  return {
    typed: [
      comm.gather(Float64Array.of(rank, rank + 0.5)),
      comm.allreduce(BigInt64Array.of(BigInt(rank), 4n), "max"),
      comm.scatter(rank === 0 ? [Uint8Array.of(7), Uint8Array.of(8)] : undefined),
      comm.bcast(rank === 1 ? Float32Array.of(1, 10) : undefined, 1),
    ],
    plain: [
      comm.allgather(`rank ${rank}`),
      comm.bcast(rank === 0 ? new Map([["x", [1, null]]]) : undefined),
      comm.scatter(rank === 0 ? [{ to: 0 }, { to: 1 }] : undefined),
      comm.reduce(String(rank), (left, right) => left + right),
      comm.allreduce(rank + 1),
    ],
    messages,
    parts: [part.size, turned.allgather(other === 1 ? 0 : 1)],
  };
}

function wrongUses(): string[] {
  const { comm } = getTaskContext();
  const uses = [
    () => comm.bcast(1, 2),
    () => comm.scatter([1]),
    () => comm.allreduce(new Float64Array(comm.rank + 1)),
    () => comm.bcast(() => 1),
    () => comm.send(1, comm.rank),
    () => comm.send(1, 1 - comm.rank, -1),
  ];
  return uses.map((use) => {
    try {
      return `no error, but ${use()}`;
    } catch (error) {
      return (error as Error).message;
    }
  });
}

function failsOnOne(): number {
  if (getTaskContext().comm.rank === 1) throw new Error("only member 1");
  return 1;
}

function failsWhileOtherWaits(): unknown {
  const { comm } = getTaskContext();
  if (comm.rank === 1) throw new Error("only member 1");
  return comm.recv(1);
}

function bothReceive(): unknown {
  const { comm } = getTaskContext();
  return comm.recv(1 - comm.rank);
}

function endsOnce(how: string, flag: string): number {
  const { comm } = getTaskContext();
  if (comm.rank === 1 && !existsSync(flag)) {
    writeFileSync(flag, "");
    if (how === "exit") process.exit(3);
    process.kill(process.pid, how === "kill" ? "SIGKILL" : "SIGSTOP");
  }
  return comm.allreduce(1);
}

function leavesMessage(): void {
  const { comm } = getTaskContext();
  if (comm.rank === 1) comm.send("left behind", 0);
}

function passes(value: number): unknown {
  const { comm } = getTaskContext();
  if (comm.rank === 0) return comm.recv().value;
  comm.send(value, 0);
  return undefined;
}

const ringProgram = `
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
int main(int argc, char **argv) {
  int rank, size, mine, sum;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Comm_size(MPI_COMM_WORLD, &size);
  mine = atoi(argv[1]) + rank;
  MPI_Reduce(&mine, &sum, 1, MPI_INT, MPI_SUM, 0, MPI_COMM_WORLD);
  if (rank == 0) printf("{\\"size\\": %d, \\"sum\\": %d}\\n", size, sum);
  MPI_Finalize();
}
`;
