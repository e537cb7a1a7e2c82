// Encodes errors for replies. Python clients get a pickled exception, whose class comes from the error's
// `raises` field or code. acme clients get a plain error with code and stack.
//
// The entry point is `errorEncoder`. The two error classes above it are for request handlers to throw.
import type { Connection, RpcReply } from "@acme/comm";
import {
  AcmeError,
  encodePlainError,
  isAcmeError,
  type PayloadHeader,
  Pickled,
  type PythonException,
  plainErrorFields,
  Serialized,
} from "@acme/protocol";
import type { PythonPickles } from "../python-side.js";

/** Thrown when a request needs Python inside the scheduler. The message suggests an alternative. */
export class NeedsPythonError extends AcmeError {
  readonly code = "NEEDS_PYTHON";
  readonly raises = "NotImplementedError";

  constructor(feature: string, alternative: string) {
    super(
      `${feature} needs Python inside the scheduler, and this scheduler runs none: ${alternative}`,
    );
  }
}

/** An error that Dask's scheduler also raises, with the name of its Python exception. */
export class PythonNamedError extends AcmeError {
  readonly code = "REQUEST_REFUSED";
  readonly raises: PythonException;

  constructor(raises: PythonException, message: string) {
    super(message);
    this.raises = raises;
  }
}

/** Returns the error encoder for `serve`, which chooses the format that each peer can raise. */
export function errorEncoder(
  pickles: PythonPickles | undefined,
): (error: unknown, peer: Connection) => Serialized | Pickled {
  return (error, peer) => {
    if (peer.isAcmePeer || pickles === undefined) {
      return encodePlainError(error, { raises: pythonExceptionName(error) });
    }
    return (
      forwardedException(error) ??
      pickles.exceptionPayload(pythonExceptionName(error), messageOf(error))
    );
  };
}

/** Returns the exception that a Python worker raised for a forwarded request, to pass on unchanged. */
function forwardedException(error: unknown): Serialized | Pickled | undefined {
  const { cause } = error as { cause?: unknown };
  if (!isAcmeError(cause, "RPC_FAILED")) return undefined;
  const { exception } = cause as { exception?: unknown };
  if (exception instanceof Pickled) return exception;
  const isPickled =
    exception instanceof Serialized && exception.header.get("serializer") === "pickle";
  return isPickled ? exception : undefined;
}

export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

const exceptionByCode = new Map<string, PythonException>([
  ["CONNECT_FAILED", "OSError"],
  ["CONNECTION_CLOSED", "OSError"],
  ["HANDSHAKE_FAILED", "OSError"],
  ["TLS_FAILED", "OSError"],
  ["RPC_TIMEOUT", "TimeoutError"],
  ["WIRE_FORMAT", "ValueError"],
  ["LIMIT_EXCEEDED", "ValueError"],
  ["UNKNOWN_OP", "NotImplementedError"],
]);

export function pythonExceptionName(error: unknown): PythonException {
  if (typeof error !== "object" || error === null) return "RuntimeError";
  const { raises } = error as { raises?: PythonException };
  if (raises !== undefined) return raises;
  return (isAcmeError(error) ? exceptionByCode.get(error.code) : undefined) ?? "RuntimeError";
}

/** Converts a reply's `exception` to a pickle. Other replies are returned unchanged. */
export function withPickledException<Reply extends RpcReply>(
  reply: Reply,
  pickleException: (fields: PayloadHeader) => Uint8Array | undefined,
): Reply {
  if (typeof reply !== "object" || reply === null || !("exception" in reply)) return reply;
  const { exception } = reply;
  if (!(exception instanceof Serialized)) return reply;
  const fields = plainErrorFields(exception);
  const pickle = fields === undefined ? undefined : pickleException(fields);
  return pickle === undefined ? reply : { ...reply, exception: pickle };
}
