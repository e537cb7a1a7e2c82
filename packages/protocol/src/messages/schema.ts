// Building blocks for message schemas, which turn decoded messages into typed objects. Each field has a
// reader that fully validates and converts its value. Outgoing messages are plain objects of the same
// types.
//
// Simple fields such as `text`, `count` and `key` come first, then combinators such as `list` and `optional`.
// `messageReader` turns a table of them into the reader of one direction:
//
//   messageReader({ "free-keys": { keys: list(key), reason: optional(text) } }).read(decodedMessage)
import { LimitError, WireFormatError } from "../errors.js";
import { taskKey, type WireKey } from "../key.js";
import { fieldLimits } from "../limits.js";
import { Pickled, Serialized } from "../wire/payloads.js";
import { plainNumber, plainNumbers, WholeFloat } from "../wire/special-values.js";

/** Describes the values that a field accepts, for tools that generate messages, such as the fuzzer. */
export type Shape =
  | { readonly type: "anything" | "text" | "boolean" | "bytes" | "key" }
  | { readonly type: "integer" | "number"; readonly min: number; readonly max: number }
  | { readonly type: "payload" | "serialized" }
  | { readonly type: "literal"; readonly allowed: readonly string[] }
  | { readonly type: "nullable" | "optional" | "list"; readonly of: Shape }
  | { readonly type: "map"; readonly key: Shape; readonly of: Shape }
  | { readonly type: "record"; readonly fields: Readonly<Record<string, Shape>> }
  | { readonly type: "either"; readonly first: Shape; readonly second: Shape };

/** Reads one field of a decoded message, or throws WireFormatError naming the path. */
export interface Field<T> {
  (value: unknown, path: string): T;
  readonly shape: Shape;
}

const defineField = <T>(shape: Shape, read: (value: unknown, path: string) => T): Field<T> =>
  Object.assign(read, { shape });

/** A field that may be absent. The `optional` flag makes this visible to the type system. */
export interface OptionalField<T> extends Field<T | undefined> {
  readonly optional: true;
}

type Fields = Record<string, Field<unknown>>;
type RequiredNames<F> = {
  [K in keyof F]: F[K] extends OptionalField<unknown> ? never : K;
}[keyof F];
type OptionalNames<F> = {
  [K in keyof F]: F[K] extends OptionalField<unknown> ? K : never;
}[keyof F];
type ValueOf<R> = R extends OptionalField<infer T> ? T : R extends Field<infer T> ? T : never;

/** The object type that a set of fields reads. */
type RecordOf<F> = { [K in RequiredNames<F>]: ValueOf<F[K]> } & {
  [K in OptionalNames<F>]?: ValueOf<F[K]>;
};

/** Schemas of one direction, by op. */
type Schemas = Record<string, Fields>;

/** The closed union of messages that a table of schemas describes. */
export type MessageOf<S extends Schemas> = {
  [Op in keyof S & string]: { op: Op } & RecordOf<S[Op]>;
}[keyof S & string];

function throwInvalid(path: string, expected: string, value: unknown): never {
  const got = value === null ? "nil" : value === undefined ? "nothing" : typeof value;
  throw new WireFormatError(`Expected ${expected} at ${path}, got ${got}`, { path });
}

/** Accepts any value. Its depth is limited, because it may be forwarded inside other messages. */
export const anything: Field<unknown> = defineField({ type: "anything" }, (value, path) => {
  if (typeof value !== "object" || value === null) return value ?? null;
  return checkDepth(value, path, 1) ? plainNumbers(value) : value;
});

/** Like `anything`, but keeps whole floats as floats, for values that are returned to the user. */
export const verbatim: Field<unknown> = defineField({ type: "anything" }, (value, path) => {
  if (typeof value === "object" && value !== null) checkDepth(value, path, 1);
  return value ?? null;
});

/** Enforces the depth limit, and returns whether the value contains a {@link WholeFloat}. */
function checkDepth(value: object, path: string, depth: number): boolean {
  if (depth > fieldLimits.looseDepth) {
    throw new LimitError(`looseDepth at ${path}`, depth, fieldLimits.looseDepth, "nest it less");
  }
  if (value instanceof WholeFloat) return true;
  if (value instanceof Uint8Array || value instanceof Serialized || value instanceof Pickled)
    return false;
  let hasWholeFloat = false;
  for (const items of value instanceof Map ? [value.keys(), value.values()] : [value]) {
    for (const item of items as Iterable<unknown>) {
      if (typeof item !== "object" || item === null) continue;
      if (checkDepth(item, path, depth + 1)) hasWholeFloat = true;
    }
  }
  return hasWholeFloat;
}

