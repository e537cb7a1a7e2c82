// The interface to a batch system: its job script, its commands to submit, cancel and poll, and how to
// parse their output. Drivers are pure functions. To add a system, implement `BatchDriver` and register it
// in drivers.ts.
import type { ResolvedJob } from "../options/job-options.js";

/** The supported batch systems. The names are dask-jobqueue's, so that existing site settings apply. */
export type BatchSystem =
  | "slurm"
  | "pbs"
  | "sge"
  | "lsf"
  | "moab"
  | "htcondor"
  | "oar"
  /** Jobs are tasks of a Spark application. dask-jobqueue has no equivalent. */
  | "spark"
  /** Jobs are local processes, without any batch system. */
  | "local";

/** One element of a job array, or a job of its own (`index` null). */
export interface JobRef {
  readonly jobId: string;
  readonly index: number | null;
  /** The job's cluster at a multi-cluster site. Undefined for this machine's cluster. */
  readonly cluster?: string | undefined;
}

/** A command to execute directly, without a Unix shell. */
export interface Command {
  readonly argv: readonly string[];
  readonly stdin?: string | undefined;
  /** Text of a file whose path is added as the last argument. */
  readonly file?: string | undefined;
  /** Environment variables to remove. A pattern such as `SQUEUE_*` matches a prefix. */
  readonly unset?: readonly string[] | undefined;
  /** Matches error lines that do not count as failure, such as those about a job that has already ended. */
  readonly forgives?: RegExp | undefined;
  /** Whether the command's answer is its standard error instead of its standard output. */
  readonly answersOnStderr?: boolean | undefined;
  /** Where the command starts jobs, which inherit its environment. Undefined if it starts none. */
  readonly submitsTo?: "queue" | "this-machine" | undefined;
  /** Called just before the command runs. Throwing prevents it from running. */
  readonly onStart?: (() => void) | undefined;
  /** Called with the command's output after a permanent failure, to suggest an alternative or advice. */
  readonly onRefusal?: ((stderr: string) => RefusalResult) | undefined;
}

/** The response to a rejected command: an equivalent command to try instead, or advice for the user. */
export interface RefusalResult {
  readonly instead?: Command | undefined;
  /** A warning to show when `instead` is used. */
  readonly warning?: string | undefined;
  readonly advice?: string | undefined;
}

/** A command that starts jobs. */
export interface SubmitCommand extends Command {
  readonly submitsTo: "queue" | "this-machine";
}

/**
 * A job's state in the batch system. `ended` covers all final states, and `outcome` gives the cause.
 * `ending` is not final, because a job that is being requeued looks like one that is completing.
 */
export type BatchState = "pending" | "held" | "starting" | "running" | "ending" | "ended";

export type BatchOutcome =
  "completed" | "failed" | "cancelled" | "timeout" | "out-of-memory" | "node-failed" | "preempted";

export interface JobStatus {
  readonly ref: JobRef;
  readonly state: BatchState;
  /** Null if the job has not ended, or the batch system does not report how it ended. */
  readonly outcome: BatchOutcome | null;
  /** The system's own word for the state, such as `PENDING`. */
  readonly word: string;
  /** The batch system's reason why the job is pending or has ended, with advice if the request must change. */
  readonly reason: string;
  /** Whether the job cannot start unless its request or the site's configuration changes; see `isBlocked`. */
  readonly isHopeless: boolean;
  /** Whether the running job is being preempted. Always false if the batch system does not report this. */
  readonly isPreempted: boolean;
  readonly exitCode: number | null;
  readonly signal: number | null;
  readonly nodes: string;
  /** The job's actual or expected start time. */
  readonly startMs: number | null;
  /** When the job ended or will reach its time limit. Extending or suspending the job changes this. */
  readonly endMs: number | null;
  /** Its current time limit, if the batch system reports one. */
  readonly limitMs?: number | undefined;
  /** How many times the job was requeued. */
  readonly restarts: number;
  /** The tag of the job's cluster. Empty if the batch system stores no comments. */
  readonly comment: string;
}

/** Defaults for the fields of a {@link JobStatus} that a batch system does not report. */
export const statusDefaults = Object.freeze({
  outcome: null,
  reason: "",
  isHopeless: false,
  isPreempted: false,
  exitCode: null,
  signal: null,
  nodes: "",
  startMs: null,
  endMs: null,
  restarts: 0,
  comment: "",
}) satisfies Partial<JobStatus>;

export interface ScriptContext {
  /** The tag that identifies our jobs, if the batch system can store a comment. */
  readonly tag: string;
  /** The shell lines that set up and run the worker. */
  readonly workerCommand: string;
}

