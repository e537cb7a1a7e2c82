// The API that inference programs use: parallelize, map, collect and broadcast. It is implemented with a
// `Client` and `ParallelMap`.

import { randomInt, randomUUID } from "node:crypto";
import type { TaskContext } from "@acme/calls/task-context";
import type { Client } from "@acme/futures";
import { each, type MapError, ParallelMap } from "@acme/map";
import {
  ArgumentError,
  checkOptions,
  expectKind,
  isAcmeError,
  wrongArgument,
} from "@acme/protocol";
import { defaultedParameter, parametersOf } from "@acme/serialize";
import { BroadcastValue, isRegistered, registerValue } from "./broadcast-value.js";
import { callModel, extractThrown, type ModelJob, toOriginalError } from "./call-model.js";
import { BackendClosedError, BackendInCallError } from "./errors.js";
import { ParallelData } from "./parallel-data.js";

/** A function that {@link Backend.map} calls with each item and its {@link TaskContext}. */
export type Model<T, R> = (item: T, context: TaskContext) => R;

/** The client and settings from which a backend is constructed. */
export interface BackendParts {
  readonly client: Client;
  /** Number of calls that can run at once. */
  readonly size: number;
  /** Number of processes that run each call together. */
  readonly ranks: number;
  /** Base seed from which the seeds of all calls are derived. */
  readonly seed: number | undefined;
  /** Default limit on the items of a list that are computed at once. */
  readonly parallelism: number | undefined;
  /** Whether to show the progress of maps and the output of their calls. */
  readonly verbose: boolean | undefined;
  /** Shuts down everything that was started for the backend. */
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
  /** Undefined in a copy of the backend that was sent to a worker. */
  readonly #localParts: BackendParts | undefined;
  readonly #size: number;
  readonly #id = randomUUID();
  readonly #seed: number;
  readonly #broadcasts = new Set<WeakRef<BroadcastValue<unknown>>>();
  #mapCount = 0;
  #closing: Promise<void> | undefined;

  /** @internal */
  constructor(parts: BackendParts | Pick<BackendParts, "size">) {
    this.#localParts = "client" in parts ? parts : undefined;
    this.#size = Math.min(parts.size, this.#localParts?.parallelism ?? parts.size);
    this.#seed = this.#localParts?.seed ?? randomInt(seedRange);
  }

