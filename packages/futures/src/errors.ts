// The client's error classes, each with a literal `code`. Errors thrown by the user's own functions are not
// wrapped in these.
import { AcmeError, type Death } from "@acme/protocol";

export { ArgumentError, WorkersNotStartedError } from "@acme/protocol";

/** Thrown when a future was cancelled: by `cancel()`, a cluster restart, a lost dependency or closing the client. */
export class CancelledError extends AcmeError {
  readonly code = "CANCELLED";
  /** Key of the task. */
  readonly key: string;
  /** The cause: `"cancelled"`, `"restart"`, `"lost dependencies"`, `"closed"` or `"unknown key"` (new scheduler). */
  readonly reason: string;

  constructor(key: string, reason: string, message = "") {
    const cause = reason === "cancelled" ? "" : ` (${reason || "no reason given"})`;
    super(`${key} was cancelled${cause}${message ? `: ${message}` : ""}`);
    this.key = key;
    this.reason = reason;
  }
}

/** Thrown when the scheduler rejects a task, or a task fails with an error reported by Python. */
export class TaskError extends AcmeError {
  readonly code = "TASK_FAILED";
  /** Key of the task. */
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

/** Thrown when the workers running a task died repeatedly, for example because it ran out of memory. */
export class KilledWorker extends AcmeError {
  readonly code = "KILLED_WORKER";
  /** Key of the task. */
  readonly key: string;
  /** Address of the last worker that died. */
  readonly lastWorker: string;
  /** Number of workers that died while running the task. */
  readonly deaths: number;
  /** How the last worker died, if known. */
  readonly death: Death | undefined;
  /** Memory limit of the last worker in bytes; undefined if it had none. */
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

/** Thrown when the result of a finished task cannot be fetched despite retries. */
export class LostDataError extends AcmeError {
  readonly code = "LOST_DATA";
  /** Key of the task. */
  readonly key: string;

  constructor(key: string, message: string) {
    super(
      `the value of ${key} could not be fetched: ${message}; look at the workers' logs, or retry()`,
    );
    this.key = key;
  }
}

/** Thrown when a wait exceeds its `timeoutMs`. The awaited operation is not cancelled. */
export class WaitTimeoutError extends AcmeError {
  readonly code = "TIMEOUT";
  /** The timeout that expired, in milliseconds. */
  readonly timeoutMs: number;

  constructor(what: string, timeoutMs: number) {
    super(
      `${what} did not happen within ${timeoutMs} ms; raise timeoutMs, or check what delays it`,
    );
    this.timeoutMs = timeoutMs;
  }
}

/** Thrown when a submission would exceed `maxPending` unfinished calls. Nothing is submitted. */
export class TooManyPendingError extends AcmeError {
  readonly code = "TOO_MANY_PENDING";
  /** Number of unfinished calls of this client. */
  readonly pending: number;
  /** The limit that applied. */
  readonly maxPending: number;

  constructor(pending: number, maxPending: number) {
    const calls =
      pending === 1 ? "1 call of this client is" : `${pending} calls of this client are`;
    super(`${calls} unfinished, and maxPending is ${maxPending}: try again later, or add workers`);
    this.pending = pending;
    this.maxPending = maxPending;
  }
}

/** Thrown when a client is used after it was closed or has permanently lost its scheduler. */
export class ClientClosedError extends AcmeError {
  readonly code = "CLIENT_CLOSED";

  constructor(reason: string) {
    super(`this client is closed (${reason}): connect another one`);
  }
}

/** Thrown when the server at an address is not a scheduler, or rejects the client. */
export class RegistrationError extends AcmeError {
  readonly code = "REGISTRATION_FAILED";
  /** The address that was contacted. */
  readonly address: string;

  constructor(address: string, reason: string) {
    super(`cannot register at ${address}: ${reason}`);
    this.address = address;
  }
}

/** Thrown when an operation needs a cluster or client and none is found. */
export class NoClusterError extends AcmeError {
  readonly code = "NO_CLUSTER";
}

/** Thrown when a future is used after its release, with another client, or before its key is known. */
export class FutureUseError extends AcmeError {
  readonly code = "FUTURE_USE";
}

/** Thrown when an operation is interrupted by Ctrl-C or a termination signal. */
export class InterruptedError extends AcmeError {
  readonly code = "INTERRUPTED";
  /** Name of the signal, such as `"SIGINT"`. */
  readonly signalName: string;

  constructor(signalName: string) {
    super(`cancelled by ${signalName === "SIGINT" ? "Ctrl-C" : signalName}`);
    this.signalName = signalName;
  }
}
