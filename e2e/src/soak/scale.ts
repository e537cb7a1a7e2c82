// How far one scheduler goes: a million tasks run to their end and released, several times over;
// ten million held; ten thousand workers. The workers are fake, and the client only counts.
import { ProcessCluster } from "../harness/cluster.js";
import { measureCpu, residentBytes } from "../harness/cpu-meter.js";
import { ProbeReader } from "../harness/probe-reader.js";
import { spreadOf } from "../harness/statistics.js";
import { CountingClient } from "./counting-client.js";
import type { Findings } from "./findings.js";

/** Of one map. Stalls are in CPU time of the scheduler's thread, which other programs do not lengthen. */
interface Figures {
  readonly schedulerCpuUsPerTask: number;
  readonly rssBytesPerTask: number;
  readonly longestStallCpuMs: number;
  readonly releaseStallCpuMs: number;
  readonly heapMbAfterRelease: number;
}

const stallMsMax = 500;
const growthMbMax = 20;
const heldBytesMax = 600;
const crowds = [64, 1_000, 10_000];
const repeats = 3;

export async function scale(findings: Findings): Promise<void> {
  await findings.part("a million tasks, three times", () => million(findings));
  await findings.part("ten million held", () => tenMillion(findings));
  await findings.part("up to ten thousand workers", () => tenThousandWorkers(findings));
}

/** Runs maps one after the other on a fresh scheduler; without workers their tasks are only held. */
async function run(tasks: number, workers: number, rounds = 1): Promise<Figures[]> {
  await using cluster = new ProcessCluster({ encrypted: false });
  const probe = new ProbeReader(cluster.folder);
  const flags = ["--no-dashboard", "--no-restart"];
  const { group } = await cluster.startScheduler("acme", flags, probe.env);
  await cluster.startFakeWorkers("acme", workers);
  using client = await CountingClient.connect(cluster.address);
  const found: Figures[] = [];
  while (found.length < rounds) {
    const map = { tasks, name: `${1_000 + found.length}` };
    await probe.heldHeapBytes();
    const [startedMs, bytesBefore, endCpu] = [Date.now(), residentBytes(group), measureCpu()];
    await client.submit(map);
    if (workers > 0) await client.finished(tasks);
    const [cpu, bytesHeld] = [endCpu(), residentBytes(group)];
    const running = await probe.since(startedMs);
    await probe.heldHeapBytes();
    const releasedMs = Date.now();
    await client.release(map);
    found.push({
      schedulerCpuUsPerTask: Math.round((cpu.secondsOf(group) * 1e6) / tasks),
      rssBytesPerTask: Math.round((bytesHeld - bytesBefore) / tasks),
      longestStallCpuMs: Math.round(running.longestStallCpuMs),
      releaseStallCpuMs: Math.round((await probe.since(releasedMs)).longestStallCpuMs),
      heapMbAfterRelease: Math.round((await probe.heldHeapBytes()) / 1e6),
    });
  }
  return found;
}

async function million(findings: Findings): Promise<void> {
  const rounds = await run(1_000_000, 64, 3);
  for (const [i, figures] of rounds.entries()) {
    findings.note(`round ${i + 1}`, figures);
    for (const field of ["longestStallCpuMs", "releaseStallCpuMs"] as const) {
      findings.check(figures[field] < stallMsMax, `round ${i + 1}: ${field} is ${figures[field]}`);
    }
  }
  const [, second, third] = rounds as [Figures, Figures, Figures];
  const grown = third.heapMbAfterRelease - second.heapMbAfterRelease;
  findings.check(grown < growthMbMax, `a round leaves ${grown} MB of heap behind`);
}

async function tenMillion(findings: Findings): Promise<void> {
  const [figures] = (await run(10_000_000, 0)) as [Figures];
  findings.note("held", figures);
  const { rssBytesPerTask } = figures;
  findings.check(rssBytesPerTask < heldBytesMax, `${rssBytesPerTask} bytes per task held`);
}

/** Interleaved, so that what else the machine does falls on all of them. */
async function tenThousandWorkers(findings: Findings): Promise<void> {
  const found = new Map<number, Figures[]>(crowds.map((workers) => [workers, []]));
  for (let i = 0; i < repeats; i++) {
    for (const [workers, runs] of found) runs.push(...(await run(100_000, workers)));
  }
  for (const [workers, runs] of found) {
    const cpuUsPerTask = spreadOf(runs.map((one) => one.schedulerCpuUsPerTask));
    findings.note(`${workers} workers`, { cpuUsPerTask });
  }
}
