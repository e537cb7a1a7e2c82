// The worker's connection to its scheduler: registers, then a stream; connects again when it is
// lost, until it is closed. Numbers the connections; what a loss means, the core decides.
import { setTimeout as sleep } from "node:timers/promises";
import { type Connection, connect, type OnLog, type Security, Stream } from "@acme/comm";
import {
  AcmeError,
  acmeProtocol,
  computeTasks,
  isAcmeError,
  type SchedulerToWorker,
  schedulerToWorker,
  tasksFinished,
  type WireMap,
  type WireValue,
  type WorkerToScheduler,
} from "@acme/protocol";
import type { WorkerEvent } from "../core/events.js";
import { exitCodes, shellLimits } from "../limits.js";

/** The scheduler answered, but does not want this worker. */
export class RegistrationError extends AcmeError {
  readonly code = "REGISTRATION_REFUSED";
}

/** There was no scheduler for as long as the worker was to wait for one. */
export class SchedulerLostError extends AcmeError {
  readonly code = "SCHEDULER_LOST";
}

/** What a worker has to know of its scheduler to introduce itself. */
export interface SchedulerKind {
  /** One of ours; dask's takes its own fields and no others. */
  readonly isAcme: boolean;
  /** Versions of the packages of a scheduler of dask's. */
  readonly packages: unknown;
}

interface SchedulerLinkOptions {
  address: string | Promise<string>;
  /** Says where it is when it has moved. */
  contactFile: string | undefined;
  security?: Security | undefined;
  allocate?: ((bytes: number) => Uint8Array) | undefined;
  /** How long to look for the scheduler at the start; null: without end. */
  deathTimeoutMs: number | null;
  /** The `register-worker` request as of now. */
  registration: (scheduler: SchedulerKind) => object;
  onEvent: (event: WorkerEvent) => void;
  /** After each registration. */
  onRegistered: () => void;
  onLog: OnLog;
  /** The scheduler refuses this worker: it cannot go on. */
  onRefused: (error: RegistrationError) => void;
}

export class SchedulerLink {
  readonly #options: SchedulerLinkOptions;
  readonly #closed = new AbortController();
  #keepAlive: NodeJS.Timeout | undefined;
  #stream: Stream | undefined;
  #link = 0;
  #address = "";
  /** The scheduler of this link has written in columns, so it reads them; earlier releases do not. */
  #hasColumns = false;

  constructor(options: SchedulerLinkOptions) {
    this.#options = options;
  }

  /** Where the scheduler is; empty until that is known. */
  get address(): string {
    return this.#address;
  }

  /**
   * Looks for the scheduler and registers.
   *
   * @throws RegistrationError, SchedulerLostError after the death timeout, ConnectError if closed
   *   meanwhile, and what makes every further try pointless
   */
  async start(): Promise<void> {
    this.#address = await this.#options.address;
    const giveUpMs = this.#options.deathTimeoutMs ?? Number.POSITIVE_INFINITY;
    await this.#untilRegistered(giveUpMs, shellLimits.firstWaitingMs);
    const beat = () => this.#stream?.push({ op: "keep-alive" });
    this.#keepAlive = setInterval(beat, shellLimits.keepAliveMs).unref();
  }

  /** @param mayWaitMs - so long may they wait for others to go along with them */
  send(messages: readonly WorkerToScheduler[], mayWaitMs: number): void {
    if (messages.length === 0) return;
    const written = this.#hasColumns ? tasksFinished.fold(messages) : messages;
    if (mayWaitMs > 0) this.#stream?.pushLate(written, mayWaitMs);
    else this.#stream?.send(written);
  }

  /** Drops the connection, which makes the worker register anew. */
  reconnect(): void {
    this.#stream?.connection.abort("the worker registers anew");
  }

