// A program may change a value after submitting it, but before it is serialized. `SavedValues` prevents that from
// affecting the task: it copies the data at once, and records the variables that functions capture. Values that
// cannot be copied are left for the encoder to reject or send by name.

import { types } from "node:util";
import { isReference, orElse } from "@acme/runtime/values";
import { describeFunction } from "../functions/describe.js";
import type { Description } from "../functions/description.js";
import { getCachedPacking } from "../functions/pack-function.js";
import { withLibraryDetection } from "../functions/recreated-constants.js";
import { builtinReference, isObjectPrototype } from "../inspect/builtins.js";
import { serializeLimits } from "../limits.js";
import { isPromise, type MaybePromise } from "../maybe-promise.js";
import { customEncoding } from "../values/classes.js";
import { defineField } from "../values/decode.js";
import { findOpaqueClass, isBuiltinPrototype, viewKind } from "../values/encode-objects.js";
import {
  getConstructorCall,
  liveKind,
  nativeBase,
  type OwnEntry,
  ownEntries,
} from "../values/object-kinds.js";
import { hasNamedProperties } from "../values/plain.js";

/** Marks an immutable handle that keeps a remote resource alive. The original is saved, not a copy. */
const handleKey = Symbol.for("acme.handle");

/** Tracks how much of a buffer has been copied for its views. */
interface BufferUsage {
  /** The total bytes of the views copied so far. */
  copied: number;
  whole: ArrayBufferLike | undefined;
}

/**
 * Preserves values as they are when {@link SavedValues.take} is called, even if the program changes them
 * later. Pass this object to the encoders, so that functions also use their captured values from that
 * time.
 *
 * @example
 * ```ts
 * const saved = new SavedValues();
 * const settings = { band: 1 };
 * const taken = saved.take(settings);
 * settings.band = 2;
 * await encodeValue(taken, { saved }); // { band: 1 }
 * ```
 */
export class SavedValues {
  /** The steps from `findSetUp`, which are packed with every function that is packed with these values. */
  setUp: readonly object[] | undefined;
  readonly #isKeptByReference: (value: object) => boolean;
  #descriptions = new WeakMap<object, MaybePromise<Description | undefined>>();
  /** Functions that have been found but not yet described. */
  #functions: object[] = [];
  #functionCount = 0;
  /** The encoded forms of instances whose class has a custom `encode`. */
  readonly #customForms = new WeakMap<object, unknown>();
  readonly #ownMemory = new WeakSet<ArrayBufferLike>();
  readonly #copies = new Map<object, object>();
  readonly #bufferUsage = new Map<ArrayBufferLike, BufferUsage>();
  /** Pending work to fill in copies. Using a list avoids stack overflows on deep values. */
  readonly #pendingFills: (() => void)[] = [];
  #isTaking = false;

  /** @param isKeptByReference - identifies immutable references to remote values, which are not copied */
  constructor(isKeptByReference: (value: object) => boolean = () => false) {
    this.#isKeptByReference = isKeptByReference;
  }

  /** Returns a deep copy that preserves shared references within the value. */
  take<T>(value: T): T {
    let copied = this.#copyAll(value);
    if (copied !== undefined) return copied.copy as T;
    // Too many functions were reached, probably through a library instance. Retry without copying such
    // instances.
    void withLibraryDetection(async () => {
      copied = this.#copyAll(value);
    });
    return (copied ?? { copy: value }).copy as T;
  }

