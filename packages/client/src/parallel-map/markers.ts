// Both sides of an argument: what the function calls its parameters, as its text tells, and how the program
// says that values are spread over the calls. Values are only held here; what becomes of them is decided in
// inputs.ts.
import type { TypedArray } from "@acme/hdf5";
import { expectKind, wrongArgument } from "@acme/protocol";
import { ArgumentError } from "../errors.js";
import type { Future } from "../future.js";
import type { AnyFunction } from "../graph/call-batch.js";
import { mapLimits } from "../limits.js";

/** Values that come only when they are asked for. */
export type Lazy<T> = Iterable<T> | AsyncIterable<T> | (() => Iterable<T> | AsyncIterable<T>);

/** A list whose entries go to one call each; made by {@link each}. */
export class Each<T> {
  /** Undefined if they are not read before the map runs. */
  readonly values: readonly T[] | undefined;
  readonly lazy: Lazy<T> | undefined;
  declare private readonly entry: T;

  constructor(values: readonly T[] | undefined, lazy?: Lazy<T>) {
    this.values = values;
    this.lazy = lazy;
  }
}

/** A value that every call gets whole; made by {@link shared}. */
export class Shared<T> {
  readonly value: T;
  declare private readonly whole: T;

  constructor(value: T) {
    this.value = value;
  }
}

/**
 * Spreads values over the calls, one each. Lists are spread by themselves; this is for sets and
 * other iterables, and for a field of the object that holds a function's options.
 *
 * @param values - anything that can be iterated. A generator, an async iterable, or a function that
 *   makes one, is read while the map runs, no further ahead than `maxInFlight` calls, so that a
 *   million inputs are never in memory together; others are read at once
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
      "a list, or what gives values one by one, as in each([1, 2, 3])",
    );
  }
  return isLazy(values) ? new Each(undefined, values) : new Each(Array.from(values as Iterable<T>));
}

/** What may have no end, or cannot be read without waiting. Everything else is read at once. */
function isLazy(values: Lazy<unknown>): boolean {
  if (typeof values === "function") return true;
  if (typeof values !== "object" || values === null) return false;
  if (!(Symbol.iterator in values)) return Symbol.asyncIterator in values;
  return Object.prototype.toString.call(values) === "[object Generator]";
}

/**
 * Gives a value whole to every call, a list too.
 *
 * @param value - any value that can be sent
 * @example
 * ```ts
 * new ParallelMap(meanAt, range(100), shared(signal));
 * ```
 */
export function shared<T>(value: T): Shared<T> {
  return new Shared(value);
}

/** Lists of which every combination is a call, with an argument from each; made by {@link grid}. */
export class Grid<L extends readonly unknown[]> {
  /** For each argument its values, one per call. */
  readonly columns: readonly (readonly unknown[])[];
  /** What the arguments are called, where they have names; a function of one gets them as an object. */
  readonly names: readonly string[] | undefined;
  declare private readonly entries: L;

  constructor(axes: readonly (readonly unknown[])[], names?: readonly string[]) {
    const count = axes.reduce((product, { length }) => product * length, 1);
    if (count > mapLimits.gridCombinations) {
      throw new ArgumentError(
        `grid() would make ${count} combinations, more than ${mapLimits.gridCombinations}: ` +
          "give an iterable that makes them one by one to each()",
      );
    }
    let repeats = count;
    this.columns = axes.map((values) => {
      repeats /= values.length || 1;
      const each = repeats;
      return Array.from({ length: count }, (_, i) => values[Math.floor(i / each) % values.length]);
    });
    this.names = names;
  }
}

/** The values of each field; one combination has one of each. */
type Combination<F extends Readonly<Record<string, Iterable<unknown>>>> = {
  -readonly [K in keyof F]: F[K] extends Iterable<infer T> ? T : never;
};

/** Combinations as objects, which also know themselves as arguments of their names. */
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
 * One call for every combination of values. The last list changes fastest, as the innermost of
 * nested loops. Lists go to an argument each; of an object with lists as its fields, each combination
 * is an object with one value per field, or the arguments of a function whose parameters have these
 * names.
 *
 * @param lists - two or more, or one object; anything that can be iterated is a list
 * @throws ArgumentError if one is no list, or there are too many combinations to be held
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

export function grid<const L extends readonly [unknown, unknown, ...unknown[]]>(
  ...lists: { readonly [K in keyof L]: Iterable<L[K]> }
): Grid<L>;

export function grid(...lists: readonly unknown[]): unknown {
  const [fields] = lists;
  if (lists.length > 1) {
    return new Grid(lists.map((values, at) => listIn(values, `list ${at + 1}`)));
  }
  expectKind(["what grid() is given", fields], "object", "grid({ a: [1, 2], b: [3, 4] })");
  const named = Object.entries(fields as object);
  const axes = named.map(([name, values]) => listIn(values, `the field ${name}`));
  return new NamedGrid(new Grid(axes, Object.keys(fields as object)));
}

