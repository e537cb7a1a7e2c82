// Runs a scheduler in its own thread, so that a busy program cannot stall it and its heap can exceed Node's
// default. A crashed thread is restarted. Every user-facing scheduler starts here, so this is also where
// Dask's configuration is applied.
//
// The entry point is `hostScheduler`. It uses `startThread` for each thread, and `RestartingScheduler` to replace
// one that has died.

import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { AcmeError } from "@acme/protocol";
import { deferred, type LogRecord, machineMemoryBytes } from "@acme/runtime";
import { tsxIn } from "@acme/runtime/text";
import { withSettings } from "../configured-settings.js";
import { Restarts, tooManyRestartsText } from "./restarts.js";
import type { SchedulerEnd, SchedulerServer, SchedulerServerOptions } from "./scheduler-server.js";
import type {
  FromSchedulerThread,
  SchedulerThreadData,
  ToSchedulerThread,
} from "./scheduler-thread.js";

/** Thrown when the scheduler's thread cannot start, or exits before it listens. */
export class SchedulerStartError extends AcmeError {
  readonly code = "SCHEDULER_START_FAILED";
}

/** How to run a scheduler in a thread. */
export interface HostedSchedulerOptions extends SchedulerServerOptions {
  /**
   * Whether to restart the scheduler at the same addresses if its thread dies, for example of a full heap.
   * Default: true. Workers and clients reconnect and rebuild its state.
   */
  restarts?: boolean | undefined;
}

/** A scheduler in a thread of this process. */
export interface HostedScheduler extends SchedulerServer {
  /** Lets the process exit while the scheduler is running, which also ends its thread. */
  unref(): void;
}

/** Threads always run compiled files, also when this package runs from its sources. */
const entry = new URL("./scheduler-thread.cjs", import.meta.url);
entry.pathname = entry.pathname.replace(/\/src\/shell\/([^/]+)$/, "/dist/bundle/$1");

/**
 * Starts a scheduler in its own thread.
 *
 * @param options - as for `startScheduler`, and plain data only. Omitted options are read from Dask's
 *   `distributed.scheduler` configuration.
 * @param onLog - receives log records instead of stderr
 * @throws SchedulerStartError with the cause, such as an address that is in use
 * @throws ConfigError
 * @example
 * ```ts
 * const scheduler = await hostScheduler({ listen: ["tcp://127.0.0.1:0"] });
 * await scheduler.close();
 * ```
 */
export async function hostScheduler(
  { restarts = true, ...explicitOptions }: HostedSchedulerOptions = {},
  onLog?: (record: LogRecord) => void,
): Promise<HostedScheduler> {
  const configWarnings: string[] = [];
  const options = withSettings(explicitOptions, (text) => configWarnings.push(text));
  const start = (restart?: SchedulerServerOptions) => {
    const core = restart === undefined ? options.core : { ...options.core, succeeds: true };
    return startThread({ ...options, ...restart, core }, onLog);
  };
  const firstThread = await start();
  if (configWarnings.length > 0) {
    const { makeLogger } = await import("./log.js");
    const logger = makeLogger(options.logLevel ?? "info", onLog);
    for (const text of configWarnings) logger.warn(text);
  }
  const supervisor = new RestartingScheduler(firstThread, restarts ? start : null);
  const { id, address, addresses, httpPort, httpHost, httpToken, place } = firstThread.listening;
  return {
    // Keep the token out of the output if this object is logged.
    [Symbol.for("nodejs.util.inspect.custom")]: () => `Scheduler <${addresses.join(", ")}>`,
    id,
    address,
    addresses,
    httpPort,
    httpHost,
    httpToken,
    place,
    ended: supervisor.ended,
    close: (reason = "the scheduler was closed", { mayReturn = false } = {}) =>
      supervisor.close({ type: "close", reason, mayReturn }),
    unref: () => supervisor.unref(),
  };
}

type Restart = (location: SchedulerServerOptions) => Promise<RunningThread>;

interface RunningThread {
  readonly thread: Worker;
  readonly listening: Extract<FromSchedulerThread, { type: "listening" }>;
  /** Resolves when the thread is gone, and its ports are free. */
  readonly ended: Promise<SchedulerEnd>;
}

