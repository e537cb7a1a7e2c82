// Builds and parses Dask's `uncaught-error` reply, which is sent when a handler throws. The caller chooses
// how the exception is encoded; the default encoding has only its name, message and stack.
import type { Pickled, Serialized, WireMap, WireValue } from "@acme/protocol";
import { RpcError } from "../errors.js";

const uncaughtStatus = "uncaught-error";

/** Builds the reply that reports an error to the caller. */
export function errorReply(
  error: unknown,
  encode: (error: unknown) => Serialized | Pickled,
): object {
  return {
    status: uncaughtStatus,
    exception: encode(error),
    traceback: null,
    exception_text: error instanceof Error ? `${error.name}: ${error.message}` : String(error),
    traceback_text: error instanceof Error ? (error.stack ?? "") : "",
  };
}

/** Converts an error reply to an `RpcError`. Returns undefined for any other reply. */
export function rpcErrorOf(
  reply: WireValue,
  call: { address: string; op: string },
): RpcError | undefined {
  if (!(reply instanceof Map) || reply.get("status") !== uncaughtStatus) return undefined;
  const fields: WireMap = reply;
  const text = (name: string): string => {
    const value = fields.get(name);
    return typeof value === "string" ? value : "";
  };
  return new RpcError({
    ...call,
    remoteText: text("exception_text") || "the peer gave no text",
    remoteTraceback: text("traceback_text"),
    exception: fields.get("exception"),
  });
}
