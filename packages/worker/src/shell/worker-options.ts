// How to run one worker, and what a nanny and the process of its worker tell each other. Plain data:
// where it comes from (flags, configuration, a cluster) is left to others.
import type { Security } from "@acme/comm";
import type { LogRecord } from "@acme/runtime";

export interface WorkerServerOptions {
  /** Address of the scheduler. What is told it later gets all else ready meanwhile. */
  scheduler: string | Promise<string>;
  /** Contact file that says where the scheduler is once it has moved. */
  contactFile?: string | undefined;
  /** Address to listen on for peers; port 0 takes a free one. Of several, the first free one. */
  listen: string | readonly string[];
  /** Advertised to scheduler and peers instead of the address listened on. */
  contactAddress?: string | undefined;
  /** Shown to people; unique among the workers of a scheduler. */
  name: string;
  /** Slots for tasks. */
  nthreads: number;
  /** Null: no limit; nothing is spilled and nothing pauses. */
  memoryLimitBytes: number | null;
  /** Folder below which the worker makes its own, which is removed when it ends. */
  localDirectory: string;
  /** What this worker has of each named resource. */
  resources: Readonly<Record<string, number>>;
  /** GPUs that its tasks may see, as CUDA names them; undefined: nothing is said about any. */
  gpus?: readonly string[] | undefined;
  /** Address of the nanny that watches this worker, if any. */
  nanny: string | null;
  security?: Security | undefined;
  /**
   * Give up when there is no scheduler for this long. Null: at the start it waits without end,
   * as dask's worker does; once it was registered, as long as the core's limit says.
   */
  deathTimeoutMs?: number | null | undefined;
  /** The death timeout begins again as long as tasks are running. */
  finishesTasks?: boolean | undefined;
  /** After SIGTERM: for running tasks to end and values to be handed over. */
  leaveGraceMs?: number | undefined;
  /** The same once the process that started this one is gone; 0: it ends without a goodbye. */
  orphanGraceMs?: number | undefined;
  logLevel: "debug" | "info" | "warn" | "error" | "silent";
  /** Lines of its log go to the nanny in place of standard error. */
  tellsLog?: boolean | undefined;
  /** Check the whole state after every step; slow. */
  validate?: boolean | undefined;
}

/** From the nanny to its child. */
export type ToWorkerProcess =
  | { type: "start"; options: Omit<WorkerServerOptions, "scheduler"> }
  /** Where the scheduler is: a worker gets ready while that comes into being. */
  | { type: "scheduler"; address: string }
  /** In place of SIGTERM, which the worker takes for a signal to the whole job. */
  | { type: "leave" }
  /** The job is near its time limit: start no more tasks, and exit when the running ones have ended. */
  | { type: "finish" }
  | { type: "standby"; isOn: boolean }
  /** One of its own processes takes too much memory and is about to be ended. */
  | { type: "ends-for-memory"; pid: number };

/** From the child to its nanny. */
export type FromWorkerProcess =
  /** Each time: also when it found the scheduler again. */
  | { type: "registered" }
  /** Once: it can run tasks. */
  | { type: "ready" }
  /** Just before it exits, if that is why. */
  | { type: "scheduler-ended" }
  /** If it was told to tell. */
  | { type: "log"; record: LogRecord }
  /** Programs of its tasks need this long to stop. */
  | { type: "cleans-up"; ms: number }
  /** An executor hangs in native code: only the end of the whole process helps. */
  | { type: "stuck"; reason: string };
