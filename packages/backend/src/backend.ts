// The words in which people write inference programs: parallelize, map, collect, broadcast. Our client
// and its maps do the work; where workers come from, others know.
import { randomInt, randomUUID } from "node:crypto";
import {
  type Client,
  each,
  isAcmeError,
  type MapError,
  ParallelMap,
  type TaskContext,
} from "@acme/client";
import { checkOptions, expectKind, wrongArgument } from "@acme/protocol";
import { BroadcastValue, give, isGiven } from "./broadcast-value.js";
import { asThrown, callModel, type ModelJob, thrownBy } from "./call-model.js";
import { BackendClosedError } from "./errors.js";

/** A function that a backend calls with each item, and with what {@link TaskContext} tells of the call. */
export type Model<T, R> = (item: T, context: TaskContext) => R;

/** What a backend is made from. */
export interface BackendParts {
  readonly client: Client;
  /** Calls that run at the same time. */
  readonly size: number;
  /** Processes that make each call together. */
  readonly ranks: number;
  /** From which the seeds of all calls are made. */
  readonly seed: number | undefined;
  /** Items of a list that are computed at a time at most, where it says nothing itself. */
  readonly parallelism: number | undefined;
  /** Ends what was started for the backend. */
  readonly close: () => Promise<void>;
}

/**
 * Runs the calls of an inference program, wherever it was started; made by {@link openBackend}.
 *
 * @example
 * ```ts
 * await using backend = await openBackend();
 * const data = backend.parallelize([1, 2, 3]);
 * console.log(await backend.collect(backend.map((x) => x ** 2, data))); // [1, 4, 9]
 * ```
 */
export class Backend {
  readonly #parts: BackendParts;
  readonly #id = randomUUID();
  readonly #seed: number;
  readonly #broadcasts = new Set<WeakRef<BroadcastValue<unknown>>>();
  #maps = 0;
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(parts: BackendParts) {
    this.#parts = parts;
    this.#seed = parts.seed ?? randomInt(seeds);
  }

  /** How many calls of a map run at the same time, as of when the backend was opened. */
  get size(): number {
    const { size, parallelism = size } = this.#parts;
    return Math.min(size, parallelism);
  }

  /** The client that does the work, for all else that a cluster can do. */
  get client(): Client {
    return this.#parts.client;
  }

