// The markers `each`, `shared` and `grid`, which specify how arguments are distributed over calls.
// inputs.ts interprets them.
import { ArgumentError, expectKind, wrongArgument } from "@acme/protocol";
import { inputLimits } from "./limits.js";

/** An iterable, an async iterable or a function that returns one. */
export type Lazy<T> = Iterable<T> | AsyncIterable<T> | (() => Iterable<T> | AsyncIterable<T>);

/** Marks values to distribute over the calls, one each; created by {@link each}. */
export class Each<T> {
  /** The values, if they were read up front. */
  readonly values: readonly T[] | undefined;
  /** The source of the values, if they are read while the map runs. */
  readonly lazy: Lazy<T> | undefined;
  declare private readonly entry: T;

  constructor(values: readonly T[] | undefined, lazy?: Lazy<T>) {
    this.values = values;
    this.lazy = lazy;
  }
}

/** Marks a value to pass whole to every call; created by {@link shared}. */
export class Shared<T> {
  /** The value that every call receives. */
  readonly value: T;
  declare private readonly whole: T;

  constructor(value: T) {
    this.value = value;
  }
}

/**
 * Distributes the values of an iterable over the calls, one each. Lists are distributed automatically; use this for
 * sets, generators and fields of an options object.
 *
 * @param values - any iterable. Generators, async iterables and functions that return one are read lazily, at most
 *   `maxInFlight` calls ahead; others are read immediately
 * @example
 * ```ts
 * new ParallelMap(filter, signals, { order: each([2, 4, 8]), zeroPhase: true });
 * new ParallelMap(parse, each(() => createReadStream("ids.txt").pipe(split())));
 * ```
 */
export function each<T>(values: Lazy<T>): Each<T> {
  if (
    !isLazy(values) &&
    (values === null || values === undefined || !(Symbol.iterator in Object(values)))
  ) {
    throw wrongArgument(
      "what each() is given",
      values,
      "a list or another iterable, as in each([1, 2, 3])",
    );
  }
  return isLazy(values) ? new Each(undefined, values) : new Each(Array.from(values as Iterable<T>));
}

/** Whether the values must be read on demand, because they may be infinite or asynchronous. */
function isLazy(values: Lazy<unknown>): boolean {
  if (typeof values === "function") return true;
  if (typeof values !== "object" || values === null) return false;
  if (!(Symbol.iterator in values)) return Symbol.asyncIterator in values;
  return Object.prototype.toString.call(values) === "[object Generator]";
}

/**
 * Passes a value whole to every call, even if it is a list.
 *
 * @example
 * ```ts
 * new ParallelMap(meanAt, range(100), shared(signal));
 * ```
 */
export function shared<T>(value: T): Shared<T> {
  return new Shared(value);
}

/** The Cartesian product of several lists, with one call per combination; created by {@link grid}. */
export class Grid<L extends readonly unknown[]> {
  /** The values of each argument, one per call. */
  readonly columns: readonly (readonly unknown[])[];
  /** The argument names, if the grid was built from an object. */
  readonly names: readonly string[] | undefined;
  declare private readonly entries: L;

  constructor(axes: readonly (readonly unknown[])[], names?: readonly string[]) {
    const count = axes.reduce((product, { length }) => product * length, 1);
    if (count > inputLimits.gridCombinations) {
      throw new ArgumentError(
        `grid() would make ${count} combinations, more than ${inputLimits.gridCombinations}: ` +
          "give an iterable that makes them one by one to each()",
      );
    }
    let repeats = count;
    this.columns = axes.map((values) => {
      repeats /= values.length || 1;
      const runLength = repeats;
      return Array.from(
        { length: count },
        (_, i) => values[Math.floor(i / runLength) % values.length],
      );
    });
    this.names = names;
  }
}

/** One combination of a named grid, with one value for each field. */
type Combination<F extends Readonly<Record<string, Iterable<unknown>>>> = {
  -readonly [K in keyof F]: F[K] extends Iterable<infer T> ? T : never;
};

/**
 * A grid built from an object. Each call receives an object, unless the field names match the function's
 * parameters.
 */
export class NamedGrid<T> extends Each<T> {
  readonly grid: Grid<readonly unknown[]>;

  constructor(grid: Grid<readonly unknown[]>) {
    const { columns, names = [] } = grid;
    const count = columns[0]?.length ?? 1;
    const combination = (i: number) => names.map((name, at) => [name, columns[at]?.[i]]);
    super(Array.from({ length: count }, (_, i) => Object.fromEntries(combination(i)) as T));
    this.grid = grid;
  }
}

/**
 * Builds a parameter sweep with one call per combination of values; the last list varies fastest. Separate lists become
 * separate arguments. An object of lists becomes one object per call, or the arguments of a function whose parameters
 * have those names.
 *
 * @param lists - two or more iterables, or one object of iterables
 * @throws ArgumentError if one is not iterable, or there are too many combinations
 * @example
 * ```ts
 * new ParallelMap((x: number, y: number) => x * y, grid([1, 2, 3], [10, 20])); // 6 calls
 * const fit = ({ alpha, kernel }: { alpha: number; kernel: string }) => `${kernel} ${alpha}`;
 * new ParallelMap(fit, grid({ alpha: [0.1, 1], kernel: ["rbf", "linear"] })); // 4 calls
 * ```
 */
export function grid<const F extends Readonly<Record<string, Iterable<unknown>>>>(
  fields: F,
): Each<Combination<F>>;

/** Builds a parameter sweep from two or more lists, one per argument. */
export function grid<const L extends readonly [unknown, unknown, ...unknown[]]>(
  ...lists: { readonly [K in keyof L]: Iterable<L[K]> }
): Grid<L>;

export function grid(...lists: readonly unknown[]): unknown {
  const [fields] = lists;
  if (lists.length > 1) {
    return new Grid(lists.map((values, at) => toGridAxis(values, `list ${at + 1}`)));
  }
  expectKind(["what grid() is given", fields], "object", "grid({ a: [1, 2], b: [3, 4] })");
  const fieldEntries = Object.entries(fields as object);
  const axes = fieldEntries.map(([name, values]) => toGridAxis(values, `the field ${name}`));
  return new NamedGrid(new Grid(axes, Object.keys(fields as object)));
}

function toGridAxis(values: unknown, description: string): unknown[] {
  if (typeof values === "object" && values !== null && Symbol.iterator in values) {
    return Array.from(values as Iterable<unknown>);
  }
  throw new ArgumentError(`${description} of grid() is not a list: put a single value in [ ]`);
}
