// The nanny's I/O: it manages the worker process, serves requests and runs timers. Decisions are made by
// the state machine in core/nanny.ts.
//
// `startNanny` starts one nanny and returns its handle. `runWithNannies`, at the end, runs several workers,
// each under its own nanny, until all have exited.
import type { ChildProcess } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type CommLogEntry,
  type Connection,
  connect,
  type Listener,
  limitRate,
  listenSomewhere,
  logComm,
  ParkedReplies,
  type RpcHandler,
  type RpcReply,
  type Security,
  serve,
  TurnLoop,
} from "@acme/comm";
import { isAcmeError, nannyRequest, WireFormatError, type WireMap } from "@acme/protocol";
import { deferred, type Logger, type LogRecord, ProcessTree } from "@acme/runtime";
import { nannyLimits, shellLimits } from "../limits.js";
import { makeLogger } from "../shell/log.js";
import type { FromWorkerProcess, WorkerServerOptions } from "../shell/worker-options.js";
import { Child } from "./child.js";
import {
  type NannyEvent,
  type NannyOutbox,
  newNannyOutbox,
  newNannyState,
  step,
} from "./core/nanny.js";

export interface NannyServerOptions {
  /** Options of the worker; its `nanny` is filled in here. */
  worker: WorkerServerOptions;
  security?: Security | undefined;
  /** The address for the scheduler's requests. If several are given, the first free address is used. */
  listen: string | readonly string[];
  /** The file that a worker process runs. */
  entry: string;
  /** A pre-started worker process; see `spawnWorker`. */
  spare?: ChildProcess | undefined;
  /** Receives the log records of the nanny and the worker, instead of standard error. */
  onLog?: ((record: LogRecord) => void) | undefined;
  /** Called when the worker exits because the scheduler is shutting down. */
  onSchedulerEnded?: (() => void) | undefined;
  /** Called each time the worker registers with a scheduler. */
  onRegistered?: (() => void) | undefined;
  /** The start attempts allowed before the first registration. Defaults to the limit for later restarts. */
  firstStarts?: number | undefined;
  /** If given, the worker starts only after this promise resolves. */
  startAfter?: Promise<unknown> | undefined;
  /** The interval between memory measurements. Default 200. */
  memoryProbeMs?: number | undefined;
}

const defaultProbeMs = 200;
/** Delays `register_nanny` so that it does not slow down startup. Only Dask's scheduler uses it. */
const registerDelayMs = 1_000;
const registerTimeoutMs = 10_000;
const registerRetryMs = 1_000;

/** A nanny that listens and has started its worker. */
export interface NannyServer {
  readonly address: string;
  /** Resolves when the worker can first run tasks, or when the nanny gives up. */
  readonly ready: Promise<void>;
  /** Resolves to the exit code for the hosting command. */
  readonly ended: Promise<number>;
  /** Process id of the worker, while there is one. */
  readonly workerPid: number | undefined;
  /** How many tasks the worker runs. Known only if its memory limit is soft. */
  readonly runningTasks: number;
  /** Lets this process exit while the nanny is running. The worker then exits too. */
  unref(): void;
  /**
   * Gives the worker `graceMs` to finish or hand over its work, and then shuts down.
   *
   * @param options - with `clusterEnds`, a worker that takes longer is killed without a warning
   */
  leave(graceMs: number, options?: { readonly clusterEnds?: boolean }): void;
  /** The worker starts no more tasks, and exits when its running tasks have ended. */
  finish(): void;
}

/**
 * Starts a nanny, and with it its worker, in a process of its own. The worker may still be looking
 * for its scheduler when this resolves.
 *
 * @throws ListenError
 */
export async function startNanny(options: NannyServerOptions): Promise<NannyServer> {
  const nanny = new Nanny(options);
  await nanny.start();
  return nanny;
}

class Nanny implements NannyServer {
  readonly #ready = deferred();
  readonly ready = this.#ready.promise;
  readonly #end = deferred<number>();
  readonly ended = this.#end.promise;
  readonly #options: NannyServerOptions;
  readonly #logger: Logger;
  readonly #loop: TurnLoop<NannyEvent, NannyOutbox>;
  readonly #replies = new ParkedReplies();
  readonly #stopped = new AbortController();
  readonly #connections = new Set<Connection>();
  #listener!: Listener;
  #child!: Child;
  #running: { readonly pid: number | undefined; readonly tasks: number } | undefined;

