// What can go wrong for someone who uses a client, each with a literal code and the fields to act
// on. Errors of the user's own functions arrive as they were thrown, not wrapped in these.
import { AcmeError, type Death } from "@acme/protocol";

export { ArgumentError, WorkersNotStartedError } from "@acme/protocol";

/** The future was cancelled: by `cancel()`, by a restart, with a lost input, or at the end. */
export class CancelledError extends AcmeError {
  readonly code = "CANCELLED";
  readonly key: string;
  /**
   * Why, in a word or two: `"cancelled"`, `"restart"`, `"lost dependencies"`, `"closed"`, or
   * `"unknown key"` from a scheduler that was started anew.
   */
  readonly reason: string;

  constructor(key: string, reason: string, message = "") {
    super(`${key} was cancelled (${reason || "no reason given"})${message ? `: ${message}` : ""}`);
    this.key = key;
    this.reason = reason;
  }
}

/** A task failed, and not by its own error: the scheduler refused it, or Python raised it. */
export class TaskError extends AcmeError {
  readonly code = "TASK_FAILED";
  readonly key: string;
  /** The scheduler's own code, such as `"NO_VALID_WORKER"`, if it gave one. */
  readonly remoteCode: string | undefined;

  constructor(key: string, message: string, remoteCode?: string) {
    super(`${key} failed: ${message}`);
    this.key = key;
    this.remoteCode = remoteCode;
  }
}

interface LastWorker {
  readonly worker: string;
  readonly deaths: number;
  readonly death?: Death | undefined;
  readonly memoryLimitBytes?: number | undefined;
}

/** The workers that ran this task died of it, time and again. */
export class KilledWorker extends AcmeError {
  readonly code = "KILLED_WORKER";
  readonly key: string;
  /** Address of the last worker it killed. */
  readonly lastWorker: string;
  readonly deaths: number;
  /** How the last one ended; undefined if nobody said. */
  readonly death: Death | undefined;
  /** Bytes that the last worker might use; undefined if it had no limit. */
  readonly memoryLimitBytes: number | undefined;

  constructor(key: string, message: string, last: LastWorker) {
    super(message);
    this.key = key;
    this.lastWorker = last.worker;
    this.deaths = last.deaths;
    this.death = last.death;
    this.memoryLimitBytes = last.memoryLimitBytes;
  }
}

/** A finished value could not be fetched, however often it was tried. */
export class LostDataError extends AcmeError {
  readonly code = "LOST_DATA";
  readonly key: string;

  constructor(key: string, message: string) {
    super(
      `the value of ${key} could not be fetched: ${message}; look at the workers' logs, or retry()`,
    );
    this.key = key;
  }
}

/** Something did not happen within the given time; it may still happen. */
export class WaitTimeoutError extends AcmeError {
  readonly code = "TIMEOUT";
  readonly timeoutMs: number;

  constructor(what: string, timeoutMs: number) {
    super(`${what} did not happen within ${timeoutMs} ms; give a longer timeoutMs, or look why`);
    this.timeoutMs = timeoutMs;
  }
}

/** A call took longer than its `timeLimitMs`. */
export class CallTimeoutError extends AcmeError {
  readonly code = "CALL_TIMEOUT";
  readonly timeLimitMs: number;

  constructor(timeLimitMs: number) {
    super(
      (spell) =>
        `the call took longer than its time limit of ${timeLimitMs} ms: give a higher ${spell("timeLimitMs")}, ` +
        "or look what it waits for",
    );
    this.timeLimitMs = timeLimitMs;
  }
}

/** A signal to the whole job may have cut a call short; a map runs it again, a few times. */
export class CallInterruptedError extends AcmeError {
  readonly code = "CALL_INTERRUPTED";
  readonly signal: string;
  /** Address of the worker. */
  readonly worker: string;
  readonly ranMs: number;

  constructor(signal: string, worker = "", ranMs = 0) {
    super(
      `the call was interrupted by ${signal} to its job, which was cancelled, preempted or at its ` +
        "time limit: if the call takes longer than a job may run, ask for a longer walltime",
    );
    this.signal = signal;
    this.worker = worker;
    this.ranMs = ranMs;
  }
}

/** More calls of this client are unfinished than it allows: nothing was submitted. */
export class TooManyPendingError extends AcmeError {
  readonly code = "TOO_MANY_PENDING";
  /** Unfinished calls of this client. */
  readonly pending: number;
  readonly maxPending: number;

  constructor(pending: number, maxPending: number) {
    super(
      `${pending} calls of this client are unfinished, and maxPending is ${maxPending}: ` +
        "try again later, or add workers",
    );
    this.pending = pending;
    this.maxPending = maxPending;
  }
}

/** The client is closed, or its scheduler is gone for good. */
export class ClientClosedError extends AcmeError {
  readonly code = "CLIENT_CLOSED";

  constructor(reason: string) {
    super(`this client is closed (${reason}): connect another one`);
  }
}

/** The peer is no acme scheduler, or refuses this client. */
export class RegistrationError extends AcmeError {
  readonly code = "REGISTRATION_FAILED";
  readonly address: string;

  constructor(address: string, why: string) {
    super(`cannot register at ${address}: ${why}`);
    this.address = address;
  }
}

/** There is no cluster to connect to under what was given. */
export class NoClusterError extends AcmeError {
  readonly code = "NO_CLUSTER";
}

/** A future was used where it cannot be: released, of another client, or not yet named. */
export class FutureUseError extends AcmeError {
  readonly code = "FUTURE_USE";
}

/** Somebody pressed Ctrl-C, or a signal asks the process to end: what went on was given up. */
export class InterruptedError extends AcmeError {
  readonly code = "INTERRUPTED";
  readonly signalName: string;

  constructor(signalName: string) {
    super(`cancelled by ${signalName === "SIGINT" ? "Ctrl-C" : signalName}`);
    this.signalName = signalName;
  }
}