  /** Returns undefined if the value contains too many functions. */
  #copyAll(value: unknown): { readonly copy: unknown } | undefined {
    this.#isTaking = true;
    this.#functionCount = 0;
    try {
      const copy = this.#copy(value);
      while (this.#functionCount <= serializeLimits.savedFunctions) {
        const fill = this.#pendingFills.pop();
        const target = fill === undefined ? this.#functions.pop() : undefined;
        if (fill !== undefined) fill();
        else if (target !== undefined) this.#describe(target);
        else return { copy };
      }
      this.#descriptions = new WeakMap();
      return undefined;
    } finally {
      this.#functions = [];
      this.#isTaking = false;
      this.#pendingFills.length = 0;
      this.#copies.clear();
      this.#bufferUsage.clear();
    }
  }

  /** Returns a function's recorded description. Undefined if it was not seen or could not be described. */
  descriptionOf(target: object): MaybePromise<Description | undefined> {
    return this.#descriptions.get(target);
  }

  /** Returns the recorded result of an instance's custom `encode`. */
  formOf(value: object): unknown {
    return this.#customForms.get(value);
  }

  /** Whether a buffer is a private copy made by `take`, and so will not change. */
  owns(memory: ArrayBufferLike): boolean {
    return this.#ownMemory.has(memory);
  }

  readonly #copy = (value: unknown): unknown => {
    if (typeof value === "function") this.#queueFunction(value);
    if (typeof value !== "object" || value === null) return value;
    const existing = this.#copies.get(value);
    if (existing !== undefined) return existing;
    const copy = this.#tryStartCopy(value);
    this.#copies.set(value, copy);
    return copy;
  };

  #tryStartCopy(value: object): object {
    // Ignore a throwing accessor. It will throw again in the encoder, which can report its path.
    return orElse(() => this.#startCopy(value), value);
  }

  /** Copies captured values, as part of the current `take` if one is in progress. */
  readonly #copyCaptured = (values: readonly unknown[]): readonly unknown[] =>
    this.#isTaking ? values.map(this.#copy) : this.take(values);

  #queueFunction(target: object): void {
    if (this.#descriptions.has(target) || getCachedPacking(target) !== undefined) return;
    // Mark the function as seen first, because functions may capture each other.
    this.#descriptions.set(target, undefined);
    this.#functions.push(target);
    this.#functionCount += 1;
  }

  #describe(target: object): void {
    try {
      const description = describeFunction(target, [], this.#copyCaptured);
      const safeDescription = isPromise(description)
        ? description.catch(() => undefined)
        : description;
      this.#descriptions.set(target, safeDescription);
    } catch {
      // The encoder will reject the function, with a message that includes its path.
    }
  }

  /**
   * Returns a shallow copy whose contents `#pendingFills` completes, or the value itself if it is not to be copied.
   */
  #startCopy(value: object): object {
    if (types.isProxy(value) || this.#isKeptByReference(value)) return value;
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Array.prototype && Array.isArray(value)) return this.#copyArray(value);
    if (prototype === Object.prototype)
      return this.#copyPlainObject(value as Record<string, unknown>);
    return this.#copyExotic(value, prototype as object | null);
  }

  #copyArray(value: readonly unknown[]): object {
    const copy = value.slice();
    if (copy.some(isReference)) {
      this.#pendingFills.push(() => {
        for (let at = 0; at < copy.length; at++) {
          if (isReference(copy[at])) copy[at] = this.#copy(copy[at]);
        }
      });
    }
    if (hasNamedProperties(value)) this.#defineEntries(copy, nativeBase(value)?.entries ?? []);
    return copy;
  }

  #copyPlainObject(value: Record<string, unknown>): object {
    const names = Object.keys(value);
    const isSpecial = Object.getOwnPropertySymbols(value).length > 0 || names.includes("__proto__");
    if (isSpecial) return this.#defineEntries({}, ownEntries(value));
    const copy: Record<string, unknown> = {};
    let isFlat = true;
    for (const name of names) {
      const field = value[name];
      copy[name] = field;
      isFlat &&= !isReference(field);
    }
    if (isFlat) return copy;
    const holdsFunctions = names.some((name) => typeof copy[name] === "function");
    if (holdsFunctions && builtinReference(value) !== undefined) return value;
    this.#pendingFills.push(() => {
      for (const name of names) copy[name] = this.#copy(copy[name]);
    });
    return copy;
  }

  /** Like `#startCopy`, for everything except plain objects and arrays. */
  #copyExotic(value: object, prototype: object | null): object {
    if (handleKey in value || builtinReference(value) !== undefined) return value;
    const custom = customEncoding(value);
    if (custom !== undefined) {
      this.#queueFunction(custom.decode);
      this.#customForms.set(value, this.#copy(custom.encode(value)));
      return value;
    }
    if (types.isArgumentsObject(value) || getConstructorCall(value) !== undefined) return value;
    if (liveKind(value) !== undefined) return value;
    const base = nativeBase(value);
    const isNative = base !== undefined && isBuiltinPrototype(prototype);
    const isPlain = prototype === null || isObjectPrototype(prototype);
    if (!isNative && !isPlain) {
      if (findOpaqueClass(value) !== undefined) return value;
      const kind: unknown = (prototype as { constructor?: unknown }).constructor;
      if (typeof kind === "function") this.#queueFunction(kind);
    }
    if (base === undefined) return this.#defineEntries(Object.create(prototype), ownEntries(value));
    const copy = this.#copyNative(value);
    if (copy === value) return value;
    if (Object.getPrototypeOf(copy) !== prototype) Object.setPrototypeOf(copy, prototype);
    return this.#defineEntries(copy, base.entries);
  }

  /** Copies a built-in object. Types that are effectively immutable are returned as they are. */
  #copyNative(value: object): object {
    if (ArrayBuffer.isView(value)) return this.#copyView(value);
    if (types.isAnyArrayBuffer(value)) return this.#copyBuffer(value);
    if (types.isDate(value)) return new Date(value.getTime());
    if (value instanceof URL) return new URL(value.href);
    if (value instanceof URLSearchParams) return new URLSearchParams(value);
    if (Array.isArray(value)) {
      const copy = new Array<unknown>(value.length);
      this.#pendingFills.push(() => {
        Array.prototype.forEach.call(value, (entry, at) => {
          copy[at] = this.#copy(entry);
        });
      });
      return copy;
    }
    if (types.isMap(value)) {
      const copy = new Map<unknown, unknown>();
      this.#pendingFills.push(() => {
        for (const [key, entry] of value) {
          Map.prototype.set.call(copy, this.#copy(key), this.#copy(entry));
        }
      });
      return copy;
    }
    if (types.isSet(value)) {
      const copy = new Set<unknown>();
      this.#pendingFills.push(() => {
        for (const entry of value) Set.prototype.add.call(copy, this.#copy(entry));
      });
      return copy;
    }
    return value;
  }

  #defineEntries(copy: object, entries: readonly OwnEntry[]): object {
    if (entries.length === 0) return copy;
    this.#pendingFills.push(() => {
      for (const { key, value, enumerable } of entries) {
        defineField(copy, key, this.#copy(value), enumerable);
      }
    });
    return copy;
  }

  /**
   * Copies a view into its own buffer, which can be freed when its call finishes. If views overlap heavily,
   * like sliding windows over a signal, they share one copy of the whole buffer instead.
   */
  #copyView(view: ArrayBufferView): ArrayBufferView {
    const { buffer, byteOffset, byteLength } = view;
    if (buffer.byteLength === 0) return view;
    const usage = this.#bufferUsage.get(buffer) ?? { copied: 0, whole: undefined };
    this.#bufferUsage.set(buffer, usage);
    usage.copied += byteLength;
    const getsOwnBuffer = byteLength < buffer.byteLength && usage.copied <= buffer.byteLength;
    if (!getsOwnBuffer || usage.whole !== undefined) {
      return createView(view, this.#copyBuffer(buffer), byteOffset);
    }
    const memory = buffer.slice(byteOffset, byteOffset + byteLength);
    this.#ownMemory.add(memory);
    return createView(view, memory, 0);
  }

  #copyBuffer(memory: ArrayBufferLike): ArrayBufferLike {
    const usage = this.#bufferUsage.get(memory) ?? { copied: 0, whole: undefined };
    this.#bufferUsage.set(memory, usage);
    if (usage.whole === undefined) {
      usage.whole = memory.slice(0);
      this.#ownMemory.add(usage.whole);
    }
    return usage.whole;
  }
}

type ViewConstructor = new (
  memory: ArrayBufferLike,
  start: number,
  length: number,
) => ArrayBufferView;

/** A view of the same kind on other memory. */
function createView(
  view: ArrayBufferView,
  memory: ArrayBufferLike,
  start: number,
): ArrayBufferView {
  const Kind = Reflect.get(globalThis, viewKind(view)) as ViewConstructor;
  const itemBytes = (view as { BYTES_PER_ELEMENT?: number }).BYTES_PER_ELEMENT ?? 1;
  return new Kind(memory, start, view.byteLength / itemBytes);
}