/** @throws SchedulerStartError */
function startThread(
  options: SchedulerServerOptions,
  onLog: ((record: LogRecord) => void) | undefined,
): Promise<RunningThread> {
  const thread = new Worker(entry, {
    workerData: { ...options, tellsLog: onLog !== undefined } satisfies SchedulerThreadData,
    name: "acme-scheduler",
    ...(tsxIn(process.execArgv) === "alone" && { execArgv: [] }),
    resourceLimits: { maxOldGenerationSizeMb: schedulerHeapMb() },
  });
  return new Promise((resolve, reject) => {
    const { promise: ended, resolve: end } = deferred<SchedulerEnd>();
    let hasEnded = false;
    const finish = (outcome: SchedulerEnd) => {
      if (hasEnded) return;
      hasEnded = true;
      // Terminate the thread, so that its open handles cannot keep the process alive.
      void thread.terminate().then(() => end(outcome));
    };
    const fail = (cause: unknown) => {
      const reason = cause instanceof Error ? cause.message : String(cause);
      reject(new SchedulerStartError(`The scheduler did not start: ${reason}`, { cause }));
      finish({ reason: `its thread failed: ${reason}`, error: cause });
    };
    thread.on("error", fail);
    thread.on("exit", (code) => fail(new Error(`its thread ended with code ${code}`)));
    thread.on("message", (message: FromSchedulerThread) => {
      if (message.type === "log") onLog?.(message.record);
      else if (message.type === "start-failed") fail(message.error);
      else if (message.type === "listening") resolve({ thread, listening: message, ended });
      // Ignore other messages, because `node --watch` and preloaded modules also use this port.
      else if (message.type === "ended") finish(toSchedulerEnd(message));
    });
  });
}

function toSchedulerEnd({
  reason,
  failed,
  locksAreHeld,
}: Extract<FromSchedulerThread, { type: "ended" }>): SchedulerEnd {
  return { reason, locksAreHeld, ...(failed && { error: new Error(reason) }) };
}

/** Presents a sequence of restarted threads as a single scheduler. */
class RestartingScheduler {
  readonly ended: Promise<SchedulerEnd>;
  readonly #restart: Restart | null;
  readonly #restarts = new Restarts();
  /** The current thread, or null during a restart. */
  #current: RunningThread | null;
  #closeMessage: ToSchedulerThread | undefined;
  #keepsAlive = true;

  constructor(firstThread: RunningThread, restart: Restart | null) {
    this.#current = firstThread;
    this.#restart = restart;
    this.ended = this.#supervise(firstThread);
  }

  async close(message: ToSchedulerThread): Promise<void> {
    this.#closeMessage ??= message;
    this.#current?.thread.ref();
    this.#current?.thread.postMessage(this.#closeMessage);
    await this.ended;
  }

  unref(): void {
    this.#keepsAlive = false;
    this.#current?.thread.unref();
  }

  async #supervise({ ended, listening }: RunningThread): Promise<SchedulerEnd> {
    const { place, httpToken } = listening;
    let end = await ended;
    while (end.error !== undefined && this.#restart !== null && this.#closeMessage === undefined) {
      this.#current = null;
      const waitMs = this.#restarts.next(performance.now());
      if (waitMs === null) return { ...end, reason: `${end.reason}; ${tooManyRestartsText}` };
      process.emitWarning(
        `The scheduler at ${listening.address} crashed and is being restarted: ${end.reason}`,
        "AcmeWarning",
      );
      await sleep(waitMs, undefined, { ref: this.#keepsAlive });
      end = await this.#runRestarted(this.#restart({ ...place, httpToken }));
    }
    return end;
  }

  /** Waits for a restarted thread to end or to fail at startup, and returns the outcome. */
  async #runRestarted(starting: Promise<RunningThread>): Promise<SchedulerEnd> {
    try {
      const next = await starting;
      this.#current = next;
      if (!this.#keepsAlive) next.thread.unref();
      // Forward a close request that arrived during the restart.
      if (this.#closeMessage !== undefined) next.thread.postMessage(this.#closeMessage);
      return await next.ended;
    } catch (error) {
      return { reason: (error as Error).message, error };
    }
  }
}

const heapShare = 0.5;
const minHeapMb = 512;

/**
 * Returns the heap limit of a scheduler's thread, in MiB. It is a share of the available memory, because
 * Node's default is meant for small programs.
 *
 * @param bytes - the memory of the machine or batch job
 */
export function schedulerHeapMb(bytes: number = machineMemoryBytes()): number {
  return Math.max(minHeapMb, Math.floor((bytes * heapShare) / 2 ** 20));
}
