// Checks the options of a public function before it does anything.
// Knows only those that mean the same everywhere.
import { unknownOption } from "@acme/runtime/text";
import { ArgumentError, wrongArgument } from "./errors.js";

/** Options that mean the same wherever they are. */
interface CommonOptions {
  readonly timeoutMs?: unknown;
  readonly signal?: unknown;
  readonly pure?: unknown;
}

/**
 * Checks the options of a function or a method, before it does anything.
 *
 * @param names - of all that there are
 * @throws ArgumentError
 * @example
 * ```ts
 * checkOptions(["timeoutMs", "signal"], { timeout: 5 }); // timeout: there is no such option, perhaps timeoutMs; …
 * ```
 */
export function checkOptions(names: readonly string[], options: object): void {
  const unknown = unknownOption(options, names);
  if (unknown !== undefined) throw new ArgumentError(`${unknown.name}: ${unknown.why}`);
  const { timeoutMs, signal, pure } = options as CommonOptions;
  if (timeoutMs !== undefined && !(typeof timeoutMs === "number" && timeoutMs >= 0)) {
    throw wrongArgument(
      "the option timeoutMs",
      timeoutMs,
      "milliseconds, as in { timeoutMs: 500 }",
    );
  }
  if (
    signal !== undefined &&
    typeof (signal as { readonly aborted?: unknown } | null)?.aborted !== "boolean"
  ) {
    throw wrongArgument(
      "the option signal",
      signal,
      "an AbortSignal, as in { signal: stop.signal }",
    );
  }
  if (pure !== undefined && typeof pure !== "boolean") {
    throw wrongArgument("the option pure", pure, "true or false");
  }
}
