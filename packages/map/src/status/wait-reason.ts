// `explainWait` says what a detached run is waiting for and what the user can do, based on its jobs and records.
import { firstOf } from "@acme/changes";
import type { RunJob, SubmitObstacle } from "@acme/futures";
import { formatClock, pluralize } from "@acme/runtime/text";
import type { RunName } from "./records.js";

/** What a detached run is waiting for while none of its calls can run. */
export interface RunWait {
  /**
   * `queue`: its jobs are pending. `quota`: the user may submit no more jobs. `batch-system`: it refuses jobs or does
   * not answer. `retry`: jobs have failed, and more follow after a pause. `coordinator`: one is about to start.
   * `stage`: a run whose files or results it uses is in progress.
   */
  readonly reason: "queue" | "quota" | "batch-system" | "retry" | "coordinator" | "stage";
  /** A description of the reason, including the batch system's message. */
  readonly text: string;
  /** When the wait began, in ISO 8601 format; null if unknown. */
  readonly since: string | null;
  /** What the user can do about it. */
  readonly advice: string;
}

/** What is known of a run that has not ended. */
export interface WaitReasonInput {
  readonly jobs: readonly RunJob[];
  readonly hasCoordinator: boolean;
  /** Whether the coordinator has no workers. */
  readonly isIdle?: boolean;
  /** Why jobs cannot be submitted, as reported by the process that currently submits them. */
  readonly obstacle: SubmitObstacle | null | undefined;
  /** When the run was last known to have a worker. */
  readonly workedMs: number | undefined;
  readonly nowMs: number;
}

export const stagesText = (stages: readonly RunName[]): string =>
  `the earlier ${stages.length === 1 ? "stage" : "stages"} ` +
  firstOf([...new Set(stages.map(({ folder }) => folder))], ", ");

export const stageWait = (stages: readonly RunName[]): RunWait => ({
  reason: "stage",
  text: stagesText(stages),
  since: null,
  advice: "nothing: the results are compared, and the calls start, when that has ended",
});

/** @returns undefined while calls can run */
export function explainWait(input: WaitReasonInput): RunWait | undefined {
  const { jobs, hasCoordinator, obstacle, workedMs } = input;
  const workerJobs = jobs.filter((job) => job.state !== "ended" && job.cluster !== undefined);
  if (workerJobs.some(({ state }) => state === "running")) {
    if (hasCoordinator)
      return input.isIdle && obstacle ? obstacleWait(obstacle, input.nowMs) : undefined;
    const advice = "nothing: that takes seconds, or two minutes if the last one fell silent";
    return {
      reason: "coordinator",
      text: "a coordinator to start in one of its jobs",
      since: toIsoTime(workedMs),
      advice,
    };
  }
  if (workerJobs.length > 0) return queueWait(workerJobs, workedMs);
  if (obstacle) return obstacleWait(obstacle, input.nowMs);
  const advice = "nothing: new jobs are submitted within a minute";
  return {
    reason: "retry",
    text: "new jobs, since its last ones have ended",
    since: toIsoTime(workedMs),
    advice,
  };
}

const toIsoTime = (ms: number | undefined): string | null =>
  ms === undefined || !Number.isFinite(ms) ? null : new Date(ms).toISOString();

const resubmitHint = "cancel the run and resume it with";

const busyAdvice =
  `smaller jobs start sooner: ${resubmitHint} a shorter --walltime, less memory, ` +
  "fewer CPUs or GPUs, or another --partition";

const impossibleAdvice =
  "the jobs cannot start under the present limits: wait if these were lowered only for a while, as " +
  `before a maintenance, or else ${resubmitHint} a request that fits`;

/** Advice for each pending reason that batch systems report. The first match is used. */
const queueAdvice: readonly (readonly [RegExp, string])[] = [
  [/held|hold/i, "release the jobs, as with scontrol release"],
  [/suspend/i, "nothing: the calls go on when the batch system resumes the jobs"],
  [
    // These limits are budgets that include finished jobs. Limits with `Run` in their name count only
    // running jobs.
    /\b(?:Assoc|QOS)Grp(?:(?!\w*Run)\w*Minutes|Wall)|QOSUsageThreshold/,
    "the budget of your account or quality of service is spent, or too small for the time that a job " +
      `asks for: ask your administrators for more, or ${resubmitHint} another --account or a shorter ` +
      "--walltime, which may still fit",
  ],
  [
    // SLURM gives the same reason whether other jobs fill such a limit or one job alone exceeds it.
    /Max(?!Job|Submit)\w+Per(?:Account|User)|(?:Assoc|QOS)Grp(?!Job|Submit)/,
    "a job that by itself exceeds this limit never starts (see sacctmgr show qos, or show assoc): " +
      `${resubmitHint} fewer CPUs or GPUs, less memory or a shorter --walltime; a job within the limit ` +
      "starts when other jobs leave room",
  ],
  [
    /limit|QOS|Assoc|PerAccount/,
    "your other jobs or your group's fill a limit: wait for them to end, or cancel some",
  ],
  [
    /maint|reserv|NotAvail|down/i,
    `nodes are down or reserved: ${resubmitHint} a shorter --walltime or another --partition`,
  ],
  [
    /BeginTime|Dependency/,
    "nothing: the jobs start when the time or the job that they wait for has come",
  ],
];

function queueWait(jobs: readonly RunJob[], workedMs: number | undefined): RunWait {
  const states = [...new Set(jobs.map(({ text }) => text))].join(", ");
  const submittedMs = Math.min(...jobs.map((job) => job.submittedMs ?? Number.POSITIVE_INFINITY));
  const [, reasonAdvice = busyAdvice] = queueAdvice.find(([reason]) => reason.test(states)) ?? [];
  const advice = jobs.some(({ isBlocked }) => isBlocked) ? impossibleAdvice : reasonAdvice;
  const text = `${pluralize(jobs.length, "job")} to start: ${states}`;
  return { reason: "queue", text, since: toIsoTime(Math.max(submittedMs, workedMs ?? 0)), advice };
}

function obstacleWait({ kind, text, sinceMs, retryAtMs }: SubmitObstacle, nowMs: number): RunWait {
  const seconds = Math.max(0, Math.round(((retryAtMs ?? 0) - nowMs) / 1_000));
  const retryText = retryAtMs === null ? "" : `, trying again in ${formatClock(seconds)}`;
  const makeWait = (reason: RunWait["reason"], what: string, advice: string): RunWait => {
    return { reason, text: `${what}${retryText}: ${text}`, since: toIsoTime(sinceMs), advice };
  };
  switch (kind) {
    case "quota":
      return makeWait(
        "quota",
        "room for a job in your quota",
        "wait for your other jobs to end, or cancel some",
      );
    case "unanswered":
      return makeWait("batch-system", "the batch system to answer", "nothing: it is busy or down");
    case "refused":
      return makeWait(
        "batch-system",
        "the batch system to accept a job",
        `if the refusal stays, ${resubmitHint} other options`,
      );
    default:
      return makeWait(
        "retry",
        "new jobs, since the last ones failed",
        "remove the cause, which the output of the jobs shows",
      );
  }
}
