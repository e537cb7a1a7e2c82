// `serve` answers the requests on one connection, one at a time and in order, as Dask's servers do. `RpcServer` is
// its loop, and `ActiveRequest` is the context that a handler receives.

import {
  AcmeError,
  encodePlainError,
  isAcmeError,
  type Pickled,
  type Serialized,
  WireFormatError,
  type WireMap,
  type WireValue,
} from "@acme/protocol";
import { ConnectionClosedError } from "../errors.js";
import type { Connection } from "../types.js";
import { errorReply } from "./error-reply.js";
import { RequestRefusedError } from "./parked-replies.js";
import type { RpcContext, RpcHandler, RpcHandlers, ServeOptions } from "./rpc-types.js";

/** Why serving stopped: the connection closed, or a handler took it over. */
export type ServeEnd = "closed" | "taken-over";

/**
 * The message with which a caller stops waiting and asks for an immediate reply. It is sent on the same
 * connection as the request, so it always arrives after the request. Older servers ignore it.
 */
export const withdrawMessage = { op: "withdraw", reply: false } as const;

const isWithdrawal = (message: WireValue): boolean =>
  message instanceof Map && message.get("op") === withdrawMessage.op;

/**
 * Serves requests until the connection closes or a handler takes it over.
 *
 * @param connection - a new connection from `listen`, which no other code may read
 * @param handlers - one per op, except for the built-in `close`. An unknown op gets an uncaught-error
 *   reply.
 * @returns why serving stopped. A misbehaving peer never causes a rejection.
 * @example
 * ```ts
 * const listener = await listen("tcp://127.0.0.1:0", {
 *   onConnection: (connection) => void serve(connection, { ping: () => "pong" }),
 * });
 * ```
 */
export function serve(
  connection: Connection,
  handlers: RpcHandlers,
  options: ServeOptions = {},
): Promise<ServeEnd> {
  return new RpcServer(connection, handlers, options).run();
}

class RpcServer {
  readonly #connection: Connection;
  readonly #findHandler: (op: string) => RpcHandler | undefined;
  readonly #encodeError: (error: unknown) => Serialized | Pickled;
  readonly #options: ServeOptions;
  readonly #disconnectController = new AbortController();
  /** The next message, if the previous handler already started reading it in `withdrawn()`. */
  #readAhead: Promise<WireValue> | undefined;

  constructor(connection: Connection, handlers: RpcHandlers, options: ServeOptions) {
    this.#connection = connection;
    this.#findHandler = handlerLookup(handlers);
    const { encodeError } = options;
    this.#encodeError = (error) =>
      encodeError === undefined ? encodePlainError(error) : encodeError(error, connection);
    this.#options = options;
  }

  async run(): Promise<ServeEnd> {
    void this.#connection.closed.then((info) =>
      this.#disconnectController.abort(new Error(info.reason)),
    );
    try {
      for (;;) {
        const message = await (this.#readAhead ?? this.#connection.read());
        this.#readAhead = undefined;
        // Ignore an acknowledgement or withdrawal of a request that has already been answered.
        if (message === "OK" || isWithdrawal(message)) continue;
        const end = await this.#answer(readRequest(message));
        if (end !== undefined) return end;
      }
    } catch (error) {
      if (!(error instanceof ConnectionClosedError)) this.#sendError(error);
      return "closed";
    }
  }

  async #answer(request: ParsedRequest): Promise<ServeEnd | undefined> {
    if (request.op === "close") {
      if (request.reply) this.#connection.send("OK");
      await this.#connection.close({ reason: "the peer asked for it" });
      return "closed";
    }
    const activeRequest = new ActiveRequest(this.#connection, this.#disconnectController.signal);
    const reply = await this.#handle(request, activeRequest);
    this.#readAhead = activeRequest.readAhead;
    if (activeRequest.takenOver) return this.#finishTakeover(activeRequest);
    if (request.reply) this.#reply(request, reply);
    if (request.close) {
      await this.#connection.close({ reason: "the peer asked for it with its request" });
      activeRequest.failAck();
      return "closed";
    }
    await activeRequest.settleAck();
    return undefined;
  }