  /** A scheduler that is suspended, or whose node is lost, closes no connection when another replaces it. */
  async followIfMoved(): Promise<void> {
    const [address, link] = [this.#address, this.#link];
    await this.#locate();
    if (this.#address !== address && this.#link === link) this.reconnect();
  }

  /** Sends what was pushed, then ends for good. */
  async close(reason: string): Promise<void> {
    this.#closed.abort();
    clearInterval(this.#keepAlive);
    await this.#stream?.close({ reason });
  }

  async #untilRegistered(giveUpMs: number, firstWaitingMs: number): Promise<void> {
    const sinceMs = performance.now();
    let pauseMs: number = shellLimits.reconnectMinMs;
    let sayAtMs = sinceMs + firstWaitingMs;
    for (;;) {
      const leftMs = giveUpMs - (performance.now() - sinceMs);
      try {
        await this.#registerUnlessMoved(leftMs);
        return;
      } catch (error) {
        if (this.#closed.signal.aborted || !mayPass(error)) throw error;
        if (performance.now() - sinceMs + pauseMs >= giveUpMs) {
          const lost = `No scheduler at ${this.#address} for ${giveUpMs / 1000} s`;
          throw new SchedulerLostError(`${lost}: ${error.message}`, { cause: error });
        }
        if (performance.now() >= sayAtMs) {
          sayAtMs = performance.now() + shellLimits.stillWaitingMs;
          this.#log("no-scheduler", `waiting for the scheduler: ${error.message}`);
        }
      }
      await sleep(pauseMs, undefined, { signal: this.#closed.signal });
      await this.#locate();
      pauseMs = Math.min(pauseMs * 2, shellLimits.reconnectMaxMs);
    }
  }

  async #locate(): Promise<void> {
    const { contactFile } = this.#options;
    if (contactFile === undefined) return;
    const { readContactFile } = await import("@acme/credentials");
    try {
      this.#address = readContactFile(contactFile).address;
    } catch (error) {
      // While there is none, the last address is as good as any.
      if (!isAcmeError(error)) throw error;
    }
  }

  /** An attempt on a lost node or a suspended process lasts long, and is given up when the scheduler has moved. */
  async #registerUnlessMoved(withinMs: number): Promise<void> {
    const address = this.#address;
    const moved = new AbortController();
    const look = async () => {
      await this.#locate();
      if (this.#address !== address) moved.abort();
    };
    const looking = setInterval(() => void look(), shellLimits.silentSchedulerMs).unref();
    try {
      await this.#register(withinMs, AbortSignal.any([this.#closed.signal, moved.signal]));
    } catch (error) {
      if (!moved.signal.aborted || this.#closed.signal.aborted) throw error;
      clearInterval(looking);
      await this.#registerUnlessMoved(withinMs);
    } finally {
      clearInterval(looking);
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
      const kind = await kindOf(connection, timeoutMs);
      connection.send(this.#options.registration(kind));
      const reply = await answerWithin(connection, timeoutMs);
      this.#open(connection, accepted(reply, address));
    } catch (error) {
      connection.abort("the registration failed");
      throw error;
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  #open(connection: Connection, reply: WireMap): void {
    this.#link += 1;
    this.#hasColumns = false;
    const link = this.#link;
    const seconds = reply.get("heartbeat-interval");
    const workers = reply.get("workers");
    const warning = reply.get("warning");
    // Dask's scheduler always sends one, if only an empty text.
    if (typeof warning === "string" && warning !== "") this.#log("versions-differ", warning);
    this.#stream = new Stream(connection, {
      onBatch: (batch) => this.#receive(link, batch),
      onClose: ({ reason }) => {
        this.#options.onEvent({ type: "disconnected", link, reason });
        if (!this.#closed.signal.aborted) void this.#comeBack();
      },
      onLog: this.#options.onLog,
    });
    this.#options.onEvent({
      type: "connected",
      link,
      acme: reply.get("acme") === acmeProtocol,
      heartbeatIntervalMs: typeof seconds === "number" ? seconds * 1000 : 1000,
      workers: typeof workers === "number" ? workers : undefined,
    });
    this.#options.onRegistered();
  }

  /** How long to go on trying is the core's decision, which closes this then. */
  async #comeBack(): Promise<void> {
    try {
      await sleep(shellLimits.reconnectMinMs, undefined, { signal: this.#closed.signal });
      await this.#locate();
      // The core has said that the scheduler is gone, if anybody is to hear it.
      await this.#untilRegistered(Number.POSITIVE_INFINITY, shellLimits.stillWaitingMs);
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
          this.#hasColumns = true;
          computeTasks.unfold(map, messages);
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

/** Asks a scheduler of dask's what it will compare; ours needs no question. */
async function kindOf(connection: Connection, timeoutMs: number): Promise<SchedulerKind> {
  if (connection.isAcmePeer) return { isAcme: true, packages: undefined };
  connection.send({ op: "versions", reply: true });
  const versions = await answerWithin(connection, timeoutMs);
  return {
    isAcme: false,
    packages: versions instanceof Map ? (versions.get("packages") as unknown) : undefined,
  };
}

/** Failures that another try may not meet: nobody there yet, or gone in between. */
function mayPass(error: unknown): error is AcmeError {
  return (
    isAcmeError(error, "CONNECT_FAILED") ||
    isAcmeError(error, "HANDSHAKE_FAILED") ||
    isAcmeError(error, "CONNECTION_CLOSED")
  );
}

async function answerWithin(connection: Connection, timeoutMs: number): Promise<WireValue> {
  const timer = setTimeout(() => connection.abort("no answer to the registration"), timeoutMs);
  try {
    return await connection.read();
  } finally {
    clearTimeout(timer);
  }
}

function accepted(reply: WireValue, address: string): WireMap {
  if (reply instanceof Map && reply.get("status") === "OK") return reply;
  const message = reply instanceof Map ? reply.get("message") : undefined;
  const why = typeof message === "string" ? message : "it gave no reason";
  throw new RegistrationError(`The scheduler at ${address} refused this worker: ${why}`);
}

/** @throws the error itself if it is a mistake of the program */
export function exitCodeOf(error: unknown): number {
  if (!isAcmeError(error)) throw error;
  return error.code === "SCHEDULER_LOST" ? exitCodes.schedulerLost : exitCodes.refused;
}
