// A least-recently-used cache, limited by count and size. Evicted entries are simply dropped, without
// cleanup.
//
// Loading lru-cache would add 12 ms to the start of every program and executor. It also refuses an entry above
// its size limit, so a function with more than 16 MiB of data would be unpacked again and again.

/** Bounded map; reading an entry makes it the newest. */
export class LruMap<K, V> {
  readonly #limit: number;
  readonly #limitBytes: number;
  readonly #entries = new Map<K, V>();
  readonly #sizes = new Map<K, number>();

  /** @param limitBytes - the limit on the total of the sizes passed to `setSize` */
  constructor(limit: number, limitBytes = Number.POSITIVE_INFINITY) {
    this.#limit = limit;
    this.#limitBytes = limitBytes;
  }

  get size(): number {
    return this.#entries.size;
  }

  has(key: K): boolean {
    return this.#entries.has(key);
  }

  get(key: K): V | undefined {
    const value = this.#entries.get(key);
    if (value !== undefined) this.set(key, value);
    return value;
  }

  set(key: K, value: V): void {
    this.#entries.delete(key);
    this.#entries.set(key, value);
    if (this.#entries.size <= this.#limit) return;
    const [oldest] = this.#entries.keys();
    this.delete(oldest as K);
  }

  /** Records an entry's size, evicting other large entries if needed. Small entries are limited only by count. */
  setSize(key: K, bytes: number): void {
    if (bytes <= this.#limitBytes / this.#limit || !this.has(key)) return;
    this.#sizes.set(key, bytes);
    let totalBytes = 0;
    for (const entryBytes of this.#sizes.values()) totalBytes += entryBytes;
    for (const otherKey of this.#entries.keys()) {
      if (totalBytes <= this.#limitBytes) return;
      const entryBytes = this.#sizes.get(otherKey);
      if (entryBytes === undefined || otherKey === key) continue;
      this.delete(otherKey);
      totalBytes -= entryBytes;
    }
  }

  delete(key: K): boolean {
    this.#sizes.delete(key);
    return this.#entries.delete(key);
  }
}
