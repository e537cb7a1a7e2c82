// Tracks pending requests as promises, by request id. The scheduler and the worker each have a "core" (a
// state machine without I/O) and a "shell" that does its I/O. The shell passes a request to the core, and
// waits here because the core replies in a later turn of the event loop.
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
  readonly #waiting = new Map<RequestId, PendingReply>();
  readonly #settled = new Map<RequestId, () => void>();
  #last = 0;

  next(): RequestId {
    this.#last += 1;
    return this.#last;
  }

  /** Resolves when the core answers this request. */
  wait(requestId: RequestId): Promise<unknown> {
    return new Promise((resolve, reject) => this.#waiting.set(requestId, { resolve, reject }));
  }

  /** Like `wait`, but calls back synchronously, before the core's other outgoing messages are sent. */
  onReply(requestId: RequestId, answered: PendingReply): void {
    this.#waiting.set(requestId, answered);
  }

  /** Calls back when the request is answered or forgotten. */
  onSettled(requestId: RequestId, settled: () => void): void {
    this.#settled.set(requestId, settled);
  }

  answer(reply: ParkedReply): void {
    const waiting = this.#waiting.get(reply.requestId);
    if (waiting === undefined || !this.forget(reply.requestId)) return;
    if ("error" in reply) waiting.reject(new RequestRefusedError(reply.error, reply.raises));
    else waiting.resolve(reply.reply);
  }

  /** Stops waiting for a reply. Returns false if the request was already answered. */
  forget(requestId: RequestId): boolean {
    this.#settled.get(requestId)?.();
    this.#settled.delete(requestId);
    return this.#waiting.delete(requestId);
  }

  rejectAll(message: string): void {
    for (const { reject } of this.#waiting.values()) reject(new RequestRefusedError(message));
    this.#waiting.clear();
  }
}
