// Values as they are at one moment, for documents that are written later: data is copied, and of
// functions it is kept what they captured. What cannot be copied stays as it is, and is refused, or
// sent by name, where it is written.

import { types } from "node:util";
import { isReference, orElse } from "@acme/runtime/values";
import { describeFunction } from "../functions/describe.js";
import type { Description } from "../functions/description.js";
import { packedBefore } from "../functions/pack-function.js";
import { findingLarge } from "../functions/recreated-constants.js";
import { builtinReference, isObjectPrototype } from "../inspect/builtins.js";
import { serializeLimits } from "../limits.js";
import { isPromise, type MaybePromise } from "../maybe-promise.js";
import { customEncoding } from "../values/classes.js";
import { defineField } from "../values/decode.js";
import { isBuiltinPrototype, unreadable, viewKind } from "../values/encode-objects.js";
import {
  liveKind,
  nativeBase,
  type OwnEntry,
  ownEntries,
  settingsOf,
} from "../values/object-kinds.js";
import { hasNamedProperties } from "../values/plain.js";

/** Marks an object that never changes and keeps something alive elsewhere, which a copy would not. */
const handleKey = Symbol.for("acme.handle");

/** What is known of memory that views look at. */
interface SeenMemory {
  /** Bytes of it that were copied view by view. */
  copied: number;
  whole: ArrayBufferLike | undefined;
}

/**
 * Keeps values as they are when {@link Snapshot.take} is called, while the program goes on to change
 * them. Given to the encoders, it also tells them what functions had captured then.
 *
 * @example
 * ```ts
 * const snapshot = new Snapshot();
 * const settings = { band: 1 };
 * const taken = snapshot.take(settings);
 * settings.band = 2;
 * await encodeValue(taken, { snapshot }); // { band: 1 }
 * ```
 */
export class Snapshot {
  readonly #stays: (value: object) => boolean;
  #descriptions = new WeakMap<object, MaybePromise<Description | undefined>>();
  /** Functions that were met and are still to be described. */
  #functions: object[] = [];
  #functionsMet = 0;
  /** Of instances that are taken apart by their own `encode`. */
  readonly #forms = new WeakMap<object, unknown>();
  readonly #ownMemory = new WeakSet<ArrayBufferLike>();
  readonly #copies = new Map<object, object>();
  readonly #memory = new Map<ArrayBufferLike, SeenMemory>();
  /** Copies whose content is still to come, so that depth costs no stack. */
  readonly #unfilled: (() => void)[] = [];
  #isTaking = false;

  /** @param stays - tells values that stand for something elsewhere and never change */
  constructor(stays: (value: object) => boolean = () => false) {
    this.#stays = stays;
  }

  /** The value as it is now; what is shared inside of it stays shared. */
  take<T>(value: T): T {
    let taken = this.#takeAll(value);
    if (taken !== undefined) return taken.copy as T;
    // A whole library is among what functions hold: the second time it is found, and left out.
    void findingLarge(async () => {
      taken = this.#takeAll(value);
    });
    return (taken ?? { copy: value }).copy as T;
  }

  /** @returns undefined if more functions were met than are looked at */
  #takeAll(value: unknown): { readonly copy: unknown } | undefined {
    this.#isTaking = true;
    this.#functionsMet = 0;
    try {
      const copy = this.#copy(value);
      while (this.#functionsMet <= serializeLimits.snapshotFunctions) {
        const fill = this.#unfilled.pop();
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
      this.#unfilled.length = 0;
      this.#copies.clear();
      this.#memory.clear();
    }
  }

  /** What a function was when it was taken; undefined if it never was, or could not be described. */
  descriptionOf(target: object): MaybePromise<Description | undefined> {
    return this.#descriptions.get(target);
  }

  /** What the `encode` of its class made of an instance. */
  formOf(value: object): unknown {
    return this.#forms.get(value);
  }

  /** Whether memory is a copy made here, which nobody writes to. */
  owns(memory: ArrayBufferLike): boolean {
    return this.#ownMemory.has(memory);
  }

