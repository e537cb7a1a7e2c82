// How ranks identify their run and check their number, and their messages.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client } from "@acme/futures";
import { expect, it, onTestFinished } from "vitest";
import { WorldSizeError } from "../errors.js";
import { coreBindingWarning } from "./rank-options.js";
import { describeTaskKey, startRankZero } from "./rank-zero.js";
import { readFromPs, runIdentity } from "./run-identity.js";

const launcher = (kind: "openmpi" | "pmi" | "slurm", rank = 1) =>
  ({ kind, rank, size: 3, localRank: rank }) as const;

it("gives each run in a folder its own id, shared by all its ranks", () => {
  const slurm = { SLURM_JOB_ID: "12", SLURM_STEP_ID: "0" };
  const openmpi = { PMIX_NAMESPACE: "218759169", SLURM_STEP_ID: "0" };
  const proxy = (port: string) => [
    { pid: 9, command: "sh run.sh" },
    { pid: 8, command: `hydra_pmi_proxy --control-port head:${port} -x` },
  ];
  const hydra = { PMI_FD: "6" };
  const all = [
    runIdentity(launcher("slurm"), slurm),
    runIdentity(launcher("slurm"), { ...slurm, SLURM_STEP_ID: "1" }),
    runIdentity(launcher("slurm"), { ...slurm, SLURM_RESTART_COUNT: "1" }),
    runIdentity(launcher("pmi"), slurm),
    runIdentity(launcher("openmpi"), openmpi),
    runIdentity(launcher("openmpi"), { ...openmpi, PMIX_NAMESPACE: "218759170" }),
    runIdentity(launcher("pmi"), hydra, () => proxy("38195")),
    runIdentity(launcher("pmi"), { ...hydra, ...slurm }, () => proxy("38196")),
  ];
  expect(new Set(all).size).toBe(all.length);
  expect(runIdentity(launcher("pmi", 2), { PMI_FD: "8" }, () => proxy("38195"))).toBe(all[6]);
  expect(runIdentity(launcher("openmpi", 0), { ...openmpi, PMIX_RANK: "0" })).toBe(all[4]);
});

it("distinguishes runs of Intel MPI, whose proxies name no port", () => {
  const command = "hydra_pmi_proxy --usize -1 --auto-cleanup 1 --abort-signal 9";
  const of = (env: Record<string, string>, pid = 8) =>
    runIdentity(launcher("pmi"), { PMI_FD: "6", ...env }, () => [{ pid, command }]);
  const onTwoMachines = { MPI_LOCALNRANKS: "2", PBS_JOBID: "7.head" };
  const all = [
    of({ MPI_LOCALNRANKS: "3" }, 8),
    of({ MPI_LOCALNRANKS: "3" }, 9),
    of({ ...onTwoMachines, I_MPI_HYDRA_UUID: "9d260000-7c26" }),
    of({ ...onTwoMachines, I_MPI_HYDRA_UUID: "a1260000-03b1" }),
    of(onTwoMachines),
    of({ PBS_JOBID: "8.head" }),
    of({ LSB_JOBID: "7", LSB_JOBINDEX: "1" }),
    of({ LSB_JOBID: "7", LSB_JOBINDEX: "2" }),
  ];
  expect(new Set(all).size).toBe(all.length);
  expect(of({ MPI_LOCALNRANKS: "1", I_MPI_HYDRA_UUID: "9d260000-7c26" }, 77)).toBe(all[2]);
});

it("reads a process from ps, as on macOS", () => {
  expect(readFromPs(process.pid)).toEqual({
    command: expect.stringContaining("node"),
    parent: process.ppid,
  });
});

it("reports how many processes to start", () => {
  expect(new WorldSizeError(1, 1).message).toMatch(
    /^1 process was .* start 2, as in mpirun -np 2$/,
  );
  expect(new WorldSizeError(4, 2).message).toMatch(
    /^4 processes .* start 3 or 5, as in mpirun -np 3$/,
  );
  expect(new WorldSizeError(2, 2).message).toMatch(/ 2 processes more, so start 3, as in/);
});

it("names the launcher's own option where cores are missing", () => {
  const cores = (bound: number, machine = 8) => ({ bound, machine });
  expect(coreBindingWarning(launcher("openmpi"), 4, cores(4))).toBeUndefined();
  expect(coreBindingWarning(launcher("openmpi"), 4, cores(1))).toBe(
    "rank 1 has 1 core for 4 threads, as its launcher bound it: start it with mpirun --map-by slot:PE=4",
  );
  expect(coreBindingWarning(launcher("slurm"), 4, cores(2))).toMatch(/srun --cpus-per-task=4$/);
  expect(coreBindingWarning(launcher("pmi"), 16, cores(8))).toMatch(
    /give a smaller threadsPerRank$/,
  );
});

it("describes task keys as call numbers", () => {
  const run = "0123456789abcdef0123456789abcdef";
  expect(describeTaskKey(`simulate-${run}-17`)).toBe("call 17 of simulate");
  expect(describeTaskKey(`a-b-${run}-17+3-try2`)).toBe("one of the calls 17 to 20 of a-b");
  expect(describeTaskKey("else")).toBe("else");
});

it("reports how many ranks connected in time, and protects its file from other runs", async () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-ranks-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const rendezvous = { path: join(folder, "meeting.json"), run: "12.0", timeoutMs: 50 };
  const cluster = await startRankZero(rendezvous, launcher("slurm", 0), { host: "127.0.0.1" });
  await using client = await Client.connect(cluster, { closesCluster: true });
  await expect(cluster.waitForAllRanks(client, 2)).rejects.toThrow(
    `0 of 2 ranks connected within 0.05 s: do the machines of all ranks see ${rendezvous.path}?`,
  );
  await expect(
    startRankZero(rendezvous, launcher("slurm", 0), { host: "127.0.0.1" }),
  ).rejects.toThrow(`another run uses ${rendezvous.path}`);
}, 30_000);

it.each([true, false])("listens for SIGTERM only with handleSignals: %s", async (handleSignals) => {
  const folder = mkdtempSync(join(tmpdir(), "acme-ranks-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const rendezvous = { path: join(folder, "meeting.json"), run: "13.0", timeoutMs: 50 };
  const before = process.listenerCount("SIGTERM");
  const options = { host: "127.0.0.1", handleSignals };
  const cluster = await startRankZero(rendezvous, launcher("slurm", 0), options);
  expect(process.listenerCount("SIGTERM")).toBe(before + Number(handleSignals));
  await cluster.close?.();
  expect(process.listenerCount("SIGTERM")).toBe(before);
});
