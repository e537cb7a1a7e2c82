// Recognises what stands for a remote value inside arguments (futures, delayed calls, `ref("x")`)
// while values are being packed. How each is named is told by whoever packs.
import { expectKind } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import type { Snapshot } from "@acme/serialize";
import { FutureUseError } from "../errors.js";
import { clientLimits } from "../limits.js";
import type { PackedValue } from "./task-batch.js";

/** Base class of references to a value on a worker: futures, delayed calls and key references. */
export abstract class RemoteValue {
  /** Returns a short description for messages. */
  abstract describe(): string;

  /** @internal Its key among the arguments of a client's calls, or what has to end before it has one. */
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

/** Names a remote value, or gives what has to end before it can be named. */
export type NameRemote = (value: RemoteValue) => string | Promise<void>;

/**
 * One attempt to pack values: `refOf` for the packer, and what the attempt has to wait for. With
 * anything in `waitFor` its result is void and packing is to be repeated.
 */
export class ReferenceNames {
  readonly waitFor = new Set<Promise<void>>();
  readonly snapshot: Snapshot | undefined;
  readonly #name: NameRemote;
  readonly #copies = new StretchMap<Uint8Array>();

  constructor({ name, snapshot }: { name: NameRemote; snapshot?: Snapshot | undefined }) {
    this.#name = name;
    this.snapshot = snapshot;
  }

  readonly refOf = (value: object): string | undefined => {
    if (!(value instanceof RemoteValue)) return undefined;
    const named = this.#name(value);
    if (typeof named === "string") return named;
    this.waitFor.add(named);
    return "not named yet";
  };

  /** Users may write to their buffers as soon as others run; what shares memory shares its copy. */
  readonly ownBytes = (bytes: Uint8Array): Uint8Array =>
    this.waitFor.size > 0 || this.snapshot?.owns(bytes.buffer)
      ? bytes
      : this.#copies.getOrMake(bytes, () => copyOf(bytes));
}

/** For places where remote values make no sense. */
export const refuseRemote: NameRemote = (value) => {
  throw new FutureUseError(`${value.describe()} cannot be used here: give the value itself`);
};

// Large buffers of many values. They are copied when a call is packed, because they belong to the
// user, who may write to them afterwards; and each travels once, even when several calls share it.

/**
 * Only of this turn of the event loop, whose calls leave together. A later call costs the scheduler a copy
 * of its own, and only a copy here makes V8 collect its future soon after the program has dropped it.
 */
let lastCopies: StretchMap<{ copy?: Uint8Array }> | undefined;

/** A loop that submits the same array a thousand times has one copy of it, until it writes to it. */
function copyOf(bytes: Uint8Array): Uint8Array {
  if (bytes.byteLength < clientLimits.comparedBytes) return bytes.slice();
  if (lastCopies === undefined) {
    lastCopies = new StretchMap();
    setImmediate(() => {
      lastCopies = undefined;
    });
  }
  const last = lastCopies.getOrMake(bytes, () => ({}));
  if (last.copy === undefined || Buffer.compare(last.copy, bytes) !== 0) last.copy = bytes.slice();
  return last.copy;
}

/** Finds the same stretch of memory again. */
class StretchMap<T> {
  readonly #ofBuffer = new WeakMap<ArrayBufferLike, Map<string, T>>();

  getOrMake(frame: Uint8Array, make: () => T): T {
    const range = `${frame.byteOffset}:${frame.byteLength}`;
    const ranges = getOrInsert(this.#ofBuffer, frame.buffer, () => new Map());
    return getOrInsert(ranges, range, make);
  }
}

/** The same values with copies of their buffers; what shares memory shares its copy. */
export function withOwnBuffers<V extends PackedValue>(values: readonly V[]): V[] {
  const copies = new StretchMap<Uint8Array>();
  return values.map((value) => {
    if (value.frames.length === 1) return value;
    const copied = value.frames.map((frame, place) =>
      place === 0 ? frame : copies.getOrMake(frame, () => copyOf(frame)),
    );
    return { ...value, frames: copied };
  });
}

/** The buffers of the arguments in a graph. */
export class SharedBuffers {
  readonly frames: Uint8Array[] = [];
  /** For a task, which frames it needs, in order. */
  readonly ofTask = new Map<number, number[]>();
  readonly #places = new StretchMap<number>();

  add(task: number, args: PackedValue): void {
    if (args.frames.length === 1) return;
    const places: number[] = [];
    for (let i = 1; i < args.frames.length; i++) {
      const frame = args.frames[i] as Uint8Array;
      places.push(this.#places.getOrMake(frame, () => this.frames.push(frame) - 1));
    }
    this.ofTask.set(task, places);
  }
}