/** A batch system's syntax for time limits. A limit written in this syntax is passed on unchanged. */
export interface TimeFormat {
  /** Matches the limits that the system accepts. */
  readonly accepts: RegExp;
  /** The unit of a bare number, in milliseconds. */
  readonly numberMs: number;
  /** The unit of the first part of `12:00`, in milliseconds. Null if that form is not accepted. */
  readonly firstOfTwoMs: number | null;
}

/** Distinguishes systems whose commands have the same names, but different options or output. */
export interface DialectDetection {
  readonly question: Command;
  /** Chooses a driver from the output of `question`, even if that command failed. */
  choose(stdout: string, stderr: string): BatchDriver;
}

/** Checks whether a pending job can ever run, for systems whose queue listing does not show this. */
export interface FeasibilityCheck {
  question(ref: JobRef): Command;
  /** Returns why the job can never run, or null if it might. */
  whyNever(stdout: string): string | null;
}

/** The site-specific job options that affect a driver's commands. */
export interface SiteArguments {
  readonly submitCommandExtra?: readonly string[];
  readonly cancelCommandExtra?: readonly string[];
  readonly skip?: readonly string[];
  readonly logDirectory?: string | null;
}

/** A query for the states of jobs. */
export interface Poll {
  /** Returns one command that queries all the given jobs. */
  poll(refs: readonly JobRef[]): Command;
  /**
   * Parses the command's output. Jobs that it does not list are unknown to the batch system.
   *
   * @param nowMs - the current time, used to complete dates that have no year
   * @throws BatchOutputError, CommandError
   */
  parsePoll(stdout: string, nowMs?: number): JobStatus[];
}

/** An alternative poll for versions in which the normal poll would fetch all users' jobs. */
export interface NarrowerPoll extends Poll {
  /** A command that prints the batch system's version. */
  readonly question: Command;
  isNeeded(stdout: string): boolean;
}

/** Describes one batch system. Optional members are only for the systems that need them. */
export interface BatchDriver extends Poll {
  readonly system: BatchSystem;
  /** Returns a variant of this driver that uses a site's options. */
  forSite?(site: SiteArguments): BatchDriver;
  readonly timeForm: TimeFormat;
  /** The default first line of a job script. If omitted, scripts use bash. */
  readonly shebang?: string;
  /** Builds the job script. */
  script(job: ResolvedJob, context: ScriptContext): string;
  /** Returns a command that submits `count` identical jobs. @throws CommandError if that is known to be too many */
  submit(script: string, count: number, job: ResolvedJob): SubmitCommand;
  /**
   * Returns the directive that makes a job wait until `ref` has ended, successfully or not. Omitted if the
   * system has no such directive. PBS and Grid Engine wait for the whole array that contains `ref`.
   */
  after?(ref: JobRef): string;
  /** Returns the command that makes a pending job wait for these jobs instead. Omitted if the system cannot. */
  waitFor?(
    ref: JobRef,
    jobIds: readonly string[],
    options: { readonly dropsBeginTime: boolean },
  ): Command;
  /** Maximum jobs per submission. The default is in `core/limits.ts`. */
  readonly arraySize?: number;
  /** Poll interval while jobs are pending or starting. The default is in `core/limits.ts`. */
  readonly pollMs?: number;
  /** How to detect which variant of the batch system is installed. */
  readonly dialects?: DialectDetection;
  /** @throws BatchOutputError */
  parseSubmit(stdout: string, count: number): JobRef[];
  /** Returns as few commands as possible that cancel the jobs. */
  cancel(refs: readonly JobRef[]): Command[];
  /** The poll to use if the normal one is rejected. */
  readonly fallback?: Poll;
  readonly narrower?: NarrowerPoll | undefined;
  readonly prospects?: FeasibilityCheck;
  /** Prints addresses of nodes, one per line. */
  readonly nodeAddresses?: Command;
  /**
   * Returns the path of a job's output, or null if it is discarded. The file name may contain one `*` for a
   * part that only the batch system knows.
   */
  logFile(job: ResolvedJob, ref: JobRef): string | null;
  /** Matches characters that cannot be escaped in a log path; default: most special characters. */
  readonly misreadInPaths?: RegExp;
  /** A shell expression that expands to the job's id and array index in the script, such as `12_3`. */
  readonly slotExpression: string;
  /** A shell expression that expands to the job's restart count in the script. */
  readonly restartsExpression: string;
}

/** Our interpretation of one of a batch system's job states. */
export type StateMapping = Pick<JobStatus, "state" | "outcome">;

export const endedState = (outcome: BatchOutcome): StateMapping => ({ state: "ended", outcome });
export const activeState = (state: BatchState): StateMapping => ({ state, outcome: null });
