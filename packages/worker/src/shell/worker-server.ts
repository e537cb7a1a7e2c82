// `startWorker` runs a worker. It connects the core (the worker's state machine) to the executors that run
// tasks, the store, the scheduler and peers. It posts their events to the core, and carries out the
// instructions in the core's outbox. Signals and process exit are left to the caller.
import { randomUUID } from "node:crypto";
import {
  type CommLogEntry,
  type Connection,
  type Listener,
  limitRate,
  listenSomewhere,
  logComm,
  ParkedReplies,
  RpcPool,
  serve,
  TurnLoop,
} from "@acme/comm";
import { isAcmeError, workerAddress } from "@acme/protocol";
import { deferred, type Logger, type LogRecord, type SharedThread } from "@acme/runtime";
import * as core from "../core/index.js";
import { Executors } from "../exec/executors.js";
import type { JobSignal } from "../exec/messages.js";
import { Translator } from "../exec/translator.js";
import { exitCodes, shellLimits } from "../limits.js";
import { CallProcesses } from "../nanny/call-processes.js";
import { ValueStore } from "../store/value-store.js";
import * as identity from "./identity.js";
import { makeLogger, RecentLogLines } from "./log.js";
import { claimWorkFolder } from "./machine.js";
import { fetchValues, PeerServer, type ProfileRequest } from "./peers.js";
import { ProcessMemory } from "./process-memory.js";
import { SchedulerLink } from "./scheduler-link.js";
import { UsageMeter } from "./usage-meter.js";
import type { WorkerServerOptions } from "./worker-options.js";

/** Why a worker shut down. Exit code 0 means that the shutdown was requested. */
export type WorkerEnd = Pick<core.Shutdown, "exitCode" | "message" | "schedulerEnded">;

/** A worker that is registered with its scheduler. */
export interface WorkerServer {
  readonly address: string;
  readonly name: string;
  readonly ended: Promise<WorkerEnd>;
  /** How many of its slots are running a task. */
  readonly runningTasks: number;
  /** Finishes or hands over its work within `graceMs`, and then shuts down. */
  leave(graceMs: number, reason: string): void;
  /** Records a signal. Tasks' child processes may have received it too, so their results are not trusted. */
  signalled(name: string): void;
  /** On standby no tasks are expected, so memory is not measured and heartbeats are rare. */
  setStandby(isOn: boolean): void;
  /** Stops the processes that tasks have left for later ones, and waits for them. With `mayStay`, each one decides. */
  endKeptProcesses(mayStay: boolean): Promise<void>;
}

export interface WorkerHooks {
  /** Called if the process must be killed, because an executor hangs or tasks keep too many files open. */
  onStuck?: ((reason: string) => void) | undefined;
  /** Called when a cancelled task needs `ms` to stop its programs. */
  onCleanUp?: ((ms: number) => void) | undefined;
  /** Called after every registration, including reconnections. */
  onRegistered?: (() => void) | undefined;
  /** Called once when the first executor is ready, usually just after registration. */
  onReady?: (() => void) | undefined;
  /** With a soft memory limit, called when more tasks run than it was last told, and now and then when fewer do. */
  onRunning?: ((tasks: number) => void) | undefined;
  /** Receives the log records instead of standard error. */
  onLog?: ((record: LogRecord) => void) | undefined;
  /**
   * If given, tasks run in this thread. The memory limit then applies to the processes that they start, since this one
   * belongs to the user's program.
   */
  sharedThread?: SharedThread | undefined;
  /** Stops a worker that is still waiting for its scheduler, which makes `startWorker` reject. */
  signal?: AbortSignal | undefined;
}

/**
 * Starts a worker in this process and registers it, waiting for the scheduler if necessary. On failure, all
 * resources are closed.
 *
 * @throws SchedulerLostError after the death timeout, RegistrationError if the scheduler refuses,
 *   ListenError, WorkFolderError, or ConnectError if the signal aborts
 * @example
 * ```ts
 * const worker = await startWorker(options);
 * process.once("SIGTERM", () => worker.leave(10_000, "SIGTERM"));
 * await worker.ended;
 * ```
 */
export async function startWorker(
  options: WorkerServerOptions,
  hooks: WorkerHooks = {},
): Promise<WorkerServer> {
  const worker = new RunningWorker(options, hooks);
  try {
    await worker.start();
  } catch (error) {
    await worker.abortStart(error);
    throw error;
  }
  return worker;
}

/**
 * `start` creates the components and registers. From then on, each turn of the loop runs `#step` and then
 * `#applyOutbox`, until `#shutDown` closes everything and resolves `ended`.
 */