/** A field with a cheap type test, so that `either` can choose it without catching errors. */
export interface PlainField<T> extends Field<T> {
  readonly is: (value: unknown) => boolean;
}

function plainField<T>(
  shape: Shape,
  expected: string,
  is: (value: unknown) => boolean,
): PlainField<T> {
  const read = (value: unknown, path: string): T =>
    is(value) ? (value as T) : throwInvalid(path, expected, value);
  return Object.assign(read, { is, shape });
}

const { MAX_SAFE_INTEGER: maxSafeInteger } = Number;

export const text = plainField<string>(
  { type: "text" },
  "a string",
  (value) => typeof value === "string",
);

/** A user's note, such as a cancel reason. Never rejected: objects become "unknown", other values text. */
export const freeText: Field<string> = defineField(anything.shape, (rawValue) => {
  const value = plainNumber(rawValue);
  return typeof value === "object" ? "unknown" : String(value);
});

/** Also accepts 0 and 1, because Python clients forward the user's value unchanged. */
export const bool: PlainField<boolean> = Object.assign(
  (value: unknown, path: string): boolean => {
    if (typeof value === "boolean") return value;
    return value === 0 || value === 1 ? value === 1 : throwInvalid(path, "a boolean", value);
  },
  { is: (value: unknown) => typeof value === "boolean", shape: { type: "boolean" } as const },
);

/** A string of limited length, for values that are stored or logged, such as addresses, ids and topics. */
export const name: PlainField<string> = Object.assign(
  (value: unknown, path: string): string => {
    const { length } = text(value, path);
    if (length <= fieldLimits.nameLength) return value as string;
    throw new LimitError(`nameLength at ${path}`, length, fieldLimits.nameLength, "shorten it");
  },
  { is: text.is, shape: text.shape },
);

/** An integer within inclusive bounds. Python may send it as a float. */
export function integerIn(min: number, max: number): PlainField<number> {
  const isUnbounded = min === -maxSafeInteger && max === maxSafeInteger;
  const expected = isUnbounded ? "an integer" : `an integer from ${min} to ${max}`;
  const is = (rawValue: unknown): boolean => {
    const value = plainNumber(rawValue);
    return Number.isSafeInteger(value) && min <= Number(value) && Number(value) <= max;
  };
  const read = (value: unknown, path: string): number => {
    if (typeof value === "number" && value % 1 === 0 && min <= value && value <= max) return value;
    return is(value) ? (plainNumber(value) as number) : throwInvalid(path, expected, value);
  };
  return Object.assign(read, { is, shape: { type: "integer", min, max } as const });
}

export const integer = integerIn(-maxSafeInteger, maxSafeInteger);
export const count = integerIn(0, maxSafeInteger);

/** A maximum count. Huge values are clamped, since users pass `math.inf` or `sys.maxsize` for no limit. */
export const capacity: Field<number> = defineField(integer.shape, (rawValue, path) => {
  const value = plainNumber(rawValue);
  const isHuge = (typeof value === "number" || typeof value === "bigint") && value > maxSafeInteger;
  return isHuge ? maxSafeInteger : integer(rawValue, path);
});

export const byteCount = integerIn(0, fieldLimits.valueBytes);
export const slotCount = integerIn(0, fieldLimits.slots);
export const bytes = plainField<Uint8Array>(
  { type: "bytes" },
  "bytes",
  (value) => value instanceof Uint8Array,
);

const isNumber = (value: unknown): boolean =>
  typeof value === "bigint" || Number.isFinite(plainNumber(value));

/** A finite number within bounds; a large integer may arrive as a bigint. */
function numberIn(min: number, max: number): PlainField<number> {
  const is = (value: unknown): boolean =>
    isNumber(value) && min <= Number(value) && Number(value) <= max;
  const expected = max === Number.MAX_VALUE ? "a finite number" : `a number from ${min} to ${max}`;
  const read = (value: unknown, path: string): number => {
    if (typeof value === "number" && min <= value && value <= max) return value;
    return is(value) ? Number(value) : throwInvalid(path, expected, value);
  };
  return Object.assign(read, { is, shape: { type: "number", min, max } as const });
}

export const number = numberIn(-Number.MAX_VALUE, Number.MAX_VALUE);
export const amount = numberIn(0, Number.MAX_VALUE);
export const seconds = numberIn(-fieldLimits.seconds, fieldLimits.seconds);

/** A serialized or pickled payload. */
export const payload = plainField<Serialized | Pickled>(
  { type: "payload" },
  "a payload",
  (value) => value instanceof Serialized || value instanceof Pickled,
);

