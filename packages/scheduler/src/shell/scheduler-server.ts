// A running scheduler: the listeners, streams and request handlers around its state machine (the "core").
// This file must not use signals, exit the process or read the environment, because it may run in a thread
// of the user's program.
//
// The options and the public interface come first, then the entry point `startScheduler`, and then
// `RunningScheduler`, which implements it.
import { randomBytes, randomUUID } from "node:crypto";
import {
  type CommLogEntry,
  type Connection,
  type Listener,
  limitRate,
  listenSomewhere,
  logComm,
  ParkedReplies,
  RpcError,
  RpcPool,
  type Security,
  serve,
  TurnLoop,
  urlHost,
} from "@acme/comm";
import { deferred, type Logger, type LogRecord } from "@acme/runtime";
import {
  type LogEntry,
  newOutbox,
  newState,
  type Outbox,
  type SchedulerEvent,
  type SchedulerOptions,
  type SchedulerState,
  step,
  validate,
  view,
} from "../core/index.js";
import { fetchProfile } from "./http/detail-pages.js";
import { type HttpServer, listenForHttp } from "./http/http-door.js";
import { Recordings } from "./http/recordings.js";
import { watchIdleness } from "./idle-watch.js";
import { shellLimits } from "./limits.js";
import { LineRelay } from "./line-relay.js";
import { Links, unreachableReason } from "./links.js";
import { type LogLevel, logCore, makeLogger } from "./log.js";
import { StartingNannies, Uploads } from "./newcomers.js";
import type { MakePythonSide, PythonPickles, PythonSide } from "./python-side.js";
import { pythonWorkers } from "./requests/forward.js";
import { ScatterBuffer } from "./requests/gather.js";
import { errorEncoder, messageOf } from "./requests/python-replies.js";
import { PythonRequests } from "./requests/python-requests.js";
import { requestHandlers } from "./requests/requests.js";
import { ownVersions, type ShellContext } from "./shell-context.js";
import { Feeds, WorkerWatch } from "./watchers.js";

/** How to run a scheduler; plain data, so that it can be handed to a thread. */
export interface SchedulerServerOptions {
  /** Addresses to listen on, such as `"tcp://127.0.0.1:0"`; the first is the one advertised. */
  listen?: readonly string[] | undefined;
  /** If true, a free port is used when the requested one is in use. By default, startup fails. */
  movesIfTaken?: boolean | undefined;
  security?: Security | undefined;
  /**
   * The HTTP server's `host:port`, or null (the default) for no server. Enabling it costs almost nothing,
   * because its code is only loaded on the first connection.
   */
  httpAddress?: string | null | undefined;
  /** The token for all pages except `/health`. Random by default; see {@link SchedulerServer}. */
  httpToken?: string | undefined;
  logLevel?: LogLevel | undefined;
  /** Check the whole state after every step; slow. */
  validate?: boolean | undefined;
  /** Shut down after being idle for this long. Null or 0 disables this. */
  idleTimeoutMs?: number | null | undefined;
  core?: Partial<SchedulerOptions> | undefined;
  /** The ops to reject (Dask's `blocked-handlers`). */
  blockedOps?: readonly string[] | undefined;
  /**
   * The Python path or command for the helper process that materializes Dask graphs. By default, `python3`
   * is used while no Python worker is connected. Null disables the helper.
   */
  python?: string | null | undefined;
}

/** Injected dependencies. Unlike the options, they are not plain data and cannot be sent to a thread. */
interface SchedulerDependencies {
  /** Materializes the graphs of Python clients. Without it, those graphs are rejected. */
  readonly pythonSide?: MakePythonSide | undefined;
  /** Reads and writes the few pickles that the scheduler itself must understand. */
  readonly pickles?: PythonPickles | undefined;
  /** Receives log records instead of stderr. */
  readonly onLog?: ((record: LogRecord) => void) | undefined;
  /** Provides the credentials of the listeners when a peer first needs them, in place of `security`. */
  readonly getSecurity?: (() => Promise<Security>) | undefined;
}

/** The addresses that a scheduler listens on, with the actual port numbers. */
export type SchedulerEndpoints = Pick<
  SchedulerServerOptions,
  "listen" | "httpAddress" | "movesIfTaken"
>;

/** Why a scheduler ended. */
export interface SchedulerEnd {
  reason: string;
  /** Set if the scheduler ended because of an internal error. */
  error?: unknown;
  /** True if clients that may reconnect held locks, which the next scheduler must respect. */
  locksAreHeld?: boolean;
}

