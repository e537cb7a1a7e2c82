// The base class of all operational errors, the wire errors, argument checks and assertions. Identify
// errors by `code` with isAcmeError, never by instanceof alone, because two copies of this package or two
// realms may be loaded at once.
import { renderWording, spellingFor, type Wording } from "@acme/runtime/text";

const brand: unique symbol = Symbol.for("acme.error") as never;

/**
 * Base class of all operational errors that acme throws. Each subclass has a literal `code` and structured fields.
 *
 * @example
 * ```ts
 * class DiskFullError extends AcmeError {
 *   readonly code = "DISK_FULL";
 * }
 * ```
 */
export abstract class AcmeError extends Error {
  /** Stable identifier of the kind of error. */
  abstract readonly code: string;

  /** The message with `acme map` flags in place of option names, if it has any. Not enumerable. */
  declare readonly shellMessage?: string;
  /** @internal The message with the flags of `acme sbatch`. */
  declare readonly sbatchMessage?: string;
  /** @internal The message with Python keywords in place of option names. */
  declare readonly pythonMessage?: string;

  constructor(message: Wording, options?: { cause?: unknown }) {
    // A cause that is set to undefined would still be printed.
    super(
      renderWording(message, spellingFor("program")),
      options?.cause === undefined ? undefined : options,
    );
    this.name = new.target.name;
    for (const audience of ["shell", "sbatch", "python"] as const) {
      const value = renderWording(message, spellingFor(audience));
      if (value !== this.message) Object.defineProperty(this, `${audience}Message`, { value });
    }
  }

  /** True on every acme error, whichever copy of the package made it. */
  get [brand](): true {
    return true;
  }
}

/**
 * Checks whether a caught value is an acme error, optionally with a given code. Unlike `instanceof`, it works across
 * realms and across copies of this package.
 *
 * @param error - any caught value
 * @param code - the literal code looked for, such as `"WIRE_FORMAT"`; omitted, any code will do
 * @example
 * ```ts
 * try {
 *   decodeMessage([new Uint8Array([0xc1])]);
 * } catch (error) {
 *   if (isAcmeError(error, "WIRE_FORMAT")) console.error(error.message);
 * }
 * ```
 */
export function isAcmeError<C extends string = string>(
  error: unknown,
  code?: C,
): error is AcmeError & { readonly code: C } {
  if (typeof error !== "object" || error === null || !(brand in error)) return false;
  return code === undefined || (error as { code?: unknown }).code === code;
}

/** Thrown when the requested workers cannot start, or do not start in time. */
export class WorkersNotStartedError extends AcmeError {
  readonly code = "WORKERS_NOT_STARTED";
}

/** Thrown when an argument or option is invalid, or conflicts with another. */
export class ArgumentError extends AcmeError {
  readonly code = "BAD_ARGUMENT";
}

/** Thrown when a command-line argument is invalid, or a flag does not apply to the command. */
export class UsageError extends AcmeError {
  readonly code = "USAGE";
}

/**
 * Calls `parse`, and adds the flag's name to any acme error that it throws.
 *
 * @throws UsageError
 */
export function valueOfFlag<T>(flag: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!isAcmeError(error)) throw error;
    throw new UsageError(`${flag}: ${error.message}`, { cause: error });
  }
}

/**
 * Creates the error for an argument of the wrong type. The message names the argument, the value passed and
 * the expected form.
 *
 * @example
 * ```ts
 * throw wrongArgument("the key of ref()", 5, 'a text, as in ref("x")');
 * // the key of ref() is the number 5: give a text, as in ref("x")
 * ```
 */
export const wrongArgument = (what: string, actual: unknown, expected: string): ArgumentError =>
  new ArgumentError(`${what} is ${describeArgument(actual)}: give ${expected}`);