  constructor(options: NannyServerOptions) {
    this.#options = options;
    this.#logger = makeLogger(
      `${options.worker.name}-nanny`,
      options.worker.logLevel,
      options.onLog,
    );
    const { firstStarts, worker } = options;
    const state = newNannyState({ memoryLimitBytes: worker.memoryLimitBytes, firstStarts });
    this.#loop = new TurnLoop({
      step: (events, nowMs) => {
        const out = newNannyOutbox();
        step(state, events, nowMs, out);
        return out;
      },
      act: (out) => this.#applyOutbox(out),
      onCrash: (error) => {
        this.#child.signal("SIGKILL");
        throw error;
      },
    });
  }

  get address(): string {
    return this.#listener.address;
  }

  get workerPid(): number | undefined {
    return this.#child.pid;
  }

  get runningTasks(): number {
    return this.#running?.pid === this.#child.pid ? (this.#running?.tasks ?? 0) : 0;
  }

  unref(): void {
    this.#listener.unref();
    this.#child.unref();
  }

  leave(graceMs: number, { clusterEnds = false } = {}): void {
    this.#loop.post({ type: "leave", graceMs, clusterEnds });
  }

  finish(): void {
    this.#child.finish();
  }

  async start(): Promise<void> {
    const { security, entry, spare, worker } = this.#options;
    const onLog = limitRate<CommLogEntry>({
      write: (entry) => logComm(this.#logger, entry),
      sumUp: (event, message) => this.#logger.warn({ event }, message),
    });
    const handle: RpcHandler = (fields) => this.#request(fields);
    const handlers = new Map(nannyRequest.ops.map((op) => [op, handle]));
    this.#listener = await listenSomewhere(this.#options.listen, {
      security,
      onLog,
      onConnection: (connection) => {
        this.#connections.add(connection);
        connection.unref();
        void connection.closed.then(() => this.#connections.delete(connection));
        void serve(connection, handlers, { onLog });
      },
    });
    this.#child = new Child({
      entry,
      spare,
      options: {
        ...worker,
        nanny: this.#listener.address,
        tellsLog: this.#options.onLog !== undefined,
      },
      onEvent: (event) => this.#loop.post(event),
      onMessage: (message) => this.#onMessage(message),
    });
    void this.#register();
    if (worker.memoryLimitBytes !== null && !worker.isLimitSoft)
      void this.#watchMemory(worker.memoryLimitBytes);
    void Promise.resolve(this.#options.startAfter).then(() => this.#loop.wake());
  }

  async #request(fields: WireMap): Promise<RpcReply> {
    const request = nannyRequest.read(fields);
    if (request.op === null) throw new WireFormatError(`unknown op ${request.name}`);
    if (request.op === "identity")
      return { type: "Nanny", id: this.address, address: this.address };
    if (request.op === "get_logs") return [];
    const requestId = this.#replies.next();
    this.#loop.post({ type: "request", requestId, request });
    return (await this.#replies.wait(requestId)) as RpcReply;
  }

  #onMessage(message: FromWorkerProcess): void {
    if (message.type === "ready") this.#ready.resolve();
    else if (message.type === "running") this.#running = { pid: this.#child.pid, ...message };
    else if (message.type === "cleans-up") this.#loop.post(message);
    else if (message.type === "registered") {
      this.#loop.post({ type: "registered" });
      this.#options.onRegistered?.();
    } else if (message.type === "scheduler-ended") this.#options.onSchedulerEnded?.();
    else if (message.type === "log") this.#options.onLog?.(message.record);
    // Ignore other messages, because `node --watch` and preloaded modules also use this channel.
    else if (message.type === "stuck") {
      this.#logger.error(`${message.reason}; the worker process is ended`);
      this.#child.signal("SIGKILL");
    }
  }

  #applyOutbox(out: NannyOutbox): void {
    for (const { level, message, fields } of out.log) this.#logger[level](fields ?? {}, message);
    if (out.start !== null) this.#child.start();
    for (const signal of out.signals) this.#child.signal(signal);
    for (const pid of out.killDescendants) this.#child.killForMemory(pid);
    for (const reply of out.replies) this.#replies.answer(reply);
    if (out.exit !== null) void this.#shutDownWith(out.exit.code);
  }

  async #shutDownWith(code: number): Promise<void> {
    this.#ready.resolve();
    this.#loop.stop();
    this.#stopped.abort();
    this.#replies.rejectAll("the nanny ends");
    await this.#listener.close();
    const reason = "the nanny ends";
    await Promise.all([...this.#connections].map((connection) => connection.close({ reason })));
    this.#end.resolve(code);
  }

  async #watchMemory(limitBytes: number): Promise<void> {
    const killAboveBytes = limitBytes * nannyLimits.terminateFraction;
    const { memoryProbeMs = defaultProbeMs } = this.#options;
    let watched: { pid: number; tree: ProcessTree } | undefined;
    while (!this.#stopped.signal.aborted) {
      const { pid } = this.#child;
      if (pid !== undefined) {
        if (watched?.pid !== pid) watched = { pid, tree: new ProcessTree(pid) };
        const measurement = await watched.tree.measure(killAboveBytes);
        // Discard the measurement if the process has exited, or it would be applied to its replacement.
        if (this.#child.pid === pid) this.#loop.post({ type: "memory", ...measurement });
      }
      await sleep(memoryProbeMs, undefined, { ref: false });
    }
  }

  /** Registers the nanny with the scheduler, as Dask does. */
  async #register(): Promise<void> {
    await sleep(registerDelayMs, undefined, { ref: false });
    while (!this.#stopped.signal.aborted) {
      let connection: Connection | undefined;
      try {
        const scheduler = await this.#options.worker.scheduler;
        const { security } = this.#options;
        const { signal } = this.#stopped;
        connection = await connect(scheduler, { security, signal, timeoutMs: registerTimeoutMs });
        const openConnection = connection;
        const timeoutTimer = setTimeout(
          () => openConnection.abort("no answer"),
          registerTimeoutMs,
        ).unref();
        signal.addEventListener("abort", () => openConnection.abort("the nanny ends"), {
          once: true,
        });
        connection.send({ op: "register_nanny", address: this.address, reply: true });
        await connection.read();
        clearTimeout(timeoutTimer);
        connection.send({ status: "ok" });
        await connection.close({ reason: "the nanny said hello" });
        return;
      } catch (error) {
        connection?.abort("hello failed");
        if (!isAcmeError(error)) throw error;
        await sleep(registerRetryMs, undefined, { ref: false });
      }
    }
  }
}

