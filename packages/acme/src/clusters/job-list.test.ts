// The table that `acme jobs` prints.
import { expect, it } from "vitest";
import { jobsText, type ListedJobs, withOwners } from "./jobs.js";

const nowMs = new Date(2026, 0, 2, 12, 0, 0).getTime();
const base = {
  system: "slurm",
  cluster: "one",
  refs: [],
  reason: "",
  nodes: "",
  note: "",
  folder: null,
  isCoordinator: false,
} as const;

it("shows each job's nodes, reason for waiting and owner", () => {
  const jobs: ListedJobs[] = [
    {
      ...base,
      name: "7_[0-1]",
      state: "RUNNING",
      nodes: "node1",
      startMs: nowMs - 5 * 60_000,
      owner: "alive",
      note: "process 12",
      folder: "/data/fits",
    },
    {
      ...base,
      name: "7_[2-9]",
      state: "PENDING",
      reason: "Resources",
      startMs: null,
      owner: "gone",
    },
    { ...base, name: "9", state: "PENDING", startMs: nowMs + 86_400_000, owner: "unknown" },
  ];
  const [titles, ...lines] = jobsText(jobs, nowMs).trimEnd().split("\n");
  const cells = (line: string | undefined) => line?.split(/ {2,}/);
  expect(cells(titles)).toEqual(["JOBS", "STATE", "NODES", "START", "CLUSTER", "OWNER", "RUN"]);
  const running = ["7_[0-1]", "RUNNING", "node1", "11:55:00 (5 min ago)", "one"];
  expect(lines.map(cells)).toEqual([
    [...running, "alive: process 12", "/data/fits"],
    ["7_[2-9]", "PENDING (Resources)", "-", "-", "one", "gone", "-"],
    ["9", "PENDING", "-", "2026-01-03 12:00:00 (in 24 h)", "one", "unknown", "-"],
  ]);
  expect(new Set(lines.map((line) => line.indexOf("one"))).size).toBe(1);
});

it("does not treat the jobs of a detached run without a scheduler as orphans", () => {
  const waiting = { ...base, name: "7", state: "PENDING", startMs: null };
  const jobs = [
    { ...waiting, cluster: "run-1" },
    { ...waiting, cluster: "run-1-8GB" },
    { ...waiting, cluster: "run-2", isCoordinator: true },
    { ...waiting, cluster: "run-2" },
    { ...waiting, cluster: "run-3" },
  ];
  const listed = withOwners(jobs, {
    clusters: [],
    attached: [],
    detached: [{ cluster: "run-1", folder: "/a" }],
  });
  expect(listed.map(({ owner, note }) => [owner, note])).toEqual([
    ["alive", "workers of a detached run"],
    ["alive", "workers of a detached run"],
    ["alive", "coordinator of a detached run"],
    ["alive", "workers of a detached run"],
    ["gone", ""],
  ]);
  expect(listed.map(({ folder }) => folder)).toEqual(["/a", "/a", null, null, null]);
});

it("names the folder of an attached map, also before it has a worker, and guesses none", () => {
  const cluster = (name: string, pid: number) =>
    ({ name, state: "alive", address: `tls://${name}`, note: "", host: "login", pid }) as const;
  const run = (folder: string, pid: number, scheduler: string | null = null) => ({
    folder,
    host: "login",
    pid,
    scheduler,
  });
  const pids = { running: 1, waiting: 1, first: 2, larger: 2, twins: 3, plain: 4 };
  const clusters = Object.entries(pids).map(([name, pid]) => cluster(name, pid));
  const attached = [
    ...[run("/a", 1, "tls://running"), run("/b", 1), run("/c", 2, "tls://first")],
    ...[run("/d", 3), run("/e", 3), { ...run("/f", 4), host: "other" }],
  ];
  const job = { ...base, name: "7", state: "PENDING", startMs: null };
  const jobs = clusters.map(({ name }) => ({ ...job, cluster: name }));
  const listed = withOwners(jobs, { clusters, attached, detached: [] });
  expect(listed.map(({ folder }) => folder)).toEqual(["/a", "/b", "/c", "/c", null, null]);
});