/** A running scheduler. */
export interface SchedulerServer {
  readonly id: string;
  /** Where workers and clients connect. */
  readonly address: string;
  readonly addresses: readonly string[];
  /** Port of the HTTP server (`/health`, `/status`, `/metrics`), or null. */
  readonly httpPort: number | null;
  /** The HTTP server's IP address, or null. On other addresses, another program may have that port. */
  readonly httpHost: string | null;
  /** The secret token for the HTTP pages. */
  readonly httpToken: string;
  /** The options with which a replacement listens at the same addresses. */
  readonly place: SchedulerEndpoints;
  /** Resolves when the scheduler has ended, for any reason. */
  readonly ended: Promise<SchedulerEnd>;
  /** Shuts down. With `mayReturn`, clients keep trying to reconnect, as they do after a crash. */
  close(reason?: string, options?: { readonly mayReturn?: boolean }): Promise<void>;
}

/**
 * Starts a scheduler in this thread.
 *
 * @param options - addresses, security and core settings
 * @param parts - optional Python support and log handler
 * @throws ListenError if an address cannot be listened on
 * @example
 * ```ts
 * const scheduler = await startScheduler({ listen: ["tcp://127.0.0.1:0"] });
 * console.error(scheduler.address);
 * await scheduler.close();
 * ```
 */
export async function startScheduler(
  options: SchedulerServerOptions = {},
  parts: SchedulerDependencies = {},
): Promise<SchedulerServer> {
  const server = new RunningScheduler(options, parts);
  try {
    await server.start(parts);
  } catch (error) {
    // Close any listeners that were already opened, or they would keep the process alive.
    await server.close("the scheduler could not start");
    throw error;
  }
  return server;
}

const anyLocalPort = "tcp://127.0.0.1:0";

/**
 * Connects the core to the network. Incoming messages are posted to `#loop` as events, `#step` runs the core on
 * them, and `#applyOutbox` performs the I/O that the core asks for. It serves from `start` until `#shutDown`, and
 * cannot be started again.
 */
