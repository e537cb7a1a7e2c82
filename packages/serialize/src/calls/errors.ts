// Serializes errors. Encoding never fails, because that would hide the original error: unserializable parts
// become text.

import { inspect } from "node:util";
import { RemoteError } from "@acme/protocol";
import { orElse } from "@acme/runtime/values";
import { serializeLimits } from "../limits.js";
import { decodeValue } from "../load/decode-value.js";
import { FunctionShipError } from "../ship-error.js";
import { bareError, defineField, withoutStack } from "../values/decode.js";
import { asBadDocument } from "../values/document.js";
import { type EncodedValue, encodePlain, GraphEncoder } from "../values/encode.js";
import { errorBaseName } from "../values/object-kinds.js";
import { PlainCheck } from "../values/plain.js";

/** The hidden fields that hold an acme error's message with option names for the shell, sbatch or Python. */
const frontendMessageFields = ["shellMessage", "sbatchMessage", "pythonMessage"];

/** A serialized error. Everything except the property values is plain data. */
interface ErrorRecord {
  readonly base: string;
  readonly name: string;
  readonly message: string;
  readonly stack: string;
  readonly properties: Readonly<Record<string, unknown>>;
  readonly cause?: ErrorPart;
  readonly errors?: readonly ErrorPart[];
}

type ErrorPart = { readonly error: ErrorRecord } | { readonly value: unknown };

/**
 * Encodes a value that a task threw. Never throws: unserializable properties become text.
 *
 * @param error - any thrown value
 * @example
 * ```ts
 * const { frames } = encodeError(new RangeError("too long", { cause: { at: 3 } }));
 * const error = decodeError(frames); // RangeError: too long, with its first stack and cause
 * ```
 */
export function encodeError(error: unknown): EncodedValue {
  try {
    return encodeSync(toErrorPart(error, 0));
  } catch {
    // A getter or proxy threw, so send only the text.
    return encodePlain({ error: textRecord(error) });
  }
}

/**
 * Decodes the output of `encodeError`. Built-in errors keep their class, and others become a RemoteError
 * with the original name. A thrown value that is not an error becomes the `cause` of a RemoteError.
 *
 * @param frames - the frames of an encoded error
 */
export function decodeError(frames: readonly Uint8Array[]): Error {
  try {
    return toError(decodeValue(frames));
  } catch (error) {
    throw asBadDocument(error);
  }
}

function toError(decoded: unknown): Error {
  const part = decoded as ErrorPart;
  if ("error" in part) return rebuildError(part.error);
  const thrown = part.value;
  const message = `a task threw a value that is not an Error: ${inspectSafely(thrown)}`;
  return new RemoteError(message, { cause: thrown });
}

function encodeSync(part: ErrorPart): EncodedValue {
  if (new PlainCheck().accepts(part)) return encodePlain(part);
  const encoder = new GraphEncoder();
  encoder.encode(part);
  return encoder.finish();
}

function toErrorPart(thrown: unknown, depth: number): ErrorPart {
  if (!isErrorLike(thrown)) return { value: encodableOrText(thrown) };
  if (depth > serializeLimits.errorCauseDepth) return { value: inspectSafely(thrown) };
  const properties: Record<string, unknown> = {};
  for (const key of Object.keys(thrown)) {
    if (key === "cause" || key === "errors" || key === "__proto__") continue;
    properties[key] = encodableOrText(readProperty(thrown, key));
  }
  for (const key of ["code", ...frontendMessageFields]) {
    const value = readProperty(thrown, key);
    if (value !== undefined && !(key in properties)) properties[key] = encodableOrText(value);
  }
  const record = { ...textRecord(thrown), properties };
  const cause =
    "cause" in thrown ? { cause: toErrorPart(readProperty(thrown, "cause"), depth + 1) } : {};
  const errors = readProperty(thrown, "errors");
  if (!Array.isArray(errors)) return { error: { ...record, ...cause } };
  const keptErrors = errors.slice(0, serializeLimits.aggregateErrors);
  const parts = keptErrors.map((one) => toErrorPart(one, depth + 1));
  return { error: { ...record, ...cause, errors: parts } };
}

function isErrorLike(thrown: unknown): thrown is Error {
  return (
    thrown instanceof Error ||
    (typeof thrown === "object" &&
      thrown !== null &&
      typeof readProperty(thrown, "message") === "string" &&
      typeof readProperty(thrown, "stack") === "string")
  );
}

function readProperty(holder: object, key: string): unknown {
  // Treat a throwing getter as a missing property.
  return orElse(() => Reflect.get(holder, key), undefined);
}

function textRecord(thrown: unknown): ErrorRecord {
  const holder = typeof thrown === "object" && thrown !== null ? thrown : {};
  const message = readProperty(holder, "message");
  const name = readProperty(holder, "name");
  const stack = readProperty(holder, "stack");
  return {
    // The traps of a proxy may throw.
    base: orElse(() => errorBaseName(holder), "Error"),
    name: typeof name === "string" ? name : "Error",
    message: typeof message === "string" ? message : inspectSafely(thrown),
    stack: typeof stack === "string" ? stack : "",
    properties: {},
  };
}

/** Returns the value if it can be encoded synchronously, and otherwise its text. */
function encodableOrText(value: unknown): unknown {
  if (new PlainCheck().accepts(value)) return value;
  const encoder = new GraphEncoder();
  try {
    encoder.encode(value);
    if (encoder.pending.length === 0) return value;
  } catch (error) {
    // Only FunctionShipError is expected, but other errors also fall back to text.
    if (!(error instanceof FunctionShipError)) return inspectSafely(value);
  }
  return inspectSafely(value);
}

function inspectSafely(value: unknown): string {
  // A proxy or a custom inspector may throw.
  return orElse(
    () => inspect(value, { depth: 1 }).slice(0, serializeLimits.errorTextLength),
    "[unreadable value]",
  );
}

function rebuildError(record: ErrorRecord): Error {
  const { base, name, message, stack } = record;
  const error = name === base ? bareError(base) : withoutStack(() => new RemoteError());
  defineHidden(error, "message", message);
  if (error.name !== name) defineHidden(error, "name", name);
  defineHidden(error, "stack", stack === "" ? `${name}: ${message}` : stack);
  for (const [key, value] of Object.entries(record.properties)) {
    defineField(error, key, value, !frontendMessageFields.includes(key));
  }
  if (record.cause !== undefined) defineHidden(error, "cause", decodePart(record.cause));
  if (record.errors !== undefined) defineHidden(error, "errors", record.errors.map(decodePart));
  return error;
}

function decodePart(part: ErrorPart): unknown {
  return "error" in part ? rebuildError(part.error) : part.value;
}

const defineHidden = (error: Error, key: string, value: unknown): void =>
  defineField(error, key, value, false);
