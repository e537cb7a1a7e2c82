// The errors of teams (groups of MPI processes that run calls together), with advice on how to fix them.
// `CommunicatorError` is in communicator.ts.
import { AcmeError } from "@acme/protocol";

/** Thrown when MPI, its launcher or a team cannot be started. */
export class MpiStartError extends AcmeError {
  readonly code = "MPI_NOT_STARTED";

  constructor(message: string, cause?: unknown) {
    super(message, { cause });
  }
}

/** Thrown when a call that needs several ranks runs on a worker without an MPI team. */
export class NotOnTeamError extends AcmeError {
  readonly code = "NOT_ON_TEAM";

  constructor(ranks: number) {
    super(
      `a call on ${ranks} ranks needs a team of MPI processes, and this worker has none\n` +
        "  what to do: start an MPICluster, and give the call to a client of it",
    );
  }
}

/** Thrown when the ranks of a call are deadlocked in MPI. */
export class StuckTeamError extends AcmeError {
  readonly code = "TEAM_STUCK";

  constructor(reason: string) {
    super(
      `the members of this call wait for each other: ${reason}\n` +
        "  what to do: have all members call the same operations in the same order, and receive " +
        "whatever is sent",
    );
  }
}

/** Thrown when a team exits during a call. The call is retried on another team. */
export class TeamLostError extends AcmeError {
  readonly code = "EXECUTOR_LOST";

  constructor(reason: string) {
    super(`the team of MPI processes that made this call has ended: ${reason}`);
  }
}
