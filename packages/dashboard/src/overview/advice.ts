// Detects problems in the cluster's status and suggests remedies, most serious first. Each piece of advice links to
// the view with the details. `advise` runs the rules in `allRules`. Each rule is a generator that yields at most
// one piece of advice.
import type { Failures, History, Status, WorkerStatus } from "@acme/protocol/dashboard";
import { countFailures, groupByKind, listIncidents } from "../details/incidents.js";
import { bytes, clock, count, duration, number } from "../shell/formats.js";
import { linkTo } from "../shell/views.js";
import {
  clusterProgress,
  functionProgress,
  hasProfile,
  unresponsiveMs,
  workUnit,
} from "./numbers.js";

export interface Advice {
  readonly tone: "failed" | "warn" | "soft";
  readonly problem: string;
  readonly action: string;
  readonly link: string;
}

export interface ClusterOverview {
  readonly status: Status;
  /** The workers. On a large cluster, this list may be truncated. */
  readonly workers: readonly WorkerStatus[];
  readonly failures: Failures | undefined;
  readonly history: History | undefined;
  /** The cluster has shut down, so advice on its workers comes too late. */
  readonly isFinal?: boolean;
}

const allRules = {
  noWorkers,
  failures,
  pausedWorkers,
  silentWorkers,
  unsuitableWorkers,
  busyScheduler,
  dominantFunction,
  idleThreads,
  spilledResults,
};

/** Returns the advice by the name of its rule, which stays the same while its numbers change. */
export function advise(overview: ClusterOverview): ReadonlyMap<string, Advice> {
  const rules = overview.isFinal ? { failures } : allRules;
  return new Map(
    Object.entries(rules).flatMap(([name, rule]) =>
      Array.from(rule(overview), (advice) => [name, advice] as const),
    ),
  );
}

function* noWorkers({ status }: ClusterOverview): Generator<Advice> {
  const { workerCount, jobs } = status;
  const { waiting } = clusterProgress(status);
  if (workerCount > 0 || waiting === 0) return;
  const pending = jobs.filter(({ workers }) => workers === 0);
  const starts = pending.flatMap(({ expectedStartMs }) => expectedStartMs ?? []);
  const firstStartText =
    starts.length === 0 ? "" : `, the first expected at ${clock(Math.min(...starts))}`;
  yield {
    tone: "failed",
    problem: `${count(waiting, workUnit(status))} ${waiting === 1 ? "waits" : "wait"}: there are no workers.`,
    action:
      pending.length > 0
        ? `${count(pending.length, "job")} pending in the queue${firstStartText}.`
        : "Start workers, for example with acme-worker, or scale the cluster up.",
    link: linkTo("events"),
  };
}

function* failures({ status, failures: failureData }: ClusterOverview): Generator<Advice> {
  if (failureData === undefined) return;
  const { tasks, calls } = countFailures(failureData, status.maps);
  if (tasks + calls === 0) return;
  const [kind] = groupByKind(listIncidents(failureData, status.maps), status.maps);
  const subject = [
    ...(tasks > 0 ? [count(tasks, "task")] : []),
    ...(calls > 0 ? [count(calls, "call")] : []),
  ];
  const skippedCount = status.totals.skipped;
  const skippedText = skippedCount > 0 ? `, and ${number(skippedCount)} that depend on them` : "";
  yield {
    tone: "failed",
    problem: `${subject.join(" and ")} failed${skippedText}.`,
    action:
      kind === undefined
        ? ""
        : `Most often (${number(kind.count)}×) ${kind.function}: ${kind.error}`,
    link: linkTo("failures", kind === undefined ? {} : { kind: kind.id }),
  };
}

const workerNames = (workers: readonly WorkerStatus[]): string =>
  workers.length === 1 ? `Worker ${workers[0]?.name}` : count(workers.length, "worker");

const workersLink = (workers: readonly WorkerStatus[]): string =>
  workers.length === 1
    ? linkTo("worker", { address: workers[0]?.address ?? "" })
    : linkTo("workers");

