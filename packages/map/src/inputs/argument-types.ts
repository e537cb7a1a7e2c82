// Types that derive the arguments of a single call from the arguments of its map.

import type { Future } from "@acme/futures";
import type { TypedArray } from "@acme/hdf5";
import type { Each, Grid, Shared } from "./markers.js";

/** The type that one call receives for a map argument of type `A`. */
export type One<A> =
  A extends Each<infer T>
    ? UnwrapFuture<T>
    : A extends Shared<infer T>
      ? UnwrapFuture<T>
      : A extends readonly (infer E)[]
        ? Writable<E>
        : A extends BigInt64Array | BigUint64Array
          ? bigint
          : A extends TypedArray
            ? number
            : HasMarker<A> extends true
              ? { -readonly [K in keyof A]: Whole<A[K]> }
              : Writable<A>;

/** Like {@link One}, for `ParallelMap.times`, where only `each()` is distributed and lists are passed whole. */
export type Whole<A> =
  A extends Each<infer T>
    ? UnwrapFuture<T>
    : A extends Shared<infer T>
      ? UnwrapFuture<T>
      : HasMarker<A> extends true
        ? { -readonly [K in keyof A]: Whole<A[K]> }
        : Writable<A>;

/** Unwraps a future to the type of its value. */
type UnwrapFuture<T> = T extends Future<infer V> ? V : T;

/** True for an object with `each()` or `shared()` in one of its fields. */
type HasMarker<A> = A extends readonly unknown[] | ((...args: never[]) => unknown)
  ? false
  : A extends object
    ? Extract<A[keyof A], Each<unknown> | Shared<unknown>> extends never
      ? false
      : true
    : false;

/**
 * Unwraps futures, and removes the `readonly` that `const` inference adds to lists and to objects
 * containing lists.
 */
type Writable<T> =
  T extends Future<infer V>
    ? V
    : T extends readonly unknown[]
      ? { -readonly [K in keyof T]: Writable<T[K]> }
      : T extends TypedArray | ((...args: never[]) => unknown)
        ? T
        : T extends object
          ? Extract<T[keyof T], readonly unknown[]> extends never
            ? T
            : { -readonly [K in keyof T]: Writable<T[K]> }
          : T;

/** The arguments of one call. */
export type CallArguments<A extends readonly unknown[]> =
  Extract<A[number], Grid<readonly unknown[]>> extends never
    ? { -readonly [K in keyof A]: One<A[K]> }
    : ExpandGrids<A>;

/** Expands each `grid()` into one argument per list. */
type ExpandGrids<A extends readonly unknown[]> = A extends readonly [infer First, ...infer Rest]
  ? First extends Grid<infer L>
    ? [...{ -readonly [K in keyof L]: UnwrapFuture<L[K]> }, ...ExpandGrids<Rest>]
    : [One<First>, ...ExpandGrids<Rest>]
  : [];

/** The arguments of one call of `ParallelMap.times`. */
export type WholeArguments<A extends readonly unknown[]> = {
  -readonly [K in keyof A]: Whole<A[K]>;
};
