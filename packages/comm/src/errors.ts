// The errors of connections and RPC calls. Each message says what happened, where, and what to do next.
// Programs should check `code`.
import { AcmeError } from "@acme/protocol";

/** Base class of errors that concern one address. */
abstract class AtAddressError extends AcmeError {
  readonly address: string;

  constructor(address: string, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.address = address;
  }
}

/** Thrown when an address is malformed or has an unknown scheme. */
export class AddressError extends AtAddressError {
  readonly code = "BAD_ADDRESS";

  constructor(address: string, reason: string) {
    super(
      address,
      `${reason}: ${JSON.stringify(address)}. Write it as scheme://host:port, with one of the ` +
        "schemes tcp, tls, ws, wss, inproc",
    );
  }
}

/** No connection could be made. */
export class ConnectError extends AtAddressError {
  readonly code = "CONNECT_FAILED";

  constructor(address: string, reason: string, options?: { cause?: unknown }) {
    super(address, `cannot connect to ${address}: ${reason}`, options);
  }
}

/** A listener could not be opened. */
export class ListenError extends AtAddressError {
  readonly code = "LISTEN_FAILED";

  constructor(address: string, reason: string, options?: { cause?: unknown }) {
    super(address, `cannot listen on ${address}: ${reason}`, options);
  }
}

/** The connection has ended; nothing can be sent or read any more. */
export class ConnectionClosedError extends AcmeError {
  readonly code = "CONNECTION_CLOSED";
  readonly peerAddress: string;
  readonly reason: string;

  constructor(peerAddress: string, reason: string, options?: { cause?: unknown }) {
    super(`connection with ${peerAddress} is closed: ${reason}`, options);
    this.peerAddress = peerAddress;
    this.reason = reason;
  }
}

/** Thrown when the peer does not complete Dask's handshake. */
export class HandshakeError extends AtAddressError {
  readonly code = "HANDSHAKE_FAILED";
  /** Whether the peer answered in a different protocol, in which case retrying cannot help. */
  readonly speaksOther: boolean;

  constructor(
    address: string,
    reason: string,
    options: { cause?: unknown; speaksOther?: boolean } = {},
  ) {
    super(address, `handshake with ${address} failed: ${reason}`, options);
    this.speaksOther = options.speaksOther ?? false;
  }
}

/** Encryption is required here, or certificates for it are missing. */
export class TlsRequiredError extends AtAddressError {
  readonly code = "TLS_REQUIRED";

  constructor(address: string, reason: string, options?: { cause?: unknown }) {
    super(address, `${address}: ${reason}`, options);
  }
}

/** The peer answered plaintext with TLS. The handshake converts this to a `TlsRequiredError`. */
export class TlsExpectedError extends AcmeError {
  readonly code = "TLS_EXPECTED";

  constructor() {
    super("it expects TLS: write tls:// or wss://, with the credentials of its cluster");
  }
}

/** Thrown when TLS negotiation fails. Retrying cannot help. */
export class TlsError extends AtAddressError {
  readonly code = "TLS_FAILED";

  constructor(address: string, reason: string, options?: { cause?: unknown }) {
    super(address, `no TLS with ${address}: ${reason}`, options);
  }
}

/** A call got no reply in time. Its connection was dropped; whether the peer acted is unknown. */
export class RpcTimeoutError extends AtAddressError {
  readonly code = "RPC_TIMEOUT";
  readonly op: string;
  readonly timeoutMs: number;

  constructor(address: string, op: string, timeoutMs: number) {
    super(
      address,
      `${address} did not answer ${op} within ${timeoutMs} ms: ` +
        "it may be busy or gone; call again or give a longer timeoutMs",
    );
    this.op = op;
    this.timeoutMs = timeoutMs;
  }
}

/** A call was aborted by its signal. Its connection was dropped. */
export class RpcAbortedError extends AtAddressError {
  readonly code = "RPC_ABORTED";
  readonly op: string;

  constructor(address: string, op: string, options?: { cause?: unknown }) {
    super(address, `the call of ${op} on ${address} was aborted by its signal`, options);
    this.op = op;
  }
}

/** A peer's description of an error in its handler. */
export interface RemoteFailure {
  readonly address: string;
  readonly op: string;
  /** The peer's error message, which may have several lines. */
  readonly remoteText: string;
  readonly remoteTraceback: string;
  /** The undecoded exception: a `Serialized`, or bytes if it came from Dask. */
  readonly exception: unknown;
}

/** Thrown when the peer's handler for a call has thrown. */
export class RpcError extends AtAddressError implements RemoteFailure {
  readonly code = "RPC_FAILED";
  readonly op: string;
  readonly remoteText: string;
  readonly remoteTraceback: string;
  readonly exception: unknown;

  constructor(failure: RemoteFailure) {
    super(failure.address, `${failure.op} failed on ${failure.address}: ${failure.remoteText}`);
    this.op = failure.op;
    this.remoteText = failure.remoteText;
    this.remoteTraceback = failure.remoteTraceback;
    this.exception = failure.exception;
  }
}
