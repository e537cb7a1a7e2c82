// `Session` is the connection state behind a `Client`, from `Session.open` to `close`. It drives the core (the
// state machine in `core/`), tracks futures, and connects and reconnects to the scheduler. Use `call` for a request
// with a reply, and `say` for a message without one. It is unrelated to the session of a run.

import { randomUUID } from "node:crypto";
import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { parseAddress, plaintextWarning, RpcPool, type RpcRequest } from "@acme/comm";
import { loadConfig } from "@acme/config";
import { type Dashboard, dashboardLink } from "@acme/credentials/dashboard-link";
import {
  type ClientId,
  type ClientToScheduler,
  clientId,
  isAcmeError,
  type TaskKey,
  type WireMap,
  type WireValue,
  wireKey,
} from "@acme/protocol";
import type { ClusterHandle, ConnectOptions, Contact } from "../clusters/target.js";
import type { ClientLogEntry, ClientOutbox, GatherRequest } from "../core/index.js";
import { ClientClosedError } from "../errors.js";
import { holdExecutor, secede } from "../in-task.js";
import { clientLimits } from "../limits.js";
import { SessionSources } from "../python/session-sources.js";
import { droppedFutures, scheduleGc } from "./dropped-futures.js";
import { FiredTasks } from "./fired-tasks.js";
import { type FutureRecord, FutureRecords, KeepAlive } from "./future-record.js";
import { GraphQueue } from "./graph-queue.js";
import type { WaitOptions } from "./limited.js";
import { WaitQueues } from "./lines.js";
import { SchedulerLink } from "./scheduler-link.js";
import { StepLoop } from "./step-loop.js";
import { runGather, WorkerPeers } from "./worker-peers.js";

interface SessionOptions extends Omit<ConnectOptions, keyof Contact>, Contact {
  /** The key of the task that opens the client, if that task runs on the same cluster. */
  readonly ownTask?: string | undefined;
  readonly cluster?: ClusterHandle | undefined;
}

/** A request with any fields; those that are undefined are left out. */
export interface SchedulerCall {
  readonly op: string;
  readonly [field: string]: unknown;
}

/** Timeout and abort signal of a request to the scheduler. */
export type CallOptions = WaitOptions;

export class Session {
  readonly id: ClientId = clientId(`Client-${randomUUID()}`);
  readonly graphs: GraphQueue;
  /** The Python functions that this client keeps on the cluster. */
  readonly sources: SessionSources;
  readonly fired = new FiredTasks(this);
  /** Undefined if values go through the scheduler. */
  readonly workers: WorkerPeers | undefined;
  readonly maxPending: number;
  /** The object of the cluster, if the client was connected to one. */
  readonly cluster: ClusterHandle | undefined;
  /** The number of calls that are being packed and have not reached the core. */
  packing = 0;
  /** The number of maps that have reported waiting for workers, which makes the scheduler's warning redundant. */
  mapsThatWait = 0;
  readonly #options: SessionOptions;
  /** Whether the connection is in-process, and so passes bytes without copying. */
  readonly #sharesBytes: boolean;
  readonly #pool: RpcPool;
  /** A separate pool for blocking requests, so that a lock's release cannot queue behind its waiters. */
  readonly #waitingPool: RpcPool;
  /** The queues for blocking requests to variables, queues, events and semaphores. */
  readonly lines: WaitQueues = new WaitQueues();
  readonly scatterLines: WaitQueues = new WaitQueues(clientLimits.scatteringBytes);
  readonly #loop: StepLoop;
  readonly #records = new FutureRecords((mayWait) => this.#collectGarbage(mayWait));
  readonly #subscribers = new Map<string, (event: WireMap) => void>();
  readonly #shownWarnings = new Set<string>();
  readonly #closeController = new AbortController();
  readonly #leaveExecutor = holdExecutor();
  #link: SchedulerLink | undefined;
  /** Set by `unref()`. Until then the connection itself keeps the process alive. */
  #keepAlive: KeepAlive | undefined;
  #lastLinkId = 0;
  #connectionChanges = 0;
  #schedulerCount = 0;
  #isDask = false;
  #closeReason: string | undefined;
  #address: string;
  #mayCollect: boolean | undefined;

