// The errors of this package, each with a literal code. Errors thrown by models are not wrapped in these.
import { AcmeError } from "@acme/protocol";

/** Thrown when the number of processes started by the MPI launcher does not fit `processPerModel`. */
export class WorldSizeError extends AcmeError {
  readonly code = "WORLD_SIZE";
  /** Number of processes that were started. */
  readonly size: number;
  /** Number of processes that each call needs. */
  readonly processPerModel: number;

  constructor(size: number, processPerModel: number) {
    const perModelText = processPerModel === 1 ? "one process" : `${processPerModel} processes`;
    const lowerValidSize = size - ((size - 1) % processPerModel);
    const validSizesText =
      lowerValidSize > processPerModel
        ? `${lowerValidSize} or ${lowerValidSize + processPerModel}`
        : undefined;
    const startedText = size === 1 ? "1 process was" : `${size} processes were`;
    super(
      `${startedText} started: the first runs the program, and each model takes ${perModelText} more, so start ` +
        `${validSizesText ?? processPerModel + 1}, as in mpirun -np ${processPerModel + 1}`,
    );
    this.size = size;
    this.processPerModel = processPerModel;
  }
}

/** Thrown when the ranks of an MPI run cannot connect to each other. */
export class RanksApartError extends AcmeError {
  readonly code = "RANKS_APART";
}

/** Thrown when a broadcast value is read after it was deleted or lost. */
export class BroadcastLostError extends AcmeError {
  readonly code = "BROADCAST_LOST";

  constructor(name: string, reason: string) {
    super(`the broadcast value ${name} is not available: ${reason}`);
  }
}

/** Thrown when a backend is used after `close()`. */
export class BackendClosedError extends AcmeError {
  readonly code = "BACKEND_CLOSED";

  constructor() {
    super("this backend is closed: open another one with openBackend()");
  }
}

/** Thrown when a mapped function uses the backend, which works only in the main program. */
export class BackendInCallError extends AcmeError {
  readonly code = "BACKEND_IN_CALL";

  constructor(what: string) {
    super(
      `${what} was sent to a call of map(), and works only in the program that made it: collect ` +
        "or broadcast there what the call needs",
    );
  }
}

/** Thrown when {@link openBackend} is called a second time under `mpirun` or `srun`. */
export class RanksInUseError extends AcmeError {
  readonly code = "RANKS_IN_USE";

  constructor() {
    super(
      "openBackend() was called a second time under mpirun or srun, whose ranks serve the first " +
        "backend and end with it: open one backend, use it for all models, and close it at the end",
    );
  }
}

/** Thrown when a launcher has set the rank of this process but not the number of ranks. */
export class UnknownLauncherError extends AcmeError {
  readonly code = "UNKNOWN_LAUNCHER";
  /** The environment variable that holds the rank. */
  readonly variable: string;

  constructor(variable: string) {
    super(
      `a launcher has set ${variable}, but not the number of ranks, so each rank would run the whole ` +
        "program: give that number, as in ACME_WORLD_SIZE=8 mpiexec -n 8 node model.mjs",
    );
    this.variable = variable;
  }
}
