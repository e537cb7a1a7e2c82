// What a batch system is to the rest: how to write a script for it, what to run to submit, cancel
// and ask, and what its answers mean. To add a system, write one file with this interface and
// enter it in drivers.ts. A driver runs nothing and knows no clock.
import type { ResolvedJob } from "../options/job-options.js";

/** By dask-jobqueue's names, under which sites keep their settings. */
export type BatchSystem =
  | "slurm"
  | "pbs"
  | "sge"
  | "lsf"
  | "moab"
  | "htcondor"
  | "oar"
  /** Not dask-jobqueue's: jobs are tasks of a Spark application. */
  | "spark"
  /** No batch system: jobs are processes of this machine. */
  | "local";

/** One element of a job array, or a job of its own (`index` null). */
export interface JobRef {
  readonly jobId: string;
  readonly index: number | null;
  /** Where one system has many of them: which one has it. Undefined: that of this machine. */
  readonly cluster?: string | undefined;
}

/** A command as the shell of this package runs it: no shell in between. */
export interface Command {
  readonly argv: readonly string[];
  readonly stdin?: string | undefined;
  /** Text of a file whose path is added as the last argument. */
  readonly file?: string | undefined;
  /** Variables of this process that it must not see; `SQUEUE_*` stands for all that begin so. */
  readonly unset?: readonly string[] | undefined;
  /** Lines of complaint after which the output counts all the same: a job is gone already. */
  readonly forgives?: RegExp | undefined;
  /** Where the jobs go that inherit its environment; undefined: it starts none. */
  readonly submitsTo?: "queue" | "this-machine" | undefined;
  /** Called when its turn has come; it does not run if this throws. */
  readonly onStart?: (() => void) | undefined;
  /** What follows from a failure that will not pass by itself, given all that the command printed. */
  readonly onRefusal?: ((complaint: string) => AfterRefusal) | undefined;
}

/** A command that asks for the same in another form, or else what the user could do. */
export interface AfterRefusal {
  readonly instead?: Command | undefined;
  /** What the user should know of that other form. */
  readonly warning?: string | undefined;
  readonly advice?: string | undefined;
}

/** A command that starts jobs. */
export interface SubmitCommand extends Command {
  readonly submitsTo: "queue" | "this-machine";
}

/**
 * What the batch system says of a job. `ended` covers every way to be over; why is in `outcome`.
 * `ending` may come back: a job being requeued looks like one that is completing.
 */
export type BatchState = "pending" | "held" | "starting" | "running" | "ending" | "ended";

export type BatchOutcome =
  "completed" | "failed" | "cancelled" | "timeout" | "out-of-memory" | "node-failed" | "preempted";

export interface JobStatus {
  readonly ref: JobRef;
  readonly state: BatchState;
  /** Null: it is not over, or the system does not say how it ended. */
  readonly outcome: BatchOutcome | null;
  /** The system's own word for the state, such as `PENDING`. */
  readonly word: string;
  /** Why it waits or why it ended: the system's word, and advice where the request must change. */
  readonly reason: string;
  /** It cannot start unless its request or the configuration of the cluster changes; see `isBlocked`. */
  readonly isHopeless: boolean;
  /** It runs, and has been told to make room for another job; false also where nobody tells. */
  readonly isPreempted: boolean;
  readonly exitCode: number | null;
  readonly signal: number | null;
  readonly nodes: string;
  /** When it started, or is expected to. */
  readonly startMs: number | null;
  /** When it reaches its time limit, or when it ended. An extension or a suspension moves this. */
  readonly endMs: number | null;
  /** Its current time limit, if the batch system reports one. */
  readonly limitMs?: number | undefined;
  /** How often the system started it again. */
  readonly restarts: number;
  /** The tag of the cluster that it belongs to; empty if the system keeps none. */
  readonly comment: string;
}

