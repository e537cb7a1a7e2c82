// Validates the option names of a public function, and the values of the options common to all functions.
import { unknownOption } from "@acme/runtime/text";
import { ArgumentError, wrongArgument } from "./errors.js";

/** Options that have the same meaning in every function. */
interface CommonOptions {
  readonly timeoutMs?: unknown;
  readonly signal?: unknown;
  readonly pure?: unknown;
}

/**
 * Validates the options of a function or method. Call this before doing any work.
 *
 * @param names - the names of all valid options
 * @throws ArgumentError
 * @example
 * ```ts
 * checkOptions(["timeoutMs", "signal"], { timeout: 5 }); // timeout: there is no such option, perhaps timeoutMs; …
 * ```
 */
export function checkOptions(names: readonly string[], options: object): void {
  const problem = unknownOption(options, names);
  if (problem !== undefined) throw new ArgumentError(`${problem.name}: ${problem.why}`);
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
