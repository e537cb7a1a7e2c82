// Opens an outgoing connection on any transport and performs the handshake, with retries under one overall
// timeout. Callers handle reconnecting after a connection is lost. Corresponds to `connect` in Dask's
// distributed/comm/core.py.

import { setTimeout as delay } from "node:timers/promises";
import { type AcmeError, isAcmeError } from "@acme/protocol";
import { Timer } from "@acme/runtime";
import { type Address, formatAddress, parseAddress, resolveHost } from "./address.js";
import { ConnectError, HandshakeError } from "./errors.js";
import { performHandshake } from "./handshake.js";
import { commLimits } from "./limits.js";
import { MessageConnection } from "./message-connection.js";
import { connectInproc } from "./transports/inproc.js";
import { connectSocket } from "./transports/outgoing-socket.js";
import { checkSecurity, isEncrypted } from "./transports/security.js";
import {
  explainDisconnect,
  explainInvalidCertificate,
  tlsFailure,
} from "./transports/tls-errors.js";
import type { Connection, ConnectOptions, Security, Transport } from "./types.js";

/** The backoff between attempts follows Dask's, with jitter. */
const firstPauseMs = 10;
const pauseGrowth = 1.5;
const pauseMaxMs = 1000;

/**
 * Connects to an address and performs the handshake.
 *
 * @param address - `tcp://`, `tls://`, `ws://`, `wss://host:port` or `inproc://name`
 * @param options - the timeout, TLS credentials and an allocator for large frames
 * @throws ConnectError, HandshakeError, TlsRequiredError, TlsError, AddressError. On abort, throws the
 *   signal's reason if that is an acme error, and otherwise ConnectError.
 * @example
 * ```ts
 * const connection = await connect("tcp://127.0.0.1:8786", { timeoutMs: 5000 });
 * connection.send({ op: "identity" });
 * const identity = await connection.read();
 * await connection.close();
 * ```
 */
export async function connect(address: string, options: ConnectOptions = {}): Promise<Connection> {
  const parsed = parseAddress(address);
  checkSecurity(parsed, options.security);
  const attempt = new ConnectAttempt(address, options);
  try {
    let pauseMs = firstPauseMs;
    for (;;) {
      try {
        return await tryOnce(parsed, options, attempt.signal);
      } catch (error) {
        attempt.recordFailure(error);
        const mayRetry = error instanceof SlowHandshake || (options.retry && isRetryable(error));
        if (!mayRetry || attempt.isCertificateInvalid) throw attempt.failure();
      }
      await attempt.pause(pauseMs);
      pauseMs = Math.min(pauseMs * pauseGrowth, pauseMaxMs);
    }
  } finally {
    attempt.end();
  }
}

/** The time limit, the caller's signal and the last error of one `connect`. */
class ConnectAttempt {
  readonly signal: AbortSignal;
  readonly #address: string;
  /** Undefined unless the connection is encrypted. */
  readonly #security: Security | undefined;
  readonly #callerSignal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  readonly #timeout = new AbortController();
  readonly #timer: Timer;
  #lastError: unknown;

