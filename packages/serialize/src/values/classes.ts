// What is known of classes beyond their text: how users said that instances travel, the way out for
// private state, and the identity under which a class goes by value, so that what comes back is of
// the very class that was sent. Only remembers; how a class is packed or made is not known here.
import { types } from "node:util";
import { wrongArgument } from "@acme/protocol";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";

/** How instances of a class are taken apart here and put together in another process. */
export interface ClassEncoding<T extends object> {
  /** Gives data that can travel. */
  readonly encode: (instance: T) => unknown;
  /** Makes an instance of them in the other process. */
  readonly decode: (data: never) => T;
}

export interface StoredEncoding {
  readonly kind: object;
  readonly encode: (instance: object) => unknown;
  readonly decode: object;
}

const registryKey = Symbol.for("acme.serialize.classes");

/** By prototype. Shared by all copies of this package in the process: a worker has one of its own. */
function registry(): Map<object, StoredEncoding> {
  const shared = globalThis as { [registryKey]?: Map<object, StoredEncoding> };
  shared[registryKey] ??= new Map();
  return shared[registryKey];
}

/**
 * Registers how instances of a class are serialized, which is needed if they have `#private` fields. Subclasses are not
 * covered.
 *
 * @param kind - the class
 * @param encoding - `encode` runs where the instance is, `decode` where it is wanted; both are
 *   shipped to workers like any function
 * @example
 * ```ts
 * class Secret {
 *   #value: number;
 *   constructor(value: number) { this.#value = value; }
 *   reveal() { return this.#value; }
 * }
 * registerClass(Secret, {
 *   encode: (secret) => secret.reveal(),
 *   decode: (value: number) => new Secret(value),
 * });
 * ```
 */
export function registerClass<T extends object>(
  kind: abstract new (...args: never[]) => T,
  encoding: ClassEncoding<T>,
): void {
  refuseWrong(kind, encoding);
  const { encode, decode } = encoding;
  registry().set(kind.prototype, { kind, encode: encode as StoredEncoding["encode"], decode });
}

/** @throws ArgumentError */
function refuseWrong(
  kind: unknown,
  encoding: { encode?: unknown; decode?: unknown } | undefined,
): void {
  const right =
    "registerClass(Mat, { encode: (mat) => mat.data(), decode: (data) => new Mat(data) })";
  if (typeof kind !== "function" || typeof kind.prototype !== "object") {
    throw wrongArgument("the first argument of registerClass()", kind, `a class, as in ${right}`);
  }
  for (const way of ["encode", "decode"] as const) {
    if (typeof encoding?.[way] === "function") continue;
    throw wrongArgument(`${way} of registerClass()`, encoding?.[way], `a function, as in ${right}`);
  }
}

/** Per class the frames of what was said of it, on their way to another process. */
export type SentClasses = readonly (readonly Uint8Array[])[];

/** Whether another process has sent such a list. */
export const areClasses = (sent: unknown): sent is SentClasses =>
  Array.isArray(sent) &&
  sent.every((frames) => Array.isArray(frames) && frames.every(types.isUint8Array));

/** All that were registered in this process. */
export const registeredClasses = (): readonly StoredEncoding[] => [...registry().values()];

/** The registered encoding of a value's own class. */
export function customEncoding(value: object): StoredEncoding | undefined {
  const encodings = registry();
  return encodings.size === 0 ? undefined : encodings.get(Object.getPrototypeOf(value));
}

const received = new WeakMap<object, string>();
const made = new LruMap<string, object>(serializeLimits.loadedClasses, serializeLimits.loadedBytes);
/** One that had to make room for its data stays the same class for whoever still has it. */
const stillUsed = new LruMap<string, WeakRef<object>>(serializeLimits.loadedClasses);
const own = new LruMap<string, WeakRef<object>>(serializeLimits.loadedClasses);
const firstVersions = new LruMap<string, WeakRef<object>>(serializeLimits.loadedClasses);

/** The identity of a class that came from another process: it keeps it when it is sent on. */
export function receivedIdentity(target: object): string | undefined {
  return received.get(target);
}

/** The class of an identity: what comes back to where it was sent from is the very same class. */
export function knownClass(identity: string): object | undefined {
  return own.get(identity)?.deref() ?? made.get(identity) ?? stillUsed.get(identity)?.deref();
}

/**
 * The identity of a class of this process, noted for when it comes back: what it is, which stays,
 * and `version`, a hash of it with all that it holds now.
 */
export function ownIdentity(target: object, place: string, version: string): string {
  const identity = `${originOf(target, place)} ${version}`;
  if (own.get(identity)?.deref() !== target) own.set(identity, new WeakRef(target));
  return identity;
}

/**
 * Notes a class that was made here from the text of another process.
 *
 * @param bytes - of the value that it came with, all of which it may hold
 */
export function rememberReceived(target: object, identity: string, bytes: number): void {
  made.set(identity, target);
  made.weigh(identity, bytes);
  stillUsed.set(identity, new WeakRef(target));
  received.set(target, identity);
  const origin = originIn(identity);
  const first = firstVersions.get(origin);
  if (first === undefined) firstVersions.set(origin, new WeakRef(target));
  else for (const version of [first.deref() ?? target, target]) recogniseVersions(version);
}

const originIn = (identity: string): string => identity.slice(0, identity.lastIndexOf(" "));

const places = new WeakMap<object, string>();
const classesAt = new Map<string, number>();

function originOf(target: object, place: string): string {
  let origin = places.get(target);
  if (origin === undefined) {
    // One text makes many classes when it stands in a function, as a mixin does.
    const count = classesAt.get(place) ?? 0;
    classesAt.set(place, count + 1);
    origin = `${place}#${count}`;
    places.set(target, origin);
  }
  return origin;
}

const ordinary = Function.prototype[Symbol.hasInstance];

// Instances that were made before a static counter went on are instances all the same.
function recogniseVersions(target: object): void {
  if (Reflect.get(target, Symbol.hasInstance) !== ordinary) return;
  Object.defineProperty(target, Symbol.hasInstance, { value: isOfAnyVersion, configurable: true });
}

function isOfAnyVersion(this: object, value: unknown): boolean {
  if (Reflect.apply(ordinary, this, [value])) return true;
  const identity = received.get(this);
  if (identity === undefined || typeof value !== "object") return false;
  for (let at = value; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    const kind: unknown = Object.getOwnPropertyDescriptor(at, "constructor")?.value;
    const other = typeof kind === "function" ? received.get(kind) : undefined;
    if (other !== undefined && originIn(other) === originIn(identity)) return true;
  }
  return false;
}