class RunningWorker implements WorkerServer {
  readonly name: string;
  readonly #end = deferred<WorkerEnd>();
  readonly ended = this.#end.promise;
  readonly #options: WorkerServerOptions;
  readonly #hooks: WorkerHooks;
  readonly #serverId = `Worker-${randomUUID()}`;
  readonly #logger: Logger;
  readonly #recentLogLines = new RecentLogLines();
  readonly #pool: RpcPool;
  /** A worker has at most one of these two, depending on whether the process is its own. */
  readonly #memory: ProcessMemory | undefined;
  readonly #callProcesses: CallProcesses | undefined;
  readonly #translator: Translator;
  readonly #replies = new ParkedReplies();
  readonly #connections = new Set<Connection>();
  #info!: identity.WorkerInfo;
  #state!: core.WorkerState;
  #loop!: TurnLoop<core.WorkerEvent, core.Outbox>;
  #listener: Listener | undefined;
  #executors!: Executors;
  #store!: ValueStore;
  #peers!: PeerServer;
  #link!: SchedulerLink;
  #isOnStandby = false;
  #memoryProbe: NodeJS.Timeout | undefined;
  readonly #usage: UsageMeter;
  /** A Dask scheduler's package versions, which the worker echoes. */
  #schedulerPackages: unknown;
  #isShuttingDown = false;
  #isReady = false;
  #toldRunning = 0;
  #signal: JobSignal | null = null;