  constructor(address: string, options: ConnectOptions) {
    const { limits, signal } = options;
    this.#address = address;
    this.#security = isEncrypted(parseAddress(address)) ? options.security : undefined;
    this.#callerSignal = signal;
    this.#timeoutMs = options.timeoutMs ?? limits?.connectTimeoutMs ?? commLimits.connectTimeoutMs;
    this.#timer = new Timer(() => this.#timeout.abort(), this.#timeoutMs);
    this.signal = signal ? AbortSignal.any([signal, this.#timeout.signal]) : this.#timeout.signal;
  }

  /**
   * Records why an attempt failed, and throws if connecting was aborted or timed out. In that case the
   * error of the previous attempt is kept, because it is more informative.
   */
  recordFailure(error: unknown): void {
    if (!this.signal.aborted || this.#lastError === undefined) this.#lastError = error;
    if (this.signal.aborted) throw this.failure();
  }

  failure(): AcmeError {
    const cause = this.#lastError;
    if (this.#callerSignal?.aborted) {
      const reason: unknown = this.#callerSignal.reason;
      if (isAcmeError(reason)) return reason;
      return new ConnectError(this.#address, "the caller's signal aborted it", { cause: reason });
    }
    if (this.#timeout.signal.aborted) {
      const reason = `timed out after ${Math.round(this.#timeoutMs)} ms (${this.#explain(cause)})`;
      return new ConnectError(this.#address, reason, { cause });
    }
    if (isAcmeError(cause)) return cause;
    const tlsError = tlsFailure(this.#address, cause);
    return tlsError ?? new ConnectError(this.#address, this.#explain(cause), { cause });
  }

  /** Whether our own certificate is expired or not yet valid, so that retrying cannot help. */
  get isCertificateInvalid(): boolean {
    return this.#security !== undefined && explainInvalidCertificate(this.#security) !== undefined;
  }

  /**
   * Describes a failure. A reset may mean that our certificate was rejected, because Node's TLS servers
   * reject a certificate by disconnecting.
   */
  #explain(cause: unknown): string {
    const wasDisconnected = (cause as { code?: unknown }).code === "ECONNRESET";
    return wasDisconnected && this.#security !== undefined
      ? explainDisconnect(this.#security)
      : explainConnectError(cause);
  }

  async pause(pauseMs: number): Promise<void> {
    const jitteredMs = pauseMs * (0.5 + Math.random());
    await delay(jitteredMs, undefined, { signal: this.signal }).catch((error) =>
      this.recordFailure(error),
    );
  }

  end(): void {
    this.#timer.clear();
  }
}

const tlsHint = "if it expects tls, write tls:// or wss://";

/** The listener disconnected because the handshake was too slow. Unlike a rejected certificate, this is retried. */
class SlowHandshake extends Error {
  constructor(cause?: unknown) {
    super("the handshake timed out; is this machine or the other one overloaded?", { cause });
  }
}

async function tryOnce(
  parsed: Address,
  options: ConnectOptions,
  signal: AbortSignal,
): Promise<Connection> {
  signal.throwIfAborted();
  const { handshakeTimeoutMs: timeoutMs } = { ...commLimits, ...options.limits };
  const startMs = performance.now();
  // Guesses whether the listener's handshake timeout caused a disconnect. Half the timeout is enough,
  // because a stalled listener's timer may count from before the stall and so fire early.
  const isSlow = () => performance.now() - startMs >= timeoutMs / 2;
  const transport = await openTransport(parsed, options, signal).catch((error) => {
    throw /^(ECONNRESET|EPIPE)$/.test(error?.code) && isSlow() ? new SlowHandshake(error) : error;
  });
  const connection = new MessageConnection(transport, options);
  const address = formatAddress(parsed.scheme, parsed.host, parsed.port);
  const onAbort = (): void => connection.abort("connecting was aborted");
  signal.addEventListener("abort", onAbort, { once: true });
  try {
    const openMs = performance.now();
    connection.peerRelease = await performHandshake(connection, address, {
      timeoutMs,
      explainDisconnect: () =>
        isEncrypted(parsed) ? explainDisconnect(options.security) : tlsHint,
    });
    if (performance.now() - openMs < timeoutMs) return connection;
    // The listener's handshake has arrived, but the listener may have timed out waiting for ours.
    connection.abort("the handshake timed out");
    throw new SlowHandshake();
  } catch (error) {
    const wasDisconnected = error instanceof HandshakeError && !error.speaksOther;
    throw wasDisconnected && isSlow() && (await connection.closed).by !== "us"
      ? new SlowHandshake(error)
      : error;
  } finally {
    signal.removeEventListener("abort", onAbort);
  }
}

async function openTransport(
  parsed: Address,
  options: ConnectOptions,
  signal: AbortSignal,
): Promise<Transport> {
  if (parsed.scheme === "inproc") return connectInproc(parsed.host);
  const host = await raceWithAbort(resolveHost(parsed.host || "127.0.0.1"), signal);
  const address = { ...parsed, host };
  const isSocket = address.scheme === "tcp" || address.scheme === "tls";
  if (isSocket) return connectSocket(address, options, signal);
  // Loaded only when needed: few connections are websockets.
  const { connectWebSocket } = await import("./transports/ws-transport.js");
  return connectWebSocket(address, options, signal);
}

/** Rejects as soon as the signal aborts. Used for DNS lookups, which cannot be cancelled. */
function raceWithAbort<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    signal.addEventListener("abort", onAbort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
  });
}

function isRetryable(error: unknown): boolean {
  if (error instanceof HandshakeError) return !error.speaksOther;
  const code = (error as { code?: unknown }).code;
  return (
    code === "ECONNREFUSED" ||
    code === "ECONNRESET" ||
    code === "ETIMEDOUT" ||
    code === "CONNECT_FAILED"
  );
}

function explainConnectError(error: unknown): string {
  const { code, message } = error as { code?: unknown; message?: string };
  if (code === "ECONNREFUSED")
    return "nothing is listening there; is it running, is the port right?";
  if (typeof code === "string" && code.startsWith("HPE_")) {
    return "no websocket answers there; if it expects tls, write wss://";
  }
  return message ?? String(error);
}
