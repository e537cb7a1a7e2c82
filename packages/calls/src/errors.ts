// The errors with which a worker ends a call, whatever kind of function it runs.
import { AcmeError, isAcmeError } from "@acme/protocol";
import { formatClock } from "@acme/runtime/text";
import { callLimits, startLimits } from "./limits.js";

/** Thrown when a call exceeds its `timeLimitMs`. */
export class CallTimeoutError extends AcmeError {
  readonly code = "CALL_TIMEOUT";
  /** The time limit that was exceeded, in milliseconds. */
  readonly timeLimitMs: number;

  constructor(timeLimitMs: number) {
    super(
      (spell) =>
        `the call took longer than its time limit of ${timeLimitMs} ms: raise ${spell("timeLimitMs")}, ` +
        "or check whether it hangs",
    );
    this.timeLimitMs = timeLimitMs;
  }
}

/** Thrown when a signal to the whole job may have interrupted a call. The map retries the call a few times. */
export class CallInterruptedError extends AcmeError {
  readonly code = "CALL_INTERRUPTED";
  readonly signal: string;
  /** Address of the worker. */
  readonly worker: string;
  readonly ranMs: number;

  constructor(signal: string, worker = "", ranMs = 0) {
    super(
      (spell) =>
        `the call was interrupted by ${signal} to its job, which was cancelled, preempted or at its ` +
        "time limit: if the call takes longer than a job may run, ask for a longer walltime; if it " +
        `continues from its own files, give ${spell("checkpoints: true", "--checkpoints")}`,
    );
    this.signal = signal;
    this.worker = worker;
    this.ranMs = ranMs;
  }
}

/** Thrown instead of starting a call with `checkpoints` again: it makes no progress, or has had too many starts. */
export class CallNotContinuedError extends AcmeError {
  readonly code = "CALL_NOT_CONTINUED";
  /** Which of the two it is. */
  readonly reason: "no-progress" | "too-many";
  /** The number of its starts. */
  readonly starts: number;

  constructor(reason: CallNotContinuedError["reason"], starts: number, ranMs: number) {
    const history = `${starts} starts, ${formatClock(Math.round(ranMs / 1_000))} in all`;
    super((spell) =>
      reason === "no-progress"
        ? `the call made no progress in ${startLimits.idleStarts} whole jobs in a row (${history}): it ` +
          `changed no file other than logs. Let it save a checkpoint within a job, or raise ${spell("walltime")}`
        : `the call has not finished after ${history}, which is the limit: check that it continues ` +
          "from its checkpoint, and resume the run to let it go on",
    );
    this.reason = reason;
    this.starts = starts;
  }
}

/** Thrown when a run stops because a script of its program was edited, and the edit was not undone in time. */
export class ScriptEditedError extends AcmeError {
  readonly code = "SCRIPT_EDITED";
  /** Path of the file. */
  readonly path: string;

  constructor(path: string) {
    super(
      (spell) =>
        `the run has stopped because ${path} was edited after the run was submitted: undo the edit and ` +
        `resume the run, or resume it with ${spell("resume: { update: true }", "--update")} to compute ` +
        `all calls with the new version; if the program writes this file, declare it with ${spell("makes", "--makes")}`,
    );
    this.path = path;
  }
}

/** Thrown by a call that has used an earlier output, although something that it was made from has changed. */
export class StaleOutputError extends AcmeError {
  readonly code = "STALE_OUTPUT";
  /** The outputs to delete, relative to the working directory if they are below it. */
  readonly paths: readonly string[];

