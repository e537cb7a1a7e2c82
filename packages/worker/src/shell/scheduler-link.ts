// The worker's connection to the scheduler. It registers, streams messages, and reconnects until it is
// closed. Connections are numbered, and the core (the worker's state machine) decides how to react to a
// loss.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Connection,
  connect,
  type OnLog,
  releaseRefusal,
  type Security,
  Stream,
} from "@acme/comm";
import {
  AcmeError,
  acmeProtocol,
  computeTasks,
  isAcmeError,
  isConnectionError,
  type SchedulerToWorker,
  schedulerToWorker,
  tasksFinished,
  type WireMap,
  type WireValue,
  type WorkerToScheduler,
} from "@acme/protocol";
import type { WorkerEvent } from "../core/events.js";
import { exitCodes, shellLimits } from "../limits.js";

/** The scheduler refused to register this worker. */
export class RegistrationError extends AcmeError {
  readonly code = "REGISTRATION_REFUSED";
}

/** No scheduler could be reached within the death timeout. */
export class SchedulerLostError extends AcmeError {
  readonly code = "SCHEDULER_LOST";
}

/** The facts about a scheduler that determine the registration message. */
export interface SchedulerKind {
  /** Whether it is an acme scheduler. Dask's scheduler rejects acme's additional fields. */
  readonly isAcme: boolean;
  /** The package versions of a Dask scheduler. */
  readonly packages: unknown;
}

interface SchedulerLinkOptions {
  address: string | Promise<string>;
  /** The file from which to read the new address if the scheduler moves. */
  contactFile: string | undefined;
  security?: Security | undefined;
  allocate?: ((bytes: number) => Uint8Array) | undefined;
  /** How long to wait for the scheduler at startup, or null to wait forever. */
  deathTimeoutMs: number | null;
  /** Builds the `register-worker` request from the current state. */
  registration: (scheduler: SchedulerKind) => object;
  onEvent: (event: WorkerEvent) => void;
  /** Called after each registration. */
  onRegistered: () => void;
  onLog: OnLog;
  /** Called if the scheduler refuses a reconnection, which is fatal. */
  onRefused: (error: RegistrationError) => void;
}

/** One per worker. Call `start` once, then `send` until `close`. It outlives its individual connections. */
export class SchedulerLink {
  readonly #options: SchedulerLinkOptions;
  readonly #closed = new AbortController();
  #keepAlive: NodeJS.Timeout | undefined;
  #stream: Stream | undefined;
  /** The number of the current connection. Events carry it, so that the core can ignore those of an old one. */
  #link = 0;
  #address = "";
  /** Whether the scheduler reads columnar messages. Dask's does not. */
  #hasColumns = false;
  /** The numbers that the scheduler has given to the slots. Dask's gives none. */
  slotNumbers: readonly number[] = [];

  constructor(options: SchedulerLinkOptions) {
    this.#options = options;
  }

  /** The scheduler's address, or an empty string until it is known. */
  get address(): string {
    return this.#address;
  }

  /**
   * Connects to the scheduler and registers, retrying as needed.
   *
   * @throws RegistrationError, SchedulerLostError after the death timeout, ConnectError if the link is
   *   closed meanwhile, or any other error that a retry cannot fix
   */
  async start(): Promise<void> {
    this.#address = await this.#options.address;
    const giveUpMs = this.#options.deathTimeoutMs ?? Number.POSITIVE_INFINITY;
    await this.#registerWithRetry(giveUpMs, shellLimits.firstWaitingMs);
    const sendKeepAlive = () => this.#stream?.push({ op: "keep-alive" });
    this.#keepAlive = setInterval(sendKeepAlive, shellLimits.keepAliveMs).unref();
  }

  /** @param maxDelayMs - how long the messages may be delayed for batching */
  send(messages: readonly WorkerToScheduler[], maxDelayMs: number): void {
    if (messages.length === 0) return;
    const outgoing = this.#hasColumns ? tasksFinished.pack(messages) : messages;
    if (maxDelayMs > 0) this.#stream?.pushLate(outgoing, maxDelayMs);
    else this.#stream?.send(outgoing);
  }

