// Small general helpers: substitutes for Map methods that Node 20 lacks, byte buffer utilities, type tests, and
// `orElse` for errors that can be ignored.

/** A substitute for `Map.groupBy`. */
export function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, [T, ...T[]]> {
  const groups = new Map<K, [T, ...T[]]>();
  for (const item of items) addTo(groups, keyOf(item), item);
  return groups;
}

/** Appends an item to the list under a key, creating the list if necessary. */
export function addTo<K, T>(lists: Map<K, T[]>, key: K, item: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

/** A substitute for `getOrInsertComputed` that works with any kind of map. */
export function getOrInsert<K, V>(
  map: { get(key: K): V | undefined; set(key: K, value: V): unknown },
  key: K,
  make: () => NoInfer<V>,
): V {
  const existing = map.get(key);
  if (existing !== undefined) return existing;
  const created = make();
  map.set(key, created);
  return created;
}

export const totalBytes = (blocks: readonly Uint8Array[]): number =>
  blocks.reduce((sum, block) => sum + block.byteLength, 0);

/** Copies the bytes if they are a view of a larger buffer, so that they do not keep that buffer alive. */
export const ownedBytes = (frame: Uint8Array): Uint8Array =>
  frame.byteLength === frame.buffer.byteLength ? frame : frame.slice();

/** Whether a value is an object or a function. */
export const isReference = (value: unknown): value is object =>
  typeof value === "object" ? value !== null : typeof value === "function";

/** Returns a copy without undefined fields, which would override other fields when spread. */
export function definedOnly<T extends object>(fields: T): Partial<T> {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Partial<T>;
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

/** An array or a typed array. */
export const isList = (value: unknown): value is ArrayLike<unknown> & object =>
  Array.isArray(value) || (ArrayBuffer.isView(value) && !(value instanceof DataView));

/** Returns the result of `attempt`, or `fallback` if it throws. Use this only if the cause does not matter. */
export function orElse<T, F>(attempt: () => T, fallback: F): T | F {
  try {
    return attempt();
  } catch {
    return fallback;
  }
}

declare const Temporal: Record<string, unknown> | undefined;

/** Returns the Temporal class of a value, such as `"PlainDate"`. Undefined for any other value. */
export function temporalType(value: unknown): string | undefined {
  if (typeof Temporal === "undefined" || typeof value !== "object" || value === null)
    return undefined;
  const type = /^\[object Temporal\.(\w+)\]$/.exec(Object.prototype.toString.call(value))?.[1];
  const kind = type && Temporal[type];
  return typeof kind === "function" && value instanceof kind ? type : undefined;
}
