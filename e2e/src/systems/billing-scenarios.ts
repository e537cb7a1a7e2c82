// The situations in which a map is compared with the equivalent `sbatch --array`. Each is set up twice,
// so that the two never share an account, a quality of service or a partition.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, vi } from "vitest";
import type { AccountingSite, AccountLimits } from "./accounting.js";

/** The map or the array of a scenario, as the administrator sees it. */
export interface Side {
  readonly site: AccountingSite;
  /** Of its account, quality of service and partition. */
  readonly name: string;
  /** The nodes of its partition. */
  readonly nodes: string;
  /** Resolves once this many calls have begun. */
  begun(calls: number): Promise<void>;
}

export interface Scenario extends AccountLimits {
  readonly title: string;
  /** Two of them run at once. */
  readonly calls: number;
  /** How long each call sleeps, as a multiple of ten. */
  readonly seconds: number;
  readonly walltimeMinutes: number;
  /** Default: the map is detached. */
  readonly isAttached?: boolean;
  /** The array asks for the memory of one core, and the map for what acme advises instead of that. */
  readonly asksForCoreMemory?: boolean;
  /** An option of sbatch for both. */
  readonly jobOption?: string;
  /** Each side then has a node of its own, from which an urgent job displaces it in this way. */
  readonly preemptMode?: "REQUEUE" | "CANCEL";
  /** What the administrator does once the jobs are submitted. */
  readonly interfere?: (side: Side) => Promise<void>;
}

/** Instead of `expect.poll`, which does not work in concurrent tests. */
export async function until(condition: () => Promise<boolean>): Promise<void> {
  await vi.waitUntil(condition, { timeout: 480_000, interval: 2_000 });
}

const scontrol = ({ site }: Side, ...words: string[]) => site.farm.run("scontrol", words);

async function preempt(side: Side): Promise<void> {
  await side.begun(2);
  await sleep(20_000);
  await side.site.farm.sbatch(
    "sleep 5",
    "--partition=urgent",
    "--exclusive",
    `--nodelist=${side.nodes}`,
  );
}

async function extend(side: Side): Promise<void> {
  await side.begun(2);
  for (const job of await side.site.jobs(side.name, "RUNNING")) {
    await scontrol(side, "update", `JobId=${job}`, "TimeLimit=10");
  }
}

async function suspend(side: Side): Promise<void> {
  await side.begun(2);
  await sleep(15_000);
  const jobs = (await side.site.jobs(side.name, "RUNNING")).join(",");
  await scontrol(side, "suspend", jobs);
  await sleep(100_000);
  await scontrol(side, "resume", jobs);
}

/** As before a maintenance. The jobs wait for their begin time, so the new limit catches them in the queue. */
async function lowerTimeLimit(side: Side): Promise<void> {
  await until(async () => (await side.site.jobs(side.name, "PENDING")).length >= 2);
  await sleep(10_000);
  await scontrol(side, "update", `PartitionName=${side.name}`, "MaxTime=1");
  await sleep(100_000);
  expect(await side.site.jobs(side.name, "RUNNING,COMPLETED")).toEqual([]);
  await scontrol(side, "update", `PartitionName=${side.name}`, "MaxTime=60");
}

const short = { calls: 2, seconds: 60, walltimeMinutes: 10 };

/** The longest come first, since they start one after another. */
export const scenarios: readonly Scenario[] = [
  { title: "preempted and requeued", ...short, preemptMode: "REQUEUE", interfere: preempt },
  {
    title: "partition's time limit lowered for 100 s",
    ...short,
    jobOption: "--begin=now+40",
    interfere: lowerTimeLimit,
  },
  {
    title: "suspended for 100 s of a 2-minute job",
    calls: 2,
    seconds: 70,
    walltimeMinutes: 2,
    interfere: suspend,
  },
  { title: "calls of 150 s in 3-minute jobs", calls: 2, seconds: 150, walltimeMinutes: 3 },
  {
    title: "1-minute jobs extended for calls of 130 s",
    calls: 2,
    seconds: 130,
    walltimeMinutes: 1,
    interfere: extend,
  },
  { title: "preempted and cancelled", ...short, preemptMode: "CANCEL", interfere: preempt },
  { title: "one running job per user", ...short, qos: ["MaxJobsPerUser=1"] },
  {
    title: "association with 2 running, 4 submitted jobs of 3 minutes",
    calls: 4,
    seconds: 60,
    walltimeMinutes: 3,
    association: ["MaxJobs=2", "MaxSubmitJobs=4", "MaxWall=3"],
  },
  { title: "no limits, attached", ...short, calls: 4, isAttached: true },
  { title: "two submitted jobs per user", ...short, qos: ["MaxSubmitJobsPerUser=2"] },
  { title: "memory of one core, reduced as advised", ...short, asksForCoreMemory: true },
];