function listIn(values: unknown, what: string): unknown[] {
  if (typeof values === "object" && values !== null && Symbol.iterator in values) {
    return Array.from(values as Iterable<unknown>);
  }
  throw new ArgumentError(`${what} of grid() is no list: put a single value in [ ]`);
}

/**
 * Whole steps as Python's `range` makes them: `range(3)` is `[0, 1, 2]`.
 *
 * @param start - first number; with a single argument it is `stop` instead, and counting begins at 0
 * @param stop - end, not included
 * @param step - distance of neighbours, not 0; negative counts down
 * @throws ArgumentError if a number is not finite, `step` is 0, or there are over 100 million
 * @example
 * ```ts
 * range(5, 0, -2); // [5, 3, 1]
 * ```
 */
export function range(start: number, stop?: number, step = 1): number[] {
  const [first, end] = stop === undefined ? [0, start] : [start, stop];
  if (![first, end, step].every(Number.isFinite) || step === 0) {
    throw new ArgumentError(
      `range(${first}, ${end}, ${step}) has no end: give finite numbers and a step other than 0`,
    );
  }
  const length = Math.max(0, Math.ceil((end - first) / step));
  return numbers("range", length, (i) => first + i * step);
}

/** A loop, since `Array.from` takes minutes for tens of millions. */
function numbers(who: string, length: number, numberAt: (i: number) => number): number[] {
  if (length > mapLimits.rangeLength) {
    throw new ArgumentError(
      `${who}() would make ${length} numbers, more than ${mapLimits.rangeLength}: give a generator ` +
        "that makes them one by one to each()",
    );
  }
  const all: number[] = [];
  for (let i = 0; i < length; i++) all.push(numberAt(i));
  return all;
}

/**
 * `count` evenly spaced numbers from `start` to `stop`, both included, as numpy's `linspace`.
 *
 * @param count - how many, 0 or more; a single one is `start`
 * @throws ArgumentError if `count` is not a whole number
 * @example
 * ```ts
 * linspace(0, 1, 5); // [0, 0.25, 0.5, 0.75, 1]
 * ```
 */
export function linspace(start: number, stop: number, count: number): number[] {
  if (!Number.isSafeInteger(count) || count < 0) {
    throw new ArgumentError(`linspace cannot make ${count} numbers: give a whole number from 0 on`);
  }
  if (![start, stop].every(Number.isFinite)) {
    throw new ArgumentError(`linspace(${start}, ${stop}, ${count}) is no row of numbers: give two`);
  }
  // The last is `stop` itself, not what rounding makes of it.
  return numbers("linspace", count, (i) =>
    i > 0 && i === count - 1 ? stop : start + ((stop - start) * i) / Math.max(1, count - 1),
  );
}

/** What one call gets of an argument of type `A`. */
export type One<A> =
  A extends Each<infer T>
    ? Value<T>
    : A extends Shared<infer T>
      ? Value<T>
      : A extends readonly (infer E)[]
        ? Writable<E>
        : A extends BigInt64Array | BigUint64Array
          ? bigint
          : A extends TypedArray
            ? number
            : HasMarker<A> extends true
              ? { -readonly [K in keyof A]: Whole<A[K]> }
              : Writable<A>;

/** The same when lists are whole values and only `each()` is spread, as in `ParallelMap.times`. */
export type Whole<A> =
  A extends Each<infer T>
    ? Value<T>
    : A extends Shared<infer T>
      ? Value<T>
      : HasMarker<A> extends true
        ? { -readonly [K in keyof A]: Whole<A[K]> }
        : Writable<A>;

/** What a future stands for. */
type Value<T> = T extends Future<infer V> ? V : T;

/** True for an object with `each()` or `shared()` in one of its fields. */
type HasMarker<A> = A extends readonly unknown[] | ((...args: never[]) => unknown)
  ? false
  : A extends object
    ? Extract<A[keyof A], Each<unknown> | Shared<unknown>> extends never
      ? false
      : true
    : false;

/**
 * Puts values for futures, and undoes the `readonly` that inference as constants puts on lists and on
 * objects with lists.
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
    : Spread<A>;

/** With the lists of a `grid()` as the arguments that they are. */
type Spread<A extends readonly unknown[]> = A extends readonly [infer First, ...infer Rest]
  ? First extends Grid<infer L>
    ? [...{ -readonly [K in keyof L]: Value<L[K]> }, ...Spread<Rest>]
    : [One<First>, ...Spread<Rest>]
  : [];

/** The arguments of one call of `ParallelMap.times`. */
export type WholeArguments<A extends readonly unknown[]> = {
  -readonly [K in keyof A]: Whole<A[K]>;
};

/** What messages call the arguments of a function. */
export const argumentName = (fn: AnyFunction, at: number): string =>
  nameOf(parameterAt(parametersOf(fn), at), at);

export function parameterAt(
  parameters: readonly Parameter[] | undefined,
  at: number,
): Parameter | undefined {
  if (parameters === undefined) return undefined;
  const last = parameters.at(-1);
  return parameters[at] ?? (last?.isRest ? last : undefined);
}

