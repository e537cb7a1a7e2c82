// The life of one client: its core, its records, its connection to the scheduler and the way back
// after that was lost. Public classes stand on this; it knows no user values.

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
import type { ClientLogEntry, ClientOutbox, GatherRequest } from "../core/index.js";
import { ClientClosedError } from "../errors.js";
import { holdExecutor, secede } from "../in-task.js";
import { clientLimits } from "../limits.js";
import { SessionSources } from "../python/session-sources.js";
import type { ClusterHandle, ConnectOptions, Contact } from "../target.js";
import { collectSoon, droppedFutures } from "./dropped-futures.js";
import { FiredTasks } from "./fired-tasks.js";
import { type FutureRecord, FutureRecords, StayAwake } from "./future-record.js";
import { GraphQueue } from "./graph-queue.js";
import type { WaitOptions } from "./limited.js";
import { Lines } from "./lines.js";
import { SchedulerLink } from "./scheduler-link.js";
import { StepLoop } from "./step-loop.js";
import { runGather, WorkerPeers } from "./worker-peers.js";

interface SessionOptions extends Omit<ConnectOptions, keyof Contact>, Contact {
  /** Key of the task that opens it, if it is one of the same cluster. */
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
  /** Texts of Python functions. */
  readonly sources: SessionSources;
  readonly fired = new FiredTasks(this);
  /** Undefined if values go through the scheduler. */
  readonly workers: WorkerPeers | undefined;
  readonly maxPending: number;
  /** The object of the cluster, if the client was connected to one. */
  readonly cluster: ClusterHandle | undefined;
  /** Calls that are on their way to the core. */
  packing = 0;
  /** Running maps that have said that they wait for workers, which need not be said again. */
  mapsThatWait = 0;
  readonly #options: SessionOptions;
  /** Within a process bytes are handed over as they are. */
  readonly #sharesBytes: boolean;
  readonly #pool: RpcPool;
  /** Of its own: what ends a wait, such as the release of a lock, must not stand behind it. */
  readonly #waitingPool: RpcPool;
  /** Of requests that may wait for what clients share. */
  readonly lines: Lines = new Lines();
  readonly scatterLines: Lines = new Lines(clientLimits.scatteringBytes);
  readonly #loop: StepLoop;
  readonly #records = new FutureRecords((mayWait) => this.#collectGarbage(mayWait));
  readonly #subscribers = new Map<string, (event: WireMap) => void>();
  readonly #warned = new Set<string>();
  readonly #closing = new AbortController();
  readonly #leaveExecutor = holdExecutor();
  #link: SchedulerLink | undefined;
  /** Undefined: the connection itself keeps the process alive. */
  #awake: StayAwake | undefined;
  #lastLink = 0;
  #connectionChanges = 0;
  #schedulers = 0;
  #isDask = false;
  #closedBecause: string | undefined;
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
      const soon = { timeoutMs: clientLimits.workerLookMs };
      const ask = (workers: string[]) => this.call({ op: "ncores", workers }, soon);
      this.workers = new WorkerPeers(options.security, ask as (all: string[]) => Promise<WireMap>);
    }
    const submittingTask =
      options.ownTask === undefined ? null : wireKey(options.ownTask as TaskKey);
    const who = { client: this.id, submittingTask };
    this.#loop = new StepLoop(who, (out) => this.#carryOut(out));
    this.graphs = new GraphQueue(this.#loop, this);
    this.sources = new SessionSources(this);
  }

  /** @throws ConnectError, HandshakeError, TlsError, RegistrationError */
  static async open(options: SessionOptions): Promise<Session> {
    const session = new Session(options);
    const timeoutMs = options.timeoutMs ?? clientLimits.connectMs;
    try {
      await session.#find(timeoutMs, options.signal);
      // The worker of a task has said so once for all of them.
      const warning = options.ownTask ? undefined : plaintextWarning(options.address);
      if (warning !== undefined) session.#log("warn", "plaintext", warning);
      return session;
    } catch (error) {
      await session.close("it could not be opened");
      throw error;
    }
  }

  /** Of the scheduler. */
  get address(): string {
    return this.#address;
  }

  get isConnected(): boolean {
    return this.#link !== undefined;
  }

  /** Calls that have not ended. */
  get pending(): number {
    return this.packing + this.#records.pending;
  }

  get isOpen(): boolean {
    return this.#closedBecause === undefined;
  }

  /** The scheduler is one of dask's own, which runs what Python can be told of. */
  get isDask(): boolean {
    return this.#isDask;
  }

  /** Null: it has none, or who connected by its address alone does not know the token. */
  get dashboard(): Dashboard | null {
    const { isDask = false, httpPort = null } = this.#link ?? {};
    if (!isDask || httpPort === null) return this.#options.dashboard();
    const { host } = parseAddress(this.#address);
    return { link: dashboardLink({ host, port: httpPort }), machine: hostname() };
  }

  /**
   * Counts connections to the scheduler and their losses. What was told at another count may be
   * unknown to it, or have come before what it needs: it may have been started anew.
   */
  get connectionChanges(): number {
    return this.#connectionChanges;
  }

  /** Counts the schedulers that this client has had: each knows only what it was told itself. */
  get schedulers(): number {
    return this.#schedulers;
  }

  /** Whether there is a scheduler again by then. @throws ClientClosedError, the signal's reason */
  async untilConnected(signal: AbortSignal | undefined, untilMs: number): Promise<boolean> {
    // A call may learn of a loss before the connection does.
    do {
      await delay(clientLimits.reconnectBackoffMs, undefined, { signal }).catch(() => {});
      signal?.throwIfAborted();
    } while (this.isOpen && !this.isConnected && performance.now() < untilMs);
    this.assertOpen();
    // The stream may seem sound for long while no request gets a connection.
    return this.isConnected && performance.now() < untilMs + clientLimits.lateAnswerMs;
  }

  /** @throws ClientClosedError */
  assertOpen(): void {
    if (this.#closedBecause !== undefined) throw new ClientClosedError(this.#closedBecause);
  }

  /**
   * A request to the scheduler.
   *
   * @param mayWait - for what other requests do
   * @throws RpcError, ConnectionClosedError, ClientClosedError, …
   */
  async call(
    request: SchedulerCall,
    options: CallOptions = {},
    mayWait = false,
  ): Promise<WireValue> {
    this.assertOpen();
    const given = Object.entries(request).filter(([, value]) => value !== undefined);
    return (mayWait ? this.#waitingPool : this.#pool).call(
      this.address,
      Object.fromEntries(given) as unknown as RpcRequest,
      options,
    );
  }

  adopt(key: TaskKey, tasks?: number): FutureRecord {
    const record = this.#records.add(key, tasks);
    this.#awake?.touch();
    return record;
  }

  expectMore(): void {
    this.#records.expectMore();
  }

  isLive(key: TaskKey): boolean {
    return this.#records.has(key);
  }

  /** Takes over keys that the scheduler made for this client (scatter). */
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
    this.#records.noteDropped();
  }

  /**
   * Gives futures up. A task goes with the last future of this client that wants it; others that
   * want the same one get its result.
   *
   * @param because - what whoever waits for them is told; default: that they were cancelled
   */
  giveUp(records: readonly FutureRecord[], because: Error | null = null): void {
    const alone: TaskKey[] = [];
    for (const record of records) {
      if (record.isReleased || record.status === "cancelled") continue;
      record.givenUp = because;
      if (this.#records.isAlone(record)) {
        alone.push(record.key);
        continue;
      }
      this.release(record);
    }
    if (alone.length > 0) this.cancel(alone, false);
  }

  /** Warns of the same thing only once, however many calls it concerns. */
  warnOnce(event: string, message: string): void {
    if (this.#warned.has(message) || this.#warned.size >= clientLimits.warnings) return;
    this.#warned.add(message);
    this.#log("warn", event, message);
  }

  /** Somebody waits for a task that has not ended. If that is a task itself, its slot may be needed. */
  waits(): void {
    if (this.#options.ownTask !== undefined) secede();
  }

  /** Asks for the values of settled or pending records; their waiters are told. */
  want(records: readonly FutureRecord[]): void {
    this.#awake?.touch();
    this.#loop.postKeys(
      "wanted",
      records.map((record) => record.key),
    );
  }

  /**
   * Somebody waits for the value of a task, or has given up waiting for now: then it runs after all
   * that others wait for.
   */
  awaited(record: FutureRecord, isAwaited: boolean): void {
    record.waits += isAwaited ? 1 : -1;
    const postponed = record.waits <= 0;
    if (record.isPostponed === postponed || (postponed && !this.#isOnlyOurs(record))) return;
    record.isPostponed = postponed;
    if (this.#isDask) return;
    this.say({ op: "postpone-keys", keys: [wireKey(record.key)], postponed });
  }

  #isOnlyOurs(record: FutureRecord): boolean {
    return !record.isSettled && !record.isReleased && this.#records.isAlone(record);
  }

  /** Something for the scheduler after all that was said before; for the next connection if need be. */
  say(message: ClientToScheduler): void {
    this.#loop.post({ type: "said", message });
  }

  /** Has the events of a topic passed on, as long as this connection lasts. */
  subscribe(topic: string, listener: (event: WireMap) => void): void {
    this.#subscribers.set(topic, listener);
    this.say({ op: "subscribe-topic", topic });
  }

  /** Whoever wants these keys loses them. */
  cancel(keys: readonly TaskKey[], force: boolean): void {
    this.#loop.now({ type: "cancelled", keys, force });
  }

  /** From now on only results that are waited for keep the process alive. */
  unref(): void {
    if (!this.isOpen) return;
    this.#awake ??= new StayAwake(this.#records);
    this.#link?.unref();
  }

  /** Ends everything; pending futures are cancelled. Safe to call again. */
  async close(reason: string): Promise<void> {
    if (this.#closedBecause === undefined) {
      this.graphs.flush();
      this.#closedBecause = reason;
      this.#closing.abort(new ClientClosedError(reason));
      this.#loop.now({ type: "closed", reason });
      this.#loop.stop();
      droppedFutures.unregister(this);
      this.#awake?.stop();
      this.#leaveExecutor?.();
    }
    const link = this.#link;
    this.#link = undefined;
    const parts = [link, this.#pool, this.#waitingPool, this.workers];
    await Promise.all(parts.map((part) => part?.close()));
  }

  /** Whose place is looked up may have moved by the time it answers. */
  async #find(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    for (;;) {
      const leftMs = untilMs - performance.now();
      const isLast = this.#options.locate === undefined || leftMs <= clientLimits.reconnectTryMs;
      try {
        await this.#register(isLast ? leftMs : clientLimits.reconnectTryMs, signal);
        return;
      } catch (error) {
        if (isLast || signal?.aborted || !isAcmeError(error, "CONNECT_FAILED")) throw error;
        await this.#locate();
      }
    }
  }

  async #locate(): Promise<void> {
    // While there is none, the last address is as good as any.
    this.#address = (await this.#options.locate?.().catch(() => undefined)) ?? this.#address;
  }

  async #register(timeoutMs: number, signal?: AbortSignal): Promise<void> {
    this.#lastLink += 1;
    const number = this.#lastLink;
    const link = await SchedulerLink.open({
      address: this.address,
      client: this.id,
      security: this.#options.security,
      timeoutMs,
      signal,
      isOfTask: this.#options.ownTask !== undefined,
      onMessages: (messages) => {
        this.#loop.now({ type: "scheduler-messages", link: number, messages });
      },
      onWarning: (message) => this.warnOnce("versions-differ", message),
      onClose: (info, farewell) => this.#lost(number, info.reason, farewell),
    });
    if (!this.isOpen) return link.abort("the client was closed meanwhile");
    this.#link = link;
    if (this.#awake !== undefined) link.unref();
    this.#isDask = link.isDask;
    this.#connectionChanges += 1;
    if (!link.isKnown) this.#schedulers += 1;
    this.#loop.now({ type: "connected", link: number, isNew: !link.isKnown });
  }

  #lost(number: number, reason: string, farewell: string | undefined): void {
    this.#loop.now({ type: "disconnected", link: number });
    this.#connectionChanges += 1;
    this.#link = undefined;
    if (!this.isOpen) return;
    if (farewell !== undefined) {
      void this.#end("info", farewell);
      return;
    }
    this.#log("warn", "connection-lost", `lost ${this.address} (${reason}), trying again`);
    void this.#reconnect(reason);
  }

  async #reconnect(reason: string): Promise<void> {
    const { signal } = this.#closing;
    const limitMs = this.#options.reconnectMs ?? clientLimits.reconnectMs;
    const untilMs = performance.now() + limitMs;
    let pauseMs: number = clientLimits.reconnectBackoffMs;
    while (this.isOpen && performance.now() < untilMs) {
      try {
        await this.#locate();
        await this.#register(clientLimits.reconnectTryMs, signal);
        this.#log("info", "reconnected", `reconnected to ${this.address}`);
        return;
      } catch (error) {
        if (!isAcmeError(error)) throw error;
        // Somebody who waits for a result keeps the process alive; nobody else does.
        const ref = this.#isAwaited();
        await delay(pauseMs, undefined, { signal, ref }).catch(() => {});
        pauseMs = Math.min(pauseMs * 2, clientLimits.reconnectBackoffMaxMs);
      }
    }
    if (!this.isOpen) return;
    await this.#end(
      "warn",
      `${this.address} has been unreachable for ${limitMs / 1000} s: ${reason}`,
    );
  }

  /** Nobody asked for it, so that the program may want to know. */
  async #end(level: ClientLogEntry["level"], reason: string): Promise<void> {
    this.#log(level, "closed", `this client is closed: ${reason}`);
    await this.close(reason);
  }

  /** The configuration is read only now: most clients never get here, and tasks open many. */
  #collectGarbage(mayWait: boolean): void {
    try {
      this.#mayCollect ??= loadConfig().getBoolean("client.collect-garbage", true);
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#log("warn", "configuration", error.message);
      this.#mayCollect = true;
    }
    if (this.#mayCollect) collectSoon(mayWait);
  }

  #isAwaited(): boolean {
    for (const record of this.#records.values()) if (!record.isSettled) return true;
    return false;
  }

  #carryOut(out: ClientOutbox): void {
    if (out.toScheduler.length > 0) this.#link?.send(out.toScheduler);
    for (const request of out.gather) void this.#gather(request);
    for (const settled of out.settled) {
      // It runs again, and may be waited for.
      if (settled.status === "lost" || settled.status === "pending") this.#awake?.touch();
      this.#records.settle(settled);
    }
    for (const delivered of out.values) {
      const message = delivered.value === null ? delivered.message : "";
      this.#records.deliver(delivered.key, delivered.value, message, this.#sharesBytes);
    }
    for (const [topic, timed] of out.events) {
      this.#subscribers.get(topic)?.((timed as [number, WireMap])[1]);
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
