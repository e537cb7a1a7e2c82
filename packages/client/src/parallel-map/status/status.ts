// How a detached run is, from its records and the queue.
// Changes nothing.
import { readFile } from "node:fs/promises";
import { isOwned } from "@acme/runs";
import { providerNamed, type RunJob, type RunJobs } from "../../cluster-provider.js";
import { NoClusterError } from "../../errors.js";
import { detachLimits } from "../../limits.js";
import {
  type CoordinatorState,
  dashboardPath,
  logOf,
  type RunEnd,
  read,
  readJson,
  type Submission,
} from "./records.js";
import type { FoundSubmission } from "./submission.js";

/** The status of a detached run, as reported by {@link describeRun}. */
export interface DetachedStatus {
  /**
   * State of the run. `waiting`: its coordinator job is pending. `failed`: all calls ended and some failed. `died`: it
   * stopped early. `unknown`: the batch system does not respond, or the run belongs to another user.
   */
  readonly state: "waiting" | "running" | "unknown" | RunEnd["state"];
  /** Why the run died, or why its state is unknown. */
  readonly cause?: string | undefined;
  /** Description of where the coordinator runs. */
  readonly coordinator?: string | undefined;
  /** State of each worker job, with its pending reason. */
  readonly jobs?: readonly string[] | undefined;
  /** Estimated seconds remaining; undefined until a call has finished. */
  readonly secondsLeft?: number | undefined;
  /** Dashboard link, and the machine on which it works. */
  readonly dashboard?: { readonly link: string; readonly machine: string } | undefined;
  /** Path of the coordinator's log. */
  readonly log: string;
}

export const hasEnded = ({ state }: DetachedStatus): boolean =>
  state !== "waiting" && state !== "running" && state !== "unknown";

/** Undefined without a batch system. @throws NoClusterError if this program lacks it */
export function jobsOf({ batchSystem, kept }: Submission): RunJobs | undefined {
  if (batchSystem === undefined) return undefined;
  const jobs = providerNamed(batchSystem)?.detaching?.jobsOf(kept);
  if (jobs !== undefined) return jobs;
  throw new NoClusterError(`this run has jobs of ${batchSystem}: import @acme/acme to reach them`);
}

/** @param counts - calls that have ended, and that have not */
export async function statusOf(
  run: FoundSubmission,
  counts = { ended: 0, missing: 0 },
): Promise<DetachedStatus> {
  const log = logOf(run);
  try {
    const found = read(run, "-end") ?? (await lookAt(run, counts));
    // It may have ended in good order while the queue was asked.
    return { ...(read(run, "-end") ?? found), log };
  } catch (error) {
    return { state: "unknown", cause: (error as Error).message, log };
  }
}

async function lookAt(
  run: FoundSubmission,
  { ended, missing }: { ended: number; missing: number },
) {
  if (run.otherOwner !== undefined) {
    const cause = `it has not recorded an end, and only ${run.otherOwner} can ask about its jobs`;
    return { state: "unknown", cause } as const;
  }
  const dashboard = readJson<DetachedStatus["dashboard"]>(dashboardPath(run));
  const all = (await jobsOf(run)?.list()) ?? [];
  const state = read(run, "-state") ?? {};
  const isProcess = !run.inJob || state.cannotSubmit !== undefined;
  const own = all.filter(({ isCoordinator }) => isCoordinator);
  const alive = own.filter(({ isOver, isHopeless }) => !isOver && !isHopeless);
  const job = alive.find(({ isWaiting }) => !isWaiting) ?? alive[0];
  const lives = isProcess ? await hasProcess(run) : job;
  if (!lives) {
    const cause = await causeOf(run, state, isProcess ? undefined : own);
    return { state: read(run, "-cancel") ? "cancelled" : "died", cause } as const;
  }
  const jobs = all.filter((one) => !one.isCoordinator && !one.isOver).map(({ text }) => text);
  const since = state.cannotSubmit === undefined ? "" : ", since compute nodes may not submit jobs";
  const coordinator = isProcess
    ? `background process on ${run.host}${since}`
    : `job ${job?.name}, ${job?.text}`;
  if (!isProcess && job?.isWaiting) return { state: "waiting", coordinator, jobs } as const;
  const { pace } = state;
  const perCallMs =
    pace && ended > pace.ended && (Date.now() - pace.sinceMs) / (ended - pace.ended);
  const secondsLeft = perCallMs ? Math.round((missing * perCallMs) / 1_000) : undefined;
  return { state: "running", coordinator, jobs, secondsLeft, dashboard } as const;
}

async function hasProcess({ kept, keptElsewhere, records }: FoundSubmission): Promise<boolean> {
  if ((await isOwned(kept.folder)) || (await isOwned(records))) return true;
  if (keptElsewhere === undefined) return false;
  return isOwned(keptElsewhere, { mayWrite: false }).catch(() => false);
}

/** @param jobs - its coordinator jobs that the queue still knows; undefined: it had a process */
async function causeOf(run: Submission, state: CoordinatorState, jobs: RunJob[] | undefined) {
  const last = jobs?.find(({ name }) => name === state.successor) ?? jobs?.at(-1);
  const gone = last
    ? `its coordinator, job ${last.name}, is ${last.text}`
    : "its jobs have left the queue";
  const how = jobs ? gone : `its background process on ${run.host} is gone`;
  const unseen = jobs && state.host === undefined && last?.isOver && /FAILED/.test(last.text);
  const advice = unseen ? ": compute nodes must see Node, the run folder and ACME_HOME" : "";
  return `${how}${advice}${await lastWords(run, state)}`;
}

/** The coordinator's last error, or else the end of its output. */
export async function lastWords(run: Submission, { error }: CoordinatorState): Promise<string> {
  const output = await readFile(logOf(run), "utf8").catch(() => "");
  const words = error ?? output.trimEnd().split("\n").slice(-detachLimits.logLines).join("\n");
  return words === "" ? "" : `; its last output:\n${words}`;
}
