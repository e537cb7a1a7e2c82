// A pool of reusable connections for RPC calls to many servers. Each connection carries one call at a time. Start
// at `RpcPool.call`. `PoolSlots` keeps the idle connections and limits the total, and `ConnectLimiter` limits how
// many are being opened to one address at a time.

import { encodeMessage, LimitError, type WireMap, type WireValue } from "@acme/protocol";
import { Timer } from "@acme/runtime";
import { addTo } from "@acme/runtime/values";
import { connect } from "../connect.js";
import { ConnectionClosedError } from "../errors.js";
import { type CommLimits, commLimits } from "../limits.js";
import type { CommOptions, Connection } from "../types.js";
import { CallDeadline } from "./call-ending.js";
import { rpcErrorOf } from "./error-reply.js";
import { withdrawMessage } from "./rpc-server.js";
import type { CallOptions } from "./rpc-types.js";

export interface RpcPoolOptions extends CommOptions {
  /** Timeout for opening a connection; default `limits.connectTimeoutMs`. */
  connectTimeoutMs?: number | undefined;
}

/** A request: a map with an op, as an object or a Map. */
export type RpcRequest = { readonly op: string } | WireMap;

/**
 * Calls servers by address, opening connections on demand and reusing them. A call that times out or is
 * aborted drops its connection, because the next call would receive the late reply. The `withdraw` option
 * avoids this.
 *
 * @example
 * ```ts
 * const pool = new RpcPool();
 * const address = "tcp://127.0.0.1:8786";
 * const identity = await pool.call(address, { op: "identity" }, { timeoutMs: 5000 });
 * await pool.close();
 * ```
 */
export class RpcPool {
  readonly #options: RpcPoolOptions;
  readonly #slots: PoolSlots;
  readonly #connectLimiter: ConnectLimiter;
  readonly #limits: CommLimits;
  /** Abort controllers of connection attempts that have outlived their calls. */
  readonly #orphanedAttempts = new Set<AbortController>();

  constructor(options: RpcPoolOptions = {}) {
    this.#options = options;
    this.#limits = { ...commLimits, ...options.limits };
    this.#slots = new PoolSlots(this.#limits);
    this.#connectLimiter = new ConnectLimiter(this.#limits.poolConnecting);
  }

  /** Number of connections that are open or about to be opened. */
  get connectionCount(): number {
    return this.#slots.inUse;
  }

  /**
   * Sends a request and waits for its reply.
   *
   * @param address - the server's address
   * @param request - a map with an op. With `reply: false`, the call returns null without waiting.
   * @returns the decoded reply. A reply with `status: "error"` is returned, not thrown.
   * @throws RpcError if the handler threw, RpcTimeoutError, RpcAbortedError, ConnectError, HandshakeError,
   *   ConnectionClosedError, WireFormatError if the request cannot be encoded
   */
  async call(address: string, request: RpcRequest, options: CallOptions = {}): Promise<WireValue> {
    const frames = encodeMessage(request);
    const { op, reply: wantsReply } = readHead(request);
    const deadline = new CallDeadline(address, op, options);
    try {
      if (deadline.error !== undefined) throw deadline.error;
      const connection = await this.#acquire(address, deadline);
      const shouldWithdraw =
        options.withdraw && connection.isAcmePeer && deadline.error === undefined;
      deadline.onFire((error) => {
        const canSend = connection.isOpen && connection.writableLength <= this.#limits.queuedBytes;
        if (shouldWithdraw && canSend) this.#withdraw(connection, deadline);
        else connection.abort(error.message);
      });
      if (options.stallMs !== undefined) deadline.watch(connection, options.stallMs);
      const reply = await exchange(connection, frames, wantsReply);
      if (options.acknowledge && connection.isOpen && hasStatusOk(reply)) connection.send("OK");
      // Cancel the deadline before freeing the connection. Its timers must not interfere with the next call
      // on that connection, or with the timeout for closing it.
      deadline.end();
      this.#releaseConnection(address, connection);
      const failure = rpcErrorOf(reply, { address, op });
      if (failure !== undefined) throw failure;
      return reply;
    } catch (error) {
      throw deadline.error ?? error;
    } finally {
      deadline.end();
    }
  }

  /** Aborts all connections to a server that is known to be dead, so that pending calls fail at once. */
  forget(address: string): void {
    const reason = "the peer is known to be gone";
    this.#connectLimiter.failWaiters(address, new ConnectionClosedError(address, reason));
    this.#slots.forget(address, reason);
  }

  /** Closes all connections. Pending calls fail with ConnectionClosedError. */
  close(): Promise<void> {
    this.#connectLimiter.close();
    for (const controller of this.#orphanedAttempts) controller.abort();
    return this.#slots.close();
  }

  #withdraw(connection: Connection, deadline: CallDeadline): void {
    connection.send(withdrawMessage);
    const abortConnection = () => connection.abort("no reply to a request that was withdrawn");
    deadline.extend(this.#limits.withdrawTimeoutMs, abortConnection);
  }

  async #acquire(address: string, deadline: CallDeadline): Promise<Connection> {
    const slot = await this.#slots.acquire(address, deadline);
    if (slot !== "may-connect") return slot;
    let permit: Slot | undefined;
    try {
      permit = await this.#connectLimiter.acquire(address, deadline);
    } finally {
      if (permit !== "may-connect") this.#slots.releaseSlot();
    }
    return permit === "may-connect" ? this.#connectFor(address, deadline) : permit;
  }

