// The jobs of this user's clusters in the queue, and whether somebody is still there to whom they
// belong. Changes nothing.

import { createInterface } from "node:readline/promises";
import { listClusters } from "@acme/credentials";
import { cancelJobs, type QueuedJobs, queuedJobs } from "@acme/jobqueue";
import { UsageError } from "@acme/protocol";
import { counted } from "@acme/runtime/text";
import { NoQueueError } from "./errors.js";
import { type ListedCluster, lookAtCluster } from "./running-cluster.js";
import { linesText } from "./terminal-text.js";

/** One line of the list. */
export interface ListedJobs extends QueuedJobs {
  /**
   * `gone`: its directory is not there, or nobody answers at its address. `unknown`: its scheduler
   * listens where this machine cannot look.
   */
  readonly owner: "alive" | "gone" | "unknown";
  /** Where the owner is, or what is wrong. */
  readonly note: string;
}

/** @throws NoQueueError, CommandError, BatchOutputError */
export async function listedJobs(): Promise<ListedJobs[]> {
  const jobs = await queuedJobs();
  if (jobs === null) throw new NoQueueError();
  const known = new Set(listClusters());
  const names = [...new Set(jobs.map(({ cluster }) => cluster))];
  const looks = names.filter((name) => known.has(name)).map(lookAtCluster);
  const owners = new Map((await Promise.all(looks)).map((each) => [each.name, each]));
  return jobs.map((job) => ({ ...job, ...ownerOf(owners.get(job.cluster)) }));
}

function ownerOf(cluster: ListedCluster | undefined): Pick<ListedJobs, "owner" | "note"> {
  if (cluster === undefined) return { owner: "gone", note: "" };
  const { state, note } = cluster;
  if (state === "alive") return { owner: "alive", note };
  const isGone = state === "stale" || state === "no scheduler";
  return { owner: isGone ? "gone" : "unknown", note };
}

/** As columns, with a line of titles. */
export function jobsText(jobs: readonly ListedJobs[], nowMs = Date.now()): string {
  const rows = jobs.map(({ name, state, reason, nodes, startMs, cluster, owner, note }) => [
    name,
    reason === "" ? state : `${state} (${reason})`,
    nodes === "" ? "-" : nodes,
    startMs === null ? "-" : timeText(startMs, nowMs),
    cluster,
    note === "" ? owner : `${owner}: ${note}`,
  ]);
  return linesText([["JOBS", "STATE", "NODES", "START", "CLUSTER", "OWNER"], ...rows]);
}

/** `14:03:20 (in 5 min)`, with the day if it is another one. */
export function timeText(ms: number, nowMs: number): string {
  const [date, time] = localTime(ms);
  const today = localTime(nowMs)[0];
  const seconds = Math.round(Math.abs(ms - nowMs) / 1_000);
  const minutes = Math.round(seconds / 60);
  const hours = Math.round(minutes / 60);
  const span = seconds < 90 ? `${seconds} s` : minutes < 120 ? `${minutes} min` : `${hours} h`;
  const distance = ms > nowMs ? `in ${span}` : `${span} ago`;
  return `${date === today ? "" : `${date} `}${time} (${distance})`;
}

function localTime(ms: number): [date: string, time: string] {
  const at = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString();
  return [at.slice(0, 10), at.slice(11, 19)];
}

// Cancels what nobody will use: jobs whose cluster is gone, or all of one cluster. Says before what it
// would do, and after what it did; asks unless told not to.

interface CleanOptions {
  /** All of this one; default: those of clusters that are gone. */
  readonly cluster: string | undefined;
  /** Do not ask. */
  readonly isSure: boolean;
  readonly tell: (text: string) => void;
}

/**
 * @returns whether nothing is left to do
 * @throws UsageError for a cluster without jobs; NoQueueError, CommandError, BatchOutputError
 */
export async function cleanJobs({ cluster, isSure, tell }: CleanOptions): Promise<boolean> {
  const all = await listedJobs();
  const chosen = all.filter((job) =>
    cluster === undefined ? job.owner === "gone" : job.cluster === cluster,
  );
  if (chosen.length === 0) {
    if (cluster !== undefined) throw new UsageError(noJobs(cluster, all));
    const others = all.length > 0 ? ` ${countText(all)} of clusters that may be alive stay.` : "";
    tell(`No jobs of clusters that are gone.${others}\n`);
    return true;
  }
  tell(jobsText(chosen));
  if (!isSure && !(await isWanted(chosen, tell))) return false;
  await cancelJobs(chosen);
  for (const { name, cluster: owner } of chosen) tell(`cancelled ${name} of ${owner}\n`);
  return true;
}

function noJobs(cluster: string, all: readonly ListedJobs[]): string {
  const names = [...new Set(all.map((job) => job.cluster))].join(", ");
  const there = names === "" ? "no cluster has any" : `those that have some: ${names}`;
  return `The cluster ${cluster} has no jobs in the queue; ${there}`;
}

async function isWanted(
  jobs: readonly ListedJobs[],
  tell: (text: string) => void,
): Promise<boolean> {
  if (process.stdin.isTTY !== true) {
    tell("Nothing was cancelled: there is nobody to ask. With --yes it does not ask.\n");
    return false;
  }
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = await terminal.question(`Cancel ${countText(jobs)}, [y]es or [n]o? [n] `);
    if (/^y/i.test(answer.trim())) return true;
  } finally {
    terminal.close();
  }
  tell("Nothing was cancelled.\n");
  return false;
}

function countText(jobs: readonly ListedJobs[]): string {
  const count = jobs.reduce((sum, { refs }) => sum + refs.length, 0);
  return counted(count, "job");
}
