// Tracks pending requests as promises, by request id. The scheduler and the worker each have a "core" (a state
// machine without I/O) and a "shell" that does its I/O. The shell passes a request to the core, and waits here
// because the core replies in a later turn of the event loop. It gets an id from `next` and calls `wait`, which
// resolves when the core's reply is passed to `answer`.
import { AcmeError, type PythonException } from "@acme/protocol";

/** The id of a pending request. */
type RequestId = number;

/** A core's answer; `error` becomes dask's uncaught-error reply. */
export type ParkedReply =
  | { readonly requestId: RequestId; readonly reply: unknown }
  | {
      readonly requestId: RequestId;
      readonly error: string;
      readonly raises?: PythonException | undefined;
    };

/** A core refused a request; the message says why and what to do. */
export class RequestRefusedError extends AcmeError {
  readonly code = "REQUEST_REFUSED";
  /** The exception that a Python client should raise. Undefined if its type does not matter. */
  readonly raises: PythonException | undefined;

  constructor(message: string, raises?: PythonException) {
    super(message);
    this.raises = raises;
  }
}

interface PendingReply {
  resolve: (reply: unknown) => void;
  reject: (error: Error) => void;
}

/** The pending requests of a shell, by id. */
export class ParkedReplies {
  readonly #pending = new Map<RequestId, PendingReply>();
  readonly #settledCallbacks = new Map<RequestId, () => void>();
  #lastId = 0;

  next(): RequestId {
    this.#lastId += 1;
    return this.#lastId;
  }

  /** Resolves when the core answers this request. */
  wait(requestId: RequestId): Promise<unknown> {
    return new Promise((resolve, reject) => this.#pending.set(requestId, { resolve, reject }));
  }

  /** Like `wait`, but calls back synchronously, before the core's other outgoing messages are sent. */
  onReply(requestId: RequestId, handlers: PendingReply): void {
    this.#pending.set(requestId, handlers);
  }

  /** Calls back when the request is answered or forgotten. */
  onSettled(requestId: RequestId, callback: () => void): void {
    this.#settledCallbacks.set(requestId, callback);
  }

  answer(reply: ParkedReply): void {
    const pending = this.#pending.get(reply.requestId);
    if (pending === undefined || !this.forget(reply.requestId)) return;
    if ("error" in reply) pending.reject(new RequestRefusedError(reply.error, reply.raises));
    else pending.resolve(reply.reply);
  }

  /** Stops waiting for a reply. Returns false if the request was already answered. */
  forget(requestId: RequestId): boolean {
    this.#settledCallbacks.get(requestId)?.();
    this.#settledCallbacks.delete(requestId);
    return this.#pending.delete(requestId);
  }

  rejectAll(message: string): void {
    for (const { reject } of this.#pending.values()) reject(new RequestRefusedError(message));
    this.#pending.clear();
  }
}