  readonly #copy = (value: unknown): unknown => {
    if (typeof value === "function") this.#hold(value);
    if (typeof value !== "object" || value === null) return value;
    const known = this.#copies.get(value);
    if (known !== undefined) return known;
    const copy = this.#tryToBegin(value);
    this.#copies.set(value, copy);
    return copy;
  };

  #tryToBegin(value: object): object {
    // An accessor that throws does so again for the encoder, which knows the way to it.
    return orElse(() => this.#begin(value), value);
  }

  /** Their content comes with that of the value whose taking led here, if one is being taken. */
  readonly #keep = (values: readonly unknown[]): readonly unknown[] =>
    this.#isTaking ? values.map(this.#copy) : this.take(values);

  #hold(target: object): void {
    if (this.#descriptions.has(target) || packedBefore(target) !== undefined) return;
    // Functions may capture each other.
    this.#descriptions.set(target, undefined);
    this.#functions.push(target);
    this.#functionsMet += 1;
  }

  #describe(target: object): void {
    try {
      const description = describeFunction(target, [], this.#keep);
      const held = isPromise(description) ? description.catch(() => undefined) : description;
      this.#descriptions.set(target, held);
    } catch {
      // Where it is written it is refused, by a message that says how it was reached.
    }
  }

  #begin(value: object): object {
    if (types.isProxy(value) || this.#stays(value)) return value;
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Array.prototype && Array.isArray(value)) return this.#array(value);
    if (prototype === Object.prototype) return this.#plainObject(value as Record<string, unknown>);
    return this.#exotic(value, prototype as object | null);
  }

  #array(value: readonly unknown[]): object {
    const copy = value.slice();
    if (copy.some(isReference)) {
      this.#unfilled.push(() => {
        for (let at = 0; at < copy.length; at++) {
          if (isReference(copy[at])) copy[at] = this.#copy(copy[at]);
        }
      });
    }
    if (hasNamedProperties(value)) this.#define(copy, nativeBase(value)?.entries ?? []);
    return copy;
  }

  #plainObject(value: Record<string, unknown>): object {
    const names = Object.keys(value);
    const isSpecial = Object.getOwnPropertySymbols(value).length > 0 || names.includes("__proto__");
    if (isSpecial) return this.#define({}, ownEntries(value));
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
    this.#unfilled.push(() => {
      for (const name of names) copy[name] = this.#copy(copy[name]);
    });
    return copy;
  }

  #exotic(value: object, prototype: object | null): object {
    if (handleKey in value || builtinReference(value) !== undefined) return value;
    const custom = customEncoding(value);
    if (custom !== undefined) {
      this.#hold(custom.decode);
      this.#forms.set(value, this.#copy(custom.encode(value)));
      return value;
    }
    if (types.isArgumentsObject(value) || settingsOf(value) !== undefined) return value;
    if (liveKind(value) !== undefined) return value;
    const base = nativeBase(value);
    const isNative = base !== undefined && isBuiltinPrototype(prototype);
    const isPlain = prototype === null || isObjectPrototype(prototype);
    if (!isNative && !isPlain) {
      if (unreadable(value) !== undefined) return value;
      const kind: unknown = (prototype as { constructor?: unknown }).constructor;
      if (typeof kind === "function") this.#hold(kind);
    }
    if (base === undefined) return this.#define(Object.create(prototype), ownEntries(value));
    const copy = this.#native(value);
    if (copy === value) return value;
    if (Object.getPrototypeOf(copy) !== prototype) Object.setPrototypeOf(copy, prototype);
    return this.#define(copy, base.entries);
  }

  /** The content of a built-in kind; the value itself for those that are as good as constant. */
  #native(value: object): object {
    if (ArrayBuffer.isView(value)) return this.#view(value);
    if (types.isAnyArrayBuffer(value)) return this.#wholeMemory(value);
    if (types.isDate(value)) return new Date(value.getTime());
    if (value instanceof URL) return new URL(value.href);
    if (value instanceof URLSearchParams) return new URLSearchParams(value);
    if (Array.isArray(value)) {
      const copy = new Array<unknown>(value.length);
      this.#unfilled.push(() => {
        Array.prototype.forEach.call(value, (entry, at) => {
          copy[at] = this.#copy(entry);
        });
      });
      return copy;
    }
    if (types.isMap(value)) {
      const copy = new Map<unknown, unknown>();
      this.#unfilled.push(() => {
        for (const [key, entry] of value) {
          Map.prototype.set.call(copy, this.#copy(key), this.#copy(entry));
        }
      });
      return copy;
    }
    if (types.isSet(value)) {
      const copy = new Set<unknown>();
      this.#unfilled.push(() => {
        for (const entry of value) Set.prototype.add.call(copy, this.#copy(entry));
      });
      return copy;
    }
    return value;
  }

  #define(copy: object, entries: readonly OwnEntry[]): object {
    if (entries.length === 0) return copy;
    this.#unfilled.push(() => {
      for (const { key, value, enumerable } of entries) {
        defineField(copy, key, this.#copy(value), enumerable);
      }
    });
    return copy;
  }

  /**
   * Each view gets memory of its own, which is free again when its call is over, unless views overlap
   * so much, as the windows of a signal do, that one copy of everything is less.
   */
  #view(view: ArrayBufferView): ArrayBufferView {
    const { buffer, byteOffset, byteLength } = view;
    if (buffer.byteLength === 0) return view;
    const seen = this.#memory.get(buffer) ?? { copied: 0, whole: undefined };
    this.#memory.set(buffer, seen);
    seen.copied += byteLength;
    const isAlone = byteLength < buffer.byteLength && seen.copied <= buffer.byteLength;
    if (!isAlone || seen.whole !== undefined) {
      return viewOf(view, this.#wholeMemory(buffer), byteOffset);
    }
    const memory = buffer.slice(byteOffset, byteOffset + byteLength);
    this.#ownMemory.add(memory);
    return viewOf(view, memory, 0);
  }

  #wholeMemory(memory: ArrayBufferLike): ArrayBufferLike {
    const seen = this.#memory.get(memory) ?? { copied: 0, whole: undefined };
    this.#memory.set(memory, seen);
    if (seen.whole === undefined) {
      seen.whole = memory.slice(0);
      this.#ownMemory.add(seen.whole);
    }
    return seen.whole;
  }
}

type ViewMaker = new (memory: ArrayBufferLike, start: number, length: number) => ArrayBufferView;

/** A view of the same kind on other memory. */
function viewOf(view: ArrayBufferView, memory: ArrayBufferLike, start: number): ArrayBufferView {
  const Kind = Reflect.get(globalThis, viewKind(view)) as ViewMaker;
  const itemBytes = (view as { BYTES_PER_ELEMENT?: number }).BYTES_PER_ELEMENT ?? 1;
  return new Kind(memory, start, view.byteLength / itemBytes);
}
