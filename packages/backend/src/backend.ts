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
import { defaultedParameter } from "@acme/serialize";
import { BroadcastValue, give, isGiven } from "./broadcast-value.js";
import { asThrown, callModel, type ModelJob, thrownBy } from "./call-model.js";
import { BackendClosedError, BackendInCallError } from "./errors.js";
import { ParallelData } from "./parallel-data.js";

/** A function that {@link Backend.map} calls with each item and its {@link TaskContext}. */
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
  /** Show the progress of maps, and what their calls print. */
  readonly verbose: boolean | undefined;
  /** Ends what was started for the backend. */
  readonly close: () => Promise<void>;
}

/**
 * An ABCpy-style parallel backend that runs locally, under MPI or on Spark; created by {@link openBackend}.
 *
 * @example
 * ```ts
 * await using backend = await openBackend();
 * const data = backend.parallelize([1, 2, 3]);
 * console.log(await backend.collect(backend.map((x) => x ** 2, data))); // [1, 4, 9]
 * ```
 */
export class Backend {
  /** Undefined in the copy that a model gets. */
  readonly #own: BackendParts | undefined;
  readonly #size: number;
  readonly #id = randomUUID();
  readonly #seed: number;
  readonly #broadcasts = new Set<WeakRef<BroadcastValue<unknown>>>();
  readonly #warned = new Set<string>();
  #maps = 0;
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(parts: BackendParts | Pick<BackendParts, "size">) {
    this.#own = "client" in parts ? parts : undefined;
    this.#size = Math.min(parts.size, this.#own?.parallelism ?? parts.size);
    this.#seed = this.#own?.seed ?? randomInt(seeds);
  }

  /** @internal A sampler that holds its backend is sent along with its methods, without the cluster. */
  [Symbol.for("acme.settings")](): readonly unknown[] {
    return [{ size: this.#size }];
  }

  get #parts(): BackendParts {
    if (this.#own === undefined) throw new BackendInCallError("the backend");
    return this.#own;
  }

  /** Number of calls that can run at once, as of when the backend was opened. */
  get size(): number {
    return this.#size;
  }

  /** The underlying client, for other cluster operations. */
  get client(): Client {
    return this.#parts.client;
  }

  /**
   * Turns an iterable, which is read immediately, into data for {@link Backend.map}.
   *
   * @param options - `parallelism`: the most items to compute at once; default: the backend's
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
      throw wrongArgument(
        "the option parallelism",
        parallelism,
        `a count of at least 1, as in ${how}`,
      );
    }
    return new ParallelData([...items], parallelism);
  }

  /**
   * Lazily applies a function to each item; it runs on `collect()`. Captured variables are snapshotted now.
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
    const { client, ranks, verbose = false } = this.#parts;
    const called = this.#called(model) as (item: unknown) => unknown;
    // Captures values now; items may be results that are still to be made.
    const planned = new ParallelMap(called, each<unknown>(data.items ?? read)).run({
      client,
      output: "memory",
      seed,
      parallelism,
      progress: verbose,
      verbose,
      handleSignals: false,
      ranks: ranks > 1 ? ranks : undefined,
    });
    // A run gives its outcomes once, so each attempt to collect has its own.
    return new ParallelData(() => collected<Awaited<R>>(planned.again()), parallelism);

    async function* read() {
      yield* await data.values();
    }
  }

  /**
   * Computes the items if necessary and returns them in order. A map that failed runs again.
   *
   * @throws the error of the first failed call, once all calls have ended; BackendClosedError
   */
  async collect<T>(data: ParallelData<T>): Promise<T[]> {
    expectData("what collect() is given", data, "backend.collect(backend.map(simulate, data))");
    this.#assertOpen();
    return [...(await data.values())];
  }

  /**
   * Sends a value to each worker once. Mapped functions read it with `value()`.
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

  /** Closes the backend and everything that was started for it. Safe to call twice. */
  close(): Promise<void> {
    this.#closing ??= this.#parts.close();
    return this.#closing;
  }

  /** Closes the backend at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #assertOpen(): void {
    if (this.#own === undefined) throw new BackendInCallError("the backend");
    if (this.#closing !== undefined) throw new BackendClosedError();
  }

  /** The function as maps call it. */
  #called<T, R>(model: Model<T, R>): (...args: never[]) => unknown {
    // Python's functions run on workers of Python, which know no contexts.
    if ("with" in model) return model;
    this.#warnOfDefault(model);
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

  /** `(x, sigma = 1) => …` gets the context as `sigma`, and computes NaN. */
  #warnOfDefault(model: Model<never, unknown>): void {
    const name = model.length < 2 ? defaultedParameter(model, 1) : undefined;
    if (name === undefined || /context|ctx/i.test(name)) return;
    const message =
      `backend.map() passes the call's context to ${model.name || "the function"} as "${name}", so ` +
      `its default is never used. Map (x) => f(x) to keep the default, or name the parameter "context"`;
    if (!this.#warned.has(message)) process.emitWarning(message, "AcmeWarning");
    this.#warned.add(message);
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
