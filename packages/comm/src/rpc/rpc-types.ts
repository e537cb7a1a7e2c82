// The types of RPC handlers and call options, used by rpc-server.ts and rpc-pool.ts.
import type { Pickled, Serialized, WireMap, WireValue } from "@acme/protocol";
import type { Connection, OnLog } from "../types.js";

/** The context that a handler receives with each request. */
export interface RpcContext {
  readonly connection: Connection;
  readonly peerAddress: string;
  /** Aborts when the connection closes, after which the reply cannot be delivered. */
  readonly signal: AbortSignal;
  /**
   * Stops serving requests and gives the connection to the handler, which usually turns it into a
   * {@link Stream}. The handler must send its own reply; its return value is ignored.
   */
  takeOver(): Connection;
  /**
   * Expects the caller to acknowledge the reply with a bare "OK" before its next request, as in Dask's
   * get_data. Resolves to whether the acknowledgement arrived.
   */
  expectAck(): Promise<boolean>;
  /**
   * Resolves to true if the caller withdraws this request, which asks for an immediate reply. The reply may
   * already have been sent by then. Resolves to false when the caller sends another request or disconnects.
   * Call it at most once per request.
   */
  withdrawn(): Promise<boolean>;
}

/** Answers one op. A thrown error becomes dask's uncaught-error reply. */
export type RpcHandler = (request: WireMap, context: RpcContext) => RpcReply | Promise<RpcReply>;

/** Any message; undefined is sent as nil. */
export type RpcReply = WireValue | object | undefined;

export type RpcHandlers = ReadonlyMap<string, RpcHandler> | Readonly<Record<string, RpcHandler>>;

export interface ServeOptions {
  /** Encodes a handler's error for the reply. The default includes its name, message and stack. */
  encodeError?: ((error: unknown, peer: Connection) => Serialized | Pickled) | undefined;
  onLog?: OnLog | undefined;
}

export interface CallOptions {
  /** Timeout for the whole call, including the wait for a connection; default: none. */
  timeoutMs?: number | undefined;
  /** Times out only after this long without any bytes sent or received. Suits large values and slow links. */
  stallMs?: number | undefined;
  signal?: AbortSignal | undefined;
  /** Whether to acknowledge a reply whose status is "OK" with a bare "OK", as Dask's get_data requires. */
  acknowledge?: boolean | undefined;
  /**
   * Whether a timeout or abort withdraws the request instead of dropping its connection, so that a
   * successful reply is still returned. Use it when the reply must not be lost. Dask's servers do not
   * support withdrawal, so connections to them are still dropped.
   */
  withdraw?: boolean | undefined;
}