export const serialized = plainField<Serialized>(
  { type: "serialized" },
  "a serialized payload",
  (value) => value instanceof Serialized,
);

/** A task key. Invalid keys are rejected here, so that message handlers never see them. */
export const key: Field<WireKey> = defineField({ type: "key" }, (value, path) => {
  const { length } = canonicalKey(value, path);
  if (length > fieldLimits.keyLength) {
    throw new LimitError(`keyLength at ${path}`, length, fieldLimits.keyLength, "shorten it");
  }
  return value as WireKey;
});

/** A key that is only released or looked up. An overlong key is accepted, and simply matches no task. */
export const anyKey: Field<WireKey> = defineField({ type: "key" }, (value, path) => {
  canonicalKey(value, path);
  return value as WireKey;
});

function canonicalKey(value: unknown, path: string): string {
  if (value === null || value === undefined) throwInvalid(path, "a task key", value);
  return typeof value === "string" ? value : taskKey(value);
}

/** Reads an element of a list or map. For speed, the element's path is only built on failure. */
function readElement<T>(field: Field<T>, value: unknown, path: string, part: number | string): T {
  try {
    return field(value, path);
  } catch {
    return field(value, typeof part === "number" ? `${path}[${part}]` : `${path} ${part}`);
  }
}

/** Also accepts a set, because Dask sends sets, tuples and lists for the same field. */
export function list<T>(item: Field<T>): Field<T[]> {
  return defineField({ type: "list", of: item.shape }, (value, path) => {
    const elements = value instanceof Set ? [...value] : value;
    if (!Array.isArray(elements)) return throwInvalid(path, "a list", value);
    const items: T[] = [];
    for (let i = 0; i < elements.length; i++) items.push(readElement(item, elements[i], path, i));
    return items;
  });
}

/** Validates every entry, and returns the original map if no entry needs conversion. */
export function mapOf<K, V>(keyField: Field<K>, valueField: Field<V>): Field<Map<K, V>> {
  const shape: Shape = { type: "map", key: keyField.shape, of: valueField.shape };
  return defineField(shape, (value, path) => {
    if (!(value instanceof Map)) throwInvalid(path, "a map", value);
    const inputMap = value as Map<K, V>;
    let isSame = true;
    for (const [k, v] of inputMap) {
      const key = readElement(keyField, k, path, "key");
      const item = readElement(valueField, v, path, "value");
      if (key !== k || item !== v) isSame = false;
    }
    if (isSame) return inputMap;
    return new Map(Array.from(inputMap, ([k, v]) => [keyField(k, path), valueField(v, path)]));
  });
}

export function record<F extends Fields>(fields: F): Field<RecordOf<F>> {
  const read = compile(fields);
  return defineField({ type: "record", fields: fieldShapes(fields) }, (value, path) => {
    if (!(value instanceof Map)) throwInvalid(path, "a map", value);
    return read(value as Map<unknown, unknown>, {}, path) as RecordOf<F>;
  });
}

export function literal<const T extends string>(...allowed: readonly T[]): PlainField<T> {
  return plainField<T>({ type: "literal", allowed }, allowed.join(" or "), (value) =>
    allowed.includes(value as T),
  );
}

/** Reads a value with `first` if it passes that field's type test, and with `second` otherwise. */
export function either<A, B>(first: PlainField<A>, second: Field<B>): Field<A | B> {
  return defineField<A | B>(
    { type: "either", first: first.shape, second: second.shape },
    (value, path) => (first.is(value) ? first(value, path) : second(value, path)),
  );
}

/**
 * Converts any Python form of a worker name to a string. Python may send a string, a number (the names of
 * Dask's local workers), or a pair of host and port.
 *
 * @example
 * ```ts
 * workerNameOf(["10.0.0.1", 4000]); // "10.0.0.1:4000"
 * ```
 */
export function workerNameOf(rawValue: unknown): string {
  if (!Array.isArray(rawValue) || rawValue.length !== 2) return String(rawValue);
  const [host = "", port] = rawValue.map(String);
  return host.includes(":") && !host.startsWith("[") ? `[${host}]:${port}` : `${host}:${port}`;
}

const anyWorkerName = either(name, either(integer, list(either(name, count))));

/** A worker as a user names it; see {@link workerNameOf}. */
export const workerName: Field<string> = defineField(anyWorkerName.shape, (value, path) =>
  name(workerNameOf(anyWorkerName(value, path)), path),
);

