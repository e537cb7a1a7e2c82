// Message values that plain JavaScript cannot express: `WholeFloat`, a whole number that Python must read as a
// float, and `LongValue`, a long list or map that is generated lazily during encoding.

/**
 * A number that is written as a float although it is whole.
 *
 * @example
 * ```ts
 * encodeMessage({ loss: new WholeFloat(2) }); // Python reads 2.0
 * ```
 */
export class WholeFloat {
  readonly value: number;

  constructor(value: number) {
    this.value = value;
  }

  valueOf(): number {
    return this.value;
  }

  toJSON(): number {
    return this.value;
  }
}

/** Unwraps a {@link WholeFloat}, and returns any other value unchanged. */
export function plainNumber<T>(value: T): T | number {
  return typeof value === "object" && value instanceof WholeFloat ? value.value : value;
}

/** Returns a copy of a value with every {@link WholeFloat} unwrapped. */
export function plainNumbers(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(plainNumbers);
  if (value instanceof Set) return new Set(Array.from(value, plainNumbers));
  if (!(value instanceof Map)) return plainNumber(value);
  return new Map(Array.from(value, ([key, item]) => [plainNumbers(key), plainNumbers(item)]));
}

/** Values encoded as msgpack, and the number of arrays and maps among them. */
export interface PackedPart {
  readonly bytes: Uint8Array;
  readonly containers: number;
}

/** Values that were encoded in advance, or the original values if that was not possible. */
export type WrittenPart = PackedPart | readonly unknown[];

/**
 * A list or map that may be too long to build and encode at once without blocking the event loop. It
 * generates its items lazily, and stores the parts that {@link packAhead} has encoded. On the wire it is an
 * ordinary list or map.
 */
export class LongValue {
  readonly type: "list" | "map";
  readonly length: number;
  readonly #parts: WrittenPart[] = [];
  readonly #remainingItems: Iterator<readonly unknown[], undefined>;

  private constructor(type: "list" | "map", length: number, rest: Iterator<readonly unknown[]>) {
    this.type = type;
    this.length = length;
    this.#remainingItems = rest;
  }

  /**
   * Creates a lazy list.
   *
   * @param items - copied, so the original may change afterwards
   * @param make - converts an item to its wire value; called as late as possible
   * @example
   * ```ts
   * const squares = LongValue.list([1, 2, 3], (n) => n * n);
   * decodeMessage(encodeMessage(squares)); // [1, 4, 9]
   * ```
   */
  static list<T>(items: Iterable<T>, make: (item: T) => unknown): LongValue {
    const copy = [...items];
    return new LongValue(
      "list",
      copy.length,
      mapLazily(copy, (item) => [make(item)]),
    );
  }

  /**
   * Creates a lazy map. Like {@link LongValue.list}, but `make` returns a unique key and a value.
   *
   * @example
   * ```ts
   * const lengths = LongValue.map(["a", "bc"], (text) => [text, text.length]);
   * decodeMessage(encodeMessage(lengths)); // Map { "a" => 1, "bc" => 2 }
   * ```
   */
  static map<T>(
    items: Iterable<T>,
    make: (item: T) => readonly [key: unknown, value: unknown],
  ): LongValue {
    const copy = [...items];
    return new LongValue("map", copy.length, mapLazily(copy, make));
  }

  /**
   * Creates a map from an iterable that is not read until encoding. For duplicate keys, the last pair wins.
   *
   * @param length - the number of pairs, which must not change before they are encoded
   * @example
   * ```ts
   * const lengths = LongValue.pairs(2, new Map([["a", 1], ["bc", 2]]));
   * decodeMessage(encodeMessage(lengths)); // Map { "a" => 1, "bc" => 2 }
   * ```
   */
  static pairs(
    length: number,
    pairs: Iterable<readonly [key: unknown, value: unknown]>,
  ): LongValue {
    return new LongValue("map", length, pairs[Symbol.iterator]());
  }

  /** Generates the next item or pair, which the caller must {@link keep}. Undefined at the end. */
  next(): readonly unknown[] | undefined {
    return this.#remainingItems.next().value;
  }

  /** Stores a part. Stored parts are reused, in order, each time the value is encoded. */
  keep(part: WrittenPart): void {
    this.#parts.push(part);
  }

  /** Returns all parts, generating any that were not encoded in advance. */
  all(): readonly WrittenPart[] {
    for (let chunk = this.next(); chunk !== undefined; chunk = this.next()) this.keep(chunk);
    return this.#parts;
  }
}

function* mapLazily<T>(items: readonly T[], make: (item: T) => readonly unknown[]) {
  for (const item of items) yield make(item);
}