function* pausedWorkers({ workers }: ClusterOverview): Generator<Advice> {
  const paused = workers.filter(({ status }) => status === "paused");
  if (paused.length === 0) return;
  yield {
    tone: "warn",
    problem: `${workerNames(paused)} ${paused.length === 1 ? "has" : "have"} paused: memory is full.`,
    action: "Release unused futures, or give workers more memory or fewer threads.",
    link: workersLink(paused),
  };
}

function* silentWorkers({ status, workers }: ClusterOverview): Generator<Advice> {
  const silent = workers.filter((worker) => unresponsiveMs(worker, status.atMs) > 0);
  if (silent.length === 0) return;
  const longest = Math.max(...silent.map((worker) => unresponsiveMs(worker, status.atMs)));
  yield {
    tone: "warn",
    problem: `${workerNames(silent)} ${silent.length === 1 ? "has" : "have"} not responded for ${duration(longest)}.`,
    action: "A node may be down, or a function is blocking the worker process.",
    link: workersLink(silent),
  };
}

function* unsuitableWorkers({ status }: ClusterOverview): Generator<Advice> {
  const noWorkerCount = status.tasks["no-worker"] ?? 0;
  if (status.workerCount === 0 || noWorkerCount === 0) return;
  const [first] = status.functions.filter(({ states }) => (states["no-worker"] ?? 0) > 0);
  yield {
    tone: "warn",
    problem: `${count(noWorkerCount, "task")}${first ? ` of ${first.name}` : ""} cannot run on any worker.`,
    action: "They require a worker name, resource or language that no worker provides.",
    link: linkTo("tasks"),
  };
}

const busyThreshold = 0.8;

function* busyScheduler({ history }: ClusterOverview): Generator<Advice> {
  const share = history?.columns.schedulerBusy?.at(-1) ?? 0;
  if (share < busyThreshold) return;
  yield {
    tone: "warn",
    problem: `The scheduler itself is busy ${Math.round(100 * share)} % of the time.`,
    action: "It may be the bottleneck. Use larger tasks, for example by batching inputs.",
    link: linkTo("tasks"),
  };
}

/** Applies if all threads are busy, nearly all with one function, and enough work waits to fill them again. */
function* dominantFunction({ status }: ClusterOverview): Generator<Advice> {
  const { running, waiting } = clusterProgress(status);
  const [busiest] = [...functionProgress(status)].sort((a, b) => b.running - a.running);
  if (busiest === undefined || running < status.threads || status.threads < 2) return;
  if (busiest.running < running * 0.95 || waiting < status.threads) return;
  const { name, durationMs } = busiest.of;
  const durationText = durationMs === null ? "" : `, ${duration(durationMs)} each`;
  const isProfiled = hasProfile(status, name);
  yield {
    tone: "soft",
    problem: `All threads are busy with ${name}${durationText}.`,
    action: `Add workers to finish sooner${isProfiled ? "; the profile shows where the time goes" : ""}.`,
    link: isProfiled ? linkTo("profile", { function: name }) : linkTo("workers"),
  };
}

/** Applies if at least half of the threads are idle, and at least half of the waiting work lacks a dependency. */
function* idleThreads({ status }: ClusterOverview): Generator<Advice> {
  const { running, waiting } = clusterProgress(status);
  const { waiting: blockedCount = 0 } = status.tasks;
  const idle = status.threads - running;
  if (running === 0 || idle < status.threads / 2 || blockedCount < waiting / 2 || waiting < 1)
    return;
  const [busiest] = [...functionProgress(status)].sort((a, b) => b.running - a.running);
  yield {
    tone: "soft",
    problem: `${number(idle)} of ${count(status.threads, "thread")} are idle.`,
    action: `${count(blockedCount, "task")} wait for dependencies, such as ${busiest?.of.name}.`,
    link: linkTo("graph"),
  };
}

/** Applies if the spilled results amount to at least 1 GiB and a fifth of all results held. */
function* spilledResults({ status }: ClusterOverview): Generator<Advice> {
  const { spilledBytes, heldBytes } = status.memory;
  if (spilledBytes < heldBytes / 5 || spilledBytes < 2 ** 30) return;
  yield {
    tone: "soft",
    problem: `${bytes(spilledBytes)} of results were spilled to disk because memory is low.`,
    action: "Reading them back takes time: more workers or smaller results help.",
    link: linkTo("workers"),
  };
}
