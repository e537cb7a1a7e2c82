// The lazy list that `Backend.map()` takes and returns. It computes its values on first use and caches
// them.
import { BackendInCallError } from "./errors.js";

const rejectInCall = () => Promise.reject(new BackendInCallError("a list of the backend"));

/** A lazily computed, cached list; created by {@link Backend.parallelize} and {@link Backend.map}. */
export class ParallelData<T> {
  readonly #compute: () => Promise<readonly T[]>;
  #valuesPromise: Promise<readonly T[]> | undefined;
  /** The items, if they are available without computation. */
  readonly items: readonly T[] | undefined;
  /** Maximum number of items computed at once; undefined means one per worker. */
  readonly parallelism: number | undefined;

  /** @internal Created by backends. The copy that is sent to a worker is constructed without arguments. */
  constructor(
    source: readonly T[] | (() => Promise<readonly T[]>) = rejectInCall,
    parallelism?: number,
  ) {
    this.items = typeof source === "function" ? undefined : source;
    this.#compute = typeof source === "function" ? source : async () => source;
    this.parallelism = parallelism;
  }

  /** @internal Serializes no items, so that a user's object that holds such lists can be sent to workers. */
  [Symbol.for("acme.settings")](): readonly unknown[] {
    return [];
  }

  /** @internal Returns the values, computing them if necessary. After a failure, the next call retries. */
  values(): Promise<readonly T[]> {
    if (this.#valuesPromise === undefined) {
      const promise = this.#compute();
      this.#valuesPromise = promise;
      promise.catch(() => {
        if (this.#valuesPromise === promise) this.#valuesPromise = undefined;
      });
    }
    return this.#valuesPromise;
  }
}
