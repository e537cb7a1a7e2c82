// What can go wrong in the command beyond what other packages say; `code` is what programs look at,
// the message tells people what to do.

import { AcmeError } from "@acme/protocol";
import { commandText } from "@acme/runtime";

/** The cluster has a directory but no scheduler. */
export class NoSchedulerError extends AcmeError {
  readonly code = "NO_SCHEDULER";
  readonly cluster: string;

  constructor(cluster: string, why: string) {
    super(`${why}. Start it with: ${commandText("acme-scheduler")} --name ${cluster}`);
    this.cluster = cluster;
  }
}

/** The scheduler's HTTP server did not tell its status. */
export class StatusError extends AcmeError {
  readonly code = "STATUS_FAILED";
}

/** ssh failed, or what came through it is no cluster. */
export class TunnelError extends AcmeError {
  readonly code = "TUNNEL_FAILED";
}

/** The words of a map make no sense. */
export class MapUsageError extends AcmeError {
  readonly code = "MAP_USAGE";
}

/** The function of a run, or a module that it needs, is not what it was when the run began. */
export class FunctionEditedError extends AcmeError {
  readonly code = "FUNCTION_EDITED";

  /** @param run - its folder, and its name if that is needed, as words of the command */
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

/** No batch system that could tell about jobs is on this machine. */
export class NoQueueError extends AcmeError {
  readonly code = "NO_QUEUE";

  constructor() {
    super(
      "There is no SLURM, HTCondor or OAR on this machine. Jobs of other systems are not tagged with " +
        "their cluster: list them with qstat or its equivalent",
    );
  }
}