export function nameOf(parameter: Parameter | undefined, at: number): string {
  const readable = parameter !== undefined && /^[^\s[{(]+$/.test(parameter.name);
  return readable && !parameter.isRest ? parameter.name : `argument ${at + 1}`;
}

/** One parameter of a function as it was written. */
export interface Parameter {
  /** `"x"`; the whole pattern for a destructured one. */
  readonly name: string;
  readonly isRest: boolean;
  /** Has a number, a text or a boolean as its default. */
  readonly hasPrimitiveDefault: boolean;
}

/** The parameters of a function, undefined when its text does not tell. */
export function parametersOf(fn: (...args: never[]) => unknown): readonly Parameter[] | undefined {
  const text = Function.prototype.toString.call(fn);
  if (/\{\s*\[native code\]\s*\}\s*$/.test(text)) return undefined;
  const arrow = /^(?:async\s+)?([\w$\u0080-\uffff]+)\s*=>/.exec(text);
  if (arrow !== null) return [parameter(arrow[1] as string)];
  const scan = new Scan(text);
  if (!scan.skipTo("(")) return undefined;
  const parts: string[] = [];
  for (;;) {
    const from = scan.at;
    if (!scan.skipTo(",)")) return undefined;
    const part = text
      .slice(from, scan.at - 1)
      .replace(leadingComments, "")
      .trim();
    if (part !== "") parts.push(part);
    if (text[scan.at - 1] === ")") return parts.map(parameter);
  }
}

/** Whether the text of a function speaks of `arguments`, so that it may take more than it names. */
export function usesArguments(fn: (...args: never[]) => unknown): boolean {
  return /\barguments\b/.test(Function.prototype.toString.call(fn));
}

const leadingComments = /^(?:\s|\/\*[\s\S]*?\*\/|\/\/[^\n]*)+/;

const trailingComments = /\s*(?:\/\*[\s\S]*?\*\/|\/\/[^\n'"`]*)\s*$/;

const primitiveLiteral =
  /^(?:[-+]?[\d.][\w.+\-*/ ]*|true|false|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`)$/s;

function parameter(text: string): Parameter {
  const isRest = text.startsWith("...");
  const bare = isRest ? text.slice(3).trim() : text;
  const pattern = /^[[{]/.test(bare);
  const scan = new Scan(bare);
  const hasDefault = scan.skipTo("=");
  const name = (hasDefault ? bare.slice(0, scan.at - 1) : bare)
    .replace(trailingComments, "")
    .trim();
  const value = hasDefault ? bare.slice(scan.at).trim() : "";
  // A text such as "http://x" only looks as if a comment ended it.
  const isPlain = [value, value.replace(trailingComments, "")].some((it) =>
    primitiveLiteral.test(it),
  );
  return { name, isRest, hasPrimitiveDefault: !pattern && isPlain };
}

const opening = new Set(["(", "[", "{"]);

const closing = new Set([")", "]", "}"]);

/** Walks over source text, over strings, comments, patterns and brackets as a whole. */
class Scan {
  at = 0;
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  /** Moves behind the next of `ends` outside of all brackets; false at the end of the text. */
  skipTo(ends: string): boolean {
    let before = "";
    while (this.at < this.#text.length) {
      const char = this.#text[this.at] as string;
      if (ends.includes(char)) {
        this.at += 1;
        return true;
      }
      if (closing.has(char)) return false;
      this.#skipOne(char, before);
      if (!/\s/.test(char)) before = char;
    }
    return false;
  }

  #skipOne(char: string, before: string): void {
    this.at += 1;
    if (opening.has(char)) this.#skipBracket(char);
    else if (char === '"' || char === "'") this.#skipString(char);
    else if (char === "`") this.#skipTemplate();
    else if (char === "/") this.#skipSlash(before);
  }

  #skipBracket(open: string): void {
    this.skipTo(open === "(" ? ")" : open === "[" ? "]" : "}");
  }

  #skipString(quote: string): void {
    while (this.at < this.#text.length && this.#text[this.at] !== quote) {
      this.at += this.#text[this.at] === "\\" ? 2 : 1;
    }
    this.at += 1;
  }

  #skipTemplate(): void {
    while (this.at < this.#text.length && this.#text[this.at] !== "`") {
      if (this.#text.startsWith("${", this.at)) {
        this.at += 2;
        this.skipTo("}");
      } else {
        this.at += this.#text[this.at] === "\\" ? 2 : 1;
      }
    }
    this.at += 1;
  }

  /** A comment, a regular expression, or a division. */
  #skipSlash(before: string): void {
    const rest = this.#text[this.at];
    const end = rest === "/" ? "\n" : rest === "*" ? "*/" : undefined;
    if (end !== undefined) {
      const found = this.#text.indexOf(end, this.at + 1);
      this.at = found < 0 ? this.#text.length : found + end.length;
    } else if (before === "" || "=(,[{:!&|?;+-*%<>~^".includes(before)) {
      const literal = /(?:\\.|\[(?:\\.|[^\]\\])*\]|[^/\\[])*\//sy;
      literal.lastIndex = this.at;
      if (literal.test(this.#text)) this.at = literal.lastIndex;
    }
  }
}