/** The peer may send nil. */
export function nullable<T>(field: Field<T>): Field<T | null> {
  return defineField<T | null>({ type: "nullable", of: field.shape }, (value, path) =>
    value === null || value === undefined ? null : field(value, path),
  );
}

/** The peer may leave the field out (or send nil, which then reads as left out). */
export function optional<T>(field: Field<T>): OptionalField<T> {
  const read = (value: unknown, path: string): T | undefined =>
    value === null || value === undefined ? undefined : field(value, path);
  const shape: Shape = { type: "optional", of: field.shape };
  return Object.assign(read, { optional: true as const, shape });
}

function fieldShapes(fields: Fields): Readonly<Record<string, Shape>> {
  return Object.fromEntries(Object.entries(fields).map(([name, { shape }]) => [name, shape]));
}

type CompiledReader = (
  map: Map<unknown, unknown>,
  into: Record<string, unknown>,
  at: string,
) => object;

/** Returns a function that reads these fields from a map into an object, leaving out absent optional ones. */
function compile(fields: Fields): CompiledReader {
  const names = Object.keys(fields);
  const readers = names.map((name) => fields[name] as Field<unknown>);
  return (map, into, at) => {
    for (let i = 0; i < names.length; i++) {
      const name = names[i] as string;
      const fieldValue = (readers[i] as Field<unknown>)(
        map.get(name),
        at === "" ? name : `${at}.${name}`,
      );
      if (fieldValue !== undefined) into[name] = fieldValue;
    }
    return into;
  };
}

/** Turns decoded maps into the messages of one direction. */
export interface MessageReader<M> {
  /** @throws WireFormatError if the value is not a message, or has a known op with invalid fields */
  read(value: unknown): M | UnknownOp;
  readonly ops: readonly string[];
  /** The field shapes of each op. */
  readonly shapes: ReadonlyMap<string, Readonly<Record<string, Shape>>>;
}

/** A well-formed message with an unknown op. The receiver logs and ignores it. */
export interface UnknownOp {
  op: null;
  name: string;
}

export function messageReader<S extends Schemas>(schemas: S): MessageReader<MessageOf<S>> {
  const table = new Map<unknown, CompiledReader>();
  for (const [op, fields] of Object.entries(schemas)) table.set(op, compile(fields));
  return {
    ops: Object.keys(schemas),
    shapes: new Map(Object.entries(schemas).map(([op, fields]) => [op, fieldShapes(fields)])),
    read(value) {
      if (!(value instanceof Map)) throwInvalid("message", "a map with an op", value);
      const map = value as Map<unknown, unknown>;
      const op = map.get("op");
      const compiled = table.get(op);
      if (compiled !== undefined) return compiled(map, { op }, "") as MessageOf<S>;
      return { op: null, name: text(op, "op") };
    },
  };
}

const secondsPerUnit: Readonly<Record<string, number>> = {
  us: 1e-6,
  microsecond: 1e-6,
  ms: 1e-3,
  millisecond: 1e-3,
  s: 1,
  sec: 1,
  second: 1,
  m: 60,
  min: 60,
  minute: 60,
  hr: 3600,
  hour: 3600,
  h: 3600,
  day: 86_400,
  d: 86_400,
};

const durationPattern = /^\s*([+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)?\s*([a-z]*)\s*$/i;

function parseSeconds(text: string): number | undefined {
  if (text.length > 64) return undefined;
  const [, amount, unit = ""] = durationPattern.exec(text) ?? [];
  if (amount === undefined && unit === "") return undefined;
  const word = unit.toLowerCase();
  const factor = word === "" ? 1 : (secondsPerUnit[word] ?? secondsPerUnit[word.slice(0, -1)]);
  return factor === undefined ? undefined : Number(amount ?? 1) * factor;
}

/**
 * A duration in seconds, sent as a number or as text such as "30 s" or "200ms". Text is converted here, so
 * that later code only sees numbers. A negative duration has already expired.
 */
export const duration: Field<number> = Object.assign(
  (rawValue: unknown, path: string): number => {
    const value = plainNumber(rawValue);
    const seconds =
      typeof value === "string"
        ? parseSeconds(value)
        : typeof value === "number" || typeof value === "bigint"
          ? Number(value)
          : undefined;
    const { seconds: maxSeconds } = fieldLimits;
    if (seconds !== undefined && !Number.isNaN(seconds)) {
      return Math.max(-maxSeconds, Math.min(seconds, maxSeconds));
    }
    throw new WireFormatError(`Expected seconds or a text such as "30 s" at ${path}`, { path });
  },
  { shape: { type: "number", min: -fieldLimits.seconds, max: fieldLimits.seconds } as const },
);
