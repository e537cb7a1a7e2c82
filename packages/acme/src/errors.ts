// The error classes of the `acme` command. Programs check `code`; the message tells the user what to do.

import { AcmeError } from "@acme/protocol";
import { commandText } from "@acme/runtime";

/** The cluster has a directory but no scheduler. */
export class NoSchedulerError extends AcmeError {
  readonly code = "NO_SCHEDULER";
  readonly cluster: string;

  constructor(cluster: string, reason: string) {
    super(`${reason}. Start it with: ${commandText("acme-scheduler")} --name ${cluster}`);
    this.cluster = cluster;
  }
}

/** The status could not be fetched from the scheduler's HTTP server. */
export class StatusError extends AcmeError {
  readonly code = "STATUS_FAILED";
}

/** ssh failed, or did not return a valid cluster directory. */
export class TunnelError extends AcmeError {
  readonly code = "TUNNEL_FAILED";
}

/** The command-line arguments of a map are invalid. */
export class MapUsageError extends AcmeError {
  readonly code = "MAP_USAGE";
}

/** A run's function, or a module that it imports, was edited after the run started. */
export class FunctionEditedError extends AcmeError {
  readonly code = "FUNCTION_EDITED";

  /** @param run - the command-line arguments that select the run: its folder and, if needed, its name */
  constructor(run: string, name: string, file: string, cause: unknown) {
    const change = `--function FILE#${name} --accept-new-code`;
    super(
      `${file} was edited after this run started. To keep its results and compute the rest with ` +
        `the new version: ${commandText("acme")} resume ${run} ${change}. To recompute everything: ` +
        `${commandText("acme")} resume ${run} --update`,
      { cause },
    );
  }
}

/** This machine has no batch system whose jobs acme can list. */
export class NoQueueError extends AcmeError {
  readonly code = "NO_QUEUE";

  constructor() {
    super(
      "There is no SLURM, HTCondor or OAR on this machine. Jobs of other systems are not tagged with " +
        "their cluster: list them with qstat or its equivalent",
    );
  }
}

/** SLURM has refused the job that `acme sbatch --parsable` would print, or that checks results after a dependency. */
export class OutcomeJobError extends AcmeError {
  readonly code = "OUTCOME_JOB_REFUSED";
  /** What sbatch said. */
  readonly complaint: string;

  constructor(stderr: string, cause: unknown) {
    super(
      "nothing was submitted, because the job that stands for the run under --parsable, or checks its results " +
        `after --dependency, was refused: ${stderr}. Without those options, ` +
        "start each step after --wait, or with --then",
      { cause },
    );
    this.complaint = stderr;
  }
}

/** A batch script, or something that it reads, has changed since some of its calls were made. */
export class ScriptChangedError extends AcmeError {
  readonly code = "SCRIPT_CHANGED";
  /** Path of the run folder. */
  readonly path: string;
  readonly reasons: readonly string[];

  /** @param text - what has changed, and what the user can do */
  constructor(path: string, reasons: readonly string[], text: string) {
    super(text);
    this.path = path;
    this.reasons = reasons;
  }
}
