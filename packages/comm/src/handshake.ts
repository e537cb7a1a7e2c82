// Dask's handshake: the first message of a connection, which both sides send at the same time. We offer no
// compression, so peers never compress their messages to us.
import {
  acmeProtocol,
  isAcmeError,
  otherReleaseText,
  release,
  type WireValue,
} from "@acme/protocol";
import { ConnectionClosedError, HandshakeError, TlsRequiredError } from "./errors.js";
import type { Connection } from "./types.js";

const wrongProtocolText =
  "the peer does not speak dask's protocol; is it the port of another program, or one " +
  "for http such as a dashboard's?";

/** Our handshake: Dask's fields, and acme's mark and release, which Dask ignores. */
const localHandshake = {
  compression: null,
  python: [3, 11, 2],
  "pickle-protocol": 5,
  acme: acmeProtocol,
  "acme-release": release,
};

export interface HandshakeOptions {
  /** How long to wait for the peer's handshake. */
  readonly timeoutMs: number;
  /** Returns a likely reason why the peer disconnected without answering, for the error message. */
  readonly explainDisconnect?: (() => string) | undefined;
}

/**
 * Sends our handshake and waits for the peer's. Aborts the connection on failure.
 *
 * @param connection - a new connection
 * @param address - the peer's address, for error messages
 * @returns the peer's release of acme, or undefined for Dask
 * @throws HandshakeError; TlsRequiredError if the peer answers in TLS
 */
export async function performHandshake(
  connection: Connection,
  address: string,
  { timeoutMs, explainDisconnect }: HandshakeOptions,
): Promise<string | undefined> {
  const timeoutText = `no answer within ${timeoutMs} ms; is it a dask or acme address?`;
  // Timers run before sockets are read, so poll once more: the answer may have arrived while we were
  // stalled.
  let finalPoll: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    finalPoll = setImmediate(() => connection.abort(timeoutText));
  }, timeoutMs);
  try {
    connection.send(localHandshake);
    return releaseOf(await connection.read(), address);
  } catch (error) {
    connection.abort("handshake failed");
    if (!(error instanceof ConnectionClosedError)) throw error;
    if (isAcmeError(error.cause, "TLS_EXPECTED")) {
      throw new TlsRequiredError(address, error.reason, { cause: error });
    }
    throw toHandshakeError(
      error,
      address,
      error.reason === timeoutText ? undefined : explainDisconnect?.(),
    );
  } finally {
    clearTimeout(timer);
    clearImmediate(finalPoll);
  }
}

function toHandshakeError(
  error: ConnectionClosedError,
  address: string,
  hint?: string,
): HandshakeError {
  const speaksOther =
    isAcmeError(error.cause, "LIMIT_EXCEEDED") || isAcmeError(error.cause, "WIRE_FORMAT");
  const reason = speaksOther ? wrongProtocolText : error.reason;
  const message = hint === undefined ? reason : `${reason}; ${hint}`;
  return new HandshakeError(address, message, { cause: error, speaksOther });
}

function releaseOf(hello: WireValue, address: string): string | undefined {
  const fields = hello instanceof Map ? hello : new Map<unknown, unknown>();
  if (typeof fields.get("pickle-protocol") !== "number")
    throw new HandshakeError(address, "its first message is not a dask handshake; check the port");
  return fields.has("acme") ? String(fields.get("acme-release") ?? "0.5.0 or older") : undefined;
}

/**
 * Returns why a client or worker must not register over this connection, if its scheduler is of another
 * release. Single requests stay allowed, so that a cluster can still be stopped after an upgrade.
 *
 * @example
 * ```ts
 * const refusal = releaseRefusal(await connect(address), "worker");
 * ```
 */
export const releaseRefusal = (
  { peerRelease = release }: Connection,
  role: "client" | "worker",
): string | undefined =>
  peerRelease === release ? undefined : otherReleaseText(role, release, peerRelease);
