// `CallDeadline` combines the timeouts and the abort signal of one RPC call. When any of them fires, it interrupts
// the step that the call is waiting for, through the callback that the step has set with `onFire`.
import type { AcmeError } from "@acme/protocol";
import { onAbort, Timer } from "@acme/runtime";
import { RpcAbortedError, RpcTimeoutError } from "../errors.js";
import type { Connection } from "../types.js";
import type { CallOptions } from "./rpc-types.js";

export class CallDeadline {
  /** The timeout or abort error. Undefined until the deadline has fired. */
  error: AcmeError | undefined;
  readonly #stopListening: (() => void) | undefined;
  readonly #onTimeout: (afterMs: number) => void;
  #stopWatching: (() => void) | undefined;
  #timer: Timer | undefined;
  #onFire: ((error: AcmeError) => void) | undefined;

  constructor(address: string, op: string, options: CallOptions) {
    const { timeoutMs, signal } = options;
    const abort = () => this.#fire(new RpcAbortedError(address, op, { cause: signal?.reason }));
    this.#onTimeout = (afterMs) => this.#fire(new RpcTimeoutError(address, op, afterMs));
    if (timeoutMs !== undefined)
      this.#timer = new Timer(() => this.#onTimeout(timeoutMs), timeoutMs);
    if (signal?.aborted) abort();
    else if (signal) this.#stopListening = onAbort(signal, abort);
  }

  /** Sets the function to call when the deadline fires. Calls it at once if the deadline has already fired. */
  onFire(stop: (error: AcmeError) => void): void {
    this.#onFire = stop;
    if (this.error !== undefined) stop(this.error);
  }

  /** Also fires the deadline if the connection makes no progress for `stallMs`. */
  watch(connection: Connection, stallMs: number): void {
    this.#stopWatching = connection.onStall(stallMs, () => this.#onTimeout(stallMs));
  }

  /** Gives the call a grace period after the deadline has fired, and then calls `stop`. */
  extend(timeoutMs: number, stop: () => void): void {
    this.end();
    this.#timer = new Timer(stop, timeoutMs);
  }

  /** Cancels all timers and listeners, once the call has finished. */
  end(): void {
    this.#onFire = undefined;
    this.#timer?.clear();
    this.#stopListening?.();
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  #fire(error: AcmeError): void {
    this.error ??= error;
    this.#onFire?.(this.error);
  }
}
