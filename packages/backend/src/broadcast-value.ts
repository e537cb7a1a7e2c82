// A value that each worker has once. Its handle travels by name alone, and finds the value wherever it is:
// in the program, or where models run, among those that were received there.
import { isAcmeError } from "@acme/protocol";
import { BroadcastLostError } from "./errors.js";

/** In the program: the value itself, and how to free the copies of workers. */
interface Given {
  readonly value: unknown;
  readonly free: () => void;
}

const given = new WeakMap<object, Given>();
/** Where models run: by name. */
const received = new Map<string, { readonly value: unknown }>();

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

  /** @internal Made by backends. */
  constructor(name: string) {
    this.name = name;
  }

  /** Returns the value; in the main program, the original object. @throws BroadcastLostError if it was deleted */
  value(): T {
    const held = given.get(this) ?? received.get(this.name);
    if (held !== undefined) return held.value as T;
    throw new BroadcastLostError(
      this.name,
      "it was deleted, or this is not a call of backend.map()",
    );
  }

  /** @internal A map keeps this very object, and with it the value, when the program has replaced it. */
  get [Symbol.for("acme.handle")]() {
    return true;
  }

  /** Frees the workers' copies. This also happens when the object is garbage-collected. */
  delete(): void {
    given.get(this)?.free();
    given.delete(this);
  }
}

/** Has a handle know its value in the program. */
export const give = (broadcast: BroadcastValue<unknown>, what: Given): void =>
  void given.set(broadcast, what);

export const isGiven = (broadcast: BroadcastValue<unknown>): boolean => given.has(broadcast);

/** One that is gone by now may be nothing to the calls that follow: who asks for it is told. */
export async function receive(name: string): Promise<void> {
  if (received.has(name)) return;
  const { fetchBroadcast } = await import("./fetch-broadcast.js");
  try {
    received.set(name, { value: await fetchBroadcast(name) });
  } catch (error) {
    if (!isAcmeError(error, "BROADCAST_LOST")) throw error;
  }
}

/** Forgets what a backend has deleted. */
export function letGoOfOthers(backend: string, names: readonly string[]): void {
  const kept = new Set(names);
  for (const name of received.keys()) {
    if (name.startsWith(backend) && !kept.has(name)) received.delete(name);
  }
}