  /**
   * @param reason - what has changed
   * @param readers - how many calls would use it, if the map is stopped before they start
   */
  constructor(paths: readonly string[], reason: string, readers?: number) {
    const shown =
      paths.slice(0, callLimits.pathsShown).join(", ") +
      (paths.length > callLimits.pathsShown
        ? ` and ${paths.length - callLimits.pathsShown} more`
        : "");
    super((spell) =>
      readers === undefined
        ? `a call has used ${shown}, which an earlier attempt made before this change: ${reason}. Delete ` +
          "that output and run again, or give " +
          `${spell("resume: { acceptChanges: true }", "--accept-changes")} if it is still right`
        : `${readers} calls read ${shown}, which another call made before this change: ${reason}. Delete ` +
          "that output to compute them all again, or name it or its folder in " +
          `${spell("ignore", "--ignore")} if it does not depend on that change`,
    );
    this.paths = paths;
  }
}

/** Thrown by a call that has read back a file of its own after another call overwrote it. */
export class FileOverwrittenError extends AcmeError {
  readonly code = "FILE_OVERWRITTEN";
  /** Relative to the working directory if it is below it. Undefined for a call that had already finished. */
  readonly path: string | undefined;

  /** @param isCertain - false if only other calls have found the file overwritten */
  constructor(path: string | undefined, isCertain = true) {
    const cause = isCertain
      ? "another call had overwritten it in between"
      : "other calls write it at the same time";
    super(
      (spell) =>
        `the call wrote ${path ?? "a file"} and read it back, but ${cause}: give each call a file or folder of its ` +
        "own, named after its input. If calls share this file on purpose, name it in " +
        spell("ignore", "--ignore"),
    );
    this.path = path;
  }
}

/** Thrown by a call that has read what another call left under the id of their common job. */
export class JobFileSharedError extends AcmeError {
  readonly code = "JOB_FILE_SHARED";
  /** Relative to the working directory if it is below it. */
  readonly path: string;

  constructor(path: string, job: { readonly jobId: string; readonly isBatchScript: boolean }) {
    const remedy = job.isBatchScript
      ? "submit again with --job-per-call"
      : "name that folder or file after the call's input, or use a script with acme sbatch --job-per-call";
    super(
      (spell) =>
        `the call read ${path}, which another call left under the id of their common job ${job.jobId}: ` +
        `${remedy}. If calls share this file on purpose, name it in ${spell("ignore", "--ignore")}`,
    );
    this.path = path;
  }
}

/**
 * Returns the error to report for a failed call. Another call's file explains why it could not parse or load
 * something, but not why it was interrupted or ran out of time or memory.
 */
export function explainFailure(error: unknown, disturbance: Error | undefined): unknown {
  if (disturbance === undefined) return error;
  const isOwnFailure = !isAcmeError(error) || ownFailureCodes.includes(error.code);
  if (!isOwnFailure || (error instanceof Error && isOutOfMemory(error))) return error;
  return Object.assign(disturbance, { cause: error });
}

const ownFailureCodes: readonly string[] = ["COMMAND_FAILED", "COMMAND_OUTPUT"];

/** Thrown by a call of a resumed run that has read a variable which the run's program had, and which is gone. */
export class VariableLostError extends AcmeError {
  readonly code = "VARIABLE_LOST";

  constructor(name: string) {
    const problem = name.startsWith("=")
      ? "the command line of the run's program, which only its owner can restore: run"
      : `the variable ${name}, which was set when the run started and is no longer set: set it and resume, or run`;
    super(
      (spell) =>
        `the call reads ${problem} the program again. To compute without it, give ` +
        spell("resume: { acceptChanges: true }", "--accept-changes"),
    );
  }
}

/**
 * Whether an error suggests that a call ran out of memory. Kernels, batch systems and nannies send SIGKILL
 * in that case, which a shell reports as exit code 137.
 */
export function isOutOfMemory(error: Error): boolean {
  const { code, signal, exitCode, death, limit } = error as Error & Record<string, unknown>;
  if (code === "COMMAND_FAILED") return signal === "SIGKILL" || exitCode === 137;
  if (code === "PYTHON_CRASHED") return error.message.includes("SIGKILL");
  return limit === "memory" || death === "memory" || death === "killed";
}