  constructor(options: WorkerServerOptions, hooks: WorkerHooks) {
    this.name = options.name;
    this.#options = options;
    this.#hooks = hooks;
    this.#logger = this.#recentLogLines.wrap(
      makeLogger(options.name, options.logLevel, hooks.onLog),
    );
    this.#pool = new RpcPool({ security: options.security, allocate: this.#allocate });
    const shared = hooks.sharedThread;
    this.#usage = new UsageMeter(shared?.pids);
    if (shared === undefined)
      this.#memory = new ProcessMemory(options.memoryLimitBytes, options.nthreads);
    else if (!options.isLimitSoft)
      this.#callProcesses = new CallProcesses(shared.pids, options.memoryLimitBytes, this.#logger);
    this.#translator = new Translator(options.memoryLimitBytes ?? undefined, this.#logger);
  }

  get address(): string {
    return this.#info.address;
  }

  get runningTasks(): number {
    return core.view.countRunning(this.#state);
  }

  leave(graceMs: number, reason: string): void {
    this.#post({ type: "leave", graceMs, reason });
  }

  signalled(name: string): void {
    this.#signal = { name, atMs: Date.now() };
  }

  setStandby(isOn: boolean): void {
    this.#isOnStandby = isOn;
    clearInterval(this.#memoryProbe);
    if (!isOn && !this.#isShuttingDown)
      this.#memoryProbe = setInterval(() => this.#measureMemory(), shellLimits.memoryProbeMs);
  }

  endKeptProcesses(mayStay: boolean): Promise<void> {
    return this.#executors.endKeptProcesses(mayStay);
  }

  async start(): Promise<void> {
    const workFolder = claimWorkFolder(this.#options.localDirectory, "worker");
    this.#link = this.#makeLink();
    const listenAddress = await this.#listen();
    const address = identity.contactAddress(this.#options.contactAddress, listenAddress);
    this.#info = { options: this.#options, serverId: this.#serverId, address, workFolder };
    this.#createComponents();
    const stop = () => void this.#link.close("the worker was stopped");
    this.#hooks.signal?.addEventListener("abort", stop, { once: true });
    if (this.#hooks.signal?.aborted) stop();
    await this.#link.start();
    this.#hooks.signal?.removeEventListener("abort", stop);
    this.setStandby(false);
    this.#logger.info({ address: this.address, scheduler: this.#link.address }, "registered");
  }

  /** Releases resources after a failed start. */
  abortStart(error: unknown): Promise<void> {
    return this.#shutDown({ exitCode: exitCodes.mistake, message: String(error) });
  }

  readonly #post = (event: core.WorkerEvent): void => this.#loop.post(event);

  /** Allocates a receive buffer and counts it for garbage collection, because task arguments bypass the store. */
  readonly #allocate = (bytes: number): Uint8Array => {
    this.#memory?.recordTraffic(bytes);
    return allocateShared(bytes);
  };

  #tellRunning(mayFall: boolean): void {
    if (!this.#options.isLimitSoft || this.#hooks.onRunning === undefined) return;
    const tasks = this.runningTasks;
    if (mayFall ? tasks === this.#toldRunning : tasks <= this.#toldRunning) return;
    this.#toldRunning = tasks;
    this.#hooks.onRunning(tasks);
  }

  #measureMemory(): void {
    this.#tellRunning(true);
    this.#usage.refresh();
    const { cpuPercent, childrenBytes } = this.#usage;
    void this.#callProcesses?.enforceLimit();
    const processBytes = this.#memory === undefined ? 0 : this.#memory.measure();
    if (processBytes === null) this.#post({ type: "out-of-files" });
    else this.#post({ type: "memory", processBytes, childrenBytes, cpuPercent });
  }

  async #listen(): Promise<string> {
    const { security, listen: address } = this.#options;
    const onLog = limitRate<CommLogEntry>({
      write: (entry) => logComm(this.#logger, entry),
      sumUp: (event, message) => this.#logger.warn({ event }, message),
    });
    this.#peers = new PeerServer({
      replies: this.#replies,
      onEvent: this.#post,
      forPython: (values) => this.#translator.forPython(values),
      offer: (requestId, values) => this.#store.stage("request", requestId, values),
      identity: () => identity.buildIdentity(this.#info, this.#link.address),
      versions: () => identity.workerVersions(this.#schedulerPackages),
      keys: () => core.view.heldKeys(this.#state),
      story: (keys) => core.view.story(this.#state, new Set(keys)),
      logs: (most) => this.#recentLogLines.latest(most),
      profile: (request) => this.#profile(request),
    });
    const handlers = this.#peers.handlers();
    this.#listener = await listenSomewhere(address, {
      security,
      allocate: this.#allocate,
      onLog,
      onConnection: (connection) => {
        this.#connections.add(connection);
        void connection.closed.then(() => this.#connections.delete(connection));
        void serve(connection, handlers, { onLog });
      },
    });
    return this.#listener.address;
  }

  /** Returns the tasks' profile. Dask's `server` profile is empty, because the control thread is not sampled. */
  #profile({ start, stop, key: functionName, server }: ProfileRequest): Promise<object> {
    const startMs = (start ?? 0) * 1000;
    const stopMs = server === true ? startMs : (stop ?? Number.POSITIVE_INFINITY) * 1000;
    return this.#executors.profile({ startMs, stopMs, functionName });
  }

  #createComponents(): void {
    const { nthreads, memoryLimitBytes, isLimitSoft, deathTimeoutMs } = this.#options;
    const { address, workFolder } = this.#info;
    this.#state = core.newState({
      address: workerAddress(address),
      serverId: this.#serverId,
      nthreads,
      memoryLimitBytes,
      isLimitSoft,
      resources: identity.workerResources(this.#options),
      finishesTasks: this.#options.finishesTasks,
      limits: deathTimeoutMs == null ? {} : { reconnectMs: deathTimeoutMs },
    });
    this.#loop = new TurnLoop({
      step: (events, nowMs) => this.#step(events, nowMs),
      act: (out, events) => this.#applyOutbox(out, events),
      onCrash: (error) => {
        const message = "the worker hit an internal error";
        this.#logger.fatal({ err: error }, `${message} and ends`);
        void this.#shutDown({ exitCode: exitCodes.mistake, message });
      },
    });
    this.#executors = new Executors({
      nthreads,
      sharedThread: this.#hooks.sharedThread,
      inputs: (key) => this.#store.get(key),
      onEvent: (event) => {
        if (!this.#isReady && event.type === "executor-ready") {
          this.#isReady = true;
          this.#hooks.onReady?.();
        }
        this.#post(event);
      },
      memoryLimitBytes: memoryLimitBytes ?? undefined,
      isLimitSoft,
      workerAddress: address,
      cluster: () => ({ address: this.#link.address, security: this.#options.security }),
      slotNumbers: () => this.#link.slotNumbers,
      signal: () => this.#signal,
      onRetire: () => this.leave(Number.POSITIVE_INFINITY, "its job can take no further call"),
      onCleanUp: this.#hooks.onCleanUp,
      gpus: this.#options.gpus,
      onStuck: ({ message }) => this.#hooks.onStuck?.(message),
      logger: this.#logger,
    });
    this.#store = new ValueStore({
      spillFolder: workFolder,
      takeResult: (executionId) => this.#executors.takeResult(executionId),
      onEvent: this.#post,
      serve: (requestId, values) => this.#peers.serve(requestId, values),
      onMoved: (bytes) => {
        if (this.#memory?.recordTraffic(bytes)) this.#measureMemory();
      },
      onProblem: (error) => this.#logger.error({ err: error }, error.message),
    });
  }

  #makeLink(): SchedulerLink {
    return new SchedulerLink({
      address: this.#options.scheduler,
      contactFile: this.#options.contactFile,
      security: this.#options.security,
      allocate: this.#allocate,
      deathTimeoutMs: this.#options.deathTimeoutMs ?? null,
      registration: (scheduler) => {
        this.#schedulerPackages = scheduler.packages;
        return identity.buildRegistration(this.#info, this.#state, scheduler);
      },
      onEvent: (event) => this.#onSchedulerEvent(event),
      onRegistered: () => this.#hooks.onRegistered?.(),
      onLog: (entry) => logComm(this.#logger, entry),
      onRefused: ({ message }) => {
        this.#logger.error(message);
        void this.#shutDown({ exitCode: exitCodes.refused, message });
      },
    });
  }

  /** Posts a scheduler event. Connections to a removed worker are closed, so that fetches fail without a timeout. */
  #onSchedulerEvent(event: core.WorkerEvent): void {
    if (event.type === "scheduler-messages") {
      for (const message of event.messages) {
        if (message.op === "remove-worker") this.#pool.forget(message.worker);
      }
    }
    this.#post(event);
  }

  #step(events: readonly core.WorkerEvent[], nowMs: number): core.Outbox {
    const out = core.newOutbox();
    core.step(this.#state, events, nowMs, out);
    if (this.#options.validate) core.validate(this.#state);
    return out;
  }

  /** Carries out an outbox. The store goes first, because executions and messages need its values. */
  #applyOutbox(out: core.Outbox, events: readonly core.WorkerEvent[]): void {
    for (const { level, message, fields } of out.log) this.#logger[level](fields ?? {}, message);
    this.#store.apply(out.store);
    this.#executors.apply(out.exec);
    this.#tellRunning(false);
    this.#link.send(out.toScheduler, out.mayWaitMs);
    for (const reply of out.replies) this.#replies.answer(reply);
    for (const instruction of out.fetch) void this.#fetch(instruction);
    for (const call of out.calls) void this.#heartbeat(call);
    this.#discardStaged(events);
    if (out.collectGarbage) {
      this.#memory?.collect();
      this.#executors.collectGarbage();
    }
    if (out.stuck !== null) this.#handleStuck(out.stuck);
    if (out.reconnect) this.#link.reconnect();
    if (out.shutdown !== null) void this.#shutDown(out.shutdown);
  }

  #handleStuck(message: string): void {
    if (this.#hooks.onStuck !== undefined) this.#hooks.onStuck(message);
    else {
      this.#logger.error(`${message}; the worker ends`);
      void this.#shutDown({ exitCode: exitCodes.mistake, message });
    }
  }

  /** Frees the values that arrived with these events and that the core did not keep. */
  #discardStaged(events: readonly core.WorkerEvent[]): void {
    for (const event of events) {
      if (event.type === "executed") this.#executors.takeResult(event.executionId);
      else if (event.type === "fetched") this.#store.discardStaged("fetch", event.fetchId);
      else if (event.type === "request") this.#store.discardStaged("request", event.requestId);
    }
  }

  #fetch(instruction: core.Outbox["fetch"][number]): Promise<void> {
    return fetchValues(instruction, {
      pool: this.#pool,
      localAddress: this.address,
      offer: (fetchId, values) => this.#store.stage("fetch", fetchId, values),
      onEvent: this.#post,
    });
  }

  async #heartbeat(call: core.Outbox["calls"][number]): Promise<void> {
    const checkAddress = () => void this.#link.reconnectIfMoved();
    const addressTimer = setInterval(checkAddress, shellLimits.addressCheckMs).unref();
    try {
      const options = { timeoutMs: shellLimits.heartbeatTimeoutMs };
      const calls = this.#executors.calls();
      const request = calls.size === 0 ? call : { ...call, calls };
      const reply = await this.#pool.call(this.#link.address, request, options);
      const fields = reply instanceof Map ? reply : new Map<unknown, unknown>();
      const heartbeatS = this.#isOnStandby
        ? shellLimits.standbyHeartbeatS
        : fields.get("heartbeat-interval");
      const workers = fields.get("workers");
      this.#post({
        type: "heartbeat-answered",
        status: fields.get("status") === "missing" ? "missing" : "OK",
        heartbeatIntervalMs: typeof heartbeatS === "number" ? heartbeatS * 1000 : undefined,
        workers: typeof workers === "number" ? workers : undefined,
      });
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#post({ type: "heartbeat-answered", status: "failed" });
    } finally {
      clearInterval(addressTimer);
    }
  }

  async #shutDown({ exitCode, message, schedulerEnded }: WorkerEnd): Promise<void> {
    if (this.#isShuttingDown) return;
    this.#isShuttingDown = true;
    clearInterval(this.#memoryProbe);
    this.#replies.rejectAll(message);
    this.#loop?.stop();
    // Close the executors first, so that the nanny learns in time of programs that need to clean up.
    const executorsClosed = this.#executors?.close();
    await this.#link?.close(message);
    await this.#listener?.close();
    const closing = [...this.#connections].map((peer) => peer.close({ reason: message }));
    await Promise.all([...closing, this.#pool.close()]);
    await executorsClosed;
    await this.#store?.close();
    await this.#translator.close();
    this.#end.resolve({ exitCode, message, ...(schedulerEnded && { schedulerEnded }) });
  }
}

/** Allocates shared memory, which executor threads can read without a copy. */
const allocateShared = (bytes: number): Uint8Array => new Uint8Array(new SharedArrayBuffer(bytes));