  private constructor(options: SessionOptions) {
    this.#address = options.address;
    this.maxPending = options.maxPending ?? Number.POSITIVE_INFINITY;
    this.cluster = options.cluster;
    this.#options = options;
    this.#mayCollect = options.collectGarbage;
    this.#sharesBytes = options.address.startsWith("inproc:");
    this.#pool = new RpcPool({ security: options.security });
    const limits = { poolConnections: clientLimits.waitingConnections };
    this.#waitingPool = new RpcPool({ security: options.security, limits });
    if (options.directToWorkers !== false) {
      const shortTimeout = { timeoutMs: clientLimits.workerCheckMs };
      const queryWorkers = (workers: string[]) =>
        this.call({ op: "ncores", workers }, shortTimeout);
      this.workers = new WorkerPeers(
        options.security,
        queryWorkers as (all: string[]) => Promise<WireMap>,
      );
    }
    const submittingTask =
      options.ownTask === undefined ? null : wireKey(options.ownTask as TaskKey);
    const identity = { client: this.id, submittingTask };
    this.#loop = new StepLoop(identity, (out) => this.#execute(out));
    this.graphs = new GraphQueue(this.#loop, this);
    this.sources = new SessionSources(this);
  }

  /** @throws ConnectError, HandshakeError, TlsError, RegistrationError */
  static async open(options: SessionOptions): Promise<Session> {
    const session = new Session(options);
    const timeoutMs = options.timeoutMs ?? clientLimits.connectMs;
    try {
      await session.#connect(timeoutMs, options.signal);
      // Inside a task, the worker has already given this warning.
      const warning = options.ownTask ? undefined : plaintextWarning(options.address);
      if (warning !== undefined) session.#log("warn", "plaintext", warning);
      return session;
    } catch (error) {
      await session.close("it could not be opened");
      throw error;
    }
  }

  /** The scheduler's address. */
  get address(): string {
    return this.#address;
  }

  get security(): SessionOptions["security"] {
    return this.#options.security;
  }

  get isConnected(): boolean {
    return this.#link !== undefined;
  }

  /** The number of unfinished calls. */
  get pending(): number {
    return this.packing + this.#records.pending;
  }

  get isOpen(): boolean {
    return this.#closeReason === undefined;
  }

  /** Whether the scheduler is Dask's own, which accepts only pickled tasks. */
  get isDask(): boolean {
    return this.#isDask;
  }

  /** Null if there is no dashboard, or if the client connected by address and lacks the token. */
  get dashboard(): Dashboard | null {
    const { isDask = false, httpPort = null } = this.#link ?? {};
    if (!isDask || httpPort === null) return this.#options.dashboard();
    const { host } = parseAddress(this.#address);
    return { link: dashboardLink({ host, port: httpPort }), machine: hostname() };
  }

  /**
   * Counts connects and disconnects. If the count has changed since a message was sent, the scheduler may
   * have restarted, and may have missed the message or received it before its dependencies.
   */
  get connectionChanges(): number {
    return this.#connectionChanges;
  }

  /** Counts the distinct schedulers that this client has used. Each starts without the previous one's state. */
  get schedulers(): number {
    return this.#schedulerCount;
  }

  /** Waits for a reconnect, and returns false on timeout. @throws ClientClosedError, the signal's reason */
  async untilConnected(signal: AbortSignal | undefined, untilMs: number): Promise<boolean> {
    // Pause at least once, because a request may fail before the stream notices the disconnect.
    do {
      await delay(clientLimits.reconnectBackoffMs, undefined, { signal }).catch(() => {});
      signal?.throwIfAborted();
    } while (this.isOpen && !this.isConnected && performance.now() < untilMs);
    this.assertOpen();
    // Check the deadline too: the stream can look healthy while every request fails to connect.
    return this.isConnected && performance.now() < untilMs + clientLimits.lateAnswerMs;
  }

  /** @throws ClientClosedError */
  assertOpen(): void {
    if (this.#closeReason !== undefined) throw new ClientClosedError(this.#closeReason);
  }

  /**
   * Sends a request to the scheduler and returns the reply.
   *
   * @param mayWait - whether the request can block until another request unblocks it
   * @throws RpcError, ConnectionClosedError, ClientClosedError and other connection errors
   */
  async call(
    request: SchedulerCall,
    options: CallOptions = {},
    mayWait = false,
  ): Promise<WireValue> {
    this.assertOpen();
    const definedFields = Object.entries(request).filter(([, value]) => value !== undefined);
    return (mayWait ? this.#waitingPool : this.#pool).call(
      this.address,
      Object.fromEntries(definedFields) as unknown as RpcRequest,
      options,
    );
  }

  /** Creates a future's record without notifying the scheduler. `GraphQueue` uses this and the next two methods. */
  adopt(key: TaskKey, tasks?: number): FutureRecord {
    const record = this.#records.add(key, tasks);
    this.#keepAlive?.touch();
    return record;
  }

  expectMore(): void {
    this.#records.expectMore();
  }

  isLive(key: TaskKey): boolean {
    return this.#records.has(key);
  }

  /** Creates records for keys that already exist on the scheduler, such as scattered data. */
  desire(keys: readonly TaskKey[]): FutureRecord[] {
    this.expectMore();
    const records = keys.map((key) => this.adopt(key));
    this.#loop.postKeys("desired", keys);
    return records;
  }

  release(record: FutureRecord): void {
    if (record.isReleased) return;
    this.#loop.postKeys("released", [record.key]);
    this.#records.release(record);
  }

  /** A future was released because the program has dropped it. */
  noteDropped(): void {
    this.#records.recordDropped();
  }

  /**
   * Cancels futures. A task is cancelled only if no other future of this client refers to it.
   *
   * @param error - the error that waiters receive; a CancelledError by default
   */
  giveUp(records: readonly FutureRecord[], error: Error | null = null): void {
    const exclusiveKeys: TaskKey[] = [];
    for (const record of records) {
      if (record.isReleased || record.status === "cancelled") continue;
      record.givenUp = error;
      if (this.#records.isOnlyReference(record)) {
        exclusiveKeys.push(record.key);
        continue;
      }
      this.release(record);
    }
    if (exclusiveKeys.length > 0) this.cancel(exclusiveKeys, false);
  }

  /** Warns of the same thing only once, however many calls it concerns. */
  warnOnce(event: string, message: string): void {
    if (this.#shownWarnings.has(message) || this.#shownWarnings.size >= clientLimits.warnings)
      return;
    this.#shownWarnings.add(message);
    this.#log("warn", event, message);
  }

  /** Called before waiting for a task. If the client runs in a task, frees that task's slot to avoid deadlock. */
  waits(): void {
    if (this.#options.ownTask !== undefined) secede();
  }

  /** Requests the results of records, which are delivered to their waiters when available. */
  want(records: readonly FutureRecord[]): void {
    this.#keepAlive?.touch();
    this.#loop.postKeys(
      "wanted",
      records.map((record) => record.key),
    );
  }

  /**
   * Counts the callers waiting for a result. When the last one gives up, the task is postponed behind tasks
   * that are still awaited.
   */
  awaited(record: FutureRecord, isAwaited: boolean): void {
    record.waits += isAwaited ? 1 : -1;
    const postponed = record.waits <= 0;
    if (record.isPostponed === postponed || (postponed && !this.#isExclusive(record))) return;
    record.isPostponed = postponed;
    if (this.#isDask) return;
    this.say({ op: "postpone-keys", keys: [wireKey(record.key)], postponed });
  }

  #isExclusive(record: FutureRecord): boolean {
    return !record.isSettled && !record.isReleased && this.#records.isOnlyReference(record);
  }

  /** Sends a message to the scheduler in order, queuing it while disconnected. */
  say(message: ClientToScheduler): void {
    this.#loop.post({ type: "said", message });
  }

  /** Subscribes to a topic's events for the duration of the current connection. Returns how to unsubscribe. */
  subscribe(topic: string, listener: (event: WireMap) => void): () => void {
    this.#subscribers.set(topic, listener);
    this.say({ op: "subscribe-topic", topic });
    return () => {
      this.#subscribers.delete(topic);
      if (this.isOpen) this.say({ op: "unsubscribe-topic", topic });
    };
  }

  /** Cancels all of this client's futures with these keys. With `force`, other clients' too. */
  cancel(keys: readonly TaskKey[], force: boolean): void {
    this.#loop.now({ type: "cancelled", keys, force });
  }

  /** From now on only results that are waited for keep the process alive. */
  unref(): void {
    if (!this.isOpen) return;
    this.#keepAlive ??= new KeepAlive(this.#records);
    this.#link?.unref();
  }

  /** Ends everything; pending futures are cancelled. Safe to call again. */
  async close(reason: string): Promise<void> {
    if (this.#closeReason === undefined) {
      this.graphs.flush();
      this.#closeReason = reason;
      this.#closeController.abort(new ClientClosedError(reason));
      this.#loop.now({ type: "closed", reason });
      this.#loop.stop();
      droppedFutures.unregister(this);
      this.#keepAlive?.stop();
      this.#leaveExecutor?.();
    }
    const link = this.#link;
    this.#link = undefined;
    const parts = [link, this.#pool, this.#waitingPool, this.workers];
    await Promise.all(parts.map((part) => part?.close()));
  }

  /** Connects for the first time. Looks up the address between attempts, since the scheduler may move. */
  async #connect(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    for (;;) {
      const leftMs = untilMs - performance.now();
      const isLast = this.#options.locate === undefined || leftMs <= clientLimits.reconnectTryMs;
      try {
        // A scheduler that has accepted the connection has not moved, so it gets all the time that is left.
        await this.#register(leftMs, signal, isLast ? leftMs : clientLimits.reconnectTryMs);
        return;
      } catch (error) {
        if (isLast || signal?.aborted || !isAcmeError(error, "CONNECT_FAILED")) throw error;
        await this.#refreshAddress();
        // On an overloaded machine, an attempt can end long after its own limit.
        if (performance.now() >= untilMs) throw error;
      }
    }
  }

  async #refreshAddress(): Promise<void> {
    // Keep the last address if the lookup fails.
    this.#address = (await this.#options.locate?.().catch(() => undefined)) ?? this.#address;
  }

  async #register(timeoutMs: number, signal?: AbortSignal, connectMs = timeoutMs): Promise<void> {
    this.#lastLinkId += 1;
    const linkId = this.#lastLinkId;
    const link = await SchedulerLink.open({
      address: this.address,
      client: this.id,
      security: this.#options.security,
      connectMs,
      timeoutMs,
      signal,
      isOfTask: this.#options.ownTask !== undefined,
      onMessages: (messages) => {
        this.#loop.now({ type: "scheduler-messages", link: linkId, messages });
      },
      onWarning: (message) => this.warnOnce("versions-differ", message),
      onClose: (info, closeReason) => this.#onConnectionLost(linkId, info.reason, closeReason),
    });
    if (!this.isOpen) return link.abort("the client was closed meanwhile");
    this.#link = link;
    if (this.#keepAlive !== undefined) link.unref();
    this.#isDask = link.isDask;
    this.#connectionChanges += 1;
    if (!link.wasKnown) this.#schedulerCount += 1;
    this.#loop.now({ type: "connected", link: linkId, isNew: !link.wasKnown });
  }

  #onConnectionLost(linkId: number, reason: string, closeReason: string | undefined): void {
    this.#loop.now({ type: "disconnected", link: linkId });
    this.#connectionChanges += 1;
    this.#link = undefined;
    if (!this.isOpen) return;
    if (closeReason !== undefined) {
      void this.#closeWithLog("info", closeReason);
      return;
    }
    this.#log("warn", "connection-lost", `lost ${this.address} (${reason}), trying again`);
    void this.#reconnect(reason);
  }

  async #reconnect(reason: string): Promise<void> {
    const { signal } = this.#closeController;
    const limitMs = this.#options.reconnectMs ?? clientLimits.reconnectMs;
    const untilMs = performance.now() + limitMs;
    let pauseMs: number = clientLimits.reconnectBackoffMs;
    while (this.isOpen && performance.now() < untilMs) {
      try {
        await this.#refreshAddress();
        await this.#register(clientLimits.reconnectTryMs, signal);
        this.#log("info", "reconnected", `reconnected to ${this.address}`);
        return;
      } catch (error) {
        if (!isAcmeError(error)) throw error;
        // Keep the process alive only if there are unfinished futures.
        const ref = this.#hasUnsettledRecords();
        await delay(pauseMs, undefined, { signal, ref }).catch(() => {});
        pauseMs = Math.min(pauseMs * 2, clientLimits.reconnectBackoffMaxMs);
      }
    }
    if (!this.isOpen) return;
    await this.#closeWithLog(
      "warn",
      `${this.address} has been unreachable for ${limitMs / 1000} s: ${reason}`,
    );
  }

  /** Closes the client and logs the reason, since the program did not ask for this. */
  async #closeWithLog(level: ClientLogEntry["level"], reason: string): Promise<void> {
    this.#log(level, "closed", `this client is closed: ${reason}`);
    await this.close(reason);
  }

