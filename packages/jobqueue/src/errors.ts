// The errors of this package. They carry the details that a user needs, such as the command, its output and
// the job script.

import { AcmeError } from "@acme/protocol";
import type { Spelling } from "@acme/runtime/text";

export { WorkersNotStartedError } from "@acme/protocol";

/** Thrown when a job or cluster option is invalid. */
export class JobOptionError extends AcmeError {
  readonly code = "JOB_OPTION";
  /** Name of the invalid option. */
  readonly option: string;

  constructor(option: string, reason: string, cause?: unknown) {
    super((spell) => `${spell(option)}: ${reason}`, { cause });
    this.option = option;
  }
}

/** Thrown when the output of a batch system command cannot be parsed. */
export class BatchOutputError extends AcmeError {
  readonly code = "BATCH_OUTPUT";
  /** The command that was run. */
  readonly command: string;
  /** The output that could not be parsed. */
  readonly output: string;

  constructor(command: string, output: string, reason: string) {
    const shown = output.trim() === "" ? "nothing" : JSON.stringify(output.slice(0, 500));
    super(`${command} printed output that cannot be parsed (${reason}): ${shown}`);
    this.command = command;
    this.output = output;
  }
}

export interface CommandFailure {
  readonly argv: readonly string[];
  /** Null if the command was killed or could not be started. */
  readonly exitCode: number | null;
  readonly stderr: string;
  /** Whether a retry may succeed, because the batch system was only busy. */
  readonly transient: boolean;
  /** Whether the command is not installed on this machine. */
  readonly isMissing: boolean;
  /** Whether the command, or its request to the controller, timed out. */
  readonly timedOut?: boolean;
  readonly why: string;
}

/** Returns advice on running without a batch system. */
export const localRunAdvice = (spell: Spelling): string =>
  `to start workers on this machine instead: ${spell(
    "const client = await localClusterSetup()",
    "--local",
    "local_cluster_setup(), or local=True for one map",
  )}`;

/** Whether a failure shows that there is no batch system. SLURM's commands are often installed without one. */
export const lacksBatchSystem = ({
  isMissing,
  stderr,
}: Pick<CommandFailure, "isMissing" | "stderr">): boolean =>
  isMissing || /Could not establish a configuration source/.test(stderr);

/** Thrown when a batch system command, such as `squeue`, fails. */
export class CommandError extends AcmeError {
  readonly code = "BATCH_COMMAND";
  /** The command and its arguments. */
  readonly argv: readonly string[];
  /** Exit code; null if there is none. */
  readonly exitCode: number | null;
  /** Error output of the command. */
  readonly stderr: string;
  /** Whether the failure is likely to be temporary. */
  readonly transient: boolean;
  /** Whether the command is not installed. */
  readonly isMissing: boolean;
  /** Whether the command timed out. */
  readonly timedOut: boolean;

  constructor(failure: CommandFailure, cause?: unknown) {
    const { argv, exitCode, stderr, transient, isMissing, why } = failure;
    const advice = (spell: Spelling) =>
      lacksBatchSystem(failure) ? `; ${localRunAdvice(spell)}` : "";
    super((spell) => `${argv[0]} failed: ${why}${advice(spell)}`, { cause });
    this.argv = argv;
    this.exitCode = exitCode;
    this.stderr = stderr;
    this.transient = transient;
    this.isMissing = isMissing;
    this.timedOut = failure.timedOut ?? false;
  }
}

/** Thrown when the batch system rejects a job submission. */
export class SubmitError extends AcmeError {
  readonly code = "SUBMIT_FAILED";
  /** Exit code; null if there is none. */
  readonly exitCode: number | null;
  /** Error output of the command. */
  readonly stderr: string;
  /** The job script that was submitted. */
  readonly script: string;

  constructor(message: string, script: string, cause?: unknown) {
    super(`The jobs were not submitted: ${message}`, { cause });
    const failure = cause instanceof CommandError ? cause : undefined;
    this.exitCode = failure?.exitCode ?? null;
    this.stderr = failure?.stderr ?? "";
    this.script = script;
  }
}

/** Thrown when the batch job that should run the scheduler fails to start it or has ended. */
export class SchedulerJobError extends AcmeError {
  readonly code = "SCHEDULER_JOB";
}

/** Thrown when an externally started scheduler does not respond. */
export class SchedulerAwayError extends AcmeError {
  readonly code = "SCHEDULER_AWAY";
}

/** Thrown when a cluster cannot be detached, or there is no detached cluster to attach to. */
export class DetachError extends AcmeError {
  readonly code = "DETACH";
}

/** Thrown when a job-queue cluster is used after `close()`. */
export class ClusterClosedError extends AcmeError {
  readonly code = "CLUSTER_CLOSED";
}

/** Thrown when a job-queue cluster gets an invalid request, or the batch system is unavailable. */
export class JobClusterError extends AcmeError {
  readonly code = "JOB_CLUSTER";
}

/** Why a map could not run in the enclosing SLURM allocation; the `cause` of its `NoClusterError`. */
export class AllocationError extends AcmeError {
  readonly code = "ALLOCATION";
}

/** Thrown when {@link SLURMRunner} is used in a program that was not started by `srun`. */
export class NotUnderSrunError extends AcmeError {
  readonly code = "NOT_UNDER_SRUN";
  /** The SLURM environment variables that are not set. */
  readonly missing: readonly string[];

  constructor(missing: readonly string[]) {
    super(
      (spell) =>
        `This program makes a cluster of the processes of one srun, and SLURM has not set ` +
        `${missing.join(", ")}: start it as in \`srun -n 4 node program.mjs\`, or, ${localRunAdvice(spell)}`,
    );
    this.missing = missing;
  }
}

/** Thrown when `srun` started too few processes for a {@link SLURMRunner}. */
export class WorldTooSmallError extends AcmeError {
  readonly code = "WORLD_TOO_SMALL";
  /** Number of processes that were started. */
  readonly size: number;
  /** Minimum number of processes required. */
  readonly needed: number;

  constructor(size: number, needed: number) {
    const roles = needed === 3 ? "a scheduler, a client and a worker" : "a scheduler and a worker";
    super(
      `srun started ${size} process${size === 1 ? "" : "es"}, and it takes ${roles}: give it ` +
        `-n ${needed} or more`,
    );
    this.size = size;
    this.needed = needed;
  }
}

/** Thrown when the processes of a {@link SLURMRunner} do not connect to each other in time. */
export class RunnerTimeoutError extends AcmeError {
  readonly code = "RUNNER_TIMEOUT";
}
