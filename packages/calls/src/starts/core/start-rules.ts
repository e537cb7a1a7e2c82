// With the `checkpoints` option, a call is started again in each new job, and continues from its own files. These
// pure functions decide whether the previous start is over (`isOver`), whether another is worthwhile (`refusalOf`),
// and when to warn a start of its job's time limit (`warningAtMs`).
//
// A series is the starts of one call up to its result or failure. Each start notes the state in which it found
// the call's files, so the progress of a start is the difference to what the next one finds.
import { startLimits } from "../../limits.js";

/** What is known of one start. Times are those of `Date.now()` on its node. */
export interface StartRecord {
  readonly revision: number;
  readonly startMs: number;
  /** When it was last known to run. */
  readonly aliveMs: number;
  readonly host: string;
  readonly pid: number;
  /** Its SLURM job, and that job's time if it has a limit. */
  readonly job?: string | undefined;
  readonly jobTime?: JobTime | undefined;
  /** A digest of the call's files when it began. */
  readonly found: string;
  /** The files that it has written, other than logs. */
  readonly written: readonly string[];
  /** Whether progress would show in `written` or in the declared outputs. */
  readonly isObserved?: boolean | undefined;
  /** Set if it has built on outdated outputs. */
  readonly stale?: { readonly paths: readonly string[]; readonly reason: string } | undefined;
  /** Where it has stored the call's result, as the task reported that. */
  readonly result?: unknown;
  /** Undefined while it runs, and if it was killed. `finished` ends the series. */
  readonly end?: "stopped" | "finished" | undefined;
}

export interface JobTime {
  readonly limitMs: number;
  readonly endMs: number;
}

/** Returns the starts that the next one continues. A call that an update repeats begins a new series. */
export function openSeries(starts: readonly StartRecord[], revision: number): StartRecord[] {
  const isOver = (one: StartRecord) => one.end === "finished" || one.revision !== revision;
  return starts.slice(starts.findLastIndex(isOver) + 1);
}

/**
 * Returns the result that the last start has stored after the run was planned. A coordinator that took over at
 * that moment has missed it, and sends the call again.
 */
export function missedResult(
  starts: readonly StartRecord[],
  plan: { readonly revision: number; readonly lookedMs: number },
): unknown {
  const last = starts.at(-1);
  return last?.revision === plan.revision && last.aliveMs >= plan.lookedMs
    ? last.result
    : undefined;
}

export const totalMs = (starts: readonly StartRecord[]): number =>
  starts.reduce((sum, { startMs, aliveMs }) => sum + Math.max(0, aliveMs - startMs), 0);

const leadMs = ({ limitMs }: JobTime): number =>
  Math.min(startLimits.warningMs, startLimits.warningShare * limitMs);

/** When a start gets its warning. One that began late still gets half of its time to work. */
export const warningAtMs = (startMs: number, job: JobTime, lead = leadMs(job)): number =>
  Math.max(job.endMs - lead, (startMs + job.endMs) / 2);

function hadWholeJob({ startMs, aliveMs, jobTime }: StartRecord): boolean {
  if (jobTime === undefined) return false;
  const { lateMs, lateShare, beatMs } = startLimits;
  const { endMs, limitMs } = jobTime;
  const beganEarly = startMs - (endMs - limitMs) <= lateMs + lateShare * limitMs;
  const lastPartMs = Math.max(leadMs(jobTime), lateShare * limitMs);
  return beganEarly && aliveMs + beatMs >= endMs - lastPartMs;
}

/**
 * Returns why a call must not start again, if so. Starts that say nothing about progress, because they were short
 * or not observed, neither count nor interrupt the count.
 *
 * @param found - the digest of the call's files now
 */
export function refusalOf(
  series: readonly StartRecord[],
  found: string,
): "no-progress" | "too-many" | undefined {
  let idleStarts = 0;
  for (const [at, start] of series.entries()) {
    if (start.found !== (series[at + 1]?.found ?? found)) idleStarts = 0;
    else if (start.isObserved && hadWholeJob(start)) idleStarts += 1;
  }
  if (idleStarts >= startLimits.idleStarts) return "no-progress";
  return series.length >= startLimits.starts ? "too-many" : undefined;
}

/** What another node can find out about a start that has not recorded its end. */
export interface StartSigns {
  readonly silentMs: number;
  /** The state of its job as SLURM names it, if known. */
  readonly jobState: string | undefined;
  readonly isOnThisHost: boolean;
  /** How long its programs may outlive it. */
  readonly graceMs: number;
}

/** In these states a job has no processes. That does not hold for `NODE_FAIL`, whose node may only be cut off. */
const emptyStates = /^(?:COMPLETED|CANCELLED|FAILED|TIMEOUT|PREEMPTED|OUT_OF_MEMORY|PENDING)$/;

export function isOver({ silentMs, jobState = "", isOnThisHost, graceMs }: StartSigns): boolean {
  if (emptyStates.test(jobState)) return true;
  if (jobState === "SUSPENDED" || jobState === "STOPPED") return false;
  return silentMs >= graceMs + (isOnThisHost ? 2 * startLimits.beatMs : startLimits.silentMs);
}