export interface SupervisedWorker {
  worker: WorkerServerOptions;
  /** The nanny's address. If several are given, the first free address is used. */
  nannyListen: string | readonly string[];
}

interface NanniesOptions {
  workers: readonly SupervisedWorker[];
  /** The file that a worker process runs. */
  entry: string;
  signal: AbortSignal;
  /** Aborted when the batch system warns of the job's time limit. */
  warning?: AbortSignal;
}

/**
 * Runs each worker under a nanny until all have exited.
 *
 * @returns the highest exit code
 * @throws ListenError if a nanny cannot listen, after stopping the others
 */
export async function runWithNannies(options: NanniesOptions): Promise<number> {
  const { workers, entry } = options;
  // Stop all nannies when the scheduler shuts down. A worker that is still starting would miss the shutdown
  // and keep this command alive, so that its supervisor would never restart the other workers.
  const schedulerEnded = new AbortController();
  const onSchedulerEnded = () => schedulerEnded.abort();
  const starts = await Promise.allSettled(
    workers.map(({ worker, nannyListen }) =>
      startNanny({
        worker,
        entry,
        listen: nannyListen,
        security: worker.security,
        onSchedulerEnded,
      }),
    ),
  );
  const nannies = starts.flatMap((start) => (start.status === "fulfilled" ? start.value : []));
  const exitCodesPromise = Promise.all(nannies.map((nanny) => nanny.ended));
  const failedStart = starts.find((start) => start.status === "rejected");
  if (failedStart !== undefined) {
    for (const nanny of nannies) nanny.leave(0);
    await exitCodesPromise;
    throw failedStart.reason;
  }
  const graceMs = workers[0]?.worker.leaveGraceMs ?? shellLimits.leaveGraceMs;
  const leaveAll = () => {
    for (const nanny of nannies) nanny.leave(graceMs + shellLimits.nannyExtraMs);
  };
  for (const signal of [options.signal, schedulerEnded.signal]) {
    signal.addEventListener("abort", leaveAll, { once: true });
    if (signal.aborted) leaveAll();
  }
  options.warning?.addEventListener("abort", () => {
    for (const nanny of nannies) nanny.finish();
  });
  return Math.max(0, ...(await exitCodesPromise));
}