  /** @internal Serializes only the size, so that a user's object that holds a backend can be sent to workers. */
  [Symbol.for("acme.settings")](): readonly unknown[] {
    return [{ size: this.#size }];
  }

  get #parts(): BackendParts {
    if (this.#localParts === undefined) throw new BackendInCallError("the backend");
    return this.#localParts;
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
      const example = "backend.parallelize(items, { parallelism: 4 })";
      throw wrongArgument(
        "the option parallelism",
        parallelism,
        `a count of at least 1, as in ${example}`,
      );
    }
    return new ParallelData([...items], parallelism);
  }

  /**
   * Lazily applies a function to each item; it runs on `collect()`. Captured variables are copied now.
   *
   * @param model - receives an item and the call's context: `seed`, `signal`, `log`, `comm`
   * @param data - the result of `parallelize()` or another `map()`
   */
  map<T, R>(model: Model<T, R>, data: ParallelData<T>): ParallelData<Awaited<R>> {
    this.#assertOpen();
    const example = "backend.map(simulate, backend.parallelize([1, 2, 3]))";
    expectKind(["the first argument of map()", model], "function", example);
    expectData("the second argument of map()", data, example);
    const { parallelism } = data;
    const seed = deriveMapSeed(this.#seed, this.#mapCount++);
    const { client, ranks, verbose = false } = this.#parts;
    const wrappedModel = this.#wrapModel(model) as (item: unknown) => unknown;
    // Plan the run now, to copy the captured variables. Items that come from another map may not be
    // computed yet, so they are read lazily.
    const plannedRun = new ParallelMap(wrappedModel, each<unknown>(data.items ?? readItems)).run({
      client,
      output: "memory",
      seed,
      parallelism,
      progress: verbose,
      verbose,
      handleSignals: false,
      ranks: ranks > 1 ? ranks : undefined,
    });
    // A run can be iterated only once, so each attempt to collect starts a new run.
    return new ParallelData(() => collectResults<Awaited<R>>(plannedRun.clone()), parallelism);

    async function* readItems() {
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
    const [future] = await this.#parts.client.scatter([value], { broadcast: true });
    if (future === undefined) throw new TypeError("a value was scattered and has no future");
    const broadcast = new BroadcastValue<T>(`${this.#id} ${future.key}`);
    registerValue(broadcast, { value, free: () => future.release() });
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
    if (this.#localParts === undefined) throw new BackendInCallError("the backend");
    if (this.#closing !== undefined) throw new BackendClosedError();
  }

  /** Wraps a model in the function that the map calls on workers. */
  #wrapModel<T, R>(model: Model<T, R>): (...args: never[]) => unknown {
    // Python functions run on Python workers, which have no task context.
    if ("with" in model) return model;
    const takesContext = wantsContext(model);
    const broadcasts: string[] = [];
    for (const reference of this.#broadcasts) {
      const broadcast = reference.deref();
      if (broadcast === undefined || !isRegistered(broadcast)) this.#broadcasts.delete(reference);
      else broadcasts.push(broadcast.name);
    }
    const job: ModelJob = { model, backend: this.#id, broadcasts, takesContext };
    return Object.defineProperty(callModel.bind(null, job), "name", {
      value: model.name || "anonymous",
    });
  }
}

/**
 * Returns false for a model like `(x, sigma = 1) => …`, which would compute NaN with the context as `sigma`.
 *
 * @throws ArgumentError if another default does not show whether the parameter is for the context
 */
function wantsContext(model: Model<never, unknown>): boolean {
  const name = model.length < 2 ? defaultedParameter(model, 1) : undefined;
  if (name === undefined || /context|ctx/i.test(name)) return true;
  if (parametersOf(model)?.[1]?.hasPrimitiveDefault) return false;
  throw new ArgumentError(
    `backend.map() would pass the call's context to ${model.name || "the function"} as "${name}", in place ` +
      `of its default. Map (x) => f(x) to keep the default, or name the parameter "context"`,
  );
}

const seedRange = 2 ** 32;

/** Derives a seed that differs for each map of a program, but is the same each time the program runs. */
function deriveMapSeed(seed: number, mapIndex: number): number {
  let bits = Math.imul(seed ^ (seed >>> 16), 0x7feb352d) ^ Math.imul(mapIndex + 1, 0x9e3779b1);
  bits = Math.imul(bits ^ (bits >>> 15), 0x846ca68b);
  return (bits ^ (bits >>> 16)) >>> 0;
}

function expectData(label: string, data: unknown, example: string): void {
  if (data instanceof ParallelData) return;
  throw wrongArgument(label, data, `what parallelize() or map() has given, as in ${example}`);
}

type Outcomes = AsyncIterable<{ readonly index: number; readonly status: string }>;

async function collectResults<R>(run: Outcomes): Promise<R[]> {
  const values: R[] = [];
  const failures = new Map<number, unknown>();
  try {
    for await (const { index, ...call } of run) {
      const value = "value" in call ? call.value : undefined;
      const thrown = extractThrown(value);
      if (thrown === undefined) values[index] = value as R;
      else failures.set(index, thrown.error);
    }
  } catch (error) {
    if (!isAcmeError(error, "MAP_FAILED")) throw error;
    for (const failure of (error as unknown as MapError).failures) {
      failures.set(failure.index, await toOriginalError(failure.error));
    }
  }
  if (failures.size > 0) throw failures.get([...failures.keys()].reduce((a, b) => Math.min(a, b)));
  return values;
}
