// Turns an error into the `error` field of an answer of `acme serve`.
// Messages use Python's spelling of options.
import { MapError, type MapFailure } from "@acme/map";
import { isAcmeError } from "@acme/protocol";

export function errorFields(
  error: unknown,
  signal: AbortSignal,
): { code: string; message: string | undefined } {
  if (error === signal.reason) return { code: "INTERRUPTED", message: "it was interrupted" };
  const { code = "UNEXPECTED", message, stack } = Object(error) as Partial<NodeJS.ErrnoException>;
  if (!isAcmeError(error)) return { code, message: code === "UNEXPECTED" ? stack : message };
  const mapFields = error instanceof MapError && {
    failed: error.failedIndexes,
    shownCalls: error.shownCalls,
    firstError: firstErrorFields(error),
  };
  return { code, message: error.pythonMessage ?? message, ...mapFields };
}

function firstErrorFields({ cause }: MapError): object {
  const { code, pickle } = Object(cause) as { code?: string; pickle?: string };
  return { code, pickle };
}

/** The fields of the event `failed`. */
export function callErrorFields({ error, logTail }: MapFailure) {
  const { code = "UNEXPECTED", pickle } = error as { code?: string; pickle?: string };
  const text = (isAcmeError(error) && error.pythonMessage) || error.message;
  const message = [text, logTail && `the end of its output:\n${logTail}`]
    .filter(Boolean)
    .join("\n");
  return { code, message, exception: pickle };
}