  /**
   * Makes a list ready for maps.
   *
   * @param items - anything that can be iterated; read at once
   * @param options - `parallelism`: how many of its items are computed at a time at most, such as the
   *   number of licences; default: that of `openBackend()`, else as many as there are workers
   */
  parallelize<T>(
    items: Iterable<T>,
    options: { readonly parallelism?: number | undefined } = {},
  ): ParallelData<T> {
    const right = "backend.parallelize([1, 2, 3])";
    if (typeof items !== "object" || items === null || !(Symbol.iterator in items)) {
      throw wrongArgument("what parallelize() is given", items, `a list, as in ${right}`);
    }
    checkOptions(["parallelism"], options);
    const { parallelism = this.#parts.parallelism } = options;
    if (parallelism !== undefined && !(Number.isSafeInteger(parallelism) && parallelism > 0)) {
      const how = "backend.parallelize(items, { parallelism: 4 })";
      throw wrongArgument("the option parallelism", parallelism, `a count from 1 on, as in ${how}`);
    }
    return new ParallelData([...items], parallelism);
  }

  /**
   * Calls a function with each item, when the result is collected. Variables that it captures are taken
   * as they are now.
   *
   * @param model - gets an item, then what is known of the call: `seed`, `signal`, `log`, `comm`
   * @param data - what `parallelize()` or another `map()` gave
   */
  map<T, R>(model: Model<T, R>, data: ParallelData<T>): ParallelData<Awaited<R>> {
    this.#assertOpen();
    const right = "backend.map(simulate, backend.parallelize([1, 2, 3]))";
    expectKind(["the first argument of map()", model], "function", right);
    expectData("the second argument of map()", data, right);
    const { parallelism } = data;
    const seed = seedOfMap(this.#seed, this.#maps++);
    const { client, ranks } = this.#parts;
    // Begins when the first outcome is asked for; items may be results that are still to be made.
    const called = this.#called(model) as (item: unknown) => unknown;
    const run = new ParallelMap(called, each<unknown>(data.items ?? read)).run({
      client,
      output: "memory",
      seed,
      parallelism,
      progress: false,
      handleSignals: false,
      ranks: ranks > 1 ? ranks : undefined,
    });
    return new ParallelData(() => collected<Awaited<R>>(run), parallelism);

    async function* read() {
      yield* await data.values();
    }
  }

  /**
   * The items as a list, in order. Computes what is not there yet.
   *
   * @throws of the calls that failed what the first one threw, when all have ended; BackendClosedError
   */
  async collect<T>(data: ParallelData<T>): Promise<T[]> {
    expectData("what collect() is given", data, "backend.collect(backend.map(simulate, data))");
    this.#assertOpen();
    return [...(await data.values())];
  }

  /**
   * Gives a value to each worker, once. Functions of maps read it with `value()`.
   *
   * @throws FunctionShipError if it cannot be sent, BackendClosedError
   */
  async broadcast<T>(value: T): Promise<BroadcastValue<T>> {
    this.#assertOpen();
    const [copies] = await this.#parts.client.scatter([value], { broadcast: true });
    if (copies === undefined) throw new TypeError("a value was scattered and has no future");
    const broadcast = new BroadcastValue<T>(`${this.#id} ${copies.key}`);
    give(broadcast, { value, free: () => copies.release() });
    this.#broadcasts.add(new WeakRef<BroadcastValue<unknown>>(broadcast));
    return broadcast;
  }

  /** Ends the backend, and all that was started for it. Safe to call again. */
  close(): Promise<void> {
    this.#closing ??= this.#parts.close();
    return this.#closing;
  }

  /** Closes it at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #assertOpen(): void {
    if (this.#closing !== undefined) throw new BackendClosedError();
  }

  /** The function as maps call it. */
  #called<T, R>(model: Model<T, R>): (...args: never[]) => unknown {
    // Python's functions run on workers of Python, which know no contexts.
    if ("with" in model) return model;
    const broadcasts: string[] = [];
    for (const reference of this.#broadcasts) {
      const broadcast = reference.deref();
      if (broadcast === undefined || !isGiven(broadcast)) this.#broadcasts.delete(reference);
      else broadcasts.push(broadcast.name);
    }
    const job: ModelJob = { model, backend: this.#id, broadcasts };
    return Object.defineProperty(callModel.bind(null, job), "name", {
      value: model.name || "anonymous",
    });
  }
}

const seeds = 2 ** 32;

/** Another one for each map of a program, and the same whenever the program runs again. */
function seedOfMap(seed: number, map: number): number {
  let bits = Math.imul(seed ^ (seed >>> 16), 0x7feb352d) ^ Math.imul(map + 1, 0x9e3779b1);
  bits = Math.imul(bits ^ (bits >>> 15), 0x846ca68b);
  return (bits ^ (bits >>> 16)) >>> 0;
}

function expectData(what: string, data: unknown, right: string): void {
  if (data instanceof ParallelData) return;
  throw wrongArgument(what, data, `what parallelize() or map() has given, as in ${right}`);
}

type Outcomes = AsyncIterable<{ readonly index: number; readonly status: string }>;

async function collected<R>(run: Outcomes): Promise<R[]> {
  const values: R[] = [];
  const failures = new Map<number, unknown>();
  try {
    for await (const { index, ...call } of run) {
      const value = "value" in call ? call.value : undefined;
      const thrown = thrownBy(value);
      if (thrown === undefined) values[index] = value as R;
      else failures.set(index, thrown.error);
    }
  } catch (error) {
    if (!isAcmeError(error, "MAP_FAILED")) throw error;
    for (const failure of (error as unknown as MapError).failures) {
      failures.set(failure.index, await asThrown(failure.error));
    }
  }
  if (failures.size > 0) throw failures.get([...failures.keys()].reduce((a, b) => Math.min(a, b)));
  return values;
}

// A list whose items are spread over workers when something is mapped over them. Knows when its values
// are made, not how.

/**
 * A list for maps; made by {@link Backend.parallelize} and {@link Backend.map}. What a map gives is
 * computed when it is collected, or needed by a map that is, and then kept.
 */
export class ParallelData<T> {
  readonly #make: () => Promise<readonly T[]>;
  #made: Promise<readonly T[]> | undefined;
  /** Items that are there from the start, and are taken as they are when something is mapped over them. */
  readonly items: readonly T[] | undefined;
  /** How many items are computed at a time at most; undefined: as many as there are workers. */
  readonly parallelism: number | undefined;

  /** @internal Made by backends. */
  constructor(from: readonly T[] | (() => Promise<readonly T[]>), parallelism?: number) {
    this.items = typeof from === "function" ? undefined : from;
    this.#make = typeof from === "function" ? from : async () => from;
    this.parallelism = parallelism;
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