/** What a {@link JobStatus} says of all that its batch system does not report. */
export const unreported = Object.freeze({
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
  /** Marks jobs as ours, where the system can keep a comment. */
  readonly tag: string;
  /** Lines that become one worker: the command, and what it needs around it. */
  readonly workerCommand: string;
}

/** How a system reads a time limit: what is written in its own way stays as it is. */
export interface TimeForm {
  /** Texts that it takes. */
  readonly accepts: RegExp;
  /** What a number alone counts, in milliseconds. */
  readonly numberMs: number;
  /** The same for the first part of `12:00`; null: it takes no such text. */
  readonly firstOfTwoMs: number | null;
}

/** Systems whose commands have the same names, but differ in what they take or print. */
export interface Dialects {
  readonly question: Command;
  /** From what the command printed, whether it succeeded or not. */
  choose(stdout: string, stderr: string): BatchDriver;
}

/** Whether a job that waits can run at all, for systems whose queue does not say it. */
export interface Prospects {
  question(ref: JobRef): Command;
  /** Null: it may run, as far as the answer tells. */
  whyNever(stdout: string): string | null;
}

/** Arguments that a site wants its commands to have, under the names of options. */
export interface SiteArguments {
  readonly submitCommandExtra?: readonly string[];
  readonly cancelCommandExtra?: readonly string[];
  readonly skip?: readonly string[];
  readonly logDirectory?: string | null;
}

/** A question for the states of jobs. */
export interface Poll {
  /** Asks for all of them at once. */
  poll(refs: readonly JobRef[]): Command;
  /**
   * Jobs that the answer does not name are unknown.
   *
   * @param nowMs - for times that are printed without their year
   * @throws BatchOutputError, CommandError
   */
  parsePoll(stdout: string, nowMs?: number): JobStatus[];
}

/** A poll for releases in which the usual one fetches the jobs of all users. */
export interface NarrowerPoll extends Poll {
  /** Prints the release. */
  readonly question: Command;
  isNeeded(stdout: string): boolean;
}

/** What has a default is for systems that need it. */
export interface BatchDriver extends Poll {
  readonly system: BatchSystem;
  /** The same with such arguments; default: there are none. */
  forSite?(site: SiteArguments): BatchDriver;
  readonly timeForm: TimeForm;
  /** First line of a script unless a user says otherwise; default: that of bash. */
  readonly shebang?: string;
  /** The script, as it is submitted. */
  script(job: ResolvedJob, context: ScriptContext): string;
  /** Submits `count` equal jobs by one command. @throws CommandError if it is known that they are too many */
  submit(script: string, count: number, job: ResolvedJob): SubmitCommand;
  /**
   * The directive with which a job waits until another has ended, in whatever way; undefined: there is none.
   * PBS and Grid Engine wait for the whole array that the job belongs to.
   */
  after?(ref: JobRef): string;
  /** How many jobs one submission may have; default: as many as `core/limits.ts` says. */
  readonly arraySize?: number;
  /** Between two questions while something is about to happen; default: as `core/limits.ts` says. */
  readonly pollMs?: number;
  /** Other systems with the same commands, and how to find out which one is here. */
  readonly dialects?: Dialects;
  /** @throws BatchOutputError */
  parseSubmit(stdout: string, count: number): JobRef[];
  /** As few commands as the system allows. */
  cancel(refs: readonly JobRef[]): Command[];
  /** Another way to ask, where the first one is refused. */
  readonly fallback?: Poll;
  readonly narrower?: NarrowerPoll | undefined;
  readonly prospects?: Prospects;
  /** Prints addresses of nodes, one per line. */
  readonly nodeAddresses?: Command;
  /**
   * Where the output of a job is; null: nowhere. In the file's name one `*` may stand for what only
   * the batch system knows.
   */
  logFile(job: ResolvedJob, ref: JobRef): string | null;
  /** Characters that it cannot be told to take literally in the path of a log; default: most. */
  readonly misreadInPaths?: RegExp;
  /** In the script: what the array index of this job is in, as shell text. */
  readonly slotExpression: string;
  /** In the script: how often the system has started this job again, as shell text. */
  readonly restartsExpression: string;
}

/** What a batch system's own word for the state of a job means to us. */
export type Meaning = Pick<JobStatus, "state" | "outcome">;

export const ended = (outcome: BatchOutcome): Meaning => ({ state: "ended", outcome });
export const now = (state: BatchState): Meaning => ({ state, outcome: null });
