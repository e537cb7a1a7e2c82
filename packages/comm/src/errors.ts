// Operating errors of connections and calls. Each message says what happened, where, and what to
// do next; `code` is what programs look at.
import { AcmeError } from "@acme/protocol";

/** What went wrong at one address. */
abstract class AtAddressError extends AcmeError {
  readonly address: string;

  constructor(address: string, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.address = address;
  }
}

/** An address cannot be read, or names a transport that does not exist. */
export class AddressError extends AtAddressError {
  readonly code = "BAD_ADDRESS";

  constructor(address: string, why: string) {
    super(
      address,
      `${why}: ${JSON.stringify(address)}. Write it as scheme://host:port, with one of the ` +
        "schemes tcp, tls, ws, wss, inproc",
    );
  }
}

/** No connection could be made. */
export class ConnectError extends AtAddressError {
  readonly code = "CONNECT_FAILED";

  constructor(address: string, why: string, options?: { cause?: unknown }) {
    super(address, `cannot connect to ${address}: ${why}`, options);
  }
}

/** A listener could not be opened. */
export class ListenError extends AtAddressError {
  readonly code = "LISTEN_FAILED";

  constructor(address: string, why: string, options?: { cause?: unknown }) {
    super(address, `cannot listen on ${address}: ${why}`, options);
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

/** The peer did not say hello as dask's peers do. */
export class HandshakeError extends AtAddressError {
  readonly code = "HANDSHAKE_FAILED";
  /** The peer answered in another protocol: trying again is of no use. */
  readonly speaksOther: boolean;

  constructor(
    address: string,
    why: string,
    options: { cause?: unknown; speaksOther?: boolean } = {},
  ) {
    super(address, `handshake with ${address} failed: ${why}`, options);
    this.speaksOther = options.speaksOther ?? false;
  }
}

/** Encryption is required here, or certificates for it are missing. */
export class TlsRequiredError extends AtAddressError {
  readonly code = "TLS_REQUIRED";

  constructor(address: string, why: string, options?: { cause?: unknown }) {
    super(address, `${address}: ${why}`, options);
  }
}

/** A peer answered in TLS what was no TLS; told to the handshake as a fault of the bytes. */
export class TlsExpectedError extends AcmeError {
  readonly code = "TLS_EXPECTED";

  constructor() {
    super("it expects TLS: write tls:// or wss://, with the credentials of its cluster");
  }
}

/** The two sides cannot agree on TLS; trying again is of no use. */
export class TlsError extends AtAddressError {
  readonly code = "TLS_FAILED";

  constructor(address: string, why: string, options?: { cause?: unknown }) {
    super(address, `no TLS with ${address}: ${why}`, options);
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

/** What a peer told about an error in its handler. */
export interface RemoteFailure {
  readonly address: string;
  readonly op: string;
  /** The peer's own words, one line or more. */
  readonly remoteText: string;
  readonly remoteTraceback: string;
  /** `Serialized` (or bytes, from dask) exception as received; opened by whoever can. */
  readonly exception: unknown;
}

/** The peer's handler of a call threw. */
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
