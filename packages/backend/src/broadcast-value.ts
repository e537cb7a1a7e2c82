// Values that are stored once per worker. A `BroadcastValue` is a handle that is serialized as just its
// name. It looks up its value locally, both in the main program and in an executor (the part of a worker
// that runs user code).
import { isAcmeError } from "@acme/protocol";
import { BroadcastLostError } from "./errors.js";

/** A value as the main program holds it, with a function that frees the workers' copies. */
interface SourceValue {
  readonly value: unknown;
  readonly free: () => void;
}

const sourceValues = new WeakMap<object, SourceValue>();
/** The values that this executor has fetched, by name. */
const fetchedValues = new Map<string, { readonly value: unknown }>();

/**
 * A value stored once per worker; created by {@link Backend.broadcast}. Mapped functions capture it and read it with
 * `value()`. They must not modify it, because later calls share the same copy.
 *
 * @example
 * ```ts
 * const table = await backend.broadcast(new Float64Array(1e6));
 * const data = backend.map((i: number) => table.value()[i], backend.parallelize([1, 2, 3]));
 * ```
 */
export class BroadcastValue<T> {
  /** Unique name of the broadcast value. */
  readonly name: string;

  /** @internal Created by `Backend.broadcast()`. */
  constructor(name: string) {
    this.name = name;
  }

  /** Returns the value; in the main program, the original object. @throws BroadcastLostError if it was deleted */
  value(): T {
    const entry = sourceValues.get(this) ?? fetchedValues.get(this.name);
    if (entry !== undefined) return entry.value as T;
    throw new BroadcastLostError(
      this.name,
      "it was deleted, or this is not a call of backend.map()",
    );
  }

  /** @internal Makes a map keep this object, and so its value, even after the program has dropped it. */
  get [Symbol.for("acme.handle")]() {
    return true;
  }

  /** Frees the workers' copies. This also happens when the object is garbage-collected. */
  delete(): void {
    sourceValues.get(this)?.free();
    sourceValues.delete(this);
  }
}

/** Associates a handle with its value in the main program. */
export const registerValue = (broadcast: BroadcastValue<unknown>, source: SourceValue): void =>
  void sourceValues.set(broadcast, source);

export const isRegistered = (broadcast: BroadcastValue<unknown>): boolean =>
  sourceValues.has(broadcast);

/**
 * Fetches a value into this executor. A lost value is not an error here, because the next calls may not
 * need it: `value()` throws if they do.
 */
export async function ensureFetched(name: string): Promise<void> {
  if (fetchedValues.has(name)) return;
  const { fetchBroadcast } = await import("./fetch-broadcast.js");
  try {
    fetchedValues.set(name, { value: await fetchBroadcast(name) });
  } catch (error) {
    if (!isAcmeError(error, "BROADCAST_LOST")) throw error;
  }
}

/** Drops the cached values that a backend has deleted. `names` lists the values that still exist. */
export function dropDeletedValues(backend: string, names: readonly string[]): void {
  const liveNames = new Set(names);
  for (const name of fetchedValues.keys()) {
    if (name.startsWith(backend) && !liveNames.has(name)) fetchedValues.delete(name);
  }
}