  /** Schedules a collection if enabled. Loads the configuration lazily, as tasks open many short-lived clients. */
  #collectGarbage(mayWait: boolean): void {
    try {
      this.#mayCollect ??= loadConfig().getBoolean("client.collect-garbage", true);
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#log("warn", "configuration", error.message);
      this.#mayCollect = true;
    }
    if (this.#mayCollect) scheduleGc(mayWait);
  }

  #hasUnsettledRecords(): boolean {
    for (const record of this.#records.values()) if (!record.isSettled) return true;
    return false;
  }

  #execute(out: ClientOutbox): void {
    if (out.toScheduler.length > 0) this.#link?.send(out.toScheduler);
    for (const request of out.gather) void this.#gather(request);
    for (const settled of out.settled) {
      // The task runs again, so the process must stay alive for it.
      if (settled.status === "lost" || settled.status === "pending") this.#keepAlive?.touch();
      this.#records.settle(settled);
    }
    for (const delivered of out.values) {
      const message = delivered.value === null ? delivered.message : "";
      this.#records.deliver(delivered.key, delivered.value, message, this.#sharesBytes);
    }
    for (const [topic, timedEvent] of out.events) {
      this.#subscribers.get(topic)?.((timedEvent as [number, WireMap])[1]);
    }
    for (const { level, event, message } of out.log) {
      if (event !== "no-worker" || this.mapsThatWait === 0) this.#log(level, event, message);
    }
  }

  async #gather(request: GatherRequest): Promise<void> {
    const event = await runGather(request, this.#pool, this.address, this.workers);
    this.#loop.post(event);
  }

  #log(level: ClientLogEntry["level"], event: string, message: string): void {
    this.#options.onLog?.({ level, event, message });
  }
}
