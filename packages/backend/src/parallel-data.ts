// A list whose items are spread over workers when something is mapped over them. Knows when its values
// are made, not how.
import { BackendInCallError } from "./errors.js";

const notHere = () => Promise.reject(new BackendInCallError("a list of the backend"));

/** A lazily computed, cached list; created by {@link Backend.parallelize} and {@link Backend.map}. */
export class ParallelData<T> {
  readonly #make: () => Promise<readonly T[]>;
  #made: Promise<readonly T[]> | undefined;
  /** The items, if they are available without computation. */
  readonly items: readonly T[] | undefined;
  /** Maximum number of items computed at once; undefined means one per worker. */
  readonly parallelism: number | undefined;

  /** @internal Made by backends; without arguments, the copy that a model gets. */
  constructor(from: readonly T[] | (() => Promise<readonly T[]>) = notHere, parallelism?: number) {
    this.items = typeof from === "function" ? undefined : from;
    this.#make = typeof from === "function" ? from : async () => from;
    this.parallelism = parallelism;
  }

  /** @internal A sampler that holds lists is sent along with its methods, without their items. */
  [Symbol.for("acme.settings")](): readonly unknown[] {
    return [];
  }

  /** @internal Computes what is not there yet; what failed is tried again the next time. */
  values(): Promise<readonly T[]> {
    if (this.#made === undefined) {
      const made = this.#make();
      this.#made = made;
      made.catch(() => {
        if (this.#made === made) this.#made = undefined;
      });
    }
    return this.#made;
  }
}