  /**
   * Opens a connection for a call, and continues for a while if the call ends first. Otherwise calls whose
   * timeout is shorter than the time to connect would never get a connection.
   */
  #connectFor(address: string, deadline: CallDeadline): Promise<Connection> {
    const controller = new AbortController();
    let timer: Timer | undefined;
    return new Promise((resolve, reject) => {
      deadline.onFire((error) => {
        reject(error);
        this.#orphanedAttempts.add(controller);
        timer ??= new Timer(() => controller.abort(error), this.#limits.poolLeftOverMs);
      });
      const onConnected = (connection: Connection) =>
        deadline.error === undefined
          ? resolve(connection)
          : this.#releaseConnection(address, connection);
      void this.#connect(address, controller.signal)
        .then(onConnected, reject)
        .finally(() => {
          timer?.clear();
          this.#orphanedAttempts.delete(controller);
        });
    });
  }

  async #connect(address: string, signal: AbortSignal): Promise<Connection> {
    try {
      const timeoutMs = this.#options.connectTimeoutMs;
      const connection = await connect(address, { ...this.#options, timeoutMs, signal });
      this.#slots.addConnection(connection, address);
      return connection;
    } catch (error) {
      this.#slots.releaseSlot();
      // Fail the other calls that wait for this address, since their attempts would fail in the same way.
      if (!signal.aborted) this.#connectLimiter.failWaiters(address, error as Error);
      throw error;
    } finally {
      this.#connectLimiter.end(address);
    }
  }

  #releaseConnection(address: string, connection: Connection): void {
    if (!this.#connectLimiter.offerToWaiter(address, connection)) this.#slots.release(connection);
  }
}

async function exchange(
  connection: Connection,
  frames: Uint8Array[],
  wantsReply: boolean,
): Promise<WireValue> {
  connection.sendEncoded(frames);
  return wantsReply ? await connection.read() : null;
}

function readHead(request: RpcRequest): { op: string; reply: boolean } {
  const field = (name: string): unknown =>
    request instanceof Map ? request.get(name) : (request as Record<string, unknown>)[name];
  return { op: String(field("op")), reply: field("reply") !== false };
}

function hasStatusOk(reply: WireValue): boolean {
  return reply instanceof Map && reply.get("status") === "OK";
}

/** A pooled connection, or permission to open a new one. */
type Slot = Connection | "may-connect";

interface Waiter {
  address: string;
  resolve(slot: Slot): void;
  reject(error: Error): void;
}

function enqueueWaiter(
  waiters: Set<Waiter>,
  address: string,
  deadline: CallDeadline,
): Promise<Slot> {
  return new Promise((resolve, reject) => {
    const waiter = { address, resolve, reject };
    waiters.add(waiter);
    deadline.onFire((error) => {
      if (waiters.delete(waiter)) reject(error);
    });
  });
}

function takeFirst(waiters: Set<Waiter>): Waiter | undefined {
  const [waiter] = waiters;
  if (waiter !== undefined) waiters.delete(waiter);
  return waiter;
}

const poolClosedError = (address: string) =>
  new ConnectionClosedError(address, "the rpc pool is closed");

class PoolSlots {
  readonly #limits: CommLimits;
  /** All connections of the pool, with the address that each was opened for. */
  readonly #addressByConnection = new Map<Connection, string>();
  readonly #idle = new Map<string, Connection[]>();
  readonly #waiters = new Set<Waiter>();
  /** Number of connections plus outstanding permissions to connect. */
  #inUse = 0;
  #isClosed = false;

  constructor(limits: CommLimits) {
    this.#limits = limits;
  }

  /** Number of connections that are open or about to be opened. */
  get inUse(): number {
    return this.#inUse;
  }