  async #handle(request: ParsedRequest, activeRequest: ActiveRequest): Promise<WireValue | object> {
    try {
      const handler = this.#findHandler(request.op);
      if (handler === undefined) throw new UnknownOpError(request.op);
      return (await handler(request.fields, activeRequest)) ?? null;
    } catch (error) {
      activeRequest.fail();
      // Do not log the timeout of a request that can be withdrawn. Such timeouts are routine for clients
      // that poll an empty queue.
      const isTimeout = error instanceof RequestRefusedError && error.raises === "TimeoutError";
      if (!isTimeout || activeRequest.readAhead === undefined) this.#logFailure(request.op, error);
      return errorReply(error, this.#encodeError);
    }
  }

  /** Finishes a takeover. Aborts the connection if the handler failed, since nothing else would close it. */
  #finishTakeover(activeRequest: ActiveRequest): ServeEnd {
    if (!activeRequest.failed) return "taken-over";
    this.#connection.abort("its handler failed after taking the connection over");
    return "closed";
  }

  /** Sends a reply. If it cannot be encoded, sends an error instead, so that the caller does not wait forever. */
  #reply(request: ParsedRequest, reply: WireValue | object): void {
    try {
      this.#connection.send(reply);
    } catch (error) {
      if (!isAcmeError(error, "WIRE_FORMAT")) throw error;
      this.#logFailure(request.op, error);
      this.#connection.send(errorReply(error, this.#encodeError));
    }
  }

  #sendError(error: unknown): void {
    if (!(error instanceof AcmeError)) throw error;
    // The connection has already closed and logged the error, because its send queue was full.
    if (!this.#connection.isOpen) return;
    this.#connection.abort(error.message);
    const { peerAddress } = this.#connection;
    const message = `closed the connection with ${peerAddress}: ${error.message}`;
    this.#options.onLog?.({ level: "warn", event: "bad-request", message, peerAddress, error });
  }

  #logFailure(op: string, caught: unknown): void {
    const { peerAddress } = this.#connection;
    const error = caught instanceof Error ? caught : new Error(String(caught));
    const message = `${op.slice(0, 100)} from ${peerAddress} failed: ${error.message}`;
    this.#options.onLog?.({ level: "warn", event: "request-failed", message, peerAddress, error });
  }
}

/** One request while it is being handled. */
class ActiveRequest implements RpcContext {
  readonly connection: Connection;
  readonly peerAddress: string;
  readonly signal: AbortSignal;
  takenOver = false;
  failed = false;
  readAhead: Promise<WireValue> | undefined;
  #onAck: ((confirmed: boolean) => void) | undefined;

  constructor(connection: Connection, signal: AbortSignal) {
    this.connection = connection;
    this.peerAddress = connection.peerAddress;
    this.signal = signal;
  }

  takeOver(): Connection {
    this.takenOver = true;
    return this.connection;
  }

  expectAck(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#onAck = resolve;
    });
  }

  withdrawn(): Promise<boolean> {
    this.readAhead = this.connection.read();
    return this.readAhead.then(isWithdrawal, () => false);
  }

  fail(): void {
    this.failed = true;
    this.failAck();
  }

  failAck(): void {
    this.#onAck?.(false);
    this.#onAck = undefined;
  }

  async settleAck(): Promise<void> {
    if (this.#onAck === undefined) return;
    let message: WireValue;
    try {
      message = await this.connection.read();
    } catch (error) {
      this.failAck();
      throw error;
    }
    if (message !== "OK") {
      this.failAck();
      throw new WireFormatError('expected the bare "OK" that confirms the reply before');
    }
    this.#onAck(true);
  }
}

interface ParsedRequest {
  op: string;
  reply: boolean;
  close: boolean;
  fields: WireMap;
}

function readRequest(message: WireValue): ParsedRequest {
  const op = message instanceof Map ? (message.get("op") as WireValue | undefined) : undefined;
  if (!(message instanceof Map) || typeof op !== "string") {
    throw new WireFormatError("a request must be a map with an op");
  }
  const fields: WireMap = message;
  return { op, reply: fields.get("reply") !== false, close: fields.get("close") === true, fields };
}

function handlerLookup(handlers: RpcHandlers): (op: string) => RpcHandler | undefined {
  if (handlers instanceof Map) return (op) => handlers.get(op);
  const table = new Map(Object.entries(handlers as Readonly<Record<string, RpcHandler>>));
  return (op) => table.get(op);
}

/** The server has no handler for the requested operation. */
class UnknownOpError extends AcmeError {
  readonly code = "UNKNOWN_OP";

  constructor(op: string) {
    super(
      `unknown op ${JSON.stringify(op.slice(0, 100))}: this server has no handler of that name`,
    );
  }
}
