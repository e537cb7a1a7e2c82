// The ways a caller ends a call early, time limits and a signal, as one thing: whatever the
// call waits for at that moment is stopped.
import type { AcmeError } from "@acme/protocol";
import { onAbort, Timer } from "@acme/runtime";
import { RpcAbortedError, RpcTimeoutError } from "./errors.js";
import type { CallOptions } from "./rpc-types.js";
import type { Connection } from "./types.js";

export class CallDeadline {
  /** Why the call was ended, once it was. */
  error: AcmeError | undefined;
  readonly #stopListening: (() => void) | undefined;
  readonly #late: (afterMs: number) => void;
  #stopWatching: (() => void) | undefined;
  #timer: Timer | undefined;
  #stop: ((error: AcmeError) => void) | undefined;

  constructor(address: string, op: string, options: CallOptions) {
    const { timeoutMs, signal } = options;
    const abort = () => this.#fire(new RpcAbortedError(address, op, { cause: signal?.reason }));
    this.#late = (afterMs) => this.#fire(new RpcTimeoutError(address, op, afterMs));
    if (timeoutMs !== undefined) this.#timer = new Timer(() => this.#late(timeoutMs), timeoutMs);
    if (signal?.aborted) abort();
    else if (signal) this.#stopListening = onAbort(signal, abort);
  }

  /** From now on the deadline calls this; at once if it has passed. */
  stops(stop: (error: AcmeError) => void): void {
    this.#stop = stop;
    if (this.error !== undefined) stop(this.error);
  }

  /** It also passes when nothing moves on the connection for so long. */
  watch(connection: Connection, stallMs: number): void {
    this.#stopWatching = connection.onStall(stallMs, () => this.#late(stallMs));
  }

  /** It has passed, and the call gets so much more time. */
  extend(timeoutMs: number, stop: () => void): void {
    this.end();
    this.#timer = new Timer(stop, timeoutMs);
  }

  /** The call is over; nothing is stopped any more. */
  end(): void {
    this.#stop = undefined;
    this.#timer?.clear();
    this.#stopListening?.();
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  #fire(error: AcmeError): void {
    this.error ??= error;
    this.#stop?.(this.error);
  }
}
