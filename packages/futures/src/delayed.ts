// `delayed()`, at the end of this file, makes a function lazy: calling it returns a `Delayed` node of a task graph.
// The types before it allow a future wherever its value is allowed. fixtures/types.typecheck.ts tests them.
import type { InspectOptions } from "node:util";
import { checkOptions, expectKind, type TaskKey } from "@acme/protocol";
import type { Future } from "./future.js";
import { functionName, uniqueKey } from "./graph/call-keys.js";
import { RemoteValue } from "./graph/references.js";
import type { AnyFunction } from "./graph/task-batch.js";
import { type TaskOptions, taskOptionNames } from "./task-options.js";

/** Types that are treated as a whole and not searched for nested futures. */
type Opaque =
  | ((...args: never[]) => unknown)
  | ArrayBufferView
  | ArrayBufferLike
  | Date
  | RegExp
  | Error
  | RemoteValue;

/** A value, or a future or delayed call in its place, also nested in arrays, objects, maps and sets. */
export type Futurable<T> = T | Future<T> | Delayed<T> | Nested<T>;

type Nested<T> = T extends Opaque
  ? never
  : T extends readonly unknown[]
    ? { readonly [K in keyof T]: Futurable<T[K]> }
    : T extends ReadonlyMap<infer K, infer V>
      ? ReadonlyMap<K, Futurable<V>>
      : T extends ReadonlySet<infer V>
        ? ReadonlySet<Futurable<V>>
        : T extends object
          ? { readonly [K in keyof T]: Futurable<T[K]> }
          : never;

/** Arguments of a function, each of which may be a future. */
export type Futures<A extends readonly unknown[]> = {
  readonly [K in keyof A]: Futurable<A[K]>;
};

/** One list or typed array per function parameter, with one entry per call. */
export type ArgumentLists<A extends readonly unknown[]> = {
  readonly [K in keyof A]: readonly Futurable<A[K]>[] | (ArrayBufferView & ArrayLike<A[K]>);
};

/**
 * `Given` if it is assignable to `Wanted`; otherwise `Wanted`, so that the compiler's error names it. This
 * lets unannotated parameters take their types from the arguments.
 */
export type AssignableOr<Given, Wanted> = [Given] extends [Wanted] ? Given : Wanted;

/** Parameters of a function that is given these arguments, and may have more with defaults. */
export type ParametersFor<P extends readonly unknown[]> = [
  ...{ -readonly [K in keyof P]: Gathered<P[K]> },
  ...OptionalParameters,
];

/** The parameters of a function that receives one entry of each list. */
export type ParametersForLists<P extends readonly ArrayLike<unknown>[]> = [
  ...{ -readonly [K in keyof P]: Gathered<P[K][number]> },
  ...OptionalParameters,
];

// biome-ignore lint/suspicious/noExplicitAny: nothing else lets `(x: number, gain = 2) => x * gain` be.
type OptionalParameters = any[];

/**
 * A type with every future replaced by its value.
 *
 * @typeParam Missing - the type of a skipped value
 */
export type Gathered<T, Missing = never> =
  T extends Future<infer R>
    ? R | Missing
    : T extends Opaque
      ? T
      : T extends readonly unknown[]
        ? { -readonly [K in keyof T]: Gathered<T[K], Missing> }
        : T extends ReadonlyMap<infer K, infer V>
          ? Map<K, Gathered<V, Missing>>
          : T extends ReadonlySet<infer V>
            ? Set<Gathered<V, Missing>>
            : T extends object
              ? { [K in keyof T]: Gathered<T[K], Missing> }
              : T;

/**
 * The result of `scatter`: a future per field for a plain object, and otherwise one future. TypeScript
 * cannot identify plain objects, so any object with methods counts as a class instance.
 */
export type Scattered<T> = T extends Opaque
  ? Future<T>
  : T extends object
    ? Extract<T[keyof T], (...args: never[]) => unknown> extends never
      ? { [K in keyof T]: Future<T[K]> }
      : Future<T>
    : Future<T>;

/** A lazy function call, which runs when it is computed; see {@link delayed}. */
export class Delayed<T = unknown> extends RemoteValue {
  /** Key of the call's task. */
  readonly key: TaskKey;
  /** @internal */
  readonly fn: AnyFunction;
  /** @internal */
  readonly args: readonly unknown[];
  /** @internal */
  readonly options: TaskOptions;
  declare private readonly resultType: T;

  /** @internal Made by {@link delayed}. */
  constructor(fn: AnyFunction, args: readonly unknown[], options: TaskOptions) {
    super();
    this.key = uniqueKey(functionName(fn));
    this.fn = fn;
    this.args = args;
    this.options = options;
  }

  /** Returns a short description for messages. */
  describe(): string {
    return `the delayed call ${this.key}`;
  }

  [Symbol.for("nodejs.util.inspect.custom")](_depth: number, _options: InspectOptions): string {
    return `Delayed <${this.key}>`;
  }
}

/**
 * Makes a function lazy, like `dask.delayed`: calling it returns a {@link Delayed} node of a task graph. Arguments
 * may contain futures and other delayed calls, and are read only when the call is computed.
 *
 * @param options - scheduling options of its tasks
 * @example
 * ```ts
 * const add = delayed((a: number, b: number) => a + b);
 * const [total] = await compute(add(add(1, 2), 3), { client }); // 6
 * ```
 */
// biome-ignore lint/suspicious/noExplicitAny: parameters without a type take anything, as in JavaScript.
export function delayed<A extends any[], R>(
  fn: (...args: A) => R,
  options: TaskOptions = {},
): (...args: Futures<A>) => Delayed<Awaited<R>> {
  expectKind(["the argument of delayed()", fn], "function", "delayed((a, b) => a + b)");
  checkOptions(taskOptionNames, options);
  return (...args) => new Delayed<Awaited<R>>(fn, args, options);
}