class RunningScheduler implements SchedulerServer {
  readonly id = `Scheduler-${randomUUID()}`;
  readonly httpToken: string;
  readonly #end = deferred<SchedulerEnd>();
  readonly ended = this.#end.promise;
  readonly #options: SchedulerServerOptions;
  readonly #pickles: PythonPickles | undefined;
  readonly #logger: Logger;
  readonly #state: SchedulerState;
  readonly #loop: TurnLoop<SchedulerEvent, Outbox>;
  readonly #links: Links;
  readonly #pool: RpcPool;
  readonly #replies = new ParkedReplies();
  readonly #scatterBuffer: ScatterBuffer;
  readonly #python: PythonSide | undefined;
  readonly #listeners: Listener[] = [];
  readonly #connections = new Set<Connection>();
  readonly #onLog = limitRate<CommLogEntry>({
    write: (entry) => {
      // Pending requests are expected to fail during shutdown.
      const isExpected = this.#closing !== undefined && entry.event === "request-failed";
      if (!isExpected) logComm(this.#logger, entry);
    },
    sumUp: (event, message) => this.#logger.warn({ event }, message),
  });
  /** Warnings are rate-limited, since peers can trigger them at will. Other core log entries are not. */
  readonly #warn = limitRate<LogEntry>({
    write: (entry) => logCore(this.#logger, entry),
    sumUp: (event, message) => this.#logger.warn({ event }, message),
  });
  readonly #feeds: Feeds;
  readonly #workerWatch: WorkerWatch;
  readonly #lineRelay = new LineRelay();
  readonly #uploads = new Uploads();
  #http: HttpServer | undefined;
  #lastMeasuredMs = 0;
  #closing: Promise<void> | undefined;
  #stopIdleWatch: () => void = () => {};
  readonly #pythonRequests: PythonRequests;

  constructor(
    options: SchedulerServerOptions,
    { pythonSide, pickles, onLog }: SchedulerDependencies,
  ) {
    this.#options = options;
    this.#pickles = pickles;
    this.httpToken = options.httpToken ?? randomBytes(32).toString("base64url");
    this.#logger = makeLogger(options.logLevel ?? "info", onLog);
    const startedMs = performance.timeOrigin + performance.now();
    const versions = ownVersions();
    this.#pool = new RpcPool({ security: options.security });
    this.#python = pythonSide?.({
      pool: this.#pool,
      uploads: this.#uploads,
      pythonWorkers: () => pythonWorkers({ state: this.#state }),
      workerTimes: () => this.#state.pythonRequests.workerTimes,
      about: () => ({ id: this.id, address: this.address }),
    });
    const workerPlugins = this.#python?.workerPlugins ?? new Map();
    const python = this.#python?.settings ?? null;
    const identity = { id: this.id, startedMs, versions, workerPlugins, python };
    this.#state = newState({ ...identity, ...options.core });
    this.#workerWatch = new WorkerWatch(this.#state, () => this.#addressInfo());
    this.#loop = new TurnLoop({
      step: (events, nowMs) => this.#step(events, nowMs),
      act: (out) => this.#applyOutbox(out),
      onCrash: (error) => this.#crash(error),
    });
    const post = (event: SchedulerEvent) => this.#loop.post(event);
    this.#links = new Links({
      post,
      onLog: this.#onLog,
      onGraph: (message) => {
        const materialized = message.graph === undefined ? this.#python?.quick(message) : null;
        if (materialized != null) message.materialized = materialized;
      },
      pickleException: (fields) => this.#python?.exception(fields),
      onPeerGone: (address) => {
        this.#pool.forget(address);
        this.#lineRelay.forget(address);
      },
    });
    this.#scatterBuffer = new ScatterBuffer(this.#pool, post);
    this.#pythonRequests = new PythonRequests(this.#python, post);
    this.#feeds = new Feeds(post);
  }

  /** Keeps the token out of the output if this object is logged. */
  [Symbol.for("nodejs.util.inspect.custom")](): string {
    return `Scheduler <${this.addresses.join(", ")}>`;
  }

  get address(): string {
    return this.#listeners[0]!.address;
  }

  get addresses(): readonly string[] {
    return this.#listeners.flatMap((listener) => listener.addresses);
  }

  get httpPort(): number | null {
    return this.#http?.port ?? null;
  }

  get httpHost(): string | null {
    return this.#http?.host ?? null;
  }

  get place(): SchedulerEndpoints {
    const portSuffixes = this.#listeners.map(({ address }) => address.replace(/^.*:/, ":"));
    const { listen: requested = [anyLocalPort] } = this.#options;
    const listen = requested.map((address, at) =>
      address.replace(/:\d+\/?$/, portSuffixes[at] as string),
    );
    const httpAddress = this.#http ? `${urlHost(this.#http.host)}:${this.#http.port}` : null;
    return { listen, httpAddress, movesIfTaken: false };
  }

  async start({ getSecurity }: SchedulerDependencies): Promise<void> {
    const shell = this.#context();
    const handlers = requestHandlers(shell);
    const onLog = this.#onLog;
    const encodeError = errorEncoder(this.#pickles);
    const onConnection = (connection: Connection) => {
      this.#connections.add(connection);
      void connection.closed.then(() => this.#connections.delete(connection));
      void serve(connection, handlers, { onLog, encodeError });
    };
    const { security, movesIfTaken = false } = this.#options;
    for (const address of this.#options.listen ?? [anyLocalPort]) {
      const choices = movesIfTaken ? [address, address.replace(/\d+$/, "0")] : address;
      const options = { security, getSecurity, onLog, onConnection, keepsFloats: true };
      this.#listeners.push(await listenSomewhere(choices, options));
    }
    await this.#startHttp(shell);
    this.#watchIdleness();
    this.#loop.wake();
    this.#logger.info({ addresses: this.addresses, id: this.id }, "scheduler listens");
  }

  close(reason = "the scheduler was closed", { mayReturn = false } = {}): Promise<void> {
    this.#closing ??= this.#shutDown({ reason }, mayReturn ? "clients" : "nobody");
    return this.#closing;
  }

  #context(): ShellContext {
    return {
      nannies: new StartingNannies(),
      workerWatch: this.#workerWatch,
      feeds: this.#feeds,
      lineRelay: this.#lineRelay,
      recordings: new Recordings(() => {
        return fetchProfile({ state: this.#state, pool: this.#pool }, { start: Date.now() / 1000 });
      }),
      uploads: this.#uploads,
      pickles: this.#pickles,
      functions: this.#python?.functions,
      blockedOps: this.#options.blockedOps ?? [],
      state: this.#state,
      counters: this.#loop.counters,
      links: this.#links,
      replies: this.#replies,
      scattered: this.#scatterBuffer,
      pool: this.#pool,
      post: (event) => this.#loop.post(event),
      addressInfo: () => this.#addressInfo(),
      stop: (reason, hasSuccessor) => {
        this.#closing ??= this.#shutDown({ reason }, hasSuccessor ? "everybody" : "nobody");
      },
      pickleException: (fields) => this.#python?.exception(fields),
    };
  }

  #addressInfo(): view.SchedulerAddress {
    const services = this.#http === undefined ? {} : { dashboard: this.#http.port };
    return { address: this.address, services };
  }

  async #startHttp(shell: ShellContext): Promise<void> {
    const address = this.#options.httpAddress ?? null;
    if (address === null) return;
    this.#http = await listenForHttp({
      address,
      loadHandler: async (host) => {
        const [{ createHttpHandler }, { buildFinalState, httpPages }] = await Promise.all([
          import("./http/http.js"),
          import("./http/http-pages.js"),
        ]);
        const finalState = () => buildFinalState(shell);
        return createHttpHandler({
          host,
          token: this.httpToken,
          pages: httpPages(shell),
          ending: finalState,
        });
      },
      onWarning: (message) => this.#logger.warn(message),
    });
  }

  #step(events: readonly SchedulerEvent[], nowMs: number): Outbox {
    const out = newOutbox();
    step(this.#state, this.#withBusyTime(events, nowMs), nowMs, out);
    if (this.#options.validate) validate(this.#state);
    return out;
  }

  /** Periodically adds an event with the core's busy time, which the core cannot measure itself. */
  #withBusyTime(events: readonly SchedulerEvent[], nowMs: number): readonly SchedulerEvent[] {
    if (nowMs - this.#lastMeasuredMs < shellLimits.measureMs) return events;
    this.#lastMeasuredMs = nowMs;
    return [{ type: "measured", busyMs: this.#loop.counters.busyMs }, ...events];
  }

  /** Carries out a step's output. Replies go first, because a peer's stream opens with its registration reply. */
  #applyOutbox(out: Outbox): void {
    for (const reply of out.replies) this.#replies.answer(reply);
    this.#links.sendAll(out.links);
    this.#workerWatch.sendChanges();
    for (const { link, reason } of out.close) this.#links.close(link, reason);
    for (const transfer of out.transfers) void this.#scatterBuffer.execute(transfer);
    for (const call of out.calls) void this.#call(call);
    for (const probe of out.probes) void this.#probe(probe);
    for (const pythonRequestId of out.abandoned) this.#pythonRequests.abandon(pythonRequestId);
    for (const request of out.pythonRequests) void this.#pythonRequests.execute(request);
    this.#feeds.sendProgress(out.progress);
    if (out.asksHelper) void this.#pythonRequests.queryHelperVersion();
    for (const entry of out.log) {
      if (entry.level === "warn") this.#warn(entry);
      else logCore(this.#logger, entry);
    }
  }

  async #call({ callId, address, request, timeoutMs }: Outbox["calls"][number]): Promise<void> {
    try {
      const reply = await this.#pool.call(address, request, { timeoutMs });
      this.#loop.post({ type: "call-done", callId, reply });
    } catch (error) {
      const answered = error instanceof RpcError;
      this.#loop.post({ type: "call-failed", callId, message: messageOf(error), answered });
    }
  }

  async #probe({ link, address }: Outbox["probes"][number]): Promise<void> {
    const reason = await unreachableReason(address);
    if (reason !== null) this.#loop.post({ type: "worker-unreachable", link, reason });
  }

  #watchIdleness(): void {
    const idleTimeoutMs = this.#options.idleTimeoutMs ?? 0;
    if (idleTimeoutMs === 0) return;
    this.#stopIdleWatch = watchIdleness({
      idleTimeoutMs,
      activity: () => this.#state.counters.transitions,
      hasWork: () => view.hasWork(this.#state),
      onIdle: () => void this.close(`idle for ${idleTimeoutMs / 1000} s`),
    });
  }

  #crash(error: unknown): void {
    this.#logger.fatal({ err: error }, "the scheduler hit an internal error and is shutting down");
    const reason = "the scheduler hit an internal error";
    this.#closing ??= this.#shutDown({ reason, error }, "everybody");
  }

  /** @param waitingPeers - the peers that should wait for a new scheduler. The others are told to close. */
  async #shutDown(
    end: SchedulerEnd,
    waitingPeers: "nobody" | "clients" | "everybody",
  ): Promise<void> {
    this.#stopIdleWatch();
    this.#pythonRequests.close();
    this.#loop.stop();
    const locksAreHeld = waitingPeers !== "nobody" && view.locksAreHeld(this.#state);
    this.#replies.rejectAll(end.reason);
    await Promise.all(this.#listeners.map((listener) => listener.close()));
    if (waitingPeers !== "everybody")
      this.#links.disconnectAll(end.reason, waitingPeers === "clients");
    const { reason } = end;
    await Promise.all([...this.#connections].map((connection) => connection.close({ reason })));
    await this.#pool.close();
    await this.#http?.close(waitingPeers === "nobody");
    await this.#python?.close();
    this.#logger.info({ reason }, "scheduler ended");
    this.#end.resolve({ ...end, locksAreHeld });
  }
}
