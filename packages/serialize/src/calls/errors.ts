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
import { type EncodedValue, GraphEncoder, plainValue } from "../values/encode.js";
import { errorBaseName } from "../values/object-kinds.js";
import { PlainCheck } from "../values/plain.js";

/** The hidden fields in which acme's errors spell options for other readers. */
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
    return encodeNow(partOf(error, 0));
  } catch {
    // A getter or proxy threw, so send only the text.
    return plainValue({ error: textRecord(error) });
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
    return errorIn(decodeValue(frames));
  } catch (error) {
    throw asBadDocument(error);
  }
}

function errorIn(decoded: unknown): Error {
  const part = decoded as ErrorPart;
  if ("error" in part) return errorOf(part.error);
  const thrown = part.value;
  const message = `a task threw a value that is not an Error: ${text(thrown)}`;
  return new RemoteError(message, { cause: thrown });
}

function encodeNow(part: ErrorPart): EncodedValue {
  if (new PlainCheck().accepts(part)) return plainValue(part);
  const encoder = new GraphEncoder();
  encoder.encode(part);
  return encoder.finish();
}

function partOf(thrown: unknown, depth: number): ErrorPart {
  if (!isErrorLike(thrown)) return { value: shippable(thrown) };
  if (depth > serializeLimits.errorCauseDepth) return { value: text(thrown) };
  const properties: Record<string, unknown> = {};
  for (const key of Object.keys(thrown)) {
    if (key === "cause" || key === "errors" || key === "__proto__") continue;
    properties[key] = shippable(read(thrown, key));
  }
  for (const key of ["code", ...frontendMessageFields]) {
    const value = read(thrown, key);
    if (value !== undefined && !(key in properties)) properties[key] = shippable(value);
  }
  const record = { ...textRecord(thrown), properties };
  const cause = "cause" in thrown ? { cause: partOf(read(thrown, "cause"), depth + 1) } : {};
  const errors = read(thrown, "errors");
  if (!Array.isArray(errors)) return { error: { ...record, ...cause } };
  const kept = errors.slice(0, serializeLimits.aggregateErrors);
  const parts = kept.map((one) => partOf(one, depth + 1));
  return { error: { ...record, ...cause, errors: parts } };
}

function isErrorLike(thrown: unknown): thrown is Error {
  return (
    thrown instanceof Error ||
    (typeof thrown === "object" &&
      thrown !== null &&
      typeof read(thrown, "message") === "string" &&
      typeof read(thrown, "stack") === "string")
  );
}

function read(holder: object, key: string): unknown {
  // Treat a throwing getter as a missing property.
  return orElse(() => Reflect.get(holder, key), undefined);
}

function textRecord(thrown: unknown): ErrorRecord {
  const holder = typeof thrown === "object" && thrown !== null ? thrown : {};
  const message = read(holder, "message");
  const name = read(holder, "name");
  const stack = read(holder, "stack");
  return {
    // The traps of a proxy may throw.
    base: orElse(() => errorBaseName(holder), "Error"),
    name: typeof name === "string" ? name : "Error",
    message: typeof message === "string" ? message : text(thrown),
    stack: typeof stack === "string" ? stack : "",
    properties: {},
  };
}

/** Returns the value if it can be encoded synchronously, and otherwise its text. */
function shippable(value: unknown): unknown {
  if (new PlainCheck().accepts(value)) return value;
  const encoder = new GraphEncoder();
  try {
    encoder.encode(value);
    if (encoder.pending.length === 0) return value;
  } catch (error) {
    // Only FunctionShipError is expected, but other errors also fall back to text.
    if (!(error instanceof FunctionShipError)) return text(value);
  }
  return text(value);
}

function text(value: unknown): string {
  // A proxy or a custom inspector may throw.
  return orElse(
    () => inspect(value, { depth: 1 }).slice(0, serializeLimits.errorTextLength),
    "[unreadable value]",
  );
}

function errorOf(record: ErrorRecord): Error {
  const { base, name, message, stack } = record;
  const error = name === base ? bareError(base) : withoutStack(() => new RemoteError());
  hide(error, "message", message);
  if (error.name !== name) hide(error, "name", name);
  hide(error, "stack", stack === "" ? `${name}: ${message}` : stack);
  for (const [key, value] of Object.entries(record.properties)) {
    defineField(error, key, value, !frontendMessageFields.includes(key));
  }
  if (record.cause !== undefined) hide(error, "cause", decodedPart(record.cause));
  if (record.errors !== undefined) hide(error, "errors", record.errors.map(decodedPart));
  return error;
}

function decodedPart(part: ErrorPart): unknown {
  return "error" in part ? errorOf(part.error) : part.value;
}

const hide = (error: Error, key: string, value: unknown): void =>
  defineField(error, key, value, false);
