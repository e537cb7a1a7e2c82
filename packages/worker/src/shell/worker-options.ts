// A worker's options, and the messages between a nanny and its worker process.
import type { Security } from "@acme/comm";
import type { LogRecord } from "@acme/runtime";

export interface WorkerServerOptions {
  /** The scheduler's address. With a promise, the worker starts up while the address is pending. */
  scheduler: string | Promise<string>;
  /** The file from which to read the new address if the scheduler moves. */
  contactFile?: string | undefined;
  /** The address for peers, where port 0 picks a free port. If several are given, the first free address is used. */
  listen: string | readonly string[];
  /** Advertised to scheduler and peers instead of the address listened on. */
  contactAddress?: string | undefined;
  /** The display name, which must be unique within the cluster. */
  name: string;
  /** The number of task slots. */
  nthreads: number;
  /** Null for no limit, which disables spilling and memory pauses. */
  memoryLimitBytes: number | null;
  /**
   * If true, tasks may use more, since the cluster guards the machine's free memory. The limit then only tells when to
   * spill results, and when to replace a Python process that keeps growing.
   */
  isLimitSoft?: boolean | undefined;
  /** The parent of the worker's own folder. That folder is deleted when the worker exits. */
  localDirectory: string;
  /** The total amount of each named resource. */
  resources: Readonly<Record<string, number>>;
  /** The CUDA names of the GPUs that tasks may use. If undefined, GPU visibility is left unchanged. */
  gpus?: readonly string[] | undefined;
  /** Address of the nanny that watches this worker, if any. */
  nanny: string | null;
  security?: Security | undefined;
  /**
   * How long to wait for a scheduler before exiting. If null, the worker waits forever at startup, as in
   * Dask, and for `workerLimits.reconnectMs` after losing the connection.
   */
  deathTimeoutMs?: number | null | undefined;
  /** Whether to extend the death timeout while tasks are running. */
  finishesTasks?: boolean | undefined;
  /** The grace period after SIGTERM, for finishing tasks and handing over values. */
  leaveGraceMs?: number | undefined;
  /** The grace period after the parent process has died. With 0, the worker exits without notifying the scheduler. */
  orphanGraceMs?: number | undefined;
  logLevel: "debug" | "info" | "warn" | "error" | "silent";
  /** Whether to send log records to the nanny instead of standard error. */
  tellsLog?: boolean | undefined;
  /** Check the whole state after every step; slow. */
  validate?: boolean | undefined;
}

/** From the nanny to its child. */
export type ToWorkerProcess =
  | { type: "start"; options: Omit<WorkerServerOptions, "scheduler"> }
  /** The scheduler's address, sent separately so that worker and scheduler can start in parallel. */
  | { type: "scheduler"; address: string }
  /** Asks the worker to leave. SIGTERM is not used, because the worker treats it as a signal to the whole job. */
  | { type: "leave" }
  /** The job is near its time limit: start no more tasks, and exit when the running ones have ended. */
  | { type: "finish" }
  /** The nanny is about to kill one of the worker's descendants for its memory use. */
  | { type: "ends-for-memory"; pid: number };

/** From the child to its nanny. */
export type FromWorkerProcess =
  /** Sent after every registration, including reconnections. */
  | { type: "registered" }
  /** Sent once, when the worker can first run tasks. */
  | { type: "ready" }
  /** Sent just before the worker exits because the scheduler has shut down. */
  | { type: "scheduler-ended" }
  /** Sent only with the option `tellsLog`. */
  | { type: "log"; record: LogRecord }
  /** With a soft limit, the number of running tasks. It rises at once, and falls with a delay. */
  | { type: "running"; tasks: number }
  /** The programs started by tasks need this long to stop. */
  | { type: "cleans-up"; ms: number }
  /** The process must be killed, for example because an executor hangs in native code. */
  | { type: "stuck"; reason: string };
