// Three minutes of work on jobs that may run for one: all of it is done, nothing is cut short, and
// a job's successor is there before it leaves.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { Client } from "@acme/client";
import type { SlurmFarm } from "../../slurm/farm.js";
import type { Findings } from "../findings.js";
import { clusterOf, countsIn } from "./farm-cluster.js";

const workers = 2;

interface Work {
  readonly limit: string;
  readonly tasks: number;
  readonly taskMs: number;
  /** A successor is there before a job leaves; it cannot be if a job leaves before its time. */
  readonly overlaps: boolean;
}

/**
 * Many in each job; and more than half of its time, so that there is none for a second one. In a shorter job, the
 * successor would be leaving too by the time the first results need it, and they would wait for the next.
 */
const works: Readonly<Record<string, Work>> = {
  walltime: { limit: "00:01:00", tasks: 100, taskMs: 5_000, overlaps: true },
  "walltime, long tasks": { limit: "00:04:00", tasks: 6, taskMs: 125_000, overlaps: false },
};

export async function walltime(findings: Findings, farm: SlurmFarm): Promise<void> {
  for (const [name, work] of Object.entries(works)) await outlive(findings, farm, name, work);
}

async function outlive(
  findings: Findings,
  farm: SlurmFarm,
  name: string,
  { limit, tasks, taskMs, overlaps }: Work,
): Promise<void> {
  await using cluster = await clusterOf(workers, { walltime: limit });
  await using client = await Client.connect(cluster);
  const ledger = join(farm.shared, `walltime-${process.pid}.ledger`);
  rmSync(ledger, { force: true });
  let fewest = workers;
  const sample = () => {
    fewest = Math.min(fewest, cluster.nRegistered);
  };
  const sampler = setInterval(sample, 50);
  const numbers = Array.from({ length: tasks }, (_, i) => i);
  const beginMs = performance.now();
  const values = await client.gather(client.map(slow, [numbers], { args: [ledger, taskMs] }));
  clearInterval(sampler);
  const tookS = Math.round((performance.now() - beginMs) / 1_000);
  const right = values.filter((value, x) => value === x).length;
  const repeated = [...countsIn(ledger).values()].filter((count) => count > 1).length;
  const outcomes = cluster.jobs().flatMap(({ outcome }) => outcome ?? []);
  const cut = outcomes.filter((outcome) => outcome !== "completed").length;
  const jobs = cluster.jobs().length;
  findings.note(name, { tookS, right, repeated, jobs, cut, fewestWorkers: fewest });
  findings.check(right === tasks, `${name}: ${right} of ${tasks} tasks are right`);
  findings.check(repeated === 0, `${name}: ${repeated} tasks were cut short and ran again`);
  findings.check(cut === 0, `${name}: jobs ended as ${outcomes}`);
  findings.check(!overlaps || fewest === workers, `${name}: only ${fewest} workers for a while`);
  rmSync(ledger);
}

async function slow(x: number, path: string, ms: number): Promise<number> {
  process.getBuiltinModule("node:fs").appendFileSync(path, `${x}\n`);
  await new Promise((resolve) => setTimeout(resolve, ms));
  return x;
}