const argumentKinds = {
  function: ["a function", (value: unknown) => typeof value === "function"],
  text: ["a text", (value: unknown) => typeof value === "string"],
  path: ["a path or URL", (value: unknown) => typeof value === "string" || value instanceof URL],
  list: ["an array", Array.isArray],
  texts: [
    "an array of texts",
    (value: unknown) => Array.isArray(value) && value.every((one) => typeof one === "string"),
  ],
  object: ["an object", (value: unknown) => typeof value === "object" && value !== null],
  count: [
    "a whole number of at least 0",
    (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0,
  ],
} as const;

/**
 * Checks the type of an argument.
 *
 * @param what - the argument's name in messages, such as `"the key of ref()"`
 * @param example - an example of a correct call
 * @throws ArgumentError
 */
export function expectKind(
  [what, actual]: readonly [what: string, actual: unknown],
  kind: keyof typeof argumentKinds,
  example: string,
): void {
  const [expected, matchesKind] = argumentKinds[kind];
  if (!matchesKind(actual)) throw wrongArgument(what, actual, `${expected}, as in ${example}`);
}

const maxQuotedChars = 40;

function describeArgument(value: unknown): string {
  if (value === undefined) return "missing";
  if (value === null) return "null";
  if (typeof value === "string")
    return `the text ${JSON.stringify(value.slice(0, maxQuotedChars))}`;
  if (typeof value === "function")
    return value.name === "" ? "a function" : `the function ${value.name}`;
  if (typeof value !== "object") return `the ${typeof value} ${String(value)}`;
  if (Array.isArray(value)) return `an array of ${value.length}`;
  const { constructor: kind } = value as { constructor?: { name?: unknown } };
  if (typeof kind?.name === "string" && kind.name !== "Object") return `an object of ${kind.name}`;
  return `an object with ${Object.keys(value).slice(0, 5).join(", ") || "nothing in it"}`;
}

/** Where in a message a wire error was found. */
export interface WireFormatErrorOptions {
  /** Path inside the message, such as `message.nbytes["x"][2]`. */
  path?: string | undefined;
  /** Byte offset inside the document or stream. */
  offset?: number | undefined;
  cause?: unknown;
}

/**
 * Thrown when a message cannot be encoded, or received data is malformed. In the latter case the sender is
 * at fault, and its connection should be closed.
 */
export class WireFormatError extends AcmeError {
  readonly code = "WIRE_FORMAT";
  readonly path: string | undefined;
  readonly offset: number | undefined;

  constructor(message: string, options: WireFormatErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.path = options.path;
    this.offset = options.offset;
  }
}

/** Thrown when a size exceeds one of this package's limits, before any memory is allocated for it. */
export class LimitError extends AcmeError {
  readonly code = "LIMIT_EXCEEDED";
  /** The name of the limit, such as `"frameBytes"` of `wireLimits`. */
  readonly limit: string;
  readonly value: number;
  readonly max: number;

  /** @param remedy - advice for the user; the default assumes that the peer is faulty */
  constructor(limit: string, value: number, max: number, remedy?: string) {
    super(
      `${limit} is ${value}, more than the limit of ${max}: ` +
        (remedy ?? "the peer is broken or hostile, or the limit must be raised on both sides"),
    );
    this.limit = limit;
    this.value = value;
    this.max = max;
  }
}

/** Thrown when the peer reports that it could not serialize a value. */
export class UnserializableError extends AcmeError {
  readonly code = "UNSERIALIZABLE";
  /** The peer's error text, often a traceback. */
  readonly remoteText: string;

  constructor(remoteText: string) {
    super(`the peer could not serialize a value: ${remoteText}`);
    this.remoteText = remoteText;
  }
}

/**
 * Thrown in place of a task's error whose class exists only on the worker. Keeps its name, message, code, cause,
 * properties and remote stack trace.
 */
export class RemoteError extends Error {}

/**
 * Thrown when an internal invariant is violated. It should crash the process and never be handled, so it
 * deliberately does not extend {@link AcmeError}.
 */
export class ProgramError extends Error {
  override readonly name = "ProgramError";
}

/**
 * Throws a {@link ProgramError} unless the condition holds.
 *
 * @param message - describes the invariant or its violation
 * @example
 * ```ts
 * assert(queue.length > 0, "pop from an empty queue");
 * ```
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new ProgramError(message);
}

/**
 * The default branch of a switch over a closed union: does not compile while a member is missing.
 *
 * @param value - the switched value, of type never when the switch is complete
 */
export function assertNever(value: never): never {
  throw new ProgramError(`not a member of the union: ${describe(value)}`);
}

function describe(value: unknown): string {
  try {
    return JSON.stringify(value) ?? String(value);
  } catch {
    return String(value);
  }
}

/**
 * The name of the built-in exception that a Python peer raises when its request is rejected, so that Python
 * programs can catch it. Request handlers only need to supply this name.
 */
export type PythonException =
  | "AssertionError"
  | "Exception"
  | "KeyError"
  | "MemoryError"
  | "NotImplementedError"
  | "OSError"
  | "RuntimeError"
  | "TimeoutError"
  | "TypeError"
  | "ValueError";

/**
 * Whether an error says that a connection could not be made or has broken, so that a new one may work.
 *
 * @example
 * ```ts
 * try {
 *   await pool.call(address, { op: "ping" });
 * } catch (error) {
 *   if (!isConnectionError(error)) throw error;
 *   await pool.call(address, { op: "ping" });
 * }
 * ```
 */
export const isConnectionError = (error: unknown): error is AcmeError =>
  isAcmeError(error, "CONNECT_FAILED") ||
  isAcmeError(error, "HANDSHAKE_FAILED") ||
  isAcmeError(error, "CONNECTION_CLOSED");
