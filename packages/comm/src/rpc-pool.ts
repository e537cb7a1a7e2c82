// Calls to many servers over kept connections, one call at a time on each. What the ops mean is
// the caller's business.

import { encodeMessage, LimitError, type WireMap, type WireValue } from "@acme/protocol";
import { Timer } from "@acme/runtime";
import { addTo } from "@acme/runtime/values";
import { CallDeadline } from "./call-ending.js";
import { connect } from "./connect.js";
import { rpcErrorOf } from "./error-reply.js";
import { ConnectionClosedError } from "./errors.js";
import { type CommLimits, commLimits } from "./limits.js";
import { withdrawal } from "./rpc-server.js";
import type { CallOptions } from "./rpc-types.js";
import type { CommOptions, Connection } from "./types.js";

export interface RpcPoolOptions extends CommOptions {
  /** Time to make one connection; default `limits.connectTimeoutMs`. */
  connectTimeoutMs?: number | undefined;
}

/** A request: a map with an op, as an object or a Map. */
export type RpcRequest = { readonly op: string } | WireMap;

/**
 * Calls servers by address. Connections are made when needed and kept; a call that is timed out
 * or aborted drops its connection, because a late reply would meet the next call, unless it is
 * one that is withdrawn.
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
  readonly #turns: ConnectTurns;
  readonly #limits: CommLimits;
  /** Each stops a connection that is being made for a call that has ended. */
  readonly #leftOver = new Set<AbortController>();

  constructor(options: RpcPoolOptions = {}) {
    this.#options = options;
    this.#limits = { ...commLimits, ...options.limits };
    this.#slots = new PoolSlots(this.#limits);
    this.#turns = new ConnectTurns(this.#limits.poolConnecting);
  }

  /** Connections that exist or are wanted. */
  get connectionCount(): number {
    return this.#slots.taken;
  }

  /**
   * Sends a request and waits for its reply.
   *
   * @param address - of the server
   * @param request - a map with an op; with `reply: false` nothing is waited for and the result
   *   is null
   * @returns the reply as decoded; a reply with `status: "error"` is returned, not thrown
   * @throws RpcError if the handler threw, RpcTimeoutError, RpcAbortedError, ConnectError,
   *   HandshakeError, ConnectionClosedError, WireFormatError if the request has no wire form
   */
  async call(address: string, request: RpcRequest, options: CallOptions = {}): Promise<WireValue> {
    const frames = encodeMessage(request);
    const { op, reply: wantsReply } = readHead(request);
    const deadline = new CallDeadline(address, op, options);
    try {
      if (deadline.error !== undefined) throw deadline.error;
      const connection = await this.#take(address, deadline);
      const withdraws = options.withdraw && connection.isAcmePeer && deadline.error === undefined;
      deadline.stops((error) => {
        const canSend = connection.isOpen && connection.writableLength <= this.#limits.queuedBytes;
        if (withdraws && canSend) this.#withdraw(connection, deadline);
        else connection.abort(error.message);
      });
      if (options.stallMs !== undefined) deadline.watch(connection, options.stallMs);
      const reply = await exchange(connection, frames, wantsReply);
      if (options.acknowledge && connection.isOpen && hasStatusOk(reply)) connection.send("OK");
      // Before the connection is another call's, or closes under a limit of its own.
      deadline.end();
      this.#free(address, connection);
      const failure = rpcErrorOf(reply, { address, op });
      if (failure !== undefined) throw failure;
      return reply;
    } catch (error) {
      throw deadline.error ?? error;
    } finally {
      deadline.end();
    }
  }

  /** Ends all connections with a server that is known to be gone; calls to it fail at once. */
  forget(address: string): void {
    const reason = "the peer is known to be gone";
    this.#turns.refuse(address, new ConnectionClosedError(address, reason));
    this.#slots.forget(address, reason);
  }

  /** Ends all connections. Calls that are waiting fail with ConnectionClosedError. */
  close(): Promise<void> {
    this.#turns.close();
    for (const stop of this.#leftOver) stop.abort();
    return this.#slots.close();
  }

  #withdraw(connection: Connection, deadline: CallDeadline): void {
    connection.send(withdrawal);
    const cut = () => connection.abort("no reply to a request that was withdrawn");
    deadline.extend(this.#limits.withdrawTimeoutMs, cut);
  }

  async #take(address: string, deadline: CallDeadline): Promise<Connection> {
    const slot = await this.#slots.take(address, deadline);
    if (slot !== "may-connect") return slot;
    let turn: Slot | undefined;
    try {
      turn = await this.#turns.take(address, deadline);
    } finally {
      if (turn !== "may-connect") this.#slots.giveBack();
    }
    return turn === "may-connect" ? this.#connectFor(address, deadline) : turn;
  }

  /** The connection outlives a call that ends before: calls with less time than it takes would never get one. */
  #connectFor(address: string, deadline: CallDeadline): Promise<Connection> {
    const stop = new AbortController();
    let timer: Timer | undefined;
    return new Promise((resolve, reject) => {
      deadline.stops((error) => {
        reject(error);
        this.#leftOver.add(stop);
        timer ??= new Timer(() => stop.abort(error), this.#limits.poolLeftOverMs);
      });
      const made = (connection: Connection) =>
        deadline.error === undefined ? resolve(connection) : this.#free(address, connection);
      void this.#connect(address, stop.signal)
        .then(made, reject)
        .finally(() => {
          timer?.clear();
          this.#leftOver.delete(stop);
        });
    });
  }

  async #connect(address: string, signal: AbortSignal): Promise<Connection> {
    try {
      const timeoutMs = this.#options.connectTimeoutMs;
      const connection = await connect(address, { ...this.#options, timeoutMs, signal });
      this.#slots.connected(connection, address);
      return connection;
    } catch (error) {
      this.#slots.giveBack();
      // Those behind it would each take as long to find out the same.
      if (!signal.aborted) this.#turns.refuse(address, error as Error);
      throw error;
    } finally {
      this.#turns.end(address);
    }
  }

  #free(address: string, connection: Connection): void {
    if (!this.#turns.handOn(address, connection)) this.#slots.release(connection);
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

/** A kept connection, or the permission to make one. */
type Slot = Connection | "may-connect";

interface Waiter {
  address: string;
  resolve(slot: Slot): void;
  reject(error: Error): void;
}

function waitAmong(waiters: Set<Waiter>, address: string, deadline: CallDeadline): Promise<Slot> {
  return new Promise((resolve, reject) => {
    const waiter = { address, resolve, reject };
    waiters.add(waiter);
    deadline.stops((error) => {
      if (waiters.delete(waiter)) reject(error);
    });
  });
}

function takeFirst(waiters: Set<Waiter>): Waiter | undefined {
  const [waiter] = waiters;
  if (waiter !== undefined) waiters.delete(waiter);
  return waiter;
}

const poolClosed = (address: string) =>
  new ConnectionClosedError(address, "the rpc pool is closed");

class PoolSlots {
  readonly #limits: CommLimits;
  /** All kept connections with the address they were made for, oldest use first. */
  readonly #members = new Map<Connection, string>();
  readonly #idle = new Map<string, Connection[]>();
  readonly #waiters = new Set<Waiter>();
  /** Members plus permissions given out. */
  #taken = 0;
  #isClosed = false;

  constructor(limits: CommLimits) {
    this.#limits = limits;
  }

  /** Connections that exist or are wanted. */
  get taken(): number {
    return this.#taken;
  }

  /** A connection for the address, or the permission to make one, as soon as there is room. */
  take(address: string, deadline: CallDeadline): Slot | Promise<Slot> {
    if (this.#isClosed) throw poolClosed(address);
    const kept = this.#takeIdle(address);
    if (kept !== undefined) return kept;
    if (this.#taken >= this.#limits.poolConnections && !this.#evictIdle()) {
      return this.#wait(address, deadline);
    }
    this.#taken += 1;
    return "may-connect";
  }

  /** A permission was used: the connection is kept from now on until it ends. */
  connected(connection: Connection, address: string): void {
    this.#members.set(connection, address);
    void connection.closed.then(() => this.#remove(connection));
    if (this.#isClosed) connection.abort("the rpc pool is closed");
  }

  /** The call is over and its connection clean. */
  release(connection: Connection): void {
    const address = this.#members.get(connection);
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
      this.#members.delete(connection);
      void connection.close({ reason: "the rpc pool needs its place" });
      waiter.resolve("may-connect");
      return;
    }
    // Nobody waits for anything that could come from it.
    connection.unref();
    addTo(this.#idle, address, connection);
  }

  /** Ends every connection with the address, also those in a call. */
  forget(address: string, reason: string): void {
    for (const [connection, of] of this.#members) if (of === address) connection.abort(reason);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const waiter of this.#waiters) {
      waiter.reject(poolClosed(waiter.address));
    }
    this.#waiters.clear();
    const idle = [...this.#idle.values()].flat();
    const ends = idle.map((connection) => connection.close({ reason: "the rpc pool is closed" }));
    for (const connection of this.#members.keys()) {
      if (!idle.includes(connection)) connection.abort("the rpc pool is closed");
    }
    await Promise.all(ends);
  }

  #wait(address: string, deadline: CallDeadline): Promise<Slot> {
    if (this.#waiters.size >= this.#limits.poolWaiting) {
      throw new LimitError("poolWaiting", this.#waiters.size + 1, this.#limits.poolWaiting);
    }
    return waitAmong(this.#waiters, address, deadline);
  }

  #takeIdle(address: string): Connection | undefined {
    const idle = this.#idle.get(address) ?? [];
    for (let kept = idle.pop(); kept !== undefined; kept = idle.pop()) {
      if (kept.unreadCount === 0 && kept.isOpen) {
        kept.ref();
        return kept;
      }
      kept.abort("the peer sent an unexpected message");
    }
    return undefined;
  }

  #evictIdle(): boolean {
    for (const [address, idle] of this.#idle) {
      const connection = idle.shift();
      if (idle.length === 0) this.#idle.delete(address);
      if (connection === undefined) continue;
      this.#members.delete(connection);
      this.#taken -= 1;
      void connection.close({ reason: "the rpc pool needs its place" });
      return true;
    }
    return false;
  }

  #remove(connection: Connection): void {
    const address = this.#members.get(connection);
    if (address === undefined) return;
    this.#members.delete(connection);
    const rest = this.#idle.get(address)?.filter((other) => other !== connection) ?? [];
    if (rest.length === 0) this.#idle.delete(address);
    else this.#idle.set(address, rest);
    this.giveBack();
  }

  /** A permission was not used, or a connection has ended. */
  giveBack(): void {
    const waiter = takeFirst(this.#waiters);
    if (waiter !== undefined) waiter.resolve("may-connect");
    else this.#taken -= 1;
  }
}

// A connection takes as long to make as dozens of calls. So only a few to one address are made at a time,
// and a call that waits for its turn takes the first that another call is done with.
class ConnectTurns {
  readonly #most: number;
  /** By address, while connections to it are being made. */
  readonly #lines = new Map<string, { connecting: number; readonly waiters: Set<Waiter> }>();
  #isClosed = false;

  constructor(most: number) {
    this.#most = most;
  }

  /** A connection that came free, or the permission to make one, which `end` gives back. */
  take(address: string, deadline: CallDeadline): Slot | Promise<Slot> {
    if (this.#isClosed) throw poolClosed(address);
    const line = this.#lines.get(address) ?? { connecting: 0, waiters: new Set() };
    this.#lines.set(address, line);
    if (line.connecting >= this.#most) return waitAmong(line.waiters, address, deadline);
    line.connecting += 1;
    return "may-connect";
  }

  end(address: string): void {
    const line = this.#lines.get(address);
    if (line === undefined || this.#serve(address, "may-connect")) return;
    line.connecting -= 1;
    if (line.connecting === 0) this.#lines.delete(address);
  }

  /** @returns whether somebody took the connection of a call that is over */
  handOn(address: string, connection: Connection): boolean {
    return connection.isOpen && connection.unreadCount === 0 && this.#serve(address, connection);
  }

  refuse(address: string, error: Error): void {
    const waiters = this.#lines.get(address)?.waiters;
    for (const waiter of waiters ?? []) waiter.reject(error);
    waiters?.clear();
  }

  close(): void {
    this.#isClosed = true;
    for (const address of this.#lines.keys()) this.refuse(address, poolClosed(address));
  }

  #serve(address: string, slot: Slot): boolean {
    const waiters = this.#lines.get(address)?.waiters;
    const waiter = waiters && takeFirst(waiters);
    waiter?.resolve(slot);
    return waiter !== undefined;
  }
}
