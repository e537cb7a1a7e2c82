// Small helpers for lists and objects that Node 20 lacks.
// Must not know what is in them.

/** As `Map.groupBy` of later versions of Node. */
export function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, [T, ...T[]]> {
  const groups = new Map<K, [T, ...T[]]>();
  for (const item of items) addTo(groups, keyOf(item), item);
  return groups;
}

/** Appends to the list under a key, which is made with its first item. */
export function addTo<K, T>(lists: Map<K, T[]>, key: K, item: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

/** As `getOrInsertComputed` of later versions of Node, for any kind of map. */
export function getOrInsert<K, V>(
  map: { get(key: K): V | undefined; set(key: K, value: V): unknown },
  key: K,
  make: () => NoInfer<V>,
): V {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}

export const totalBytes = (blocks: readonly Uint8Array[]): number =>
  blocks.reduce((sum, block) => sum + block.byteLength, 0);

/** Bytes that share their memory with no others, and so keep nothing else alive. */
export const ownedBytes = (frame: Uint8Array): Uint8Array =>
  frame.byteLength === frame.buffer.byteLength ? frame : frame.slice();

/** Anything that can have properties. */
export const isReference = (value: unknown): value is object =>
  typeof value === "object" ? value !== null : typeof value === "function";

/** A copy without the fields that are undefined, which would hide others when it is spread. */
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

/** What `attempt` returns, or `fallback` if it throws: for failures whose cause makes no difference. */
export function orElse<T, F>(attempt: () => T, fallback: F): T | F {
  try {
    return attempt();
  } catch {
    return fallback;
  }
}
