// Checks whether a value is a tree that msgpack represents exactly, and so can be packed directly. This is
// only a fast path: rejected values go through the full encoder.
import { inspect, types } from "node:util";
import { serializeLimits } from "../limits.js";
import { mark } from "./document.js";

interface WellFormed {
  isWellFormed(): boolean;
}

const { isProxy } = types;
const objectPrototype = Object.prototype;
const arrayPrototype = Array.prototype;
const getPrototypeOf = Object.getPrototypeOf;
const getOwnPropertySymbols = Object.getOwnPropertySymbols;

/** True for text without lone surrogates. */
export function isWellFormed(text: string): boolean {
  return (text as unknown as WellFormed).isWellFormed();
}

/** Whether a value is a primitive that survives msgpack unchanged. */
export function isPlainPrimitive(value: unknown): boolean {
  if (typeof value === "number") return value !== 0 || 1 / value > 0;
  if (typeof value === "string") return isWellFormed(value);
  return typeof value === "boolean" || value === undefined || value === null;
}

/** Checks for plain data. Reuse an instance across a batch to avoid allocating a set for each value. */
export class PlainCheck {
  /** Visited containers. The root is omitted for speed, so a cycle through it is detected one pass later. */
  readonly #seen = new Set<object>();

  /** True when `value` is a tree of plain data; shared or cyclic data is not a tree. */
  accepts(value: unknown): boolean {
    const plain = this.#isPlain(value, 0);
    if (this.#seen.size > 0) this.#seen.clear();
    return plain;
  }

  #isPlain(value: unknown, depth: number): boolean {
    const isObject = typeof value === "object" && value !== null;
    return isObject ? this.#isPlainContainer(value, depth) : isPlainPrimitive(value);
  }

  #isPlainContainer(value: object, depth: number): boolean {
    if (depth >= serializeLimits.inlineDepth || this.#seen.has(value)) return false;
    if (isProxy(value)) return false;
    if (depth > 0) this.#seen.add(value);
    const prototype = getPrototypeOf(value);
    if (prototype === objectPrototype) return this.#isPlainObject(value, depth);
    if (prototype === arrayPrototype && Array.isArray(value))
      return this.#isPlainArray(value, depth);
    return false;
  }

  #isPlainObject(value: object, depth: number): boolean {
    if (getOwnPropertySymbols(value).length > 0) return false;
    for (const key of Object.keys(value)) {
      if (!isOrdinaryKey(key)) return false;
      if (!this.#isPlain((value as Record<string, unknown>)[key], depth + 1)) return false;
    }
    return true;
  }

  #isPlainArray(value: readonly unknown[], depth: number): boolean {
    for (let index = 0; index < value.length; index++) {
      const item = value[index];
      if (item === undefined && !(index in value)) return false;
      if (!this.#isPlain(item, depth + 1)) return false;
    }
    return !hasNamedProperties(value);
  }
}

/** True for keys a plain msgpack map brings back unchanged. */
export function isOrdinaryKey(key: string): boolean {
  return key !== "__proto__" && isWellFormed(key);
}

/** Whether a dense array has non-index properties, as a regex match does. */
export function hasNamedProperties(array: readonly unknown[]): boolean {
  if (array.length > serializeLimits.inspectedArrayLength) {
    // `inspect` lists only the non-index keys, in microseconds, whereas `Object.keys` takes 0.1 µs per
    // item. If its output format ever changes, this falls through to the exact check below.
    const text = inspect(array, { maxArrayLength: 0, depth: 0, compact: true, colors: false });
    if (text === `[ ... ${array.length} more items ]`) return false;
  }
  return Object.keys(array).length !== array.length || getOwnPropertySymbols(array).length > 0;
}

/** Whether an array looks like a special node, and so must be escaped. */
export function startsWithMark(array: readonly unknown[]): boolean {
  return array[0] === mark;
}
