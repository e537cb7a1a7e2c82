// Dask's handshake: the first message of a connection, which both sides send at the same time. We offer no
// compression, so peers never compress their messages to us.
import { acmeProtocol, isAcmeError, type WireValue } from "@acme/protocol";
import { ConnectionClosedError, HandshakeError, TlsRequiredError } from "./errors.js";
import type { Connection } from "./types.js";

const wrongProtocolText =
  "the peer does not speak dask's protocol; is it the port of another program, or one " +
  "for http such as a dashboard's?";

/** Our handshake: Dask's fields, and acme's protocol version, which Dask ignores. */
const localHandshake = {
  compression: null,
  python: [3, 11, 2],
  "pickle-protocol": 5,
  acme: acmeProtocol,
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
 * @returns whether the peer speaks our version of acme's protocol
 * @throws HandshakeError; TlsRequiredError if the peer answers in TLS
 */
export async function performHandshake(
  connection: Connection,
  address: string,
  { timeoutMs, explainDisconnect }: HandshakeOptions,
): Promise<boolean> {
  const timeoutText = `no answer within ${timeoutMs} ms; is it a dask or acme address?`;
  // Timers run before sockets are read, so poll once more: the answer may have arrived while we were
  // stalled.
  let finalPoll: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    finalPoll = setImmediate(() => connection.abort(timeoutText));
  }, timeoutMs);
  try {
    connection.send(localHandshake);
    return isAcmePeer(await connection.read(), address);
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

function isAcmePeer(hello: WireValue, address: string): boolean {
  const fields = hello instanceof Map ? hello : new Map<unknown, unknown>();
  if (typeof fields.get("pickle-protocol") === "number") return fields.get("acme") === acmeProtocol;
  throw new HandshakeError(address, "its first message is not a dask handshake; check the port");
}
