// Helpers for packing (serializing) arguments, in two parts. First, references to values on workers (futures, delayed
// calls, `ref("x")`), which `ReferenceResolver` replaces with task keys. Second, large buffers, which are copied and
// then sent only once per graph.
import { expectKind } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import type { SavedValues } from "@acme/serialize";
import { FutureUseError } from "../errors.js";
import { clientLimits } from "../limits.js";
import type { PackedValue } from "./task-batch.js";

/** Base class of references to a value on a worker: futures, delayed calls and key references. */
export abstract class RemoteValue {
  /** Returns a short description for messages. */
  abstract describe(): string;

  /** @internal Returns the key to use in an argument, or a promise that resolves once the key is usable. */
  keyFor(_session: unknown, _loans?: unknown): string | Promise<void> {
    throw new FutureUseError(
      `${this.describe()} has no meaning here: compute it with the graph it belongs to`,
    );
  }
}

/** A reference to the result of another task in a graph; created by {@link ref}. */
export class KeyReference extends RemoteValue {
  /** Key of the task. */
  readonly key: string;

  constructor(key: string) {
    super();
    this.key = key;
  }

  /** Returns a short description for messages. */
  describe(): string {
    return `ref(${JSON.stringify(this.key)})`;
  }
}

/**
 * Refers to the result of another task in an explicit graph. Unlike in Dask, plain strings are never keys.
 *
 * @param key - key of a task of the same graph, or of one the scheduler knows
 * @example
 * ```ts
 * const { total } = await client.compute({
 *   a: [Math.max, 1, 2],
 *   total: [Math.hypot, ref("a"), 3],
 * });
 * await total.result(); // Math.hypot(2, 3)
 * ```
 */
export function ref(key: string): KeyReference {
  expectKind(["the key of ref()", key], "text", 'ref("x")');
  return new KeyReference(key);
}

/** Returns a remote value's key, or a promise to await before asking again. */
export type KeyResolver = (value: RemoteValue) => string | Promise<void>;

/**
 * Resolves references to keys during one packing attempt. If `waitFor` is not empty afterwards, the caller
 * must discard the result, await those promises and pack again.
 */
export class ReferenceResolver {
  readonly waitFor = new Set<Promise<void>>();
  readonly saved: SavedValues | undefined;
  readonly #name: KeyResolver;
  readonly #copies = new ByteRangeMap<Uint8Array>();

  constructor({ name, saved }: { name: KeyResolver; saved?: SavedValues | undefined }) {
    this.#name = name;
    this.saved = saved;
  }

  readonly refOf = (value: object): string | undefined => {
    if (!(value instanceof RemoteValue)) return undefined;
    const keyOrPromise = this.#name(value);
    if (typeof keyOrPromise === "string") return keyOrPromise;
    this.waitFor.add(keyOrPromise);
    return "not named yet";
  };

  /** Copies a buffer, since the user may modify it after the next `await`. Equal views share one copy. */
  readonly ownBytes = (bytes: Uint8Array): Uint8Array =>
    this.waitFor.size > 0 || this.saved?.owns(bytes.buffer)
      ? bytes
      : this.#copies.getOrCreate(bytes, () => copyBuffer(bytes));
}

/** Rejects remote values where they are not allowed. */
export const rejectRemote: KeyResolver = (value) => {
  throw new FutureUseError(`${value.describe()} cannot be used here: give the value itself`);
};

// Large buffers are copied when a call is packed, because the user may modify them afterwards. Each is sent
// only once, even if several calls share it.

/**
 * The copies made in this turn of the event loop, shared by calls that are sent together. Later turns make
 * new copies. The scheduler stores a new copy anyway, and allocating the same amount here prompts V8 to
 * collect dropped futures in time.
 */
let lastCopies: ByteRangeMap<{ copy?: Uint8Array }> | undefined;

/** Copies a buffer. A loop that submits the same array many times shares one copy while it is unchanged. */
function copyBuffer(bytes: Uint8Array): Uint8Array {
  if (bytes.byteLength < clientLimits.comparedBytes) return bytes.slice();
  if (lastCopies === undefined) {
    lastCopies = new ByteRangeMap();
    setImmediate(() => {
      lastCopies = undefined;
    });
  }
  const cached = lastCopies.getOrCreate(bytes, () => ({}));
  if (cached.copy === undefined || Buffer.compare(cached.copy, bytes) !== 0)
    cached.copy = bytes.slice();
  return cached.copy;
}

/** A map keyed by memory range: buffer, offset and length. */
class ByteRangeMap<T> {
  readonly #rangesByBuffer = new WeakMap<ArrayBufferLike, Map<string, T>>();

  getOrCreate(frame: Uint8Array, make: () => T): T {
    const range = `${frame.byteOffset}:${frame.byteLength}`;
    const ranges = getOrInsert(this.#rangesByBuffer, frame.buffer, () => new Map());
    return getOrInsert(ranges, range, make);
  }
}

/** Returns the values with their buffers copied. Views of the same memory range share one copy. */
export function withCopiedBuffers<V extends PackedValue>(values: readonly V[]): V[] {
  const copies = new ByteRangeMap<Uint8Array>();
  return values.map((value) => {
    if (value.frames.length === 1) return value;
    const copied = value.frames.map((frame, frameIndex) =>
      frameIndex === 0 ? frame : copies.getOrCreate(frame, () => copyBuffer(frame)),
    );
    return { ...value, frames: copied };
  });
}

/** Collects the distinct buffers of a graph's arguments, and which of them each task needs. */
export class SharedBuffers {
  readonly frames: Uint8Array[] = [];
  /** For a task, which frames it needs, in order. */
  readonly ofTask = new Map<number, number[]>();
  readonly #indexes = new ByteRangeMap<number>();

  add(task: number, args: PackedValue): void {
    if (args.frames.length === 1) return;
    const frameIndexes: number[] = [];
    for (let i = 1; i < args.frames.length; i++) {
      const frame = args.frames[i] as Uint8Array;
      frameIndexes.push(this.#indexes.getOrCreate(frame, () => this.frames.push(frame) - 1));
    }
    this.ofTask.set(task, frameIndexes);
  }
}
