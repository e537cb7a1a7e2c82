// Tracks the custom encodings that users register for classes with private state, and the identities of
// classes sent by value. The identity ensures that a returned instance belongs to the original class.
//
// The first half of the file is the registry of encodings (`registerClass`). The second half keeps the identities:
// the sender creates one with `localIdentity`, and the receiver uses `knownClass` and `cacheReceivedClass`.
import { types } from "node:util";
import { wrongArgument } from "@acme/protocol";
import { serializeLimits } from "../limits.js";
import { LruMap } from "../lru-map.js";

/** How to serialize and deserialize instances of a class. */
export interface ClassEncoding<T extends object> {
  /** Converts an instance to serializable data. */
  readonly encode: (instance: T) => unknown;
  /** Creates an instance from that data in the receiving process. */
  readonly decode: (data: never) => T;
}

export interface StoredEncoding {
  readonly kind: object;
  readonly encode: (instance: object) => unknown;
  readonly decode: object;
}

const registryKey = Symbol.for("acme.serialize.classes");

/** Returns the encodings by prototype. The map is global, because a worker has its own copy of this package. */
function registry(): Map<object, StoredEncoding> {
  const globals = globalThis as { [registryKey]?: Map<object, StoredEncoding> };
  globals[registryKey] ??= new Map();
  return globals[registryKey];
}

/**
 * Registers how instances of a class are serialized, which is needed if they have `#private` fields. Subclasses are not
 * covered.
 *
 * @param classObject - the class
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
  classObject: abstract new (...args: never[]) => T,
  encoding: ClassEncoding<T>,
): void {
  validateRegistration(classObject, encoding);
  const { encode, decode } = encoding;
  registry().set(classObject.prototype, {
    kind: classObject,
    encode: encode as StoredEncoding["encode"],
    decode,
  });
}

/** @throws ArgumentError */
function validateRegistration(
  classObject: unknown,
  encoding: { encode?: unknown; decode?: unknown } | undefined,
): void {
  const example =
    "registerClass(Mat, { encode: (mat) => mat.data(), decode: (data) => new Mat(data) })";
  if (typeof classObject !== "function" || typeof classObject.prototype !== "object") {
    throw wrongArgument(
      "the first argument of registerClass()",
      classObject,
      `a class, as in ${example}`,
    );
  }
  for (const method of ["encode", "decode"] as const) {
    if (typeof encoding?.[method] === "function") continue;
    throw wrongArgument(
      `${method} of registerClass()`,
      encoding?.[method],
      `a function, as in ${example}`,
    );
  }
}

/** The serialized registration of each class. */
export type SentClasses = readonly (readonly Uint8Array[])[];

/** Validates a list of classes received from another process. */
export const areClasses = (sent: unknown): sent is SentClasses =>
  Array.isArray(sent) &&
  sent.every((frames) => Array.isArray(frames) && frames.every(types.isUint8Array));

/** Returns the classes registered in this process. */
export const registeredClasses = (): readonly StoredEncoding[] => [...registry().values()];

/** The registered encoding of a value's own class. */
export function customEncoding(value: object): StoredEncoding | undefined {
  const encodings = registry();
  return encodings.size === 0 ? undefined : encodings.get(Object.getPrototypeOf(value));
}

const receivedIdentities = new WeakMap<object, string>();
const rebuiltClasses = new LruMap<string, object>(
  serializeLimits.loadedClasses,
  serializeLimits.loadedBytes,
);
/** Weak references, so that a class evicted from `rebuiltClasses` keeps its identity while it is still in use. */
const liveClasses = new LruMap<string, WeakRef<object>>(serializeLimits.loadedClasses);
/** The classes defined in this process, by identity. */
const localClasses = new LruMap<string, WeakRef<object>>(serializeLimits.loadedClasses);
/** The first received version of each class, by origin. A second version makes `instanceof` accept both. */
const firstVersions = new LruMap<string, WeakRef<object>>(serializeLimits.loadedClasses);

/** Returns the identity of a received class, which it keeps when forwarded. */
export function receivedIdentity(target: object): string | undefined {
  return receivedIdentities.get(target);
}

/** Looks up a class by identity. In the process that defined it, this returns the original class. */
export function knownClass(identity: string): object | undefined {
  return (
    localClasses.get(identity)?.deref() ??
    rebuiltClasses.get(identity) ??
    liveClasses.get(identity)?.deref()
  );
}

/**
 * Returns and records the identity of a class defined in this process. It consists of a stable origin and
 * `version`, a hash of the class and its current state.
 */
export function localIdentity(target: object, location: string, version: string): string {
  const identity = `${getOrCreateOrigin(target, location)} ${version}`;
  if (localClasses.get(identity)?.deref() !== target)
    localClasses.set(identity, new WeakRef(target));
  return identity;
}

/**
 * Caches a class that was rebuilt from received source.
 *
 * @param bytes - the size of the value that contained the class, all of which it may retain
 */
export function cacheReceivedClass(target: object, identity: string, bytes: number): void {
  rebuiltClasses.set(identity, target);
  rebuiltClasses.setSize(identity, bytes);
  liveClasses.set(identity, new WeakRef(target));
  receivedIdentities.set(target, identity);
  const origin = identityOrigin(identity);
  const first = firstVersions.get(origin);
  if (first === undefined) firstVersions.set(origin, new WeakRef(target));
  else for (const version of [first.deref() ?? target, target]) patchHasInstance(version);
}

const identityOrigin = (identity: string): string => identity.slice(0, identity.lastIndexOf(" "));

const origins = new WeakMap<object, string>();
const classCountByLocation = new Map<string, number>();

function getOrCreateOrigin(target: object, location: string): string {
  let origin = origins.get(target);
  if (origin === undefined) {
    // A class expression inside a function, such as a mixin, creates many classes at one location.
    const count = classCountByLocation.get(location) ?? 0;
    classCountByLocation.set(location, count + 1);
    origin = `${location}#${count}`;
    origins.set(target, origin);
  }
  return origin;
}

const defaultHasInstance = Function.prototype[Symbol.hasInstance];

// Makes `instanceof` accept other versions of the class, such as those sent before a static counter
// changed.
function patchHasInstance(target: object): void {
  if (Reflect.get(target, Symbol.hasInstance) !== defaultHasInstance) return;
  Object.defineProperty(target, Symbol.hasInstance, {
    value: isInstanceOfAnyVersion,
    configurable: true,
  });
}

function isInstanceOfAnyVersion(this: object, value: unknown): boolean {
  if (Reflect.apply(defaultHasInstance, this, [value])) return true;
  const identity = receivedIdentities.get(this);
  if (identity === undefined || typeof value !== "object") return false;
  for (
    let current = value;
    current !== null;
    current = Object.getPrototypeOf(current) as object | null
  ) {
    const ctor: unknown = Object.getOwnPropertyDescriptor(current, "constructor")?.value;
    const otherIdentity = typeof ctor === "function" ? receivedIdentities.get(ctor) : undefined;
    if (otherIdentity !== undefined && identityOrigin(otherIdentity) === identityOrigin(identity))
      return true;
  }
  return false;
}