  /** Returns an idle connection to the address, or permission to open one. Waits if the pool is full. */
  acquire(address: string, deadline: CallDeadline): Slot | Promise<Slot> {
    if (this.#isClosed) throw poolClosedError(address);
    const idleConnection = this.#acquireIdle(address);
    if (idleConnection !== undefined) return idleConnection;
    if (this.#inUse >= this.#limits.poolConnections && !this.#evictIdle()) {
      return this.#wait(address, deadline);
    }
    this.#inUse += 1;
    return "may-connect";
  }

  /** Adds a newly opened connection, which stays in the pool until it closes. */
  addConnection(connection: Connection, address: string): void {
    this.#addressByConnection.set(connection, address);
    void connection.closed.then(() => this.#remove(connection));
    if (this.#isClosed) connection.abort("the rpc pool is closed");
  }

  /** Returns a connection to the pool after its call has finished. */
  release(connection: Connection): void {
    const address = this.#addressByConnection.get(connection);
    if (address === undefined || !connection.isOpen) return;
    if (connection.unreadCount > 0) {
      connection.abort("the peer sent more than the reply");
      return;
    }
    const waiter = takeFirst(this.#waiters);
    if (waiter?.address === address) {
      waiter.resolve(connection);
      return;
    }
    if (waiter !== undefined) {
      this.#addressByConnection.delete(connection);
      void connection.close({ reason: "the rpc pool is full" });
      waiter.resolve("may-connect");
      return;
    }
    // An idle connection must not keep the process alive.
    connection.unref();
    addTo(this.#idle, address, connection);
  }

  /** Aborts all connections to the address, including those in use. */
  forget(address: string, reason: string): void {
    for (const [connection, peerAddress] of this.#addressByConnection)
      if (peerAddress === address) connection.abort(reason);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const waiter of this.#waiters) {
      waiter.reject(poolClosedError(waiter.address));
    }
    this.#waiters.clear();
    const idle = [...this.#idle.values()].flat();
    const closePromises = idle.map((connection) =>
      connection.close({ reason: "the rpc pool is closed" }),
    );
    for (const connection of this.#addressByConnection.keys()) {
      if (!idle.includes(connection)) connection.abort("the rpc pool is closed");
    }
    await Promise.all(closePromises);
  }

  #wait(address: string, deadline: CallDeadline): Promise<Slot> {
    if (this.#waiters.size >= this.#limits.poolWaiting) {
      throw new LimitError("poolWaiting", this.#waiters.size + 1, this.#limits.poolWaiting);
    }
    return enqueueWaiter(this.#waiters, address, deadline);
  }

  #acquireIdle(address: string): Connection | undefined {
    const idle = this.#idle.get(address) ?? [];
    for (
      let idleConnection = idle.pop();
      idleConnection !== undefined;
      idleConnection = idle.pop()
    ) {
      if (idleConnection.unreadCount === 0 && idleConnection.isOpen) {
        idleConnection.ref();
        return idleConnection;
      }
      idleConnection.abort("the peer sent an unexpected message");
    }
    return undefined;
  }

  #evictIdle(): boolean {
    for (const [address, idle] of this.#idle) {
      const connection = idle.shift();
      if (idle.length === 0) this.#idle.delete(address);
      if (connection === undefined) continue;
      this.#addressByConnection.delete(connection);
      this.#inUse -= 1;
      void connection.close({ reason: "the rpc pool is full" });
      return true;
    }
    return false;
  }

  #remove(connection: Connection): void {
    const address = this.#addressByConnection.get(connection);
    if (address === undefined) return;
    this.#addressByConnection.delete(connection);
    const rest = this.#idle.get(address)?.filter((other) => other !== connection) ?? [];
    if (rest.length === 0) this.#idle.delete(address);
    else this.#idle.set(address, rest);
    this.releaseSlot();
  }

  /** Frees a slot because a permission went unused or a connection has closed. */
  releaseSlot(): void {
    const waiter = takeFirst(this.#waiters);
    if (waiter !== undefined) waiter.resolve("may-connect");
    else this.#inUse -= 1;
  }
}

// Limits how many connections are being opened to one address at a time, since opening one takes as long as
// dozens of calls. A waiting call takes the first connection that another call releases.
class ConnectLimiter {
  readonly #maxConnecting: number;
  /** The connection attempts in progress and the waiting calls, by address. */
  readonly #queues = new Map<string, { connecting: number; readonly waiters: Set<Waiter> }>();
  #isClosed = false;

  constructor(maxConnecting: number) {
    this.#maxConnecting = maxConnecting;
  }

  /** Returns a released connection, or permission to open one. Call `end` when that attempt has finished. */
  acquire(address: string, deadline: CallDeadline): Slot | Promise<Slot> {
    if (this.#isClosed) throw poolClosedError(address);
    const queue = this.#queues.get(address) ?? { connecting: 0, waiters: new Set() };
    this.#queues.set(address, queue);
    if (queue.connecting >= this.#maxConnecting)
      return enqueueWaiter(queue.waiters, address, deadline);
    queue.connecting += 1;
    return "may-connect";
  }

  end(address: string): void {
    const queue = this.#queues.get(address);
    if (queue === undefined || this.#resolveFirstWaiter(address, "may-connect")) return;
    queue.connecting -= 1;
    if (queue.connecting === 0) this.#queues.delete(address);
  }

  /** Offers a released connection to a waiting call. Returns whether a call took it. */
  offerToWaiter(address: string, connection: Connection): boolean {
    return (
      connection.isOpen &&
      connection.unreadCount === 0 &&
      this.#resolveFirstWaiter(address, connection)
    );
  }

  failWaiters(address: string, error: Error): void {
    const waiters = this.#queues.get(address)?.waiters;
    for (const waiter of waiters ?? []) waiter.reject(error);
    waiters?.clear();
  }

  close(): void {
    this.#isClosed = true;
    for (const address of this.#queues.keys()) this.failWaiters(address, poolClosedError(address));
  }

  #resolveFirstWaiter(address: string, slot: Slot): boolean {
    const waiters = this.#queues.get(address)?.waiters;
    const waiter = waiters && takeFirst(waiters);
    waiter?.resolve(slot);
    return waiter !== undefined;
  }
}