  /** Drops the connection, which makes the worker register anew. */
  reconnect(): void {
    this.#stream?.connection.abort("the worker registers anew");
  }

  /**
   * Reconnects if the contact file has changed. A suspended or unreachable scheduler never closes its
   * connections.
   */
  async reconnectIfMoved(): Promise<void> {
    const [address, link] = [this.#address, this.#link];
    await this.#refreshAddress();
    if (this.#address !== address && this.#link === link) this.reconnect();
  }

  /** Flushes pending messages and closes the link permanently. */
  async close(reason: string): Promise<void> {
    this.#closed.abort();
    clearInterval(this.#keepAlive);
    await this.#stream?.close({ reason });
  }

  async #registerWithRetry(giveUpMs: number, firstWaitingMs: number): Promise<void> {
    const sinceMs = performance.now();
    let pauseMs: number = shellLimits.reconnectMinMs;
    let warnAtMs = sinceMs + firstWaitingMs;
    for (;;) {
      const remainingMs = giveUpMs - (performance.now() - sinceMs);
      try {
        await this.#registerUnlessMoved(remainingMs);
        return;
      } catch (error) {
        if (this.#closed.signal.aborted || !isConnectionError(error)) throw error;
        if (performance.now() - sinceMs + pauseMs >= giveUpMs) {
          const summary = `No scheduler at ${this.#address} for ${giveUpMs / 1000} s`;
          throw new SchedulerLostError(`${summary}: ${error.message}`, { cause: error });
        }
        if (performance.now() >= warnAtMs) {
          warnAtMs = performance.now() + shellLimits.waitingMessageMs;
          this.#log("no-scheduler", `waiting for the scheduler: ${error.message}`);
        }
      }
      await sleep(pauseMs, undefined, { signal: this.#closed.signal });
      await this.#refreshAddress();
      pauseMs = Math.min(pauseMs * 2, shellLimits.reconnectMaxMs);
    }
  }

  async #refreshAddress(): Promise<void> {
    const { contactFile } = this.#options;
    if (contactFile === undefined) return;
    const { readContactFile } = await import("@acme/credentials");
    try {
      this.#address = readContactFile(contactFile).address;
    } catch (error) {
      // Keep the last address while the contact file is unreadable.
      if (!isAcmeError(error)) throw error;
    }
  }

  /** Registers, and starts over if the address changes, since an attempt on an unresponsive scheduler takes long. */
  async #registerUnlessMoved(withinMs: number): Promise<void> {
    const address = this.#address;
    const moved = new AbortController();
    const checkAddress = async () => {
      await this.#refreshAddress();
      if (this.#address !== address) moved.abort();
    };
    const addressTimer = setInterval(() => void checkAddress(), shellLimits.addressCheckMs).unref();
    try {
      await this.#register(withinMs, AbortSignal.any([this.#closed.signal, moved.signal]));
    } catch (error) {
      if (!moved.signal.aborted || this.#closed.signal.aborted) throw error;
      clearInterval(addressTimer);
      await this.#registerUnlessMoved(withinMs);
    } finally {
      clearInterval(addressTimer);
    }
  }

  async #register(withinMs: number, signal: AbortSignal): Promise<void> {
    const { security, allocate, onLog } = this.#options;
    const address = this.#address;
    const timeoutMs = Math.min(shellLimits.registerTimeoutMs, Math.max(withinMs, 1));
    const connection = await connect(address, { security, allocate, onLog, signal, timeoutMs });
    const stop = () => connection.abort("the worker ends");
    signal.addEventListener("abort", stop, { once: true });
    try {
      const refusal = releaseRefusal(connection, "worker");
      if (refusal !== undefined)
        throw new RegistrationError(`${address} was not joined: ${refusal}`);
      const kind = await identifyScheduler(connection, timeoutMs);
      connection.send(this.#options.registration(kind));
      const reply = await readReplyWithin(connection, timeoutMs);
      this.#open(connection, checkRegistration(reply, address));
    } catch (error) {
      connection.abort("the registration failed");
      throw error;
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  #open(connection: Connection, reply: WireMap): void {
    this.#link += 1;
    this.#hasColumns = connection.isAcmePeer;
    this.slotNumbers = (reply.get("slot_numbers") as number[] | undefined) ?? [];
    const link = this.#link;
    const heartbeatS = reply.get("heartbeat-interval");
    const workers = reply.get("workers");
    const warning = reply.get("warning");
    // Dask's scheduler always sends this field, even if it is empty.
    if (typeof warning === "string" && warning !== "") this.#log("versions-differ", warning);
    this.#stream = new Stream(connection, {
      onBatch: (batch) => this.#receive(link, batch),
      onClose: ({ reason }) => {
        this.#options.onEvent({ type: "disconnected", link, reason });
        if (!this.#closed.signal.aborted) void this.#reconnect();
      },
      onLog: this.#options.onLog,
    });
    this.#options.onEvent({
      type: "connected",
      link,
      acme: reply.get("acme") === acmeProtocol,
      heartbeatIntervalMs: typeof heartbeatS === "number" ? heartbeatS * 1000 : 1000,
      workers: typeof workers === "number" ? workers : undefined,
    });
    this.#options.onRegistered();
  }

  /** Reconnects indefinitely. The core enforces the timeout by closing this link. */
  async #reconnect(): Promise<void> {
    try {
      await sleep(shellLimits.reconnectMinMs, undefined, { signal: this.#closed.signal });
      await this.#refreshAddress();
      // Delay the first "waiting" message, because the core already logs the loss.
      await this.#registerWithRetry(Number.POSITIVE_INFINITY, shellLimits.waitingMessageMs);
    } catch (error) {
      if (this.#closed.signal.aborted) return;
      if (!isAcmeError(error)) throw error;
      this.#options.onRefused(
        error instanceof RegistrationError
          ? error
          : new RegistrationError(error.message, { cause: error }),
      );
    }
  }

  #receive(link: number, batch: readonly WireMap[]): void {
    const messages: SchedulerToWorker[] = [];
    try {
      for (const map of batch) {
        if (map.get("op") === computeTasks.op) {
          computeTasks.unpack(map, messages);
          continue;
        }
        const message = schedulerToWorker.read(map);
        if (message.op !== null) messages.push(message);
        else this.#log("unknown-op", `ignored unknown op ${JSON.stringify(message.name)}`);
      }
    } catch (error) {
      if (!isAcmeError(error)) throw error;
      this.#log("bad-message", `cannot read what the scheduler sent: ${error.message}`);
      this.reconnect();
      return;
    }
    if (messages.length > 0) this.#options.onEvent({ type: "scheduler-messages", link, messages });
  }

  #log(event: string, message: string): void {
    const peerAddress = this.#address;
    this.#options.onLog({ level: "warn", event, message, peerAddress });
  }
}

/** Identifies the scheduler, and asks a Dask scheduler for its package versions. */
async function identifyScheduler(
  connection: Connection,
  timeoutMs: number,
): Promise<SchedulerKind> {
  if (connection.isAcmePeer) return { isAcme: true, packages: undefined };
  connection.send({ op: "versions", reply: true });
  const versions = await readReplyWithin(connection, timeoutMs);
  return {
    isAcme: false,
    packages: versions instanceof Map ? (versions.get("packages") as unknown) : undefined,
  };
}

async function readReplyWithin(connection: Connection, timeoutMs: number): Promise<WireValue> {
  const timer = setTimeout(() => connection.abort("no answer to the registration"), timeoutMs);
  try {
    return await connection.read();
  } finally {
    clearTimeout(timer);
  }
}

function checkRegistration(reply: WireValue, address: string): WireMap {
  if (reply instanceof Map && reply.get("status") === "OK") return reply;
  const message = reply instanceof Map ? reply.get("message") : undefined;
  const reason = typeof message === "string" ? message : "it gave no reason";
  throw new RegistrationError(`The scheduler at ${address} refused this worker: ${reason}`);
}

/** Returns the exit code for a startup error. Rethrows errors that indicate a bug. */
export function startupExitCode(error: unknown): number {
  if (!isAcmeError(error)) throw error;
  return error.code === "SCHEDULER_LOST" ? exitCodes.schedulerLost : exitCodes.refused;
}
